"""The marks of hidden events spare readers their positions, and change no result."""

from random import Random

import pytest
from testlib.clock import FakeClock
from testlib.sample_windows import T0, S
from tests.fakes.erasing import all_rows
from tests.fakes.whole_api import GATE, YARD
from tests.integration.api.test_masked_events import BEHIND, LEFT_HALF, OPEN, walk

from kilocam.core import DAY_US
from kilocam.core.database.transaction import reading_through
from kilocam.core.types.rotation import RotatedMask, RotationHistory
from kilocam.core.types.turned_away import TurnedAway
from kilocam.events import EventFilter
from kilocam.events.visibility import hidden_marks
from kilocam.events.visibility.masked_tables import MaskedTables

pytestmark = pytest.mark.asyncio


def marker_of(api, masks, clock=None):
    async def load():
        return masks

    return hidden_marks.HiddenEventMarker(api.stores.database, load, clock or FakeClock(T0))


async def shown(api, *masks):
    with reading_through(MaskedTables("default", masks={"gate": masks})):
        return {e.id for e in (await api.stores.events.events("default", EventFilter())).items}


async def marked(api):
    async with all_rows(api) as transaction:
        rows = await transaction.fetch("select id::text from event where hidden_by is not null")
    return {row["id"] for row in rows}


async def test_marks_change_no_result_for_any_masks(api, monkeypatch):
    monkeypatch.setattr(hidden_marks, "BATCH", 7)
    random = Random(2)
    for window in range(30):
        boxes = [(*(random.uniform(0, 0.8) for _ in "xy"), 0.1, 0.1) for _ in range(2)]
        await walk(api, window, *boxes)
    await walk(api, 0, BEHIND, key=YARD)
    history = RotationHistory(present=90, earlier=(0,), changed_us=T0 + 20 * S)
    choices = (
        (LEFT_HALF,),
        (LEFT_HALF, TurnedAway([(T0 + 10 * S, T0 + 30 * S)])),
        (((0, 0), (1, 0), (0, 1)),),
        (RotatedMask.create(LEFT_HALF, history),),
        ("plates",),
    )
    *expected, everything = before = [await shown(api, *each) for each in choices]
    assert len({*map(frozenset, before)}) == len(choices)
    masks = {}
    marker = marker_of(api, masks)
    for number, masks[GATE] in enumerate(choices):
        await marker.mark_all()
        assert [await shown(api, *each) for each in choices] == before
        if number < 2:
            assert await marked(api) == everything - expected[0]


async def test_reader_trusts_a_mark_until_the_event_is_rebuilt(api):
    event = await walk(api, 0, BEHIND)
    await marker_of(api, {GATE: (LEFT_HALF,)}).mark_all()
    async with all_rows(api) as transaction:
        await transaction.execute("update contribution set sights = $1", [[T0, 0.9, OPEN]])
    assert await shown(api, LEFT_HALF) == set()
    await walk(api, 1, OPEN, event_id=event, opens=False)
    assert (await shown(api, LEFT_HALF), await marked(api)) == ({event}, set())


async def test_late_event_is_marked_on_the_next_day(api):
    clock = FakeClock(T0 + DAY_US)
    marker = marker_of(api, {GATE: (LEFT_HALF,)}, clock)
    await marker.mark_all()
    event = await walk(api, 0, BEHIND)
    await marker.mark_all()
    assert await marked(api) == set()
    clock.advance(DAY_US)
    await marker.mark_all()
    assert await marked(api) == {event}

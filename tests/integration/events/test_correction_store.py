"""Which corrections get a pattern, and which of them outlast their events."""

import pytest
from bench.harness.sample_windows import GATE, NOW_US, S, make_contribution, make_result
from tests.integration.events.conftest import EventsFixture

from kilocam.core.types.analysis_results import TimedBox
from kilocam.core.types.corrections import PatternGrid, PlacePattern
from kilocam.core.units import DAY_US
from kilocam.events import InvalidEventRequest
from kilocam.events.corrections import store
from kilocam.events.partitions import drop_partitions

BOX, ASIDE = (0.4, 0.2, 0.2, 0.6), (0.1, 0.2, 0.2, 0.6)


def test_time_and_not_the_number_of_positions_decides_whether_an_object_rests():
    resting = [TimedBox(at_us=n * 30 * S, box=BOX, score=0.9) for n in range(3)]
    passing = [TimedBox(at_us=61 * S + n * S // 5, box=ASIDE, score=0.9) for n in range(20)]
    assert store.find_resting_positions(resting + passing, BOX) == resting
    assert store.find_resting_positions(resting + passing, ASIDE) == []


@pytest.mark.asyncio
async def test_only_patterns_outlast_their_events_and_their_number_is_limited(
    env: EventsFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def no_rules(*_):
        return ()

    monkeypatch.setattr(store, "MAX_PATTERNS", 1)
    corrections = store.CorrectionStore(env.database, no_rules)
    objects = [make_contribution(0, 0, ordinal=ordinal) for ordinal in range(2)]
    await env.windows.write(make_result(0, *objects))
    poster, walker = (each.event_id for each in objects)
    pattern = PlacePattern(box=BOX, grid=PatternGrid.under(BOX), cells=b"cells")
    sample = store.PlaceSample(at_us=NOW_US, pattern=pattern, jpeg=b"jpeg")
    await corrections.correct(GATE, poster, None, actor="ann", sample=sample)
    with pytest.raises(InvalidEventRequest, match="ignored area"):
        await corrections.correct(GATE, walker, None, actor="ann", sample=sample)
    await corrections.correct(GATE, walker, None, actor="ann")

    await drop_partitions(env.control, NOW_US + 2 * DAY_US)
    async with env.database.for_tenant("default") as transaction:
        [left] = (await store.load_event_corrections(transaction, "default"))["gate"]
        assert await transaction.fetchval("select count(*) from dismissed_contribution") == 0
    assert (left.event_id, left.pattern) == (poster, pattern)
    assert await corrections.picture(GATE, poster) == b"jpeg"
    await corrections.undo(GATE, poster)
    assert (await corrections.page(GATE, None, 10)).items == ()

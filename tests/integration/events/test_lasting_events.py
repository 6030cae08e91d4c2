"""States that outlast their first day, and sentences that go on in another import."""

import pytest
from testlib.sample_windows import GATE, NOW_US, S
from tests.integration.events.conftest import EventsFixture

from kilocam.analysis.enrichments.audio.service import _speech_contribution
from kilocam.analysis.enrichments.audio.types import Transcript
from kilocam.core import Span
from kilocam.core.units import DAY_US, HOUR_US
from kilocam.events import EventFilter, drop_partitions
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.kinds.state_boxes import PresentState, StateBox
from kilocam.events.store.past_enrichments import PastAudioStore
from kilocam.events.visual_search.states.period_store import StatePeriodStore
from kilocam.events.visual_search.states.periods import StateSpan, is_state_change

pytestmark = pytest.mark.asyncio
MIDNIGHT = (NOW_US // DAY_US + 1) * DAY_US


@pytest.mark.parametrize("opened_us", [MIDNIGHT - HOUR_US, MIDNIGHT - 5 * S])
async def test_state_outlasts_the_day_on_which_it_began(env: EventsFixture, opened_us: int) -> None:
    store, end_us = StatePeriodStore(env.database), MIDNIGHT + 20 * HOUR_US
    box = StateBox(id="box", camera=GATE.camera, name="gate", box=(0, 0, 1, 1), states=())

    async def record(state: str, start_us: int, end_us: int) -> None:
        span = StateSpan(state=state, start_us=start_us, end_us=end_us, score=1)
        await store.record(GATE, box, [span], PresentState(seen_us=end_us), ())

    await record("closed", opened_us - HOUR_US, opened_us - 1)
    await record("open", opened_us, end_us)
    for _ in range(2):
        await drop_partitions(env.control, MIDNIGHT + HOUR_US)
    (left,) = (await env.queries.events("default", EventFilter())).items
    assert (left.state, left.start_us, left.best_us, left.end_us) == (
        "open",
        MIDNIGHT,
        MIDNIGHT,
        end_us,
    )
    assert not is_state_change(left.id)
    assert (await env.queries.object_positions("default", left.id))[0].at_us == MIDNIGHT

    await record("open", end_us + S, end_us + 2 * S)
    (longer,) = (await env.queries.events("default", EventFilter())).items
    assert (longer.id, longer.start_us, longer.end_us) == (left.id, MIDNIGHT, end_us + 2 * S)


@pytest.mark.parametrize("order", ["012", "210", "021"])
async def test_sentence_over_several_imports_is_one_event(env: EventsFixture, order: str) -> None:
    files = [
        [(1, 6.5, "Hello."), (7, 10, "The blue")],
        [(10.1, 19.9, "suitcase is")],
        [(20, 22, "at the fountain."), (22.5, 25, "Thanks.")],
    ]
    for number in map(int, order * 2):  # a second import changes nothing
        file = Span(start_us=NOW_US + number * 10 * S, end_us=NOW_US + (number + 1) * 10 * S)
        await ImportedRanges(env.database).add(GATE, [file])
        spoken = [
            Transcript(
                from_us=NOW_US + round(a * S), to_us=NOW_US + round(b * S), text=text, score=1
            )
            for a, b, text in files[number]
        ]
        parts = [_speech_contribution(GATE, each) for each in spoken]
        await PastAudioStore(env.database).save_transcript(
            GATE, file.start_us, file.start_us, file.end_us, parts
        )
    events = (await env.queries.events("default", EventFilter())).items[::-1]
    assert [each.text for each in events] == [
        "Hello.",
        "The blue suitcase is at the fountain.",
        "Thanks.",
    ]
    assert (events[1].start_us, events[1].end_us) == (NOW_US + 7 * S, NOW_US + 22 * S)

"""Which corrections get a pattern, and which of them outlast their events."""

import pytest
from testlib.sample_windows import GATE, NOW_US, T0, S, make_contribution, make_result
from tests.integration.events.conftest import EventsFixture

from kilocam.core.types.retention_rule import RetentionRule
from kilocam.core.units import DAY_US
from kilocam.events import EnrichmentStore, EventFilter, InvalidEventRequest
from kilocam.events.corrections import store
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.events.partitions import drop_partitions
from kilocam.events.store.expired_enrichments import EnrichmentExpiry
from kilocam.recording.types.place_pattern import PatternGrid, PlacePattern

BOX, ASIDE = (0.4, 0.2, 0.2, 0.6), (0.1, 0.2, 0.2, 0.6)


async def no_rules(*_):
    return ()


def test_time_and_not_the_number_of_positions_decides_whether_an_object_rests():
    resting = [TimedBox(at_us=n * 30 * S, box=BOX, score=0.9) for n in range(3)]
    passing = [TimedBox(at_us=61 * S + n * S // 5, box=ASIDE, score=0.9) for n in range(20)]
    assert store.find_resting_positions(resting + passing, BOX) == resting
    assert store.find_resting_positions(resting + passing, ASIDE) == []


@pytest.mark.asyncio
async def test_only_patterns_outlast_their_events_and_their_number_is_limited(
    env: EventsFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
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


@pytest.mark.asyncio
async def test_undo_restores_enrichments_until_they_expire(env: EventsFixture) -> None:
    corrections = store.CorrectionStore(env.database, no_rules)
    enrichments, car = EnrichmentStore(env.database), make_contribution(0, 0, label="car").event_id

    async def see(number: int) -> None:
        await env.windows.write(make_result(number, make_contribution(0, number, label="car")))

    async def read() -> tuple[object, ...]:
        event = await env.queries.event("default", car)
        found = await env.queries.events("default", EventFilter(text="ladder dented"))
        return event.plate, event.tags, event.description, event.described_by, len(found.items)

    await see(0)
    await enrichments.save_plate(GATE, car, "B AB 123")
    await enrichments.add_tags(GATE, car, ["dented"])
    await enrichments.save_caption(GATE, car, "A car with a ladder", "eye")
    whole = ("B AB 123", ("dented",), "A car with a ladder", "eye", 1)
    await corrections.correct(GATE, car, None, actor="ann")
    for number in (0, 1):  # analysed again, and going on
        await see(number)
    await corrections.undo(GATE, car)
    assert await read() == whole
    for label in (None, "truck", None, "bus"):
        await corrections.correct(GATE, car, label, actor="ann")
    assert await read() == whole

    await corrections.correct(GATE, car, None, actor="ann")
    rules = {GATE: RetentionRule(keep_us=S)}
    await EnrichmentExpiry(env.control).run_once(rules, 9 * DAY_US, T0 + 60 * S)
    await corrections.undo(GATE, car)
    assert await read() == ("", (), "", "", 0)

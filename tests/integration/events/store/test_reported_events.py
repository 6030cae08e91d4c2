"""Events that no detector found."""

import asyncio
from dataclasses import replace

import pytest
from testlib.sample_windows import GATE, T0, S, make_result
from tests.integration.events.conftest import EventsFixture

from kilocam.events import EventFilter, ReportedEventStore
from kilocam.events.kinds.analysis_results import ResultDeferred, ResultRejected
from kilocam.events.kinds.reported_events import EventSource, ReportedEvent
from kilocam.events.retention.event_times import DatabaseEventTimes

pytestmark = pytest.mark.asyncio

VEHICLE = ReportedEvent(
    key=GATE, source=EventSource.CAMERA, label="vehicle", start_us=T0, end_us=T0
)
FROZEN = replace(VEHICLE, source=EventSource.HEALTH, label="frozen", text="the picture stands")


async def test_event_begins_grows_and_ignores_repeated_and_late_states(env: EventsFixture) -> None:
    store = ReportedEventStore(env.database)
    await store.save([VEHICLE])
    await store.save([replace(VEHICLE, end_us=T0 + 200 * S)])
    stored = await env.queries.event("default", VEHICLE.id)
    assert (stored.source, stored.start_us, stored.end_us) == ("camera", T0, T0 + 200 * S)
    assert stored.best_us == T0

    await store.save([VEHICLE, replace(VEHICLE, end_us=T0 + 200 * S)])
    assert await env.queries.event("default", VEHICLE.id) == stored
    assert not (await env.queries.events("other", EventFilter())).items

    await store.save([FROZEN, replace(VEHICLE, label="input", text="door\0 bell")])
    for question, label in (
        ("vehicles at gate", "vehicle"),
        ("frozen", "frozen"),
        ("door bell", "input"),
    ):
        found = await env.queries.search("default", question, EventFilter())
        assert found.found[0].event.label == label
    assert not (await env.queries.search("default", "cars", EventFilter())).found

    with pytest.raises(ResultRejected, match="date"):
        await store.save([replace(VEHICLE, start_us=-S)])
    with pytest.raises(ResultDeferred):
        await store.save([replace(VEHICLE, key=GATE._replace(tenant="nobody"))])


async def test_detection_keeps_its_footage_and_fault_only_its_start(env: EventsFixture) -> None:
    store = ReportedEventStore(env.database)
    times = DatabaseEventTimes(env.control, asyncio.get_running_loop())
    await env.windows.write(make_result(290))

    async def event_footage(from_s: int, to_s: int) -> list[int]:
        found = await times.read([GATE], T0 + from_s * S, T0 + to_s * S)
        return [(span.end_us - T0) // S for span in found[GATE].events]

    await store.save([replace(FROZEN, end_us=T0 + 500 * S, ongoing=True)])
    assert await event_footage(0, 500) == [20]
    till = replace(VEHICLE, source=EventSource.EXTERNAL, label="till", start_us=T0 + 200 * S)
    await store.save([replace(till, end_us=T0 + 210 * S)])
    assert await event_footage(190, 220) == [210]
    await store.save([replace(VEHICLE, end_us=T0 + 500 * S)])
    assert await event_footage(400, 500) == [500]


async def test_resumed_event_continues_the_one_before_a_restart(env: EventsFixture) -> None:
    store = ReportedEventStore(env.database)
    resumed = replace(VEHICLE, start_us=T0 + 40 * S, end_us=T0 + 40 * S, is_resumed=True)
    later = replace(resumed, start_us=T0 + 300 * S, end_us=T0 + 300 * S)
    await store.save([resumed, replace(VEHICLE, end_us=T0 + 10 * S)])
    await store.save([replace(resumed, end_us=T0 + 200 * S), replace(resumed, label="person")])
    await store.save([later, resumed])
    found = (await env.queries.events("default", EventFilter())).items
    assert [(e.label, (e.start_us - T0) // S, (e.end_us - T0) // S) for e in found] == [
        ("vehicle", 300, 300),
        ("person", 40, 40),
        ("vehicle", 0, 200),
    ]

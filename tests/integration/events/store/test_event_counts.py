"""Counts from the sums of past days equal those of the events, whatever happens to these."""

import asyncio
from bisect import bisect_right
from collections import Counter, defaultdict

import pytest
import pytest_asyncio
from testlib.many_events import EventSeed, seed_events
from testlib.sample_windows import GATE, NOW_US
from tests.fakes.imported_events import note_import, store_event
from tests.integration.events.conftest import EventsFixture

from kilocam.core.database import SchemaLocation
from kilocam.core.units import DAY_US, HOUR_US, MINUTE_US
from kilocam.events import EventFilter, PartitionMaintenance, drop_partitions
from kilocam.events.store import event_counts

pytestmark = pytest.mark.asyncio
MIDNIGHT = NOW_US // DAY_US * DAY_US
YESTERDAY, END = MIDNIGHT - DAY_US, MIDNIGHT + 6 * HOUR_US
BOUNDS = [
    [0, END],
    [YESTERDAY + 7 * MINUTE_US + 1, MIDNIGHT - 330 * MINUTE_US, END - HOUR_US - 1],
    [*range(YESTERDAY + 30 * MINUTE_US, END, HOUR_US)],
    [*range(YESTERDAY + 1, MIDNIGHT, 200 * MINUTE_US)],
]
FILTERS = [
    EventFilter(),
    EventFilter(cameras=("gate",), labels=("person",)),
    EventFilter(zones=("door", "drive")),
]
COPY = """
  insert into event (tenant, id, start, ends, camera, class, still, score, box, best, words,
    state_box)
  select tenant, overlay(id::text placing {})::uuid, start, ends, camera, {}, still, score, box,
    best, words, '{}'
  from event where class = 'person' and zones = '{{}}'
    and start < (select min(start) from event) + '{}'
  on conflict do nothing
"""
CAMERAS_PEOPLE = COPY.format("'8' from 23", "class", "", "3 h")
STATES = COPY.format("'ffffffffffff' from 25", "'state'", "gate", "2 h")
STATE_CHANGES = COPY.format("'fffffffffff1' from 25", "'state'", "gate", "1 h")


@pytest_asyncio.fixture
async def busy(env: EventsFixture, monkeypatch) -> EventsFixture:
    """Events of yesterday and today; those of `other` are too few for sums."""
    monkeypatch.setattr(event_counts, "MIN_SUMMED_EVENTS", 30)
    shared = {"cameras": ["gate", "yard"], "from_us": YESTERDAY, "to_us": END, "with_tracks": False}
    for seed in (
        EventSeed(count=200, **shared),
        EventSeed(count=90, zones=["door", "drive"], per_visit=3, **shared),
        EventSeed(count=20, tenant="other", **shared),
    ):
        await seed_events(env.database, seed)
    return env


async def run(env, *statements, tenant="default"):
    async with env.database.for_tenant(tenant) as transaction:
        return [await transaction.fetch(each) for each in statements][-1]


async def sum_up(env):
    await PartitionMaintenance(env.control, pausing=False).run(END, YESTERDAY)


def count_by_hand(events, wanted, bounds):
    by_source = Counter(
        (camera, label, bisect_right(bounds, at_us) - 1, label == "person" and "-a5e8-" in id_)
        for id_, at_us, camera, label, zones in (row.values() for row in events)
        if bounds[0] <= at_us < bounds[-1]
        and camera in (wanted.cameras or [camera])
        and label in (wanted.labels or [label])
        and (not wanted.zones or {*zones} & {*wanted.zones})
        and (label != "state" or id_.endswith("1"))
    )
    counts = defaultdict(dict)
    for (camera, label, part, _), count in by_source.items():
        counts[camera, label][part] = max(count, counts[camera, label].get(part, 0))
    return counts


async def count(env, wanted, bounds, tenant="default"):
    async with env.database.for_tenant(tenant) as transaction:
        return await event_counts.load_event_counts(transaction, tenant, wanted, bounds, without=[])


async def check_counts(env, filters=FILTERS[:1], all_bounds=BOUNDS[2:3]):
    events = await run(env, "select id::text, start, camera, class, zones from event")
    for wanted in filters:
        for bounds in all_bounds:
            assert await count(env, wanted, bounds) == count_by_hand(events, wanted, bounds)


async def test_sums_follow_each_change_of_events(busy):
    await run(busy, CAMERAS_PEOPLE, STATES, STATE_CHANGES)
    await sum_up(busy)
    assert await run(busy, "select from counted_day where is_whole")
    await check_counts(busy, FILTERS, BOUNDS)

    await store_event(busy.database, GATE, YESTERDAY + HOUR_US, label="horse")
    await run(
        busy,
        "delete from event where class in ('dog', 'state') or id::text like '%-a5e8-%'",
        *(each.replace("3 h", "9 h") for each in (CAMERAS_PEOPLE, STATES, STATE_CHANGES)),
        "update event set zones = '{drive}' where class = 'car' and camera = 'gate'",
        "update event set description = 'A caption.'",
    )
    await check_counts(busy, FILTERS, BOUNDS)
    assert not await run(busy, "select from event_count where class = 'dog'")

    assert not await run(busy, "select from event_count", tenant="other")
    await run(busy, "delete from event_count")
    assert not await count(busy, EventFilter(), [YESTERDAY, MIDNIGHT])  # so the sums were read


async def test_events_may_change_while_a_day_is_summed_up(busy):
    async with busy.control.session(SchemaLocation(), statement_s=60) as session:
        steps = event_counts.sum_up_day(busy.control, SchemaLocation(), session, YESTERDAY)
        async with busy.database.for_tenant("default") as transaction:
            await transaction.execute("delete from event where class = 'dog'")
            first_camera = asyncio.ensure_future(anext(steps))
            while not await transaction.fetch("select from pg_locks where not granted"):
                assert not first_camera.done()
                await asyncio.sleep(0.01)
        await first_camera
        await steps.aclose()  # control dies
    await run(busy, "delete from event where class = 'car' or camera = 'yard'")
    await check_counts(busy)
    await sum_up(busy)
    assert await run(busy, "select from counted_day where is_whole")
    await check_counts(busy)


async def test_sums_expire_with_their_events(busy):
    await sum_up(busy)
    await note_import(busy.database, GATE, YESTERDAY, seconds=5 * 3600, imported_us=END)
    await drop_partitions(busy.control, MIDNIGHT)
    assert {row["camera"] for row in await run(busy, "select camera from event_count")} == {"gate"}
    await check_counts(busy)
    await drop_partitions(busy.control, MIDNIGHT + DAY_US)
    assert not await run(busy, "select from event_count union all select from counted_day")

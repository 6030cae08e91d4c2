"""Deletion of old events, also after jumps of the clock."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from testlib.postgres import Installation, PostgresServer
from tests.fakes.pieces import START_US

from kilocam.core.database import ControlDatabase
from kilocam.events.partitions import day_of
from kilocam.events.retention.event_expiry import EventRetention
from kilocam.recording.log.file_names import FileName
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS

pytestmark = pytest.mark.asyncio
HOUR = 3_600_000_000
DAY = 24 * HOUR
KEEP = 7 * DAY


class SteppingClock(FakeClock):
    """A clock that the test sets."""

    off = 0

    def wall_us(self) -> int:
        return self.now + self.off


@pytest_asyncio.fixture
async def control(postgres: PostgresServer) -> AsyncIterator[ControlDatabase]:
    installation = Installation(postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS))
    await installation.prepare()
    async with installation.control() as control:
        yield control


@pytest.fixture
def clock() -> SteppingClock:
    return SteppingClock(START_US)


async def run(events: EventRetention, clock: SteppingClock, hours: int) -> list[str]:
    dropped = []
    for _ in range(hours):
        clock.advance(HOUR)
        dropped += await events.run_once()
    return dropped


async def test_clock_that_jumps_ahead_deletes_no_events_for_a_day(
    control: ControlDatabase, clock: SteppingClock, tmp_path: Path
) -> None:
    events = EventRetention(control, [tmp_path], lambda: KEEP, clock)
    assert await events.run_once() == []
    clock.off = 9 * DAY
    assert await events.run_once() == []
    # Nor does a restart, as in a machine that starts with a wrong clock or after a long time off.
    events = EventRetention(control, [tmp_path], lambda: KEEP, clock)
    assert await run(events, clock, 20) == []
    assert "event" in " ".join(await run(events, clock, 5))


@pytest.mark.parametrize("database_off_us", [0, -START_US], ids=["right", "database in 1970"])
async def test_clock_that_jumps_a_month_deletes_no_alerts(
    control: ControlDatabase, clock: SteppingClock, tmp_path: Path, database_off_us: int
) -> None:
    events = EventRetention(control, [tmp_path], lambda: KEEP, clock)
    await events.run_once()
    async with control.all_tenants() as transaction:
        await transaction.execute(
            "insert into alert (tenant, search, event, start, at)"
            " values ('a', 's', gen_random_uuid(), to_timestamp($1::bigint / 1e6),"
            " to_timestamp($2::bigint / 1e6))",
            clock.now,
            clock.now + database_off_us,
        )

    async def count() -> object:
        async with control.all_tenants() as transaction:
            return await transaction.fetchval("select count(*) from alert")

    clock.off = 31 * DAY
    await run(events, clock, 2)
    assert await count() == 1
    clock.off = 0
    clock.advance(31 * DAY)
    await run(events, clock, 2)
    assert await count() == 0


async def test_retention_clock_starts_at_the_newest_window(
    control: ControlDatabase, clock: SteppingClock, tmp_path: Path
) -> None:
    await EventRetention(control, [tmp_path], lambda: KEEP, clock).run_once()
    async with control.all_tenants() as transaction:
        await transaction.execute("delete from retention_clock")
        await transaction.execute("insert into offered_camera values ('a', 'b', $1)", clock.now)
    clock.off = 30 * DAY
    assert await EventRetention(control, [tmp_path], lambda: KEEP, clock).run_once() == []


async def test_events_stay_while_there_is_footage_of_their_day(
    control: ControlDatabase, clock: SteppingClock, tmp_path: Path
) -> None:
    name = FileName(
        created_us=START_US,
        recorder="r0",
        keep_s=90 * 86_400,
        first_us=START_US,
        last_us=START_US + HOUR,
        sealed=True,
    )
    file = tmp_path / str(name)
    file.touch()
    events = EventRetention(control, [tmp_path], lambda: KEEP, clock)
    await events.run_once()
    day = f"event_{day_of(START_US):%Y%m%d}"
    clock.advance(9 * DAY)
    assert day not in " ".join(await events.run_once())
    file.unlink()
    clock.advance(HOUR)
    assert day in " ".join(await events.run_once())


async def test_rows_of_a_removed_camera_go_with_its_last_day(
    control: ControlDatabase, clock: SteppingClock, tmp_path: Path
) -> None:
    events = EventRetention(control, [tmp_path], lambda: KEEP, clock)
    await events.run_once()
    async with control.all_tenants() as transaction:
        await transaction.execute("insert into offered_camera values ('a', 'b', $1)", clock.now)
        for table in ("hearing", "sound_progress"):
            await transaction.execute(f"insert into {table} values ('a', 'b', $1, $1)", clock.now)
    for days, count in ((6, 3), (3, 0)):
        clock.advance(days * DAY)
        await events.run_once()
        async with control.all_tenants() as transaction:
            tables = ("offered_camera", "hearing", "sound_progress")
            rows = await transaction.fetch(" union all ".join(f"select from {e}" for e in tables))
        assert len(rows) == count


async def test_retention_of_centuries_deletes_nothing(
    control: ControlDatabase, clock: SteppingClock, tmp_path: Path
) -> None:
    events = EventRetention(control, [tmp_path], lambda: 999_999 * DAY, clock)
    assert await events.run_once() == []

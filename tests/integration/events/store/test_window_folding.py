"""Folding the windows of closed days changes no answer, also when windows come late."""

import asyncio
import random
from dataclasses import replace
from pathlib import Path

import pytest
from testlib.day_of_windows import random_outcome, random_windows, write_windows
from testlib.postgres import SECRETS, Installation
from testlib.sample_windows import GATE, NOW_US, S
from tests.integration.events.conftest import MIGRATIONS, EventsFixture

from kilocam.analysis import StageCount, WindowResult
from kilocam.core import CameraKey
from kilocam.core.database import ADMIN, DatabaseError, MigrationPackage, SchemaLocation
from kilocam.core.database.dump_export import export_dump
from kilocam.core.database.dump_import import import_dump
from kilocam.core.database.moves.tenant_rows import list_tables
from kilocam.core.database.named_queries import load_queries
from kilocam.core.units import DAY_US, HOUR_US, MINUTE_US
from kilocam.events import PartitionMaintenance
from kilocam.events.backfill.missing_windows import find_missing_windows
from kilocam.events.partitions import day_of
from kilocam.events.retention.event_times import DatabaseEventTimes
from kilocam.fleet.erasure import TenantErasure

pytestmark = pytest.mark.asyncio
BACKFILL = load_queries("kilocam.events.backfill")
MIDNIGHT = NOW_US // DAY_US * DAY_US
FROM, TO = MIDNIGHT - 70 * MINUTE_US, MIDNIGHT + 5 * MINUTE_US
"""Two hours of a closed day, and the start of an open one."""
CLOSED = MIDNIGHT + 2 * HOUR_US
SPAN = 5 * MINUTE_US
YARD, OTHER = CameraKey("default", "yard"), CameraKey("other", "gate")
STORED = """select start, version, ends, outcome, partition, changed is not null as has_change,
  stages from window_state where camera = $1 order by start, version"""
ALL = "select * from camera_windows($1, $2, '-infinity', 'infinity') order by start, version"


async def fold(env, at_us=CLOSED):
    await PartitionMaintenance(env.control, pausing=False).run(at_us, at_us)


async def value(env, sql, *args):
    async with env.control.all_tenants() as transaction:
        return await transaction.fetchval(sql, *args)


async def rows(env, tenant, sql, *args):
    async with env.database.for_tenant(tenant) as transaction:
        return await transaction.fetch(sql, *args)


async def unfolded_count(env):
    return await value(env, "select count(*) from window_state where start < $1", MIDNIGHT)


async def answers(env: EventsFixture, keys):
    """What coverage, back-fill and thinning read of some cameras of one tenant."""
    tenant, cameras = keys[0].tenant, [key.camera for key in keys]
    spans = [(key, start) for key in keys for start in range(FROM, TO, SPAN)]
    found = {"counts": await env.queries.window_counts(tenant, since_us=FROM)}
    async with env.database.for_tenant(tenant) as transaction:
        found["windows"] = [await transaction.fetch(ALL, *key) for key in keys]
        found["missing"] = [
            await find_missing_windows(transaction, tenant, cameras, FROM, now_us)
            for now_us in (MIDNIGHT - 10 * MINUTE_US, TO, CLOSED)
        ]
        found["back-fill"] = [
            await transaction.fetch(BACKFILL["windows_to_analyse"], *key, start, start + SPAN)
            for key, start in spans
        ]
        await transaction.execute(
            BACKFILL["record_disabled_classes"],
            tenant,
            [key.camera for key, _ in spans],
            [start for _, start in spans],
            [key.partition for key, _ in spans],
            ["dog"],
        )
        found["estimate"] = await transaction.fetchrow(
            BACKFILL["sample_ranges"], tenant, [], FROM - 1, TO, ["dog"], SPAN, 100
        )
    times = DatabaseEventTimes(env.control, asyncio.get_running_loop())
    found["thinning"] = [
        list((await times.read([key], start, start + 11 * MINUTE_US)).values())
        for key, start in spans[::2]
    ]
    assert not times.problem
    return found


def of_tenant(windows, tenant):
    return [replace(each, window=replace(each.window, tenant=tenant)) for each in windows]


@pytest.mark.parametrize("seed", [1, 2])
async def test_all_readers_answer_the_same_after_folding(env: EventsFixture, seed):
    chance = random.Random(seed)
    gate = random_windows(chance, GATE, FROM, TO, 0.3)
    yard = random_windows(chance, YARD, FROM, MIDNIGHT - 20 * MINUTE_US, 0.03)
    looked = [each for each in gate if isinstance(each, WindowResult)]
    unusual = [
        replace(looked[0], stages={}),
        replace(looked[1], stages={"detector": StageCount(seen=0, passed=0, cost_us=2**40)}),
        replace(looked[2], window=replace(looked[2].window, end_us=TO + DAY_US)),
        *(replace(each, version="newer") for each in gate[100:130]),
    ]
    del gate[900:960]
    for windows in (gate, yard, unusual, random_windows(chance, OTHER, FROM, FROM + SPAN, 1)):
        await write_windows(env.windows, windows)
    stored = [await rows(env, "default", STORED, key.camera) for key in (GATE, YARD)]
    before = await answers(env, [GATE, YARD]), await answers(env, [OTHER])
    assert all(any(before[0][name]) for name in ("missing", "back-fill", "thinning"))
    assert before[0]["estimate"]["looks"] > before[0]["estimate"]["changed"] > 0

    await fold(env)

    assert await unfolded_count(env) == 0
    assert (await answers(env, [GATE, YARD]), await answers(env, [OTHER])) == before
    assert [await rows(env, "default", ALL, *key) for key in (GATE, YARD)] == stored
    between = "select * from camera_windows('default', 'yard', $1, $2) order by start"
    for first in chance.sample(range(len(yard) - 9), 20):
        from_us, to_us = stored[1][first]["start"], stored[1][first + 9]["start"]
        for shift in (0, 1):
            found = await rows(env, "default", between, from_us + shift, to_us + shift)
            assert found == stored[1][first + shift : first + 9 + shift]


async def test_late_windows_count_as_if_nothing_was_folded(env: EventsFixture):
    """The tenant `other` gets the same windows without any folding in between."""
    chance = random.Random(3)
    windows = random_windows(
        chance, GATE, MIDNIGHT - 62 * MINUTE_US, MIDNIGHT - 50 * MINUTE_US, 0.3
    )
    rounds = [
        [random_outcome(chance, each.window, 0.5) for each in chance.sample(windows, 120)]
        for _ in range(4)
    ]
    expected = []
    for late in rounds:
        await write_windows(env.windows, of_tenant(late, "other"))
        expected.append(await answers(env, [OTHER]))
    for late, wanted in zip(rounds, expected, strict=True):
        await write_windows(env.windows, late)
        await write_windows(env.windows, late[:20])
        assert await answers(env, [GATE]) == wanted
        await fold(env)
        assert await unfolded_count(env) == 0
        assert await answers(env, [GATE]) == wanted


async def test_windows_written_during_folding_are_counted_once(env: EventsFixture):
    windows = random_windows(random.Random(4), GATE, MIDNIGHT - SPAN, MIDNIGHT, 0.5)
    await write_windows(env.windows, windows)
    before = await answers(env, [GATE])

    async def write_again():
        for first in range(0, len(windows), 5):
            await write_windows(env.windows, windows[first : first + 5])

    async with asyncio.TaskGroup() as tasks:
        writing = tasks.create_task(write_again())
        while not writing.done():
            await fold(env)
    assert await answers(env, [GATE]) == before


async def test_day_is_folded_two_hours_after_its_end_and_then_frees_its_space(env: EventsFixture):
    windows = random_windows(random.Random(5), GATE, MIDNIGHT - HOUR_US, TO, 0.03)
    await write_windows(env.windows, windows)
    closed_count = sum(each.window.start_us < MIDNIGHT for each in windows)
    await fold(env, CLOSED - S)
    assert await unfolded_count(env) == closed_count
    for _ in range(2):
        await fold(env)
    assert await value(env, "select count(*) from window_state") == len(windows) - closed_count
    size = "select pg_total_relation_size($1::text)"
    assert await value(env, size, f"window_state_{day_of(FROM):%Y%m%d}") <= 16_384
    packed = await value(env, "select sum(pg_column_size(f)) from window_state_folded f")
    assert packed < 1_000_000 / 24


async def test_tenant_reaches_only_its_folded_windows_and_loses_them_by_erasure(env: EventsFixture):
    for key in (GATE, OTHER):
        await write_windows(
            env.windows, random_windows(random.Random(6), key, FROM, FROM + SPAN, 1)
        )
    await fold(env)
    await env.control.check_isolation()
    assert await rows(env, "other", ALL, *OTHER)
    assert await rows(env, "default", ALL, *OTHER) == []
    with pytest.raises(DatabaseError, match="permission"):
        await rows(env, "default", "delete from window_state_folded")
    await TenantErasure(env.control).delete_rows("other")
    left = await value(env, "select array_agg(distinct tenant) from window_state_folded")
    assert left == ["default"]


async def test_erasure_reaches_folded_windows_after_all_others(env: EventsFixture):
    """Otherwise folding could move a tenant's windows into a table that erasure has passed."""
    async with env.database.for_tenant("default") as transaction:
        tables = await list_tables(transaction)
    is_folded = ["folded" in row["name"] for row in tables if "window_state_" in row["name"]]
    assert is_folded == sorted(is_folded)
    assert set(is_folded) == {False, True}


async def test_folded_windows_survive_a_dump(env: EventsFixture, tmp_path: Path):
    windows = random_windows(random.Random(7), GATE, FROM, FROM + SPAN, 0.5)
    await write_windows(env.windows, windows)
    before = await rows(env, "default", STORED, "gate")
    await fold(env)
    await write_windows(env.windows, windows[:5])
    contents = await export_dump(env.installation.url(ADMIN), SECRETS, tmp_path / "dump")
    target = Installation(env.installation.server, MIGRATIONS)
    await import_dump(target.url(ADMIN), SECRETS, tmp_path / "dump", contents, MIGRATIONS)
    async with target.database() as database:
        assert await rows(replace(env, database=database), "default", ALL, *GATE) == before


async def test_days_from_before_the_upgrade_are_folded(postgres, monkeypatch):
    installation, migrations = Installation(postgres, MIGRATIONS[:2]), MigrationPackage.migrations

    def before_folding(package):
        return [each for each in migrations(package) if each.room != "insight" or each.number < 23]

    with monkeypatch.context() as earlier:
        earlier.setattr(MigrationPackage, "migrations", before_folding)
        await installation.migrate()
    async with installation.control() as control, installation.database() as database:
        env = EventsFixture(installation, database, control, None, None)
        for table in ("window_state", "stage_count"):
            await control.make_partition(SchemaLocation(), table, "2020-01-02")
        await value(
            env,
            """
            insert into window_state select 'default', 'gate', start, '1', start + '2 s', 'looked',
              3, 1, 1, start, null, '{"detector": [1, 0, 5]}'
            from generate_series(timestamptz '2020-01-02Z', '2020-01-02 23:59Z', '3 h') start""",
        )
        before = await rows(env, "default", STORED, "gate")
        assert any("0023" in name for name in await control.migrate())
        await fold(env)
        assert await unfolded_count(env) == 0
        assert await rows(env, "default", ALL, *GATE) == before

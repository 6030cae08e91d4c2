"""The fence, the choice of a shard, and shards that are away, restored or set up wrongly."""

import asyncio
from dataclasses import replace

import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from testlib.postgres import PATIENT, SECRETS
from tests.fakes.shard_outage import refusing_connections
from tests.fakes.sql_injection import run_as_admin

from kilocam.core import ConfigError
from kilocam.core.database import (
    ADMIN,
    TenantDatabase,
    TenantUnavailable,
    UnknownShard,
    bootstrap,
    tenant_database,
)
from kilocam.core.settings import CameraSettings
from kilocam.events.retention.rule_store import RetentionRuleReader
from kilocam.fleet import Fleet, FleetControl, Keyring

pytestmark = pytest.mark.asyncio
LEAVE = """
  insert into kilocam.fence values ('default', 1, false);
  update kilocam.directory set shard = 'far', epoch = 2"""
ARRIVE = "insert into kilocam.fence values ('default', 2, true)"


@pytest_asyncio.fixture
async def far(installation):
    return await installation.add_shard("far")


async def database_of(database, tenant="default"):
    async with database.for_tenant(tenant) as transaction:
        return await transaction.fetchval("select current_database()")


def with_far(installation, **changes):
    home, far = installation.shards
    return TenantDatabase((home, replace(far, **changes)), SECRETS, limits=PATIENT)


async def test_waiting_transaction_goes_on_at_the_new_shard(installation, far, monkeypatch):
    monkeypatch.setattr(tenant_database, "_FENCE_WAIT_S", 60)
    take = "select pg_try_advisory_xact_lock(fence_lock('default'))"
    one = replace(PATIENT, connections=1)
    async with installation.database(one) as database, installation.control() as control:
        async with control.all_tenants() as move:
            async with database.for_tenant("default"):
                assert not await move.fetchval(take)
            assert await move.fetchval(take)
            waiting = asyncio.create_task(database_of(database))
            for _ in range(3):  # the paused tenant leaves the connection to others
                assert await database_of(database, "_system") == installation.name
            await move.execute(LEAVE)
        await run_as_admin(far, ARRIVE)
        assert await waiting == far.name


async def test_process_with_old_settings_does_not_write_to_the_source(installation):
    async with installation.database() as database, installation.control() as control:
        await database_of(database)
        await run_as_admin(installation, LEAVE)
        with pytest.raises(UnknownShard, match="'far'"):
            await database_of(database)
        assert "not configured" in (await control.misplaced_tenants())["default"]


async def test_shard_restored_to_before_a_move_is_refused(installation, far, monkeypatch):
    monkeypatch.setattr(tenant_database, "_FENCE_WAIT_S", 0)
    await run_as_admin(installation, LEAVE)
    async with installation.database() as database, installation.control() as control:
        with pytest.raises(TenantUnavailable, match="no valid copy") as raised:
            await database_of(database)
        assert await control.misplaced_tenants() == {"default": str(raised.value)}


async def test_home_restored_to_before_a_move_follows_the_newer_copy(installation, far, caplog):
    await run_as_admin(far, ARRIVE)
    async with installation.database() as database, installation.control() as control:
        assert await database_of(database) == far.name
        assert await control.misplaced_tenants()
        for shard in ("far", "home", "far"):
            await control.reconcile_fences(shard)
        assert not await control.misplaced_tenants()
        async with control.all_tenants() as transaction:
            assert await transaction.fetchval("select pass_fence('default', 'home')") == 0
    assert caplog.text.count("was restored") == 1


async def test_control_reads_only_the_valid_copy(installation, far):
    read = "select 'default' as tenant, current_database() as name"
    async with installation.control() as control:
        for step, names in (
            ((far, "select"), [installation.name]),
            ((installation, LEAVE), []),
            ((far, ARRIVE), [far.name]),
        ):
            await run_as_admin(*step)
            found = await control.fetch_tenants(read)
            assert [row["name"] for row in found.rows] == names
            assert bool(found.away) != bool(names)


async def test_new_tenant_goes_to_the_emptiest_open_shard(installation, far):
    async def place(tenant, shard=None, **changes):
        async with with_far(installation, **changes) as database:
            return (await database.place_tenant(tenant, shard=shard)).shard

    assert await place("closed") == "home"
    assert await place("full", is_open=True, max_bytes=1) == "home"
    async with refusing_connections(far):
        assert await place("away", is_open=True) == "home"
    assert await place("open", is_open=True) == "far"
    assert await place("own", "far") == "far"
    with pytest.raises(ConfigError, match="'far' is full"):
        await place("more", "far", max_bytes=1)


async def test_unfit_shard_is_named_in_one_line(installation, far):
    await run_as_admin(far, "drop extension vector cascade")
    for changes, words in (
        ({}, "lacks pgvector"),
        ({"migrations": (("fleet", 9999),)}, "older version"),
        ({"url": installation.url(ADMIN)}, "is the database of shard 'home'"),
    ):
        async with with_far(installation, **changes) as database:
            with pytest.raises(TenantUnavailable, match=f"^database shard 'far' .*{words}.*$"):
                await database.place_tenant("new", shard="far")
    with pytest.raises(ConfigError, match="of shard 'far'"):
        await bootstrap(far.url(ADMIN), SECRETS, "twin")


async def test_placement_outlives_the_home_shard(installation, far):
    clock = FakeClock()
    async with TenantDatabase(
        installation.shards, SECRETS, limits=PATIENT, clock=clock
    ) as database:
        await database.place_tenant("shop", shard="far")
        async with refusing_connections(installation):
            clock.advance(60_000_000)
            assert await database_of(database, "shop") == far.name


async def test_dead_shard_keeps_its_cameras_and_rules_after_a_restart(installation, far, tmp_path):
    keyring = Keyring.open(tmp_path / "keys.json")
    till = CameraSettings(tenant="shop", id="till", url="rtsp://127.0.0.2/", keep="90d")
    gate = CameraSettings(id="gate", url="rtsp://127.0.0.3/")

    async def start(*declared):
        async with installation.database() as database, installation.control() as control:
            await database.place_tenant("shop", shard="far")
            fleet = Fleet(database, keyring)
            cameras = FleetControl(control, fleet, keyring)
            await cameras.apply_declared(declared)
            assigned = [each.camera for each in (await cameras.assignments()).cameras]
            assert [each.key.camera for each in await fleet.camera_hosts()] == assigned
            rules = await RetentionRuleReader(control).read()
            assert till.keep in {each.own.keep_us for each, _ in rules.cameras}
            return assigned, cameras.postponed

    assert await start(till) == (["till"], set())
    async with refusing_connections(far):
        assert await start(gate) == (["gate", "till"], {"shop"})

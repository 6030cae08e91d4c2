"""A shard as the manual prepares it: moves, outages, a new key file, and a dump of the release."""

import asyncio
import shutil
from dataclasses import replace

import pytest
from testlib.clock import FakeClock
from testlib.postgres import SECRETS, Installation, open_directory, running_postgres
from testlib.sample_windows import GATE, VERSION, S, make_skipped_window
from testlib.tenant_rows import seed_windows
from tests.fakes.llm_server import answers, model_server
from tests.fakes.moving_tenant import MovingTenant, after_statement, moving_tenant
from tests.fakes.shard_outage import refusing_connections
from tests.fakes.whole_api import SPAN, VAULT, ok, open_api
from tests.integration.alerts.outputs.conftest import until
from tests.integration.cli.test_own_database_backup import Site, new_site
from tests.integration.cli.test_shard_backup import CAMERA, problems, sharded_site, started
from tests.integration.fleet.test_tenant_moves import move_during_own_operation

from kilocam.alerts.sending.runner import OutputRunner
from kilocam.core import CameraKey, SystemClock, now_us, parse_time
from kilocam.core.background import in_background
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ADMIN, SYSTEM, SchemaLocation, Shard, bootstrap
from kilocam.core.database.control_database import DATABASE_MIGRATIONS
from kilocam.core.database.credentials import MIGRATE
from kilocam.core.database.dump_export import export_dump
from kilocam.core.database.dump_import import import_dump
from kilocam.core.database.migration_runner import migrate
from kilocam.core.operations import OperationStore
from kilocam.core.settings import Settings
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.core.units import DAY_US
from kilocam.events import PartitionMaintenance, WindowWriter
from kilocam.events.kinds.analysis_results import SkipReason
from kilocam.events.retention.rule_store import RetentionRuleReader
from kilocam.events.store.expired_enrichments import EnrichmentExpiry
from kilocam.events.store.parked_windows import deliver_parked_windows
from kilocam.fleet import FleetControl
from kilocam.fleet.erasure import TenantErasure
from kilocam.run.installation.installation import MIGRATION_PACKAGES
from kilocam.run.installation.installation import Installation as Machine
from kilocam.run.roles.outputs import output_machine

pytestmark = [pytest.mark.asyncio, pytest.mark.full]
LOGIN = "create role operator login createrole password 'secret'"


async def plain_database(server, folder) -> str:
    """The URL of an empty database whose administrator is no superuser."""
    await Site(server, folder, "postgres").execute(LOGIN)
    return (await new_site(server, folder)).installation.settings.database.url


async def test_move_needs_no_superuser_while_days_fold_and_expire(postgres, tmp_path, monkeypatch):
    home = Installation(postgres, MIGRATION_PACKAGES)
    await home.prepare(partitions=True)
    async with running_postgres(in_memory=True) as server:
        url = await plain_database(server, tmp_path)
        home.shards += (Shard(name="far", url=url),)
        await bootstrap(url, SECRETS, "far")
        async with moving_tenant(home) as it:
            await it.control.only("far").migrate()
            await bootstrap(url, SECRETS, "far")  # as at the next start
            maintenance = PartitionMaintenance(it.control, pausing=False)
            place, _ = await it.control.schema_locations()
            await it.control.make_partition(place, "window_state_folded", "2020-01-02")
            await maintenance.run(now_us(), now_us())
            await seed_windows(it.control, "acme", 10, parse_time("2020-01-02T05:00:00Z"))
            before = await it.checksums("home")
            assert {"window_state_folded_20200102", "window_state_20200102"} <= before.keys()

            async def tidy():
                rules = {CameraKey("acme", "gate"): RetentionRule(keep_us=S)}
                await maintenance.run(now_us(), now_us())
                await EnrichmentExpiry(it.control).run_once(rules, DAY_US, now_us() + 9 * S)

            after_statement(monkeypatch.setattr, "setval", tidy)
            assert (await it.move("far")).state == "succeeded"
            assert await it.checksums("far") == before
            await tidy()
            assert not await it.value("far", "select count(*) from likeness")
            assert not await it.value("far", "select count(*) from window_state_20200102")
            for shard in ("home", "far"):
                await move_during_own_operation(it, shard)
                await it.check_only_copy(shard)
            await it.value("far", "update operation set due = now()")
            assert len(await it.store.due("far", ["write"])) == 2


async def test_outage_keeps_masks_and_outputs_and_erasure_leaves_no_copy(
    postgres, tmp_path, ten_seconds
):
    home, clock = Installation(postgres, MIGRATION_PACKAGES), FakeClock()
    await home.prepare(partitions=True)
    far = await home.add_shard("far", partitions=True)
    machine = Machine(DataDir(tmp_path), Settings(analysis={"likeness": ""}))
    machine.data.open()
    shutil.copytree(ten_seconds, machine.data.footage)
    async with (
        open_api(machine, home.database()) as api,
        home.control() as control,
        model_server() as receiver,
    ):
        it, fleet = MovingTenant(control, api.stores.database), api.stores.fleet
        await fleet.add_tenant("other", actor="t", shard="far")
        receiver.will(answers(b"", 200))
        hook = {"name": "a", "kind": "webhook", "url": f"http://127.0.0.1:{receiver.port}/"}
        hook |= {"secret": "s" * 20, "since": "all"}
        for tenant, camera in (GATE, VAULT):
            await fleet.add_camera(tenant, replace(CAMERA, id=camera), actor="t")
            ok(await api.owner().post("/v1/outputs", json=hook, params={"tenant": tenant}))
        viewer, path = await api.user("Ann", "other", role="viewer"), "/v1/cameras/vault"
        plain = await viewer.get(f"{path}/clip.mp4", params=SPAN)
        mask = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}
        ok(await api.admin("other").put(f"{path}/rules/window", json=mask))
        cameras, rules = FleetControl(control, fleet, machine.keyring), RetentionRuleReader(control)
        writer = WindowWriter(it.database, "", clock, parks=False)

        async def copies_at_home():
            await asyncio.gather(cameras.assignments(), rules.read())
            await deliver_parked_windows(it.database, writer.skip)
            tables = ("last_known", "parked_windows")
            return [await it.value("home", f"select count(*) from {each}") for each in tables]

        await copies_at_home()
        runner = OutputRunner(output_machine(machine), it.database, SystemClock())
        async with in_background(runner.run(control, 0.05)):
            await until(lambda: len(runner.outputs) == 2)
            async with refusing_connections(far), open_api(machine, home.database()) as restarted:
                (client := restarted.client()).cookies = viewer.cookies
                masked = await client.get(f"{path}/clip.mp4", params=SPAN)
                assert (plain.status_code, masked.status_code) == (200, 200), masked.text
                assert masked.content != plain.content
                await api.see(GATE)
                await until(lambda: receiver.asked)
                away = make_skipped_window(0, SkipReason.AWAY, VAULT)
                await WindowWriter(it.database, VERSION).skip([away])
                assert await copies_at_home() == [2, 1]
            async with home.control() as fresh:
                it.worker.add((erasure := TenantErasure(fresh)).kind(print))
                await it.worker.finish(SYSTEM, (await erasure.erase("other", settle_s=0)).id)
            async with asyncio.timeout(60):
                while await copies_at_home() != [0, 0]:
                    clock.advance(61 * S)
                    await asyncio.sleep(0.2)
            await until(lambda: len(runner.outputs) == 1)


async def test_all_shards_accept_a_new_key_file():
    with open_directory() as root:
        async with running_postgres(in_memory=True) as server:
            await Site(server, root, "postgres").execute(LOGIN)
            site = await sharded_site(server, root)
            async with started(site) as it:
                await it.fleet.add_tenant("acme", actor="t", shard="far")
                await it.fleet.add_camera("acme", CAMERA, actor="t")
            site.installation.data.keys.unlink()
            assert (await site.run("rekey")).exit_code == 0
            async with started(site) as it:
                assert await it.fleet.camera("acme", "gate")
                assert await problems(site) == ""


async def test_backfills_of_an_earlier_dump_become_operations(postgres, tmp_path):
    old = Installation(postgres, MIGRATION_PACKAGES)
    last = {"database": 3, "fleet": 6, "insight": 18, "notifications": 2, "streams": 1}
    packages = DATABASE_MIGRATIONS, *old.migrations
    await bootstrap(old.url(ADMIN), SECRETS)
    earlier = [
        e for each in packages for e in each.migrations() if e.number <= last.get(e.room, 99)
    ]
    await migrate(old.url(MIGRATE), SchemaLocation(), earlier)
    await Site(postgres, tmp_path, old.name).execute("""
        insert into directory values ('default', '', 'home', 'rows');
        insert into backfill values ('default', gen_random_uuid(), 'key', 'running', '{}', '{dog}',
          now(), now(), '{"stretches": 4}', 1)""")
    contents = await export_dump(old.url(ADMIN), SECRETS, tmp_path / "dump")
    async with running_postgres(in_memory=True) as server:
        new, url = Installation(server, MIGRATION_PACKAGES), await plain_database(server, tmp_path)
        new.shards = (Shard(url=url),)
        await import_dump(url, SECRETS, tmp_path / "dump", contents, MIGRATION_PACKAGES)
        await bootstrap(url, SECRETS)
        async with new.control() as control, new.database() as database:
            await control.migrate()
            [found] = await OperationStore(database).newest("default")
    assert (found.kind, found.state, found.progress) == ("look_again", "running", 0.25)

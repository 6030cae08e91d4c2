"""Backup, restore and `doctor` with an embedded home, and the shard `far` on a second server."""

import asyncio
import secrets
import shutil
from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest
import pytest_asyncio
from prometheus_client import CollectorRegistry
from testlib.postgres import PostgresServer, open_directory, running_postgres
from tests.integration.cli.test_own_database_backup import Site, new_site, run

from kilocam.cli import database_backup
from kilocam.cli.backup import make_backup
from kilocam.cli.doctor_shards import examine_shards
from kilocam.core.background import in_background
from kilocam.core.database import SYSTEM, TenantDatabase, bootstrap
from kilocam.core.metrics import Metrics
from kilocam.core.operations import OperationStore, OperationWorker
from kilocam.fleet import CameraInput, Fleet
from kilocam.fleet.erasure import TenantErasure
from kilocam.fleet.tenant_moves import TenantMoves
from kilocam.run.engines.postgres_backup import running_database
from kilocam.run.roles.control.shard_metrics import measure_shards
from kilocam.run.supervisor.status import DataLock

pytestmark = pytest.mark.asyncio(loop_scope="module")
CAMERA = CameraInput(id="gate", url="rtsp://camera.invalid/1")


async def sharded_site(server, root, database="", more="") -> Site:
    site = await new_site(server, root / secrets.token_hex(2), database)
    file = site.folder / "k.toml"
    file.write_text(file.read_text().replace("[database]", '[[database.shard]]\nname="far"') + more)
    return site


@asynccontextmanager
async def started(site):
    """Its databases, as under a running Kilocam."""
    it = site.installation
    it.data.open()
    home = running_database(it.postgres, it.data.run / "postgres.log")
    with DataLock(it.data.run):
        await asyncio.to_thread(home.__enter__)
        try:
            for shard in it.shards:
                await bootstrap(shard.url, it.database_secrets, shard.name)
            async with (
                site.control() as control,
                TenantDatabase(it.shards, it.database_secrets) as db,
            ):
                await control.migrate()
                yield SimpleNamespace(control=control, database=db, fleet=Fleet(db, it.keyring))
        finally:
            home.__exit__(None, None, None)


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def old():
    """Tenant `near` is at home and `acme` on `far`; `backup` has both."""
    with open_directory() as root:
        async with running_postgres(in_memory=True) as server:
            login = "create role operator login createrole password 'secret'"
            await Site(server, root, "postgres").execute(login)
            site = await sharded_site(server, root)
            async with started(site) as it:
                for tenant, shard in (("near", "home"), ("acme", "far")):
                    await it.database.place_tenant(tenant, shard=shard)
                    await it.fleet.add_camera(tenant, CAMERA, actor="t")
                made = await site.run("backup", root / "backup")
                assert "shard far is in this backup (cameras: 1" in made.output, made.output
                yield SimpleNamespace(
                    **vars(it), site=site, server=server, root=root, backup=root / "backup"
                )


async def other_settings(old, database="", more="") -> Site:
    """The same data directory; by default `far` is a new, empty database."""
    site = await sharded_site(old.server, old.root, database, more)
    (site.folder / "data").symlink_to(old.site.folder / "data")
    return site


async def problems(site) -> str:
    found = [each for each in await examine_shards(site.installation) if not each.ok]
    assert all(each.remedy and "secret" not in each.text for each in found)
    return "\n".join(f"{each.name}: {each.text}" for each in found)


async def restore_and_check(old, backup, *tenants) -> Site:
    new = await sharded_site(old.server, old.root)
    done = await new.run("restore", backup)
    assert "shard far is restored" in done.output, done.output
    assert await new.rows() == await old.site.rows()
    async with started(new) as it:
        for tenant in tenants:
            assert await it.fleet.camera(tenant, "gate")
        assert await problems(new) == ""
    return new


async def test_tenants_of_all_shards_are_restored(old):
    refused = await run("restore", old.backup, "--data", old.root / "unset")
    assert "'far', which the settings lack" in refused.output
    await restore_and_check(old, old.backup, "near", "acme")


async def test_backup_never_lacks_a_shard_silently(old, tmp_path):
    unset = await run("backup", tmp_path, "--data", old.site.folder / "data")
    assert "'far', which the settings lack" in unset.output
    dead = await other_settings(old, "missing")
    assert "--without-shard far" in (await dead.run("backup", tmp_path)).output
    assert not any(tmp_path.iterdir())
    assert (found := await problems(dead)).startswith("shard far")
    assert "shard 'far'" not in found


async def test_doctor_and_metrics_show_a_full_shard(old):
    full = await other_settings(old, old.site.database, 'max_bytes = "1MB"')
    assert "is full" in await problems(full)
    registry, far = CollectorRegistry(), {"shard": "far"}
    child = SimpleNamespace(metrics=lambda subject: Metrics(subject, registry))
    async with (
        full.control() as control,
        in_background(measure_shards(child, control)),
        asyncio.timeout(60),
    ):
        while registry.get_sample_value("kilocam_shard_up", far) != 1:
            await asyncio.sleep(0.01)
    size, limit = (
        registry.get_sample_value(f"kilocam_shard_{e}_bytes", far) for e in ("size", "max")
    )
    assert size > limit == 1e6


@pytest.mark.full
async def test_one_shard_is_left_out_and_restored_alone(old, tmp_path):
    new = await other_settings(old)
    made = await new.run("backup", tmp_path, "--without-shard", "far")
    assert (made.exit_code, "far is not in this backup" in made.output) == (0, True), made.output
    assert "no further shard" in (await new.run("restore", tmp_path, "--shard", "far")).output
    for words in ("far is restored", "has data already"):
        assert words in (await new.run("restore", old.backup, "--shard", "far")).output
    assert await problems(new) == ""
    await new.execute("drop extension vector cascade")
    assert "lacks pgvector" in await problems(new)
    await new.execute("delete from migration where room = 'fleet' and number > 1")
    assert "older version" in await problems(new)


@pytest.mark.full
async def test_doctor_checks_the_replica(old):
    async def with_replica(server):
        url = server.url("operator", old.site.database)
        return await other_settings(old, old.site.database, f'read_url = "{url}"')

    assert "no standby" in await problems(await with_replica(old.server))
    with open_directory() as folder:
        standby = PostgresServer(folder)
        site = await with_replica(standby)
        assert "not available" in await problems(site)
        old.server.engine.run_client("pg_basebackup", "-R", "-cfast", "-N", f"-D{folder}/copy")
        standby.engine.take_cluster(
            lambda to: shutil.copytree(folder / "copy", to, dirs_exist_ok=True)
        )
        standby.start()
        try:
            async with asyncio.timeout(60):
                while await problems(site):
                    await asyncio.sleep(0.1)
        finally:
            standby.discard()


@pytest.mark.full
async def test_backup_during_moves_agrees_with_the_directory(old, tmp_path, monkeypatch):
    moves, store, loop = (
        TenantMoves(old.control),
        OperationStore(old.database),
        asyncio.get_running_loop(),
    )
    copy_home, said = database_backup.back_up_database, []

    async def move(tenant, target):
        operation, worker = await moves.order(tenant, target), OperationWorker(store)
        worker.add(moves.kind)
        async with in_background(worker.run()):
            assert not [each async for each in store.follow(SYSTEM, operation)][-1].error

    def say(line):
        said.append(line)
        if "waiting" in line:
            asyncio.run_coroutine_threadsafe(move("near", "far"), loop).result(120)

    def copy_home_then_move(*arguments):
        """After this, neither the copy of home nor `far` has the tenant."""
        copy_home(*arguments)
        if len(said) == 1:
            asyncio.run_coroutine_threadsafe(move("acme", "home"), loop).result(120)

    monkeypatch.setattr(database_backup, "back_up_database", copy_home_then_move)
    await moves.order("near", "far")
    await asyncio.to_thread(
        make_backup, old.site.installation, tmp_path / "a", config=None, footage=False, say=say
    )
    assert len(said) == 2
    await restore_and_check(old, tmp_path / "a", "near", "acme")
    stale = await other_settings(old)
    await stale.run("restore", old.backup, "--shard", "far")
    assert "'near' has no valid copy" in await problems(stale)
    assert "lacks a tenant" in (await stale.run("backup", tmp_path / "b")).output


@pytest.mark.full
async def test_restored_shard_lacks_a_tenant_that_was_erased_since(old):
    await TenantErasure(old.control).erase("acme")
    new = await other_settings(old)
    assert (await new.run("restore", old.backup, "--shard", "far")).exit_code == 0
    assert (await new.rows())["camera"] == []

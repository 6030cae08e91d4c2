"""Keys of footage reach all machines; erasing a tenant destroys them and deletes its rows."""

from pathlib import Path

import pytest
from tests.fakes.footage_keys import footage_keys
from tests.integration.fleet.conftest import FleetFixture

from kilocam.core.database import DatabaseError
from kilocam.core.operations import OperationConflict, OperationStore, OperationWorker
from kilocam.core.settings import CameraSettings, Settings
from kilocam.events.retention.rule_store import RetentionRuleReader, StorageDefaults
from kilocam.fleet import (
    CameraInput,
    Fleet,
    FleetConflict,
    FleetNotFound,
    InvalidFleetRequest,
    KeyFolder,
    Role,
    Unauthenticated,
)
from kilocam.fleet.erasure import TenantErasure
from kilocam.fleet.keys.key_exchange import KeyExchange

pytestmark = pytest.mark.asyncio
DOOR = CameraInput(id="door", url="rtsp://10.0.0.1/door")


class Machine:
    def __init__(self, env: FleetFixture, data: Path) -> None:
        self.keys = footage_keys(data, env.keyring)
        self.folder = KeyFolder(data / "footage-keys")
        self.exchange = KeyExchange(env.control_database, self.folder).run_once


async def tables_with(env: FleetFixture, tenant: str) -> set[str]:
    """Tables in which the name stands anywhere."""
    async with env.control_database.all_tenants() as transaction:
        tables = await transaction.fetchval(
            "select array_agg(tablename) from pg_tables where rowsecurity"
        )
        query = "select count(*) from {} t where strpos(t::text, $1) > 0"
        return {name for name in tables if await transaction.fetchval(query.format(name), tenant)}


async def test_keys_made_apart_reach_all_machines(env: FleetFixture, tmp_path: Path) -> None:
    one, two, late = (Machine(env, tmp_path / name) for name in ("one", "two", "late"))
    made = dict([one.keys.writing_key("acme"), two.keys.writing_key("acme")])
    for machine in (one, two, one, late):
        await machine.exchange()
    for machine in (one, two, late):
        assert {key_id: machine.keys.find("acme", key_id) for key_id in made} == made
    assert late.keys.writing_key("acme") == min(made.items())

    late.folder.write("acme", min(made), "damaged")
    restarted = Machine(env, tmp_path / "late")
    await restarted.exchange()
    assert restarted.keys.find("acme", min(made)) == made[min(made)]

    async with env.control_database.all_tenants() as transaction:  # as after an old backup
        await transaction.execute("delete from footage_key")
    await one.exchange()
    assert await Machine(env, tmp_path / "new").exchange() == 2
    with pytest.raises(DatabaseError, match="permission"):
        async with env.database.for_tenant("default") as transaction:
            await transaction.fetch("table footage_key")


async def test_erasure_reaches_a_machine_that_was_away(env: FleetFixture, tmp_path: Path) -> None:
    await env.fleet.add_camera("acme", DOOR, actor="test")
    here, away = Machine(env, tmp_path / "here"), Machine(env, tmp_path / "away")
    shared, _ = here.keys.writing_key("acme")
    other, secret = here.keys.writing_key("default")
    unpublished, _ = away.keys.writing_key("acme")
    await here.exchange()
    away.folder.write("acme", shared, here.folder.read("acme", shared))

    await TenantErasure(env.control_database).erase("acme")
    for machine in (here, away):
        assert await machine.exchange() == 1
        assert machine.folder.key_ids("acme") == []
        assert machine.keys.find("acme", shared) is machine.keys.find("acme", unpublished) is None
        assert "erased" in machine.keys.why_missing("acme", shared)
        assert machine.keys.find("default", other) == secret
    assert "footage_key" not in await tables_with(env, "acme")


async def test_only_the_name_and_camera_ids_stay_of_a_tenant(env: FleetFixture) -> None:
    for tenant in ("acme", "other"):
        await env.fleet.add_camera(tenant, DOOR, actor="test")
        token = await env.fleet.tokens.create(tenant, Role.ADMIN, actor="test")
        async with env.database.for_tenant(tenant) as transaction:
            await transaction.execute("insert into document values ($1, 'a', 'b', '{}')", tenant)
            await transaction.execute(
                "insert into audit_log"
                " values ($1, gen_random_uuid(), now(), '', '', '', '', '', '')",
                tenant,
            )
    await env.fleet.add_camera("other", CameraInput(id="old", url=DOOR.url), actor="test")
    await env.fleet.remove_camera("other", "old", actor="test")
    before, erasure = await tables_with(env, "acme"), TenantErasure(env.control_database)
    for _ in range(2):
        order = await erasure.erase("other", settle_s=3600)
    assert [camera.tenant for camera in (await env.control.assignments()).cameras] == ["acme"]
    assert await erasure.erased_tenants() == {"other": ["door", "old"]}
    assert await OperationStore(env.database).due("home", [order.kind]) == []
    with pytest.raises(OperationConflict):
        await OperationStore(env.database).cancel(order.tenant, order.id)
    async with env.control_database.all_tenants() as transaction:
        await transaction.execute("update operation set due = now()")
    async with env.control_database.all_tenants() as transaction:  # as the control role does
        await transaction.execute("delete from outbox where tenant = '_system'")
    worker, deleted_files = OperationWorker(OperationStore(env.database)), []
    worker.add(erasure.kind(deleted_files.append))
    assert (await worker.finish(order.tenant, order.id)).state == "succeeded"
    assert deleted_files == ["other"]
    async with env.control_database.all_tenants() as transaction:
        assert await transaction.fetchval("select deleted from erased_tenant")
        assert await transaction.execute("delete from operation where tenant = '_system'") == 1
    assert await tables_with(env, "other") == {"erased_tenant"}
    assert await tables_with(env, "acme") == before
    async with env.database.for_tenant("acme") as transaction:
        await transaction.execute("delete from audit_log")
        assert await transaction.fetchval("select count(*) from audit_log") == 1

    async with env.installation.database() as database:
        fleet = Fleet(database, env.keyring)
        assert await fleet.tenant_ids() == ["acme", "default"]
        with pytest.raises(Unauthenticated):
            await fleet.tokens.find_token(token.secret)
        with pytest.raises(InvalidFleetRequest, match="erased"):
            await fleet.add_camera("other", DOOR, actor="test")
    declared = CameraSettings(id="door", url=DOOR.url, tenant="other")
    await env.control.apply_declared([declared])
    assert [camera.tenant for camera in (await env.control.assignments()).cameras] == ["acme"]


async def test_default_declared_and_unknown_tenants_are_refused(env: FleetFixture) -> None:
    await env.control.apply_declared([CameraSettings(id="door", url=DOOR.url, tenant="acme")])
    erasure = TenantErasure(env.control_database)
    for name, error in [
        ("default", FleetConflict),
        ("acme", FleetConflict),
        ("amce", FleetNotFound),
        ("_system", InvalidFleetRequest),
        ("../x", InvalidFleetRequest),
    ]:
        with pytest.raises(error):
            await erasure.erase(name)
    assert await erasure.erased_tenants() == {}


async def test_footage_of_an_erased_tenant_expires_at_once(env: FleetFixture) -> None:
    await env.fleet.add_camera("acme", DOOR, actor="test")
    reader = RetentionRuleReader(env.control_database)
    await reader.read()
    await TenantErasure(env.control_database).erase("acme")
    left = {"id": "door", "url": DOOR.url, "tenant": "acme", "keep_events": "9d"}
    settings = Settings(storage={"keep_events": "30d", "keep_key_frames": "90d"}, camera=[left])
    async with env.installation.database() as database:
        await reader.declare(Fleet(database, env.keyring).documents, settings)
    [(retention, cameras)] = (await reader.read()).cameras
    assert cameras == (("acme", "door"),)
    assert (await reader.read()).erased_tenants == ("acme",)
    assert (
        retention.rule(StorageDefaults().with_file(settings.storage).rule).longest_us == 1_000_000
    )

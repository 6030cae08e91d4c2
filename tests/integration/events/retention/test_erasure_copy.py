"""Erasures from the database to the machines, and their confirmations back."""

import pytest
from testlib.postgres import Installation as Database
from tests.fakes.disk_erasures import ERASURE

from kilocam.core.data_dir import DataDir
from kilocam.core.machine_list import KnownMachine
from kilocam.events.retention import erasure_copy
from kilocam.events.retention.erasure_copy import ErasureCopy, ErasureStatusFile
from kilocam.events.retention.erasures import add_erasure, erasure_progress
from kilocam.fleet import Fleet, Keyring
from kilocam.fleet.erasure import TenantErasure
from kilocam.recording.log.erase.disk_eraser import ErasurePass
from kilocam.recording.types.erasures import ErasureList, Removal
from kilocam.run.installation.installation import MIGRATION_PACKAGES

MACHINES = KnownMachine(name="a", address=""), KnownMachine(name="b", address="", is_away=True)


@pytest.mark.asyncio
async def test_each_place_confirms_or_is_named(postgres, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(erasure_copy, "_PATIENCE_S", 0)
    server, data = Database(postgres, MIGRATION_PACKAGES), DataDir(tmp_path / "a")
    await server.prepare()
    data.open()
    async with server.control() as control, server.database() as database:
        copy = ErasureCopy(data, control, database, machine="a", places=["disks", "store"])

        async def progress():
            await copy.refresh()
            async with database.for_tenant("default") as transaction:
                found = await erasure_progress(transaction, ERASURE, MACHINES)
            return found.working, [(e.kind, e.machine) for e in found.pending], found.old_versions

        async with database.for_tenant("default") as transaction:
            await add_erasure(transaction, ERASURE)
        assert await progress() == (("a",), [("machine", "b")], "")
        ErasureStatusFile(data, "disks").update(ErasurePass(done={ERASURE}))
        ErasureStatusFile(data, "store").update(ErasurePass(problems={ERASURE: "down"}))
        assert await progress() == ((), [("object_store", "a"), ("machine", "b")], "")
        data.erasures.write_text("damaged")
        ErasureStatusFile(data, "store").update(ErasurePass(done={ERASURE}), "versions")
        assert await progress() == ((), [("machine", "b")], "versions")

    assert ErasureList(data.erasures).current().erasures == (ERASURE,)


@pytest.mark.asyncio
async def test_erased_tenant_is_listed_and_erased_again_after_a_restore(postgres, tmp_path) -> None:
    server, data = Database(postgres, MIGRATION_PACKAGES), DataDir(tmp_path / "a")
    await server.prepare()
    data.open()
    known = ErasureList(data.erasures)
    lost = [Removal(id=f"tenant/{e}", tenant=e, kind="tenant", subject=e) for e in ("back", "new")]
    known.add([], lost)
    async with server.control() as control, server.database() as database:
        fleet, erasure = Fleet(database, Keyring.open(data.keys)), TenantErasure(control)
        for tenant in ("back", "gone", "stays"):
            await fleet.ensure_tenant(tenant, actor="test")
        await erasure.erase("gone")
        await ErasureCopy(data, control, database, machine="a", places=[]).refresh()
        assert set(await erasure.erased_tenants()) == {"back", "gone"}
    assert {each.subject for each in known.current().removals} == {"back", "new", "gone"}

"""Audit entries while the database does not answer."""

import shutil
import signal
import subprocess
import sys

import pytest
from testlib.postgres import SECRETS

from kilocam.core.database import Shard, TenantDatabase
from kilocam.fleet import AuditEntry, AuditLog, FleetUnavailable

pytestmark = pytest.mark.asyncio
KILLED = """
import os, pathlib, signal, sys
from kilocam.fleet import AuditEntry, AuditLog
log = AuditLog(None, pathlib.Path(sys.argv[1]))
log.add(AuditEntry(tenant="default", actor="user/ann", action="watch_live", detail="killed"))
os.kill(os.getpid(), signal.SIGKILL)
"""


def entry(detail, tenant="default"):
    return AuditEntry(tenant=tenant, actor="user/ann", action="watch_live", detail=detail)


async def stored(log, tenant="default"):
    return sorted(each.detail for each in (await log.entries(tenant, text="user/ann")).items)


async def test_entries_survive_a_restart_and_a_kill_and_are_stored_once(api, tmp_path):
    folder, copy = tmp_path / "spool", tmp_path / "copy"
    shard = Shard(url=f"postgresql://nobody@/none?host={tmp_path}")
    async with TenantDatabase((shard,), SECRETS) as away:
        log = AuditLog(away, folder)
        for number in range(5):
            log.add(entry(str(number)))
            with pytest.raises(FleetUnavailable):
                await log.flush()
        assert len([*folder.iterdir()]) == 2
        log.add(entry("theirs", "other"))
        log.add(entry("of nobody", "unknown"))
        await log.close()
    assert subprocess.call([sys.executable, "-c", KILLED, folder]) == -signal.SIGKILL
    for path in folder.iterdir():
        path.write_bytes(path.read_bytes() + b'\n{"tenant": "defa')
    shutil.copytree(folder, copy)

    for each in (folder, copy):  # as after a crash between the commit and the deletion
        log = AuditLog(api.stores.database, each)
        assert await stored(log) == [*"01234", "killed"]
        assert await stored(log, "other") == ["theirs"]
        assert not [*each.iterdir()]


async def test_file_of_a_running_process_is_left_to_it(api, tmp_path):
    first, second = (AuditLog(api.stores.database, tmp_path / "spool") for _ in range(2))
    first.add(entry("a"))
    assert await stored(second) == []
    first.add(entry("b\0"))
    assert await stored(first) == ["a", "b\ufffd"]


async def test_entries_wait_in_memory_without_a_folder_to_write_to(api, tmp_path):
    log = AuditLog(api.stores.database, tmp_path / "missing" / "spool")
    log.add(entry("a"))
    assert await stored(log) == ["a"]

"""Maintenance of the database by the role `control`."""

import asyncio
from pathlib import Path
from unittest.mock import Mock

import pytest
from testlib import postgres as fakes

from kilocam.core import now_us
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings
from kilocam.events import WindowWriter, continue_change_numbers, create_partitions
from kilocam.fleet import Fleet
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.run.roles.control.main import _ControlLoop


@pytest.mark.asyncio
async def test_analysts_can_start_after_a_failover(
    postgres: fakes.PostgresServer, tmp_path: Path
) -> None:
    prepared = fakes.Installation(postgres, MIGRATION_PACKAGES)
    await prepared.prepare(partitions=True)
    home = Installation(DataDir(tmp_path), Settings())
    async with prepared.control() as control, prepared.database() as database:
        await create_partitions(control, now_us())
        await continue_change_numbers(control)
        windows = WindowWriter(database, "test")
        async with control.all_tenants() as transaction:
            await transaction.execute("comment on function changes_ahead() is '7/1'")
        assert not await windows.is_database_ready()
        loop = _ControlLoop(
            Mock(), home, control, Fleet(database, home.keyring), Mock(), mail=Mock()
        )
        keeping = asyncio.create_task(loop._shards[0]._apply_retention_regularly())
        async with asyncio.timeout(60):
            while not await windows.is_database_ready():
                await asyncio.sleep(0.05)
        keeping.cancel()
        await asyncio.wait([keeping])

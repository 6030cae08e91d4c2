"""A fleet on a fresh database, with a key file of its own."""

from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path

import pytest
import pytest_asyncio
from testlib.postgres import Installation

from kilocam.core.database import ControlDatabase, TenantDatabase
from kilocam.fleet import Fleet, FleetControl, Keyring


@dataclass(frozen=True)
class FleetFixture:
    installation: Installation
    keyring: Keyring
    database: TenantDatabase
    control_database: ControlDatabase
    fleet: Fleet
    control: FleetControl


@pytest.fixture
def keyring(tmp_path: Path) -> Keyring:
    return Keyring.open(tmp_path / "keys.json")


@pytest_asyncio.fixture
async def env(installation: Installation, keyring: Keyring) -> AsyncIterator[FleetFixture]:
    async with installation.database() as database, installation.control() as control:
        fleet = Fleet(database, keyring)
        await fleet.ensure_tenant("default", actor="test")
        yield FleetFixture(
            installation=installation,
            keyring=keyring,
            database=database,
            control_database=control,
            fleet=fleet,
            control=FleetControl(control, fleet, keyring),
        )

"""Uploads of a site that the central server refuses."""

import asyncio
from pathlib import Path
from typing import cast
from unittest.mock import AsyncMock

import pytest

from kilocam.alerts.outputs.errors import OutputRefused
from kilocam.core import CameraKey, Gap, Span
from kilocam.core.data_dir import DataDir
from kilocam.core.database import TenantDatabase
from kilocam.core.settings import Settings
from kilocam.recording.log import Archive
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.edge import site_status
from kilocam.sites.central_client import CentralClient


class Log:
    """Footage of one camera; the clock is corrected between two calls."""

    def __init__(self) -> None:
        self.asked = 0

    def keys(self) -> list[CameraKey]:
        return [CameraKey("default", "gate")]

    def gaps(self, *_: object) -> list[Gap]:
        return []

    def coverage(self, _: CameraKey, from_us: int, to_us: int) -> tuple[list[Span], list[Gap]]:
        self.asked += 1
        return [Span(start_us=from_us, end_us=to_us)], []


class Refusing:
    """A central server that refuses times in the future."""

    part = 4096

    async def upload_part(self, _name: str, _at: int, _part: bytes, _size: int) -> int:
        raise OutputRefused("it is of the future")


def test_refused_upload_with_wrong_times_is_made_again(tmp_path: Path) -> None:
    log, home = Log(), Installation(DataDir(tmp_path), Settings())
    machine = "5bd3a3a4-42a1-4d51-9d5c-3b1d3ba11e6c"
    site = site_status(home, cast("TenantDatabase", None), cast("Archive", log), machine)
    site.residency.sends_from_us = AsyncMock(return_value=0)
    for tries in (1, 2):
        with pytest.raises(OutputRefused):
            asyncio.run(site.account(cast("CentralClient", Refusing()), tmp_path / "account"))
        assert log.asked == tries

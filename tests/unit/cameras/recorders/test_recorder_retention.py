"""The process `retention` follows the folders of its recorder."""

import asyncio
import sys
from types import SimpleNamespace

import pytest

from kilocam.cameras.recorders.retention import RecorderRetention, RetentionProcess
from kilocam.core.background import in_background
from kilocam.core.settings import Settings
from kilocam.run.installation.installation import Installation

NOTE_CONFIG = "import json, time; open(json.loads(input())['config']['mark'], 'w'); time.sleep(300)"


@pytest.mark.asyncio
async def test_running_process_is_replaced_for_a_further_folder(tmp_path, monkeypatch):
    monkeypatch.setattr(Settings, "is_shared", True)  # so the process always runs
    storage = Installation.load(tmp_path, Settings()).storage

    def process(name):
        command = sys.executable, "-S", "-c", NOTE_CONFIG
        return RetentionProcess(command, lambda: {"mark": str(tmp_path / name)})

    async def has_started(name):
        async with asyncio.timeout(60):
            while not (tmp_path / name).exists():
                await asyncio.sleep(0.05)
        return True

    writer = SimpleNamespace(retention=SimpleNamespace(usage=None))
    retention = RecorderRetention(storage, "r", writer, list, machine="", process=process("one"))
    async with in_background(retention.run()):
        assert await has_started("one")
        retention.use_storage(storage, process("two"))
        assert await has_started("two")

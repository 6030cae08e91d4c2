"""Machines that share a database send each output once."""

import asyncio
from pathlib import Path

import pytest
from testlib.postgres import SECRETS
from tests.integration.alerts.outputs.conftest import OutputsFixture, until

from kilocam.alerts.outputs import create_output
from kilocam.core import SystemClock
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings
from kilocam.run.installation.installation import Installation
from kilocam.run.roles.outputs import run_output

HOOK = {"name": "out", "kind": "webhook", "url": "http://127.0.0.1:1/", "secret": "s" * 16}


@pytest.mark.asyncio
async def test_one_machine_sends_without_a_shared_queue(
    env: OutputsFixture, tmp_path: Path
) -> None:
    given = {"database": {"url": env.url}, "stream": [HOOK]}
    machine = Installation(DataDir(tmp_path), Settings.model_validate(given))
    vars(machine)["database_secrets"] = SECRETS
    [stream] = machine.settings.stream
    outputs = [env.delivery(create_output(stream, SystemClock())) for _ in range(2)]
    tasks = [asyncio.create_task(run_output(machine, stream, each)) for each in outputs]
    try:
        await until(lambda: any(each.is_sending for each in outputs))
        [sender] = [number for number, each in enumerate(outputs) if each.is_sending]
        tasks[sender].cancel()
        await until(lambda: outputs[1 - sender].is_sending)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)

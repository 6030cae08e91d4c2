"""Short interruptions at start and stop are not logged."""

import asyncio
import socket

import pytest

from kilocam.core.bus import Bus, BusTarget


@pytest.mark.asyncio
async def test_log_ignores_short_interruptions(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))  # nobody listens
        target = BusTarget(url=f"nats://127.0.0.1:{closed.getsockname()[1]}")
        monkeypatch.setattr("kilocam.core.bus.connection._MOMENT_S", float("inf"))
        async with Bus(target, [], name="recorder-0") as bus, asyncio.timeout(30):
            while "refuses" not in bus.problem:
                await asyncio.sleep(0.01)
            assert "refuses" not in caplog.text
            monkeypatch.setattr("kilocam.core.bus.connection._MOMENT_S", 0.0)
            while "refuses" not in caplog.text:
                await asyncio.sleep(0.01)

"""A connection ends when it is cancelled, also if its client loses the cancellation."""

import asyncio
from contextlib import suppress

import pytest
from testlib.ports import free_port

from kilocam.core.bus.connection import BusConnection, BusTarget, Client


@pytest.mark.asyncio
async def test_refusal_that_hides_a_cancellation_ends_the_connection(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    connecting, refused = asyncio.Event(), Client.connect

    async def connect(*arguments, **options) -> None:
        assert not connecting.is_set(), "it connects again"
        connecting.set()
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()
        await refused(*arguments, **options)

    monkeypatch.setattr(Client, "connect", connect)
    connection = BusConnection(BusTarget(url=f"nats://127.0.0.1:{free_port()}"), "test", None)
    running = asyncio.create_task(connection.run())
    await connecting.wait()
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running

"""Stops the API's worker in the middle of a step; it leaves its lease behind, as in a crash."""

import asyncio
import itertools
from unittest.mock import patch

from tests.fakes.whole_api import ok

from kilocam.core.background import in_background

ASYNC = {"Prefer": "respond-async", "Idempotency-Key": "once"}


async def stop_worker_after(api, owner, method: str, calls: int) -> None:
    """Run the worker until a method has done its work so many times."""
    original, count, reached = getattr(owner, method), itertools.count(1), asyncio.Event()

    async def hang(*arguments, **options):
        result = await original(*arguments, **options)
        if next(count) == calls:
            reached.set()
            await asyncio.Event().wait()
        return result

    with patch.object(owner, method, hang):
        async with asyncio.timeout(60), in_background(api.stores.operations.worker.run()):
            await reached.wait()


async def state_of(client, begun: dict) -> dict:
    return ok(await client.get(f"/v1/operations/{begun['id']}"))


async def wait_for_end(client, begun: dict) -> dict:
    async with asyncio.timeout(180):
        while (status := await state_of(client, begun))["state"] in ("queued", "running"):
            await asyncio.sleep(0.05)
    return status


async def restart_worker(api, client, begun: dict) -> dict:
    """The state at the end."""
    async with in_background(api.stores.operations.worker.run()):
        return await wait_for_end(client, begun)

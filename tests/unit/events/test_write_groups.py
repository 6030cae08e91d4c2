"""Concurrent writes share a transaction."""

import asyncio
from collections.abc import Sequence

import pytest
from testlib.sample_windows import make_result

from kilocam.core import CameraKey
from kilocam.core.database import DatabaseUnavailable
from kilocam.events.kinds.analysis_results import WindowResult
from kilocam.events.store.write_groups import BURST, WriteGroups

pytestmark = pytest.mark.asyncio


class _Storage:
    """Records the size of each group; the tenant `away` fails, and `gate` holds up `default`."""

    def __init__(self) -> None:
        self.sizes: list[int] = []
        self.gate, self.called = asyncio.Event(), asyncio.Event()

    async def write(self, results: Sequence[WindowResult]) -> bool:
        self.sizes.append(len(results))
        self.called.set()
        if results[0].window.tenant == "away":
            raise DatabaseUnavailable("it is away")
        await self.gate.wait()
        return True


async def test_lone_caller_never_waits() -> None:
    storage = _Storage()
    storage.gate.set()
    groups = WriteGroups(storage.write, gather_s=3600)
    async with asyncio.timeout(20):
        assert [await groups.write([make_result(n)]) for n in range(3)] == [True] * 3


async def test_competing_callers_wait_only_after_a_burst() -> None:
    storage = _Storage()
    storage.gate.set()
    groups = WriteGroups(storage.write, gather_s=3600)
    async with asyncio.timeout(20):
        for _ in range(BURST + 1):
            await asyncio.gather(*(groups.write([make_result(n)]) for n in range(2)))
    held = asyncio.create_task(groups.write([make_result(0)]))
    await asyncio.wait([held], timeout=0.05)
    assert storage.sizes == [2] * (BURST + 1)
    held.cancel()


async def test_group_is_written_again_if_its_writer_is_cancelled() -> None:
    storage = _Storage()
    groups = WriteGroups(storage.write, gather_s=0)
    first, *others = [asyncio.create_task(groups.write([make_result(n)])) for n in range(3)]
    await storage.called.wait()
    first.cancel()
    await asyncio.wait([first])
    storage.gate.set()
    assert await asyncio.gather(*others) == [True, True]
    assert storage.sizes == [3, 2]


async def test_error_reaches_the_whole_group_and_no_other_tenant() -> None:
    storage = _Storage()
    groups = WriteGroups(storage.write, gather_s=0)
    held = asyncio.create_task(groups.write([make_result(0)]))
    calls = [groups.write([make_result(n, key=CameraKey("away", "gate"))]) for n in range(2)]
    errors = await asyncio.gather(*calls, return_exceptions=True)
    assert [type(each) for each in errors] == [DatabaseUnavailable] * 2
    storage.gate.set()
    assert await held
    assert storage.sizes == [1, 2]

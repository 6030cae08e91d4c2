"""Starting programs from an event loop."""

import asyncio
import os
import signal
import sys

import pytest
import uvloop

from kilocam.core import child_process
from kilocam.core.child_process import start_process

_forks: list[int] = []
_where, _tells = os.pipe()
os.register_at_fork(after_in_child=lambda: os.write(_tells, b"x") if _forks else None)


def test_no_python_code_runs_between_fork_and_exec() -> None:
    async def story() -> bytes:
        _forks.append(1)
        try:
            process = await start_process(["/bin/cat"])
        finally:
            _forks.clear()
        process.stdin.write(b"hello")
        process.stdin.close()
        said = await process.stdout.read()
        assert await process.wait() == 0
        return said

    assert uvloop.run(story()) == b"hello"  # uvloop's own way does run some
    os.set_blocking(_where, False)
    with pytest.raises(BlockingIOError):
        os.read(_where, 1)


def test_a_killed_program_is_reported_with_its_signal() -> None:
    async def story() -> None:
        process = await start_process([sys.executable, "-c", "import time; time.sleep(600)"])
        assert process.returncode is None
        process.kill()
        assert await process.wait() == -signal.SIGKILL
        process.kill()  # nothing happens

    uvloop.run(story())


def test_kill_waits_for_a_program_that_ends_by_itself() -> None:
    async def story() -> None:
        for _ in range(20):
            process = await start_process(["/bin/true"])
            while process.returncode is None:
                process.kill()  # which also looks whether it has ended
            assert await process.wait() in (0, -signal.SIGKILL)

    uvloop.run(story())


def test_missing_program_raises_an_error() -> None:
    async def story() -> None:
        await start_process(["/nowhere/program"])

    with pytest.raises(FileNotFoundError):
        uvloop.run(story())


@pytest.mark.asyncio
async def test_cancelled_start_closes_the_input(monkeypatch: pytest.MonkeyPatch) -> None:
    writers, make_writer = [], child_process._writer

    async def cancel_after_writer(pipe):
        writers.append(await make_writer(pipe))
        asyncio.current_task().cancel()
        return writers[0]

    monkeypatch.setattr(child_process, "_writer", cancel_after_writer)

    async def is_closed_at_once() -> bool:
        with pytest.raises(asyncio.CancelledError):
            await start_process(["/bin/cat"])
        return writers[0].is_closing()

    assert await asyncio.create_task(is_closed_at_once())

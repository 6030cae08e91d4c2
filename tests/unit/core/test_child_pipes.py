"""The pipes of a child process are closed once, in both kinds of event loop."""

import asyncio
import os

import psutil
import pytest
import uvloop

from kilocam.core.child_process import start_process


async def echo() -> bytes:
    child = await start_process(["cat"])
    child.stdin.write(b"hello")
    child.stdin.close()
    output = await child.stdout.read()
    await child.wait()
    return output


@pytest.mark.parametrize("run", [asyncio.run, uvloop.run])
def test_pipes_work_and_none_stays_open(run):
    async def twice():
        await echo()
        before = psutil.Process().num_fds()
        assert await echo() == b"hello"
        assert psutil.Process().num_fds() <= before

    run(twice())


def test_closing_the_file_that_uvloop_got_leaves_the_descriptor_to_libuv():
    class Loop(uvloop.Loop):
        async def connect_read_pipe(self, factory, pipe):
            descriptor = pipe.fileno()
            connected = await super().connect_read_pipe(factory, pipe)
            pipe.close()
            os.fstat(descriptor)
            return connected

    with asyncio.Runner(loop_factory=Loop) as runner:
        assert runner.run(echo()) == b"hello"

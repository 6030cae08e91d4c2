"""Starts programs from an event loop with `subprocess` instead of uvloop.

uvloop forks the process and runs Python's clean-up in the copy before the program starts. With
native threads that clean-up can hang, because the copy lacks those threads, and the event loop
hangs with it. `subprocess` calls exec directly after (v)fork.
"""

import asyncio
import contextlib
import io
import os
import subprocess
import threading
from asyncio import StreamReader, StreamReaderProtocol, StreamWriter
from asyncio.subprocess import PIPE
from collections.abc import Mapping, Sequence
from typing import IO


class ChildProcess:
    """A running program with a pipe to its input and one from its output."""

    def __init__(
        self,
        popen: subprocess.Popen[bytes],
        stdin: StreamWriter,
        stdout: StreamReader,
        output: asyncio.ReadTransport,
    ) -> None:
        self.pid = popen.pid
        self.stdin = stdin
        self.stdout = stdout
        self._popen = popen
        self._output = output
        self._exited = asyncio.Event()
        loop = asyncio.get_running_loop()
        threading.Thread(target=self._watch, args=[loop], name="child", daemon=True).start()

    @property
    def returncode(self) -> int | None:
        """Exit status, negative for a signal; None while the program runs."""
        return self._popen.returncode

    async def wait(self) -> int:
        """Wait until the program has ended; output that was not read by then is lost."""
        await self._exited.wait()
        self._output.close()
        await asyncio.sleep(0)  # the loop closes the pipe in its next iteration
        return self._popen.wait()

    def kill(self) -> None:
        """Send SIGKILL; nothing happens if the program has ended."""
        self._popen.kill()

    def _watch(self, loop: asyncio.AbstractEventLoop) -> None:
        # Only the loop's thread reaps it, so that `kill` never hits a new process with that id.
        with contextlib.suppress(ChildProcessError):  # `kill` has just reaped it
            os.waitid(os.P_PID, self.pid, os.WEXITED | os.WNOWAIT)
        with contextlib.suppress(RuntimeError):  # the loop is closed
            loop.call_soon_threadsafe(self._reap)

    def _reap(self) -> None:
        self._popen.wait()
        self.stdin.close()
        self._exited.set()


async def start_process(
    command: Sequence[str], *, stderr: int | None = None, env: Mapping[str, str] | None = None
) -> ChildProcess:
    """Start a program.

    Args:
        command: program and arguments.
        stderr: as `subprocess` takes it; by default the program shares this process's.
        env: its environment; by default that of this process.

    Raises:
        OSError: it cannot be run.
    """
    popen = subprocess.Popen(  # noqa: ASYNC220 - returns as soon as the program is there
        command, stdin=PIPE, stdout=PIPE, stderr=stderr, env=env
    )
    assert popen.stdin is not None
    assert popen.stdout is not None
    writer = None
    try:
        writer = await _writer(popen.stdin)
        return ChildProcess(popen, writer, *await _reader(popen.stdout))
    except BaseException:
        if writer is not None:
            writer.close()
        popen.kill()
        popen.wait()
        popen.stdin.close()
        popen.stdout.close()
        raise


class _OutputProtocol(StreamReaderProtocol):
    def eof_received(self) -> bool:
        super().eof_received()
        return False  # close the transport: a pipe has no other direction


def _hand_over(pipe: IO[bytes]) -> IO[bytes]:
    """The pipe in a form that the running loop closes exactly once.

    uvloop lets libuv close the descriptor, and then closes the file object, too. Another thread may
    have opened a file with that number in between, and would lose it.
    """
    if isinstance(asyncio.get_running_loop(), asyncio.SelectorEventLoop):
        return pipe
    with pipe:
        return io.FileIO(os.dup(pipe.fileno()), pipe.mode, closefd=False)


async def _reader(pipe: IO[bytes]) -> tuple[StreamReader, asyncio.ReadTransport]:
    loop = asyncio.get_running_loop()
    reader = StreamReader(loop=loop)
    transport, _ = await loop.connect_read_pipe(
        lambda: _OutputProtocol(reader, loop=loop), _hand_over(pipe)
    )
    return reader, transport


async def _writer(pipe: IO[bytes]) -> StreamWriter:
    loop = asyncio.get_running_loop()
    unused = StreamReader(loop=loop)
    transport, protocol = await loop.connect_write_pipe(
        lambda: StreamReaderProtocol(unused, loop=loop), _hand_over(pipe)
    )
    return StreamWriter(transport, protocol, None, loop)

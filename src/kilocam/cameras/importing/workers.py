"""The processes that open uploaded files. One serves many files, and ends when it is idle.

A worker reads a line of settings, and then a line for each request. It writes answers with their
length in a line before them; the last one of a request has no `progress`.
"""

import asyncio
import signal
from collections.abc import Callable, Sequence

from kilocam.cameras.importing.errors import ImportUnavailable, VideoRefused
from kilocam.cameras.importing.messages import HostAnswer, HostRequest
from kilocam.core.child_process import ChildProcess, start_process

_IDLE_S = 30.0
_MAX_RESTARTS = 20
_MAX_WORKERS = {"describe": 2, "store": 4, "stored": 2, "try_shift": 2, "shift": 2}
"""Neither an upload nor a cancel waits for long imports."""
_FILE_FAULTS = frozenset(
    {-signal.SIGSEGV, -signal.SIGBUS, -signal.SIGABRT, -signal.SIGFPE, -signal.SIGPROF}
)


class ImportWorkers:
    """Runs requests in child processes; `settings` gives the first line of their input."""

    def __init__(self, command: Sequence[str], settings: Callable[[], str]) -> None:
        self._command, self._settings = command, settings
        self._idle: dict[ChildProcess, asyncio.TimerHandle] = {}
        self._places = {action: asyncio.Semaphore(n) for action, n in _MAX_WORKERS.items()}

    async def run(self, request: HostRequest, report: Callable[[float], None]) -> HostAnswer:
        """The last answer; a killed worker is replaced. Raises `ImportingError` and `OSError`."""
        name = request.file.name

        def note(answer: HostAnswer) -> None:
            nonlocal name
            name = answer.detail or name
            report(answer.progress or 0)

        async with self._places[request.action]:
            for _ in range(_MAX_RESTARTS):
                outcome = await self._attempt(request, note)
                if isinstance(outcome, HostAnswer):
                    return outcome
                if outcome in _FILE_FAULTS:
                    raise VideoRefused(
                        f"{name}: FFmpeg crashed or hung on it; convert it with another program"
                    )
                if outcome > 0:
                    break
        raise ImportUnavailable("the process that reads the file has failed: see the server's log")

    async def close(self) -> None:
        """End the idle workers."""
        for worker in list(self._idle):
            self._retire(worker)
            await worker.wait()

    async def _attempt(
        self, request: HostRequest, note: Callable[[HostAnswer], None]
    ) -> HostAnswer | int:
        """The last answer, or the exit status."""
        worker = await self._take()
        try:
            worker.stdin.write(f"{request.model_dump_json()}\n".encode())
            while (answer := await _read_answer(worker)).progress is not None:
                note(answer)
        except EOFError:
            return await worker.wait()
        except BaseException:
            worker.kill()
            await worker.wait()
            raise
        self._idle[worker] = asyncio.get_running_loop().call_later(_IDLE_S, self._retire, worker)
        return answer

    async def _take(self) -> ChildProcess:
        while self._idle:
            worker, timer = self._idle.popitem()
            timer.cancel()
            if not worker.stdin.is_closing():
                return worker
        worker = await start_process(self._command)
        worker.stdin.write(f"{self._settings()}\n".encode())
        return worker

    def _retire(self, worker: ChildProcess) -> None:
        if timer := self._idle.pop(worker, None):
            timer.cancel()
            worker.kill()


async def _read_answer(worker: ChildProcess) -> HostAnswer:
    length = int(await worker.stdout.readuntil())
    return HostAnswer.model_validate_json(await worker.stdout.readexactly(length))

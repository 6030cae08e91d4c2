"""Runs a large model for all API processes of a machine, in one worker of the first process.

The worker starts with the first task, and stops when it has been idle for a while. The other
processes reach it through a socket: a connection carries one line of JSON in each direction, and a
client that hangs up cancels its request.
"""

import asyncio
import json
import logging
import time
from collections import deque
from collections.abc import Awaitable, Callable, Sequence
from contextlib import AbstractAsyncContextManager, closing, suppress
from dataclasses import replace
from pathlib import Path

from kilocam.analysis import ModelError, PoolOptions, WorkerError, WorkerPool, load_manifest
from kilocam.analysis.enrichments.worker import enrichment_command
from kilocam.analysis.errors import AnalysisError, WorkerStartError
from kilocam.analysis.models.manifest import is_installed
from kilocam.analysis.workers.ipc import WorkerTask
from kilocam.core.background import in_background
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.network.stream_server import StreamServer
from kilocam.core.tasks import supervise

_log = logging.getLogger(__name__)
IDLE_S = 300.0
RETRY_S = 30.0
"""A model that did not start is not tried again for this long."""
_FAILURE_SHOWN_S = 3_600.0
"""Only a request starts the worker, so no further attempt may come."""
MAX_WAITING = 64
"""Requests of each priority; more are refused."""
AWAITED = PoolOptions(workers=1, start_s=120, task_s=120)
"""On a busy machine, the worker gets a small share of a core."""
_MAX_LINE_BYTES = 4 * 1024 * 1024
_CONNECTION_S = 300.0

type _Request[Task, Outcome] = tuple[Sequence[Task], asyncio.Future[Sequence[Outcome]]]


def installed_reference(name: str, directory: Path) -> str:
    """Name and version of a model; empty while it is not installed."""
    with suppress(ModelError):  # the worker reports it
        return load_manifest(name, directory).reference if is_installed(name, directory) else ""
    return name


class ModelWorker[Task: WorkerTask, Outcome]:
    """The worker of a `kind`, for the model that `name` gives; it answers within `serving`."""

    def __init__(
        self,
        name: Callable[[], str],
        kind: str,
        directory: Path,
        idle_s: float,
        options: PoolOptions = AWAITED,
    ) -> None:
        self._name, self._kind, self._directory = name, kind, directory
        options = replace(options, idle_s=idle_s)
        self.pool = WorkerPool[Task, Outcome](enrichment_command(directory, kind), options)
        self._urgent: deque[_Request[Task, Outcome]] = deque()
        self._others: deque[_Request[Task, Outcome]] = deque()
        self._wake = asyncio.Event()
        self._loaded = ""
        """The reference of the worker's model."""
        self._problem = "", 0.0
        """Why the worker did not start, and when to try again."""
        self._failure = LastingFailure(TASK_FAILING, "models", f"starting {name()}", after_s=0)

    async def do(self, tasks: Sequence[Task], *, is_urgent: bool = False) -> Sequence[Outcome]:
        """The outcome of each task. Cancelling it leaves the worker running.

        Raises:
            AnalysisError: the model does not work, or too many requests wait.
        """
        queue = self._urgent if is_urgent else self._others
        if len(queue) >= MAX_WAITING:
            raise WorkerError(f"{MAX_WAITING} requests wait for {self._name()}; try again later")
        outcomes: asyncio.Future[Sequence[Outcome]] = asyncio.get_running_loop().create_future()
        queue.append((tasks, outcomes))
        self.wake()
        return await outcomes

    def wake(self) -> None:
        """Begin to load the model, and postpone the worker's end."""
        self._wake.set()

    def serving(self) -> AbstractAsyncContextManager[None]:
        """Answer until the context ends, then stop the worker."""
        return in_background(self._serve())

    def report_failure(self, problem: str) -> None:
        """Show in Health why the model does not start."""
        self._failure.report(problem, valid_s=_FAILURE_SHOWN_S)

    async def _serve(self) -> None:
        try:
            await supervise(f"running the worker for {self._kind}", self._run)
        finally:
            await self.pool.__aexit__()

    async def _run(self) -> None:
        while True:
            if not (self._urgent or self._others):
                await self._wake.wait()
            self._wake.clear()
            with suppress(AnalysisError):  # the requests that wait get the error
                await self._load()
            while queue := self._urgent or self._others:
                await self._answer(*queue.popleft())

    async def _answer(
        self, tasks: Sequence[Task], outcomes: asyncio.Future[Sequence[Outcome]]
    ) -> None:
        if outcomes.cancelled():
            return
        with suppress(asyncio.InvalidStateError):  # it was cancelled meanwhile
            try:
                await self._load()
                outcomes.set_result([await self.pool.do(each) for each in tasks])
            except AnalysisError as error:
                outcomes.set_exception(error)
            except Exception:
                outcomes.set_exception(AnalysisError("the model's worker failed; see the log"))
                raise

    async def _load(self) -> None:
        reference = installed_reference(self._name(), self._directory)
        problem, retry_s = self._problem
        if time.monotonic() < retry_s:
            raise ModelError(problem)
        if not reference or reference != self._loaded:
            await self.pool.stop_idle()
        try:
            await self.pool.keep_started()
        except (ModelError, WorkerStartError) as error:
            if str(error) != problem:
                _log.warning("%s does not start: %s", self._name(), error)
            self._problem = str(error), time.monotonic() + RETRY_S
            if reference:  # a model that nobody has added is no fault
                self.report_failure(str(error))
            raise
        self._failure.clear()
        self._loaded = reference


async def call_worker(socket: Path, arguments: Sequence[object]) -> Sequence[float | str]:
    """Call the function that `share_worker` offers; raises `WorkerError`."""
    try:
        reader, writer = await asyncio.open_unix_connection(socket)
        with closing(writer):
            writer.write(_line(arguments))
            outcomes: list[float | str] | str = json.loads(await reader.readline())
    except (OSError, ValueError) as error:
        raise WorkerError(f"the first API process does not answer ({error})") from None
    if isinstance(outcomes, str):
        raise WorkerError(outcomes)
    return outcomes


async def share_worker(
    function: Callable[..., Awaitable[Sequence[float | str]]], socket: Path
) -> StreamServer:
    """Answer each `call_worker` until the result is closed."""

    async def answer(request: bytes, writer: asyncio.StreamWriter) -> None:
        try:
            writer.write(_line(await function(*json.loads(request))))
        except AnalysisError as error:
            writer.write(_line(str(error)))

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, ValueError):
            async with asyncio.timeout(_CONNECTION_S):
                request = await reader.readline()
                async with in_background(answer(request, writer)):
                    await reader.read(1)

    server = StreamServer(serve)
    await asyncio.to_thread(socket.unlink, missing_ok=True)
    await server.listen_unix(socket, limit=_MAX_LINE_BYTES)
    await asyncio.to_thread(socket.chmod, 0o600)
    return server


def _line(value: object) -> bytes:
    return json.dumps(value).encode() + b"\n"

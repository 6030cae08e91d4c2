"""Run GStreamer pipelines, each in its own process.

A fork server (`gstreamer_child.py`, run by the system's Python) starts these processes. It is
started with the first pipeline, and restarted if it dies. Commands go through a pipe, so that
camera addresses do not appear in the process list.
"""

import asyncio
import json
import logging
import subprocess
from asyncio.subprocess import DEVNULL
from pathlib import Path
from typing import Any

from kilocam.core import GStreamerPipeline
from kilocam.core.background import wait_for_event
from kilocam.core.child_process import ChildProcess, start_process
from kilocam.core.machine.process_progress import ProgressDeadline, progress_timeout
from kilocam.core.network.network_rule import AddressClosed
from kilocam.media.codecs.errors import PipelineError

SYSTEM_PYTHON = "/usr/bin/python3"
INSTALL_COMMAND = (
    "apt-get install python3-gi gir1.2-gst-rtsp-server-1.0 glib-networking "
    "gstreamer1.0-plugins-good gstreamer1.0-plugins-bad gstreamer1.0-plugins-ugly "
    "gstreamer1.0-libav"
)
"""Installs the packages that pipelines need on Debian."""
_log = logging.getLogger(__name__)
_RUNNER = Path(__file__).with_name("gstreamer_child.py")
_START_S = 10.0
_REASON_S = 1.0
_END_S = 2.0


def is_installed() -> bool:
    """Whether this machine can run pipelines."""
    command = (SYSTEM_PYTHON, "-I", str(_RUNNER))
    try:
        return subprocess.run(command, stdin=DEVNULL, stderr=DEVNULL, check=False).returncode == 0
    except OSError:
        return False


class RunningPipeline:
    """One pipeline; it ends when its RTSP client disconnects."""

    def __init__(self, number: int, process: ChildProcess) -> None:
        self._number = number
        self._process = process
        self.pids = [process.pid]
        """The fork server, and the pipeline's own process once it runs."""
        self.url = ""
        """Its RTSP URL."""
        self.graph = ""
        """Name of the abstract Unix socket that gives its graph."""
        self.why = ""
        """Why it ended; empty while it runs, or if the reason is unknown."""
        self.kind = ""
        """`not-found` or `not-authorized`, if its source reported that."""
        self.served = asyncio.Event()
        """Set when the pipeline serves its URL or has ended."""
        self.gone = asyncio.Event()
        """Set when the pipeline has ended."""

    async def read_exit_reason(self) -> str:
        """`why`, which may arrive shortly after the connection ends."""
        await wait_for_event(self.gone, _REASON_S)
        return self.why

    def stop(self) -> None:
        """Kill the pipeline's process."""
        if not self.gone.is_set():
            _send(self._process, {"stop": self._number})

    def lost(self, why: str = "") -> None:
        """Record that its process has ended."""
        self.why = self.why or why
        self.served.set()
        self.gone.set()


class GStreamerPipelines:
    """Starts pipelines; `close` ends them all.

    Args:
        notes: folder that records the last played video file of each watched folder.
        python: the system's Python, which has the GStreamer bindings.
    """

    def __init__(self, notes: Path, python: str = SYSTEM_PYTHON) -> None:
        self._notes = notes
        self._python = python
        self._last = 0
        self._fork_server: _ForkServer | None = None
        self._starting = asyncio.Lock()

    async def start(self, pipeline: GStreamerPipeline) -> RunningPipeline:
        """Run a pipeline.

        Raises:
            PipelineError: GStreamer is not installed, or lacks an element.
        """
        server = await self._running_fork_server()
        self._last += 1
        run = server.runs[self._last] = RunningPipeline(self._last, server.process)
        elements = [(each.factory, dict(each.properties)) for each in pipeline.elements]
        _send(
            server.process,
            {
                "start": self._last,
                "address": pipeline.address,
                "notes": str(self._notes),
                "elements": elements,
                "rule": pipeline.rule
                and {
                    **pipeline.rule.as_json(),
                    "refusal": str(AddressClosed(pipeline.rule.tenant)),
                },
            },
        )
        try:
            async with progress_timeout(ProgressDeadline(lambda: run.pids, _START_S)):
                await run.served.wait()
        except BaseException as error:
            run.stop()
            if isinstance(error, TimeoutError):
                raise PipelineError(
                    f"its GStreamer pipeline did not start within {_START_S:g} s"
                ) from None
            raise
        if not run.url:
            raise PipelineError(
                run.why or f"GStreamer cannot be used; install it: {INSTALL_COMMAND}"
            )
        return run

    async def close(self) -> None:
        """End all pipelines."""
        server, self._fork_server = self._fork_server, None
        if server is not None:
            await server.end()

    async def _running_fork_server(self) -> _ForkServer:
        async with self._starting:
            if self._fork_server is None or self._fork_server.listening.done():
                try:
                    command = (self._python, "-I", str(_RUNNER))
                    process = await start_process(command, stderr=DEVNULL)
                except OSError as error:
                    text = f"{self._python} cannot be run ({error.strerror})"
                    raise PipelineError(f"{text}; GStreamer needs it: {INSTALL_COMMAND}") from None
                self._fork_server = _ForkServer(process)
            return self._fork_server


class _ForkServer:
    """The process that starts the pipelines' processes and reports on them."""

    def __init__(self, process: ChildProcess) -> None:
        self.process = process
        self.runs: dict[int, RunningPipeline] = {}
        self.listening = asyncio.create_task(self._listen())

    async def end(self) -> None:
        self.process.stdin.close()
        try:
            async with asyncio.timeout(_END_S):
                await self.listening
        except TimeoutError:
            self.process.kill()
        await self.process.wait()

    async def _listen(self) -> None:
        responded = False
        async for line in self.process.stdout:
            responded = True
            self._handle_message(json.loads(line))
        # The pipelines' processes end with the fork server.
        for run in self.runs.values():
            run.lost("the process that runs GStreamer pipelines ended" if responded else "")

    def _handle_message(self, message: dict[str, Any]) -> None:
        run = self.runs.get(message.get("run", 0))
        if run is None:
            _log.error("GStreamer pipeline failed: %s", message.get("fault", message))
        elif "pid" in message:
            run.pids.append(message["pid"])
        elif "url" in message:
            run.url, run.graph = message["url"], message["graph"]
            run.served.set()
        elif "why" in message:
            run.why, run.kind = run.why or message["why"], run.kind or message["kind"]
        else:
            del self.runs[message["run"]]
            run.lost()


def _send(process: ChildProcess, command: dict[str, object]) -> None:
    if process.returncode is None and not process.stdin.is_closing():
        process.stdin.write(json.dumps(command).encode() + b"\n")

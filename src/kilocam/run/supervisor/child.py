"""Starts and monitors one child process, and restarts it after a crash or a freeze."""

import asyncio
import json
import logging
import os
import signal
import sys
import time
from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from subprocess import DEVNULL
from typing import Any

from kilocam.core import KilocamError, now_us
from kilocam.core.background import cancel_tasks, wait_for_event
from kilocam.core.errors import undo_on_error
from kilocam.core.failures import FailureReport
from kilocam.core.machine.process_progress import ProgressDeadline, descendants, progress_timeout
from kilocam.core.machine.system_calls import create_memory_file
from kilocam.core.tasks import RESTART_SHOWN_S, TASK_RESTARTED, supervise
from kilocam.run.supervisor import exec_wrapper
from kilocam.run.supervisor.child_spec import (
    FAILURES_AFTER_SERVING,
    GOOD_RUN_S,
    ChildSpec,
    ChildState,
    ChildStatus,
    Command,
    EngineChild,
    RoleChild,
)
from kilocam.run.supervisor.heartbeat import HeartbeatReader, Liveness, probe_forever
from kilocam.run.supervisor.logging_setup import FORMAT_VARIABLE, child_output
from kilocam.run.supervisor.process_group import ProcessGroup, explain_status
from kilocam.run.supervisor.standby import StandbyProcess
from kilocam.run.supervisor.status import without_secrets

_TICK_S = 0.5
_CALM_TICK_S = 3.0  # for a child that is ready, while it is too early for a standby
_OUTPUT_LIMIT = 4 << 20
_PASSED_ON = ("PATH", "LANG", "LC_ALL", "TZ")
_CRASH_COUNT, _CRASH_SPAN_S = 5, 900.0
_KILL_S = 5.0
"""The wait for a killed process to end; one that is stuck in the kernel may not."""

_log = logging.getLogger(__name__)


class SupervisedChild:
    """One child over all its restarts."""

    def __init__(
        self,
        spec: ChildSpec,
        run_dir: Path,
        restart_wait: Callable[[int], float],
        kill_now: asyncio.Event,
    ) -> None:
        self.spec = spec
        self.begun = False
        self._ended = asyncio.Event()
        self._run_dir = run_dir
        self._restart_wait = restart_wait
        self._kill_now = kill_now
        self._stop = asyncio.Event()
        self._liveness = Liveness()
        self._pid: int | None = None
        self._restarts = 0
        self._failures = 0
        self._ends = deque[tuple[float, int]](maxlen=_CRASH_COUNT)
        """The last unwanted ends, by the monotonic clock and as times."""
        self._failed_tasks: dict[tuple[str, ...], tuple[FailureReport, float]] = {}
        """Those that ended an earlier process, and until when Health names them."""
        self._reason = ""
        self._froze = False
        self._standby: StandbyProcess | None = None
        self._state = ChildState.WAITING
        self._since_us = now_us()

    @property
    def ready(self) -> bool:
        """Whether the process runs and reports that it is ready."""
        return self._state in (ChildState.STARTING, ChildState.RUNNING) and self._liveness.ready

    @property
    def is_supervised(self) -> bool:
        """Whether it has begun, and has not been stopped since."""
        return self.begun and not self._ended.is_set()

    @property
    def has_clients(self) -> bool:
        """Whether a stop would break off somebody's request."""
        return self._liveness.has_clients

    def status(self) -> ChildStatus:
        """The current status."""
        return ChildStatus(
            name=self.spec.name,
            role=self.spec.role,
            state=self._state,
            ready=self.ready,
            pid=self._pid,
            since_us=self._since_us,
            restarts=self._restarts,
            reason=self._reason,
            says=self._liveness.state,
            figures=dict(self._liveness.figures),
            load=self._liveness.load,
            failures=(
                *(self._liveness.failures if self._pid else ()),
                *(each for each, end_s in self._failed_tasks.values() if time.monotonic() < end_s),
                *self._crashes(),
            ),
        )

    def _crashes(self) -> tuple[FailureReport, ...]:
        """A process that is ready between its crashes would look well."""
        if len(self._ends) < _CRASH_COUNT or time.monotonic() - self._ends[0][0] > _CRASH_SPAN_S:
            return ()
        detail = f"it ended {_CRASH_COUNT} times within {_CRASH_SPAN_S / 60:g} minutes; last: "
        return (
            FailureReport(
                kind="process_restarting",
                area="machines",
                subject=self.spec.name,
                detail=detail + without_secrets(self._reason)[:300],
                since_us=self._ends[0][1],
            ),
        )

    def begin(self, tasks: asyncio.TaskGroup) -> None:
        """Start the child, and restart it whenever it ends, until `stop`; it may begin again."""
        self.begun, self._reason = True, ""
        self._stop.clear()
        self._ended.clear()
        tasks.create_task(self._run(), name=self.spec.name)

    async def stop(self) -> None:
        """Stop the child and wait for its end."""
        self._stop.set()
        if self.begun:
            await self._ended.wait()
        self._discard_standby()

    async def _run(self) -> None:
        try:
            while not self._stop.is_set():
                began = time.monotonic()
                reason = await self._run_once()
                if self._stop.is_set():
                    break
                await self._wait_before_next(reason, time.monotonic() - began)
        finally:
            self._discard_standby()
            self._enter(ChildState.STOPPED)
            self._ended.set()

    async def _wait_before_next(self, reason: str, ran_s: float) -> None:
        good = ran_s >= GOOD_RUN_S
        # A recorder that was ready and is killed again and again must restart within a second.
        most = FAILURES_AFTER_SERVING if self._liveness.served else self._failures + 1
        self._failures = 1 if good else min(self._failures + 1, most)
        delay = self._restart_wait(self._failures)
        self._reason = reason
        self._ends.append((time.monotonic(), now_us()))
        for each in self._liveness.failures:
            if each.kind == TASK_RESTARTED:
                self._failed_tasks[each.key] = each, time.monotonic() + RESTART_SHOWN_S
        self._enter(ChildState.BACKOFF)
        _log.warning("%s %s; starting it again in %.1f s", self.spec.name, reason, delay)
        await wait_for_event(self._stop, delay)
        self._restarts += not self._stop.is_set()

    def _enter(self, state: ChildState) -> None:
        if state is not self._state:
            self._state = state
            self._since_us = now_us()

    # One run of the process

    async def _run_once(self) -> str:
        """Start the process and monitor it until its end; returns the cause."""
        self._liveness = Liveness()
        self._enter(ChildState.STARTING)
        try:
            match self.spec:
                case RoleChild():
                    return await self._run_role(self.spec)
                case EngineChild():
                    return await self._run_engine(self.spec)
        except (OSError, KilocamError) as error:
            return f"could not be started: {error}"
        except Exception as error:  # noqa: BLE001 - edge of a task: other children must go on
            _log.exception("monitoring %s failed", self.spec.name)
            return f"could not be monitored: {error!r}"
        finally:
            self._pid = None

    async def _run_role(self, spec: RoleChild) -> str:
        standby, self._standby = self._standby, None
        if standby is not None and not standby.activate():
            standby = None
        if standby is None:
            beats = HeartbeatReader(self._liveness)
            process = self._start_role(spec, beats)
        else:
            beats, process = standby.beats, standby.process
            beats.liveness = self._liveness
        try:
            reason = await self._monitor(process, signal.SIGTERM)
        finally:
            beats.close()
        failed = process.exited.done() and process.exited.result() > 0
        return f"{reason}: {self._liveness.state}" if failed and self._liveness.state else reason

    def _start_role(self, spec: RoleChild, beats: HeartbeatReader, go_fd: int = -1) -> ProcessGroup:
        """Start a process; with `go_fd` it is a standby."""
        envelope = {
            "name": spec.name,
            "role": spec.role,
            "entry": spec.entry,
            "parent": os.getpid(),
            "beat_fd": beats.child_end,
            "nice": spec.nice,
            "run_dir": str(self._run_dir),
            "froze": self._froze or (go_fd >= 0 and self.begun),
            "go_fd": go_fd,
            "config": dict(spec.config),
        }
        # Children get their settings in `config`; `KILOCAM_...` variables may contain secrets.
        env = {k: v for k, v in os.environ.items() if not k.startswith("KILOCAM_")}
        env[FORMAT_VARIABLE] = os.environ.get(FORMAT_VARIABLE, "text")
        stdin = _memory_file(json.dumps(envelope).encode())
        try:
            with undo_on_error(beats.close), child_output(spec.name) as output:
                return ProcessGroup.start(
                    (sys.executable, "-P", "-m", "kilocam.run.supervisor.role_process", spec.name),
                    env=env | dict(spec.env),
                    stdin=stdin,
                    output=output,
                    pass_fds=[fd for fd in (beats.child_end, go_fd) if fd >= 0],
                )
        finally:
            beats.started()
            os.close(stdin)

    def _prepare_standby(self) -> None:
        """Have a standby ready while the child seems to be frozen."""
        if self._liveness.served and self._liveness.silent_s >= self.spec.limits.silence_s / 2:
            self.preload()
        else:
            self._discard_standby()

    def preload(self) -> None:
        """Start a standby, which loads the role's code and then waits to be the next process."""
        if self._standby is None and isinstance(spec := self.spec, RoleChild):
            wait_fd, go_fd = os.pipe2(os.O_CLOEXEC)
            beats = HeartbeatReader(Liveness())
            try:
                process = self._start_role(spec, beats, wait_fd)
                self._standby = StandbyProcess(process, beats, go_fd)
            except OSError as error:  # a silent process may recover, so it goes on
                os.close(go_fd)
                _log.warning("%s: no standby process could be started: %s", spec.name, error)
            finally:
                os.close(wait_fd)

    def _discard_standby(self) -> None:
        if self._standby is not None:
            self._standby.discard()
            self._standby = None

    async def _run_engine(self, spec: EngineChild) -> str:
        prepared = await self._unless_stopped(spec.prepare(), spec.limits.start_s)
        if prepared is None:
            return "was stopped before it started"
        process = self._start_engine(spec, prepared)
        probe = partial(
            probe_forever,
            spec.name,
            self._liveness,
            spec.probe,
            spec.probe_s,
            spec.limits.silence_s,
        )
        probing = asyncio.create_task(supervise(f"probing {spec.name}", probe))
        try:
            reason = await self._monitor(process, spec.stop_signal)
        finally:
            await cancel_tasks([probing])
        if self._liveness.needs_restart:
            return reason
        last = await asyncio.to_thread(_last_line, prepared.output)
        return f"{reason}: {last} (see {prepared.output})" if last else reason

    async def _unless_stopped[T](self, work: Awaitable[T], deadline_s: float) -> T | None:
        task = asyncio.ensure_future(work)
        stop = asyncio.create_task(self._stop.wait())
        try:
            with suppress(TimeoutError):
                async with progress_timeout(ProgressDeadline(_helper_processes, deadline_s)):
                    await asyncio.wait([task, stop], return_when=asyncio.FIRST_COMPLETED)
            if not task.done() and not self._stop.is_set():
                raise KilocamError(f"its files were not ready after {deadline_s:g} s")
            return task.result() if task.done() else None
        finally:
            await cancel_tasks([task, stop])

    @staticmethod
    def _start_engine(spec: EngineChild, command: Command) -> ProcessGroup:
        wrapper = (sys.executable, "-I", "-S", exec_wrapper.__file__)
        started_by = (str(os.getpid()), str(spec.nice), command.user)
        output = _open_output(command.output)
        try:
            return ProcessGroup.start(
                (*wrapper, *started_by, *command.argv),
                env={k: os.environ[k] for k in _PASSED_ON if k in os.environ} | dict(command.env),
                stdin=DEVNULL,
                output=output,
                cwd=command.cwd,
            )
        finally:
            os.close(output)

    # Monitoring

    async def _monitor(self, process: ProcessGroup, stop_signal: signal.Signals) -> str:
        self._pid = process.pid
        last = time.monotonic()
        liveness, limits = self._liveness, self.spec.limits
        deadline = loading = ProgressDeadline.of_start(process.pid, limits.start_s)
        starting = ProgressDeadline.of_start(process.pid, limits.silence_s)
        serving = ProgressDeadline(lambda: [process.pid], limits.silence_s, is_start=False)
        try:
            while True:
                left_s = deadline.due_s - liveness.silent_s
                is_well = self._state is ChildState.RUNNING and liveness.ready
                calm_s = min(_CALM_TICK_S, limits.silence_s / 2 - liveness.silent_s) * is_well
                tick_s = max(_TICK_S, calm_s)
                await _wait_for_exit(process, self._stop, max(0.01, min(tick_s, left_s)))
                if process.exited.done():
                    self._discard_standby()
                    self._froze = False
                    return explain_status(process.exited.result())
                if self._stop.is_set():
                    return await self._stop_process(process, stop_signal)
                now = time.monotonic()
                liveness.add_silence(now - max(last, liveness.beat_s), at_most=tick_s + _TICK_S)
                last = now
                if self._liveness.alive:
                    self._enter(ChildState.RUNNING)
                if reason := self._liveness.needs_restart:
                    return await self._end_for_restart(process, stop_signal, reason)
                deadline = serving if liveness.served else starting if liveness.alive else loading
                if deadline.has_passed(liveness.silent_s):
                    self._froze = liveness.alive
                    what = "sent no heartbeat for" if liveness.alive else "did not start within"
                    return await _kill(process, f"{what} {deadline.limit_s:g} s")
                self._prepare_standby()
        finally:
            process.kill()

    async def _end_for_restart(
        self, process: ProcessGroup, stop_signal: signal.Signals, reason: str
    ) -> str:
        """End a process that still answers, so that it can be restarted."""
        process.signal(stop_signal)
        await _wait_for_exit(process, self._kill_now, self.spec.limits.stop_s)
        return reason if process.exited.done() else await _kill(process, reason)

    async def _stop_process(self, process: ProcessGroup, stop_signal: signal.Signals) -> str:
        self._enter(ChildState.STOPPING)
        process.signal(stop_signal)
        await _wait_for_exit(process, self._kill_now, self.spec.limits.stop_s)
        if process.exited.done():
            return "stopped"
        late = f"did not stop within {self.spec.limits.stop_s:g} s and was killed"
        self._reason = "killed on a second request to stop" if self._kill_now.is_set() else late
        _log.warning("%s %s", self.spec.name, self._reason)
        return await _kill(process, self._reason)


async def _wait_for_exit(process: ProcessGroup, event: asyncio.Event, timeout_s: float) -> None:
    """Wait until the process has ended, the event is set or the time is over."""
    waiter = asyncio.ensure_future(event.wait())
    both: list[asyncio.Future[Any]] = [process.exited, waiter]  # Any: their results do not matter
    try:
        await asyncio.wait(both, timeout=timeout_s, return_when=asyncio.FIRST_COMPLETED)
    finally:
        waiter.cancel()


async def _kill(process: ProcessGroup, reason: str) -> str:
    process.kill()
    await asyncio.wait([process.exited], timeout=_KILL_S)
    if process.exited.done():
        return reason
    return (
        f"{reason}; process {process.pid} hangs in the kernel and cannot be killed: check the disk"
    )


def _helper_processes() -> list[int]:
    """Programs that prepare a server's files; supervised children have groups of their own."""
    return descendants(os.getpid(), group=os.getpgrp())


def _memory_file(content: bytes) -> int:
    """A file in memory with `content`, at position 0."""
    fd = create_memory_file("kilocam-config")
    with os.fdopen(os.dup(fd), "wb") as file:
        file.write(content)
    os.lseek(fd, 0, os.SEEK_SET)
    return fd


def _open_output(path: Path) -> int:
    """Open a log file for appending; a file over `_OUTPUT_LIMIT` bytes is emptied first."""
    fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o600)
    if os.fstat(fd).st_size > _OUTPUT_LIMIT:
        os.ftruncate(fd, 0)
    return fd


def _last_line(path: Path) -> str:
    with suppress(OSError), path.open("rb") as file:
        file.seek(max(0, path.stat().st_size - 2048))
        lines = file.read().decode(errors="replace").split("\n")
        return next((line.strip() for line in reversed(lines) if line.strip()), "")
    return ""

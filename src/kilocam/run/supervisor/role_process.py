"""Runs a role in a child process of the supervisor.

A role is `async def main(child: RoleProcess) -> None`. It gets its settings from `child.config`,
reports its state with `child.report(...)`, and returns soon after `child.stopping` is set. If it
raises a `KilocamError`, the supervisor restarts it.
"""

import asyncio
import gc
import json
import logging
import math
import os
import signal
import sys
import time
import warnings
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from functools import partial
from pathlib import Path

from pydantic import BaseModel
from pydantic.warnings import UnsupportedFieldAttributeWarning

from kilocam.core import ConfigError, KilocamError
from kilocam.core.background import align_pause, cancel_tasks, in_background, poll_in_thread
from kilocam.core.failures import task_failure
from kilocam.core.imports import import_program
from kilocam.core.machine.heap import return_freed_memory
from kilocam.core.metrics import Metrics, MetricsPage, are_metrics_wanted
from kilocam.core.tasks import Tasks, report_restart, run_vital, supervise, supervise_all
from kilocam.run.supervisor.event_loop import RoleLoop
from kilocam.run.supervisor.exec_wrapper import die_with_parent
from kilocam.run.supervisor.logging_setup import set_up_logging
from kilocam.run.supervisor.status import own_failures
from kilocam.run.supervisor.trace_setup import exporting_traces

_BEAT_S = 1.0
_UNWANTED_BEATS = 10  # between two files of metrics that nobody asks for
_LOAD_WEIGHT = 0.3
"""Of the last second in the mean CPU usage."""
_WARN_EVERY_S = 600.0
_MAX_STATE_LENGTH = 2000
_GC_THRESHOLDS = (20_000, 20, 20)
"""Rare collections: thousands of live objects wait in queues, such as pieces to be written."""

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class _StartMessage:
    """Settings from the supervisor, read from standard input."""

    name: str
    role: str
    entry: str
    parent: int
    beat_fd: int
    nice: int
    run_dir: str
    froze: bool
    go_fd: int
    """A standby process waits on this descriptor; -1 for a process that starts at once."""
    config: Mapping[str, object] = field(repr=False)


class RoleProcess:
    """The interface between a role and the supervisor.

    Attributes:
        name: `recorder-0`.
        config: JSON values from the supervisor.
        run_dir: `DATA/run`.
        froze: Whether the previous process was killed because it was frozen.
        stopping: Set when the role should finish its work and return.
        worker_load: The part of their time that the role's workers are busy. The load of the
            process is this or its own part of a core, whichever is higher.
        has_clients: Whether a stop would break off a request. Low load then ends no process.
    """

    def __init__(self, envelope: _StartMessage) -> None:
        self.name = envelope.name
        self.role = envelope.role
        self.config = envelope.config
        self.run_dir = Path(envelope.run_dir)
        self.froze = envelope.froze
        self.stopping = asyncio.Event()
        self.worker_load = 0.0
        self.has_clients: Callable[[], bool] = lambda: False
        self._cpu_load = 0.0
        self._beat_fd = envelope.beat_fd
        self._state = "starting"
        self._ready = False
        self._figures: dict[str, float] = {}
        self._page = MetricsPage(process=self.name, role=self.role)
        self._metrics_warned = -math.inf
        own = self._page.metrics("process")
        self._lag = own.gauge("loop_lag_seconds", "Delay of the last heartbeat.")
        own.watch_gauge("load", "1 if the process or its workers can do no more.", self._load)

    def report(self, state: str, *, ready: bool, **figures: float) -> None:
        """Set the state in status.json; it is sent with the next heartbeat, `ready` at once.

        Args:
            state: Text for users: `recording 12 cameras`, `waiting for the database`.
            ready: Whether the role does its work.
            figures: Some numbers to show.
        """
        changed = ready != self._ready
        self._state, self._ready, self._figures = state[:_MAX_STATE_LENGTH], ready, figures
        if changed:
            self.beat()  # other processes may wait for this one

    def metrics(self, subject: str) -> Metrics:
        """The metrics of one subject, for `GET /metrics`."""
        return self._page.metrics(subject)

    def beat(self) -> None:
        """Send one heartbeat now."""
        message = {
            "state": self._state,
            "ready": self._ready,
            "figures": self._figures,
            "load": self._load(),
            "has_clients": self.has_clients(),
            "failures": [asdict(each) for each in own_failures()],
        }
        try:
            os.write(self._beat_fd, json.dumps(message).encode() + b"\n")
        except BlockingIOError:
            pass  # the supervisor is frozen, and does not count this time as silence
        except BrokenPipeError:
            self.stopping.set()  # the supervisor has ended

    def _load(self) -> float:
        return round(max(self._cpu_load, self.worker_load), 2)

    async def until_stopped(self, tasks: Tasks, *, vital: Tasks | None = None) -> None:
        """Run the role's tasks until it must stop.

        Args:
            tasks: each starts again after a failure, and disturbs no other.
            vital: these cannot begin twice, so the end of one is the end of the process.
        """
        others = [asyncio.create_task(supervise(*each)) for each in tasks.items()]
        ending = [asyncio.create_task(run_vital(*each)) for each in (vital or {}).items()]
        stopping = asyncio.create_task(self.stopping.wait())
        try:
            done, _ = await asyncio.wait({*ending, stopping}, return_when=asyncio.FIRST_COMPLETED)
            for task in done - {stopping}:
                task.result()
        finally:
            await cancel_tasks([*ending, *others, stopping])

    async def beat_forever(self) -> None:
        """Send heartbeats, and write the metrics in a task of their own, as a disk may hang."""
        await supervise_all(
            {"sending heartbeats": self._send_beats, "writing metrics": self._write_metrics_forever}
        )

    async def _send_beats(self) -> None:
        """Send a heartbeat every second; a process whose event loop hangs is restarted."""
        loop = asyncio.get_running_loop()
        while True:
            self.beat()
            began, cpu_s = loop.time(), time.process_time()
            await asyncio.sleep(pause_s := align_pause(_BEAT_S))
            self._lag.set(loop.time() - began - pause_s)
            used = (time.process_time() - cpu_s) / max(pause_s, loop.time() - began)
            self._cpu_load += _LOAD_WEIGHT * (used - self._cpu_load)

    async def _write_metrics_forever(self) -> None:
        is_wanted = partial(are_metrics_wanted, self.run_dir / "metrics")
        while True:
            await self._write_metrics()
            with suppress(TimeoutError):
                async with asyncio.timeout(_UNWANTED_BEATS * _BEAT_S):
                    await poll_in_thread(is_wanted, _BEAT_S)

    async def _write_metrics(self) -> None:
        failure = task_failure("writing metrics", "disks")
        try:
            text = self._page.text()
            await asyncio.to_thread(self._page.write, self.run_dir / "metrics", text)
        except Exception as error:  # noqa: BLE001 - edge of a task; metrics must not stop a role
            now = time.monotonic()
            if now - self._metrics_warned > _WARN_EVERY_S:  # on a full disk some writes succeed
                self._metrics_warned = now
                _log.warning("metrics cannot be written: %r", error)
            failure.report(str(error) or type(error).__name__)
        else:
            failure.clear()


def freeze_garbage_collector() -> None:
    """Exclude all present objects from garbage collection: they live as long as the process."""
    gc.collect()
    gc.freeze()
    return_freed_memory()
    gc.set_threshold(*_GC_THRESHOLDS)


async def run_with_heartbeat(
    child: RoleProcess, entry: Callable[[RoleProcess], Awaitable[None]]
) -> None:
    """Run a role with heartbeats and signal handlers."""
    loop = asyncio.get_running_loop()
    for number in (signal.SIGTERM, signal.SIGINT):
        loop.add_signal_handler(number, child.stopping.set)
    async with in_background(child.beat_forever()):
        await entry(child)
        child.report("stopped", ready=False)


def run_role(child: RoleProcess, entry: Callable[[RoleProcess], Awaitable[None]]) -> int:
    """Run a role to its end; returns the exit status: 0 done, 1 failed, 2 wrong settings."""
    try:
        with asyncio.Runner(loop_factory=RoleLoop) as runner:
            runner.run(run_with_heartbeat(child, entry))
    except KilocamError as error:
        _log.error("%s", error)
        child.report(str(error), ready=False)
        return 2 if isinstance(error, ConfigError) else 1
    except Exception as error:  # noqa: BLE001 - edge of the process; the supervisor restarts it
        _log.exception("%s failed", child.name)
        report_restart(f"the process {child.name}", error)
        child.report(f"{type(error).__name__}: {error}", ready=False)
        return 1
    finally:
        child.beat()
    return 0


def _read_envelope() -> _StartMessage:
    envelope = _StartMessage(**json.loads(sys.stdin.buffer.read()))
    null = os.open(os.devnull, os.O_RDONLY)
    os.dup2(null, 0)
    os.close(null)
    return envelope


def main() -> int:
    """Run the role that the supervisor has chosen; returns the exit status."""
    envelope = _read_envelope()
    die_with_parent(envelope.parent)
    os.nice(envelope.nice)
    os.set_inheritable(envelope.beat_fd, False)
    with set_up_logging(envelope.name, Path(envelope.run_dir)):
        # A process uses few of the models that it imports, so each is built at its first use.
        BaseModel.model_config["defer_build"] = True
        # FastAPI hides this warning only for models that are built at once.
        warnings.simplefilter("ignore", UnsupportedFieldAttributeWarning)
        module, _, function = envelope.entry.partition(":")
        entry = getattr(import_program(module), function)
        if envelope.go_fd >= 0 and not os.read(envelope.go_fd, 1):
            return 0  # the active process has recovered
        with exporting_traces(envelope.config.get("tracing"), envelope.role, envelope.name):
            return run_role(RoleProcess(envelope), entry)


if __name__ == "__main__":
    # Roles import this module by its name; without this import there would be two `RoleProcess`.
    from kilocam.run.supervisor.role_process import main as _main  # noqa: PLW0406

    sys.exit(_main())

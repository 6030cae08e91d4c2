"""Simulated analyst machines: `kilocam up --roles analyst`, each with its own data directory.

They use the queue, database, keys and footage of the main installation, like analysts on other
machines. Each has its own supervisor, so that a whole machine can freeze and wake up after another
one has taken over its partitions. Only the recorder's socket is shared directly, because there is
no network between them.
"""

import json
import signal
import subprocess
import sys
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager

import psutil
from testlib.process_tree import (
    ProcessTree,
    process_family,
    signal_processes,
    with_own_cpu_share,
)
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import RunningKilocam

from kilocam.analysis.scheduling.activity_threshold import MAX_SAMPLES
from kilocam.analysis.scheduling.learned_thresholds import save_thresholds
from kilocam.analysis.scheduling.types import ActivityBaseline
from kilocam.core import CameraKey
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import load_settings
from kilocam.run.installation.installation import RECORDER_NAME, Installation

WITHOUT_ANALYSTS = "recorder,control,api"
"""Roles of the main installation."""
ANALYST = "analyst-0"


class AnalystMachine(ProcessTree):
    """One analyst machine; call `start` and `kill` in turn."""

    def __init__(self, it: RunningKilocam, number: int) -> None:
        super().__init__(it.folder / f"machine{number}", it.folder / f"machine{number}.log")
        self.name = f"machine {number}"
        self._config = it.folder / f"machine{number}.toml"
        self._main = it
        self._running: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        """Start `kilocam up`, with the data directory of earlier starts."""
        self._prepare()
        # Otherwise the status of the previous run would count as the current one.
        (self.data / "run" / "status.json").unlink(missing_ok=True)
        argv = [
            sys.executable,
            "-m",
            "kilocam",
            "up",
            "--roles",
            "analyst",
            "--config",
            str(self._config),
            "--data",
            str(self.data),
        ]
        if self._main.own_cpu_share:
            argv = with_own_cpu_share(argv)
        with self.log.open("ab") as log:
            self._running = subprocess.Popen(argv, stdout=subprocess.DEVNULL, stderr=log)

    def kill(self, name: str = "") -> int:
        """Kill one child process with `kill -9`, or all processes, as in a power failure."""
        if name:
            return super().kill(name)
        running = self._running
        assert running is not None
        pids = self.all
        signal_processes(pids, signal.SIGKILL)
        running.wait(10)
        wait_until(lambda: not any(map(_is_running, pids)), 10, f"the end of {self.name}")
        self._running = None
        return running.pid

    def lower_thresholds(self, cameras: Iterable[CameraKey]) -> None:
        """Give the stopped analyst thresholds that all windows of these cameras exceed.

        They hold for over a minute. Without any, it would learn the real ones from five windows.
        """
        lowest = ActivityBaseline(levels=(0.0,) * MAX_SAMPLES)
        file = DataDir(self.data).learned_thresholds(ANALYST)
        save_thresholds(file, dict.fromkeys(cameras, lowest))

    def pid(self, name: str) -> int:
        """Process ID of a child; 0 if it is not running, even if the status file lists it."""
        pid = super().pid(name)
        return pid if pid in self.all else 0

    @property
    def all(self) -> set[int]:
        """Process IDs of the supervisor and all its descendants."""
        return process_family(self._running.pid) if self._running is not None else set()

    @property
    def workers(self) -> list[int]:
        """Process IDs of the analyst's workers."""
        analyst = self.pid(ANALYST)
        return sorted(process_family(analyst) - {analyst})

    @property
    def pending(self) -> int:
        """Number of windows that wait for analysis."""
        return max(0, round(self.figure(ANALYST, "pending")))

    def _prepare(self) -> None:
        installation = Installation(DataDir(self._main.data), load_settings(self._main.config))
        nats = json.loads((installation.data.run / "nats.json").read_text())
        login = f"{nats['user']}:{nats['password']}"
        settings = {
            "bus": {"url": f"nats://{login}@127.0.0.1:{nats['port']}"},
            "database": {"url": installation.database_url},
            "storage": {"path": str(installation.footage[0])},
            "machine": {"name": self.name.replace(" ", "-")},
            "security": {"key_file": str(installation.key_file)},
        }
        lines = [
            f"[{section}]\n{key} = {json.dumps(value)}\n"
            for section, values in settings.items()
            for key, value in values.items()
        ]
        self._config.touch(mode=0o600)
        self._config.write_text("".join(lines))
        socket = DataDir(self.data).recorder_socket(RECORDER_NAME)
        socket.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        if not socket.is_symlink():
            socket.symlink_to(installation.data.recorder_socket(RECORDER_NAME))


@contextmanager
def analyst_machines(it: RunningKilocam, count: int) -> Iterator[list[AnalystMachine]]:
    """Start several machines and wait until they are ready; stop them afterwards in any case."""
    with ExitStack() as stack:
        machines = [AnalystMachine(it, number) for number in range(count)]
        for each in machines:
            stack.callback(_end, each)
            each.start()
        for each in machines:
            each.wait_ready(seconds=120)
        yield machines


def _end(machine: AnalystMachine) -> None:
    if machine.all:
        machine.kill()


def _is_running(pid: int) -> bool:
    try:
        return psutil.Process(pid).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False

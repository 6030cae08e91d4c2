"""Measurements of the analysis in a running system, shared by several benchmarks.

`capacity.py`, `overload.py` and their small versions in the tests use them.
"""

import http.client
import json
import signal
import socket
import tempfile
import threading
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from itertools import count
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import psutil
from prometheus_client.parser import text_string_to_metric_families
from testlib.consistency_check import ConsistencyReport, longest_pauses_s
from testlib.process_tree import signal_processes
from testlib.recorder_harness import simulated_cameras, wait_until
from testlib.report import Check, at_most, load_average
from testlib.running_kilocam import RunningKilocam, running_kilocam

from kilocam.cameras.simulate import CameraGroup
from kilocam.cli.bench.cpu_usage import UsageMeter
from kilocam.cli.bench.visits.programme import SUB_LATER_S
from kilocam.cli.bench.visits.run import BenchServer
from kilocam.core import parse_time
from kilocam.media.codecs import MediaFile


@contextmanager
def recording_kilocam(**options: Any) -> Iterator[RunningKilocam]:
    """Run a whole Kilocam whose cameras are all recorded; options of `running_kilocam`."""
    with running_kilocam(**options) as it:
        it.wait_ready(seconds=300)
        it.wait_recording(180)
        yield it


@contextmanager
def recording_fleet(
    python: str,
    cameras: Sequence[Sequence[MediaFile]],
    settings: str = "",
    *,
    prefix: str = "cam",
    gather_s: float = 0.0,
) -> Iterator[RunningKilocam]:
    """Kilocam, when it records all cameras. Each has the film of its main and of its sub stream."""
    groups = [
        CameraGroup(source=film, phase_s=(number * 7.37 - stream * SUB_LATER_S) % 60)
        for number, films in enumerate(cameras)
        for stream, film in enumerate(films)
    ]
    with tempfile.TemporaryDirectory(prefix="kilocam-bench-") as name:
        folder, streams = Path(name), count()
        folder.chmod(0o755)
        with simulated_cameras(groups or [CameraGroup()], folder, gather_s=gather_s) as played:
            it = RunningKilocam(folder, played)
            it.names, it.python = [], python
            it.data.mkdir()
            for number, films in enumerate(cameras):
                settings += f'[[camera]]\nid = "{prefix}{number}"\n'
                for key in ("url", "detect_url")[: len(films)]:
                    settings += f'{key} = "{played.url(next(streams))}"\n'
            it.start(extra=settings)
            try:
                it.wait_ready(seconds=300)
                wait_until(
                    lambda: it.total("recorder", "recording") >= len(cameras), 120, "all recording"
                )
                yield it
            finally:
                it.stop()


@dataclass(kw_only=True)
class AnalysisRun:
    """Common results of these benchmarks; `faults` is empty if all checks passed."""

    cameras: int
    seconds: float
    packets: int = 0
    windows: int = 0
    analysed: int = 0
    skipped: dict[str, int] = field(default_factory=dict)
    events: int = 0
    longest_pause_s: float = 0.0
    """Longest time without an analysis of some camera."""
    load_before: str = field(default_factory=load_average)
    faults: list[str] = field(default_factory=list)

    def stop(
        self,
        it: RunningKilocam,
        report: ConsistencyReport,
        recorder: int,
        period: tuple[int, int] | None = None,
    ) -> None:
        """Stop Kilocam, and add all results.

        Args:
            it: the running Kilocam.
            report: the result of the consistency check.
            recorder: process ID of the recorder at the start, which must not change.
            period: start and end of the measurement in microseconds, for `longest_pause_s`.
        """
        if it.pid("recorder-0") != recorder:
            self.faults.append("the recorder was replaced")
        if it.stop() != 0:
            self.faults.append("Kilocam did not stop cleanly")
        recorded = it.recorded()
        self.packets, self.events = recorded.packets, report.events
        self.windows, self.analysed = len(report.windows), report.analysed
        self.skipped = report.skipped
        if period is not None:
            pauses = longest_pauses_s(report.stored, self.cameras, *period)
            self.longest_pause_s = round(max(pauses), 2)
        self.faults += report.faults + recorded.differences
        self.faults += [f"gap: {gap}" for gap in recorded.gaps]

    def checks(self) -> list[Check]:
        """The checks that all of these benchmarks have."""
        processed = self.analysed + sum(self.skipped.values())
        return [
            at_most("faults", len(self.faults), 0),
            Check(
                "windows analysed or skipped",
                processed,
                str(self.windows),
                processed == self.windows,
            ),
        ]


# -- events ------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class ReportedEvent:
    """An event as a client received it for the first time."""

    camera: str
    label: str
    start_us: int
    received_us: int


class EventListener:
    """A client of `/v1/events/stream` in a thread."""

    def __init__(self, it: RunningKilocam) -> None:
        self._connection = http.client.HTTPConnection(urlsplit(it.url).netloc, timeout=60)
        self._headers = {"Authorization": f"Bearer {it.token}"}
        self._first: dict[str, ReportedEvent] = {}
        self._over = False
        self._thread = threading.Thread(target=self._listen)

    def __enter__(self) -> EventListener:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._over = True
        if self._connection.sock is not None:
            with suppress(OSError):
                self._connection.sock.shutdown(socket.SHUT_RDWR)
        # Otherwise a keep-alive ends the thread; the server sends one at least every 15 s.
        self._thread.join(30)

    def events(self) -> list[ReportedEvent]:
        """The events received so far."""
        return list(self._first.values())

    def _listen(self) -> None:
        with suppress(OSError, http.client.HTTPException):
            self._connection.request("GET", "/v1/events/stream", headers=self._headers)
            response = self._connection.getresponse()
            while not self._over and (line := response.readline()):
                if line.startswith(b"data: ") and line.endswith(b"\n"):
                    received_us = time.time_ns() // 1000
                    event = json.loads(line[6:])
                    reported = ReportedEvent(
                        event["camera"], event["class"], parse_time(event["start"]), received_us
                    )
                    self._first.setdefault(event["id"], reported)
        self._connection.close()


# -- CPU usage ---------------------------------------------------------------------------------


def meters(it: RunningKilocam) -> dict[str, UsageMeter]:
    """Usage meters of the simulator, of `kilocam up` as a whole, and of each of its children."""
    pids = {
        "simulator": it.cameras_pid,
        "kilocam up": it.supervisor_pid,
        **{name: it.pid(name) for name in it.children()},
    }
    return {name: UsageMeter([pid]) for name, pid in pids.items() if pid}


def named_processes(it: RunningKilocam) -> Iterator[tuple[str, psutil.Process]]:
    """All processes with their role; the workers of an analyst are named by their task."""
    yield "supervisor", psutil.Process(it.supervisor_pid)
    for name in filter(it.pid, it.children()):
        parent = psutil.Process(it.pid(name))
        for process in (parent, *parent.children(recursive=True)):
            with suppress(psutil.NoSuchProcess):
                is_worker = name.startswith("analyst") and process != parent
                words = ["worker", *process.cmdline()[3:4]] if is_worker else name.split("-")[:1]
                yield " ".join(words), process


def process_cost_s(it: RunningKilocam) -> Counter[str]:
    """CPU time so far, of the simulator and of each kind of process that still runs."""
    used = Counter[str]()
    for name, process in (*named_processes(it), ("simulator", psutil.Process(it.cameras_pid))):
        with suppress(psutil.NoSuchProcess):
            # Postgres ends the processes of idle connections; their time goes to its first one.
            used[name] += sum(process.cpu_times()[: 4 if name == "postgres" else 2])
    return used


def memory_mib(it: RunningKilocam) -> Counter[str]:
    """The proportional set size (PSS) by kind of process, so that shared memory counts once."""
    used = Counter[str]()
    for name, process in named_processes(it):
        with suppress(psutil.NoSuchProcess):
            used[name] += process.memory_full_info().pss
    return Counter({name: round(size / 2**20) for name, size in used.items()})


def bench_server(it: RunningKilocam) -> BenchServer:
    """It as a server for labelled films, once it has a detector."""

    def detector() -> str:
        models = it.get_json("/v1/models")["items"]
        return " ".join(each["name"] for each in models if each["role"] == "current")

    wait_until(detector, 300, "a detector", every_s=0.1)
    return BenchServer(it.supervisor_pid, it.url, it.token, detector())


def read_metrics(it: RunningKilocam) -> Counter[str]:
    """The sum of each metric over its labels, by its name without `kilocam_`."""
    sums = Counter[str]()
    for family in text_string_to_metric_families(it.get("/metrics").decode()):
        for sample in family.samples:
            sums[sample.name.removeprefix("kilocam_")] += sample.value
    return sums


def stage_cost_s(it: RunningKilocam) -> dict[str, float]:
    """CPU time of each analysis stage so far."""
    stages = it.get_json("/v1/analysis")["cascade"]["stages"]
    return {each["name"]: each["seen"] * (each["cost_ms"] or 0) / 1e3 for each in stages}


def process_and_stage_cost_s(it: RunningKilocam) -> Counter[str]:
    """Both; the stages are a part of the time of the workers."""
    stages = Counter({f"stage {name}": each for name, each in stage_cost_s(it).items()})
    return process_cost_s(it) + stages


@contextmanager
def overloaded(it: RunningKilocam, factor: float) -> Iterator[None]:
    """Slow down the analysis workers, so that `factor` windows are offered per analysed one.

    The workers are stopped and continued four times a second, which simulates a smaller machine.
    """
    over = threading.Event()

    def workers() -> list[int]:
        with suppress(psutil.Error):
            return [each.pid for each in psutil.Process(it.pid("analyst-0")).children()]
        return []

    def figures() -> tuple[float, float]:
        return it.figure("analyst-0", "offered"), it.figure("analyst-0", "looked")

    def slow_down() -> None:
        share, turn = 0.3, 0
        offered, analysed = figures()
        while not over.is_set():
            pids = workers()
            signal_processes(pids, signal.SIGCONT)
            over.wait(0.25 * share)
            if share < 1:
                signal_processes(pids, signal.SIGSTOP)
                over.wait(0.25 * (1 - share))
            turn += 1
            if turn % 20 == 0:
                now = figures()
                more, done = now[0] - offered, max(now[1] - analysed, 1)
                offered, analysed = now
                share = min(1.0, max(0.02, share * min(2.0, max(0.5, more / factor / done))))
        signal_processes(workers(), signal.SIGCONT)

    thread = threading.Thread(target=slow_down)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()

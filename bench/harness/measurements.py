"""Measurements of the analysis in a running system, shared by several benchmarks.

`capacity.py`, `overload.py`, `nvr_comparison.py` and their small versions in the tests use them.
"""

import http.client
import json
import signal
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import urlsplit

import psutil
from bench.harness.consistency_check import ConsistencyReport, longest_pauses_s
from bench.harness.process_tree import signal_processes
from bench.harness.report import Check, at_most, load_average
from bench.harness.running_kilocam import RunningKilocam, running_kilocam

from kilocam.bench.cpu_usage import UsageMeter
from kilocam.core import parse_time


@contextmanager
def recording_kilocam(**options: Any) -> Iterator[RunningKilocam]:
    """Run a whole Kilocam whose cameras are all recorded; options of `running_kilocam`."""
    with running_kilocam(**options) as it:
        it.wait_ready(seconds=300)
        it.wait_recording(180)
        yield it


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
                "windows analysed or skipped", processed, str(self.windows),
                processed == self.windows,
            ),
        ]  # fmt: skip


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

    def __enter__(self) -> "EventListener":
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


def stage_cost_s(it: RunningKilocam) -> dict[str, float]:
    """CPU time of each analysis stage so far."""
    stages = it.get_json("/v1/analysis")["cascade"]["stages"]
    return {each["name"]: each["seen"] * (each["cost_ms"] or 0) / 1e3 for each in stages}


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

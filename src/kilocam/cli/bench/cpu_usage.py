"""CPU time and memory of processes and their children."""

import os
import time
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass

import psutil


@dataclass(frozen=True, slots=True)
class ProcessUsage:
    """CPU time and memory of some processes between two samples."""

    cpu_s: float
    """User and system time."""
    wall_s: float
    rss_mb: float
    """Resident memory at the second sample."""

    @property
    def cpu_percent_of_core(self) -> float:
        """CPU usage in percent of one core."""
        return 100 * self.cpu_s / self.wall_s


class UsageMeter:
    """Measures processes and all their descendants from its creation until `stop`.

    Child processes that end in the meantime are included, because their parent gets their CPU time.
    """

    def __init__(self, pids: Iterable[int]) -> None:
        self._roots = [psutil.Process(pid) for pid in pids]
        self._cpu = self._sample()[0]
        self._started = time.monotonic()

    def stop(self) -> ProcessUsage:
        """The usage since the creation of the meter."""
        cpu, rss = self._sample()
        wall = time.monotonic() - self._started
        return ProcessUsage(max(0.0, cpu - self._cpu), wall, rss / 1e6)

    def _sample(self) -> tuple[float, int]:
        """Total CPU time so far, and current resident memory."""
        cpu, rss = 0.0, 0
        for root in self._roots:
            for process in (root, *root.children(recursive=True)):
                with suppress(psutil.NoSuchProcess):
                    times = process.cpu_times()
                    cpu += times.user + times.system + times.children_user + times.children_system
                    rss += process.memory_info().rss
        return cpu, rss


def pss_mb(pids: Iterable[int]) -> float:
    """Memory of processes and all their descendants; shared memory counts only once."""
    roots = [psutil.Process(pid) for pid in pids]
    every = [each for root in roots for each in (root, *root.children(recursive=True))]
    return sum(each.memory_full_info().pss for each in every) / 1e6


def busy_percent(seconds: float = 1.0) -> float:
    """CPU usage of the whole machine, in percent of all cores."""
    before = psutil.cpu_times()
    time.sleep(seconds)
    after = psutil.cpu_times()
    idle = after.idle + after.iowait - before.idle - before.iowait
    return max(0.0, 100 * (1 - idle / (seconds * (os.cpu_count() or 1))))

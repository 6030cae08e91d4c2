"""Tests analysis and recording while analysts are killed and frozen at random.

    python -m bench.analysis_chaos --cameras 100 --seconds 600

Two machines analyse cameras, of which a tenth show a street. At random times an analyst, a worker
or a whole machine is killed or frozen for up to 40 s. Sometimes this happens on both machines at
once. A machine that wakes up after its lease has ended still writes unfinished analyses. At the end
these conditions are checked:

- Each window of the log is in the database once, either analysed or skipped with a reason.
- Counts and sums match the windows.
- No event exists twice.
- The stored packets equal the sent packets.
"""

import heapq
import itertools
import random
import signal
import sys
import time
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from bench.chaos import camera_groups
from testlib.analyst_machines import (
    ANALYST,
    WITHOUT_ANALYSTS,
    AnalystMachine,
    analyst_machines,
)
from testlib.consistency_check import check_consistency
from testlib.measurements import AnalysisRun, recording_kilocam
from testlib.process_tree import ProcessTree, signal_processes
from testlib.report import at_least, parse_options, print_result

LEASE_S = 10.0
"""A machine that is frozen for longer loses its partitions."""
FROZEN_S = (2.0, 40.0)
OFF_S = (1.0, 10.0)
BETWEEN_S = (1.0, 8.0)
_EXPECTED = (
    "killed by SIGKILL",
    "sent no heartbeat",
    "did not start within",
    "kilocam.cameras.ingest",
)
"""Warnings caused by the injected faults, or by the cameras that stop at the end."""


@dataclass(kw_only=True)
class Result(AnalysisRun):
    """Result of a run."""

    seed: int
    injected: dict[str, int] = field(default_factory=dict)
    """Number of injected faults, by kind."""
    lost_leases: int = 0
    """How often a machine woke up after its lease had ended."""
    max_pending: int = 0
    """Maximum number of windows waiting for analysis, as reported by the analysts."""
    warnings: dict[str, int] = field(default_factory=dict)
    """Warnings of all processes, without the expected ones."""


class FaultInjector:
    """Injects random faults at random times, and ends each of them."""

    def __init__(self, machines: Sequence[AnalystMachine], rng: random.Random) -> None:
        self._machines = machines
        self._rng = rng
        self._ends: list[tuple[float, int, Callable[[], None]]] = []
        self._order = itertools.count()
        self._stopped: set[str] = set()
        """Names of machines that are frozen or off as a whole; they get no other faults."""
        self.injected: Counter[str] = Counter()
        self.lost_leases = 0
        self.max_pending = 0

    def run(self, seconds: float) -> None:
        """Inject faults for some time; afterwards all machines run."""
        end = time.monotonic() + seconds
        due = 0.0
        try:
            while (now := time.monotonic()) < end:
                if now >= due:
                    self._inject()
                    due = now + self._rng.uniform(*BETWEEN_S)
                self._end_due(now)
                pending = sum(each.pending for each in self._machines)
                self.max_pending = max(self.max_pending, pending)
                time.sleep(0.1)
        finally:
            self._end_due(float("inf"))

    def _inject(self) -> None:
        on_all = self._rng.random() < 0.1
        chosen = list(self._machines) if on_all else [self._rng.choice(self._machines)]
        fault = self._rng.choice(
            (
                self._kill_analyst,
                self._kill_worker,
                self._kill_machine,
                self._freeze_analyst,
                self._freeze_worker,
                self._freeze_machine,
            )
        )
        running = [each for each in chosen if each.name not in self._stopped]
        for each in running:
            fault(each)
        if running:
            name = fault.__name__.strip("_").replace("_", " ")
            self.injected[f"{name}, all" if len(running) > 1 else name] += 1

    def _kill_analyst(self, machine: AnalystMachine) -> None:
        signal_processes(_pid_if_running(machine.pid(ANALYST)), signal.SIGKILL)

    def _kill_worker(self, machine: AnalystMachine) -> None:
        signal_processes(self._choose(machine.workers), signal.SIGKILL)

    def _kill_machine(self, machine: AnalystMachine) -> None:
        machine.kill()
        self._end_later(machine, self._rng.uniform(*OFF_S), machine.start)

    def _freeze_analyst(self, machine: AnalystMachine) -> None:
        self._freeze(_pid_if_running(machine.pid(ANALYST)))

    def _freeze_worker(self, machine: AnalystMachine) -> None:
        self._freeze(self._choose(machine.workers))

    def _freeze_machine(self, machine: AnalystMachine) -> None:
        seconds = self._rng.uniform(*FROZEN_S)
        pids = machine.all
        signal_processes(pids, signal.SIGSTOP)
        self.lost_leases += seconds > LEASE_S
        self._end_later(machine, seconds, lambda: signal_processes(pids, signal.SIGCONT))

    def _freeze(self, pids: list[int]) -> None:
        signal_processes(pids, signal.SIGSTOP)
        end = time.monotonic() + self._rng.uniform(*FROZEN_S)
        self._push(end, lambda: signal_processes(pids, signal.SIGCONT))

    def _choose(self, pids: Sequence[int]) -> list[int]:
        return [self._rng.choice(pids)] if pids else []

    def _end_later(
        self, machine: AnalystMachine, seconds: float, restart: Callable[[], None]
    ) -> None:
        def end() -> None:
            self._stopped.discard(machine.name)
            restart()

        self._stopped.add(machine.name)
        self._push(time.monotonic() + seconds, end)

    def _push(self, at: float, end: Callable[[], None]) -> None:
        heapq.heappush(self._ends, (at, next(self._order), end))

    def _end_due(self, now: float) -> None:
        while self._ends and self._ends[0][0] <= now:
            heapq.heappop(self._ends)[2]()


def _pid_if_running(pid: int) -> list[int]:
    return [pid] if pid else []


def prove(cameras: int, seconds: float, seed: int, *, settling_s: float = 30.0) -> Result:
    """Run the test once."""
    result = Result(cameras=cameras, seconds=seconds, seed=seed)
    groups = camera_groups(cameras)
    with recording_kilocam(groups=groups, roles=WITHOUT_ANALYSTS, own_cpu_share=True) as it:
        recorder = it.pid("recorder-0")
        with analyst_machines(it, 2) as machines:
            time.sleep(settling_s)
            injector = FaultInjector(machines, random.Random(seed))
            from_us = time.time_ns() // 1000
            injector.run(seconds)
            to_us = time.time_ns() // 1000
            for each in machines:
                each.wait_ready(seconds=120)
            report = check_consistency(it)
            result.warnings, errors = read_logs([it, *machines])
        result.stop(it, report, recorder, (from_us, to_us))
    result.faults += errors
    result.injected = dict(sorted(injector.injected.items()))
    result.lost_leases, result.max_pending = injector.lost_leases, injector.max_pending
    return result


def read_logs(trees: Sequence[ProcessTree]) -> tuple[dict[str, int], list[str]]:
    """Count the unexpected warnings, and collect the errors."""
    warnings: Counter[str] = Counter()
    errors = []
    for tree in trees:
        lines = iter(tree.log.read_text(errors="replace").splitlines())
        for line in lines:
            _, level, text = (*line.split(" ", 2), "", "")[:3]
            if "Traceback" in line:
                frames = []
                while (error := next(lines, "")).startswith(" "):
                    frames.append(error.strip())
                errors.append(f"{line} {' '.join(frames[-4:])}: {error[:500]}")
            elif level in ("ERROR", "CRITICAL"):
                errors.append(line[:500])
            elif level == "WARNING" and not any(each in text for each in _EXPECTED):
                warnings[text[:200]] += 1
    return dict(warnings), errors


def main() -> int:
    options = parse_options(__doc__, cameras=100, seconds=600.0, seed=time.time_ns() % 1000)
    print(f"seed {options.seed}", file=sys.stderr, flush=True)
    result = prove(options.cameras, options.seconds, options.seed)
    return print_result(
        result, [*result.checks(), at_least("machines that lost a lease", result.lost_leases, 1)]
    )


if __name__ == "__main__":
    sys.exit(main())

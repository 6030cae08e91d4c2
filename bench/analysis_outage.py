"""Measures how analysis catches up after an outage of all analysts.

    python -m bench.analysis_outage --cameras 100 --outage 180
    python -m bench.analysis_outage --outage 3600          # a full hour

Two machines analyse cameras, of which a tenth show a street. Then both are switched off and on
again, while recording continues. New windows must be analysed at once, and those of the outage
newest first. A shorter outage stands for an hour with fewer cameras: the number of waiting windows
is the same, but none becomes too old. `hour` extrapolates the measured speed to a full hour. The
newest share `caught_up` is analysed within `drain_s`. Older windows are skipped as too old.
"""

import sys
import time
from bisect import bisect_left, insort
from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from statistics import fmean

from bench.analysis_chaos import read_logs
from bench.chaos import camera_groups
from testlib.analyst_machines import WITHOUT_ANALYSTS, AnalystMachine, analyst_machines
from testlib.consistency_check import StoredWindow, check_consistency, longest_pauses_s
from testlib.measurements import AnalysisRun, recording_kilocam
from testlib.report import at_most, parse_options, percentile, print_result

from kilocam.core import CameraKey

CURRENT_S = 10.0
"""Maximum time from the analysts' return until the newest window of every camera is analysed."""
PAUSE_S = 10.0
"""Maximum time between two such analyses of a camera afterwards."""
INVERTED = 0.05
"""Maximum share of window pairs of a camera that are caught up in the wrong order."""
_LATE_US = 10_000_000
"""A window that is analysed later than this does not count as live."""
_SPAN_US = 10_000_000
"""Windows are caught up in spans of this length: newest span first, and each from its start."""
_HOUR_S = 3600.0
_LEARNING_S = 75.0
"""An analyst saves its learned camera state every minute."""


@dataclass(kw_only=True)
class Result(AnalysisRun):
    """Result of a run; `seconds` is the length of the outage."""

    ready_s: float = 0.0
    """Time from the return until both machines report that they are ready."""
    current_s: dict[str, float] = field(default_factory=dict)
    """Time from then until each camera has an analysed window that began after the return."""
    outage_windows: int = 0
    """Number of windows in the outage."""
    outage_analysed: int = 0
    outage_skipped: dict[str, int] = field(default_factory=dict)
    drain_s: float = 0.0
    """Time from the return until the last of them was analysed."""
    ages_s: list[float] = field(default_factory=list)
    """Mean age of the windows at the return, for each quarter in the order of analysis."""
    inverted: float = 0.0
    """Share of window pairs of a camera that were caught up in the wrong order."""
    hour: dict[str, float] = field(default_factory=dict)
    max_pending: int = 0
    warnings: dict[str, int] = field(default_factory=dict)

    def evaluate(
        self, windows: Sequence[StoredWindow], out_us: int, back_us: int, to_us: int
    ) -> None:
        """Evaluate when the windows were analysed after the return."""
        self._evaluate_live(windows, back_us, to_us)
        missed = [row for row in windows if out_us <= row.start_us < back_us]
        self.outage_windows = len(missed)
        self.outage_skipped = dict(Counter(r.outcome for r in missed if r.analysed_us is None))
        analysed = sorted(
            (row.analysed_us, row.start_us, row.camera)
            for row in missed
            if row.analysed_us is not None and row.analysed_us >= back_us
        )
        self.outage_analysed = len(analysed)
        if not analysed:
            self.faults.append("no window of the outage was analysed")
            return
        self.drain_s = round((analysed[-1][0] - back_us) / 1e6, 1)
        ages = [(back_us - start_us) / 1e6 for _, start_us, _ in analysed]
        self.ages_s = [round(fmean(each), 1) for each in _quarters(ages)]
        self.inverted = round(inverted_share([(camera, at) for _, at, camera in analysed]), 4)
        pace = self.seconds / self.drain_s
        self.hour = {
            "caught_up": round(pace / (1 + pace), 2),
            "drain_s": round(_HOUR_S / (1 + pace)),
        }

    def _evaluate_live(self, windows: Sequence[StoredWindow], back_us: int, to_us: int) -> None:
        live = live_windows(windows, back_us)
        first: dict[str, int] = {}
        for row in live:
            assert row.analysed_us is not None
            first[row.camera] = min(row.analysed_us, first.get(row.camera, row.analysed_us))
        if len(first) < self.cameras:
            self.faults.append(f"{self.cameras - len(first)} cameras were not analysed live")
        waits = [(at - back_us) / 1e6 - self.ready_s for at in first.values()]
        self.current_s = {"p50": percentile(waits, 0.5), "max": percentile(waits, 1.0)}
        current_us = max(first.values(), default=back_us)
        pauses = longest_pauses_s(live, self.cameras, current_us, to_us)
        self.longest_pause_s = round(max(pauses), 2)


def live_windows(windows: Sequence[StoredWindow], from_us: int) -> list[StoredWindow]:
    """The windows from this time on that were analysed without a backlog's delay."""
    return [
        row
        for row in windows
        if row.analysed_us is not None
        and row.start_us >= from_us
        and row.analysed_us - row.start_us < _LATE_US
    ]


def _quarters(values: Sequence[float]) -> list[Sequence[float]]:
    """Split values into four parts in order; fewer if there are fewer values."""
    cuts = [len(values) * quarter // 4 for quarter in range(5)]
    return [values[a:b] for a, b in pairwise(cuts) if b > a]


def inverted_share(analysed: Sequence[tuple[str, int]]) -> float:
    """Share of window pairs of a camera that were not analysed in the right order.

    Args:
        analysed: camera and start time of each window, in the order of analysis.
    """
    before: dict[str, list[tuple[int, int]]] = defaultdict(list)
    pairs = wrong = 0
    for camera, start_us in analysed:
        rank = (-(start_us // _SPAN_US), start_us)
        earlier = before[camera]
        pairs += len(earlier)
        wrong += len(earlier) - bisect_left(earlier, rank)
        insort(earlier, rank)
    return wrong / pairs if pairs else 0.0


def prove(
    cameras: int, outage_s: float, after_s: float, *, learning_s: float = _LEARNING_S
) -> Result:
    """Run the test once; the cameras stop when few windows wait, or `after_s` after the return."""
    result = Result(cameras=cameras, seconds=outage_s)
    with recording_kilocam(groups=camera_groups(cameras), roles=WITHOUT_ANALYSTS) as it:
        recorder = it.pid("recorder-0")
        with analyst_machines(it, 2) as machines:
            time.sleep(learning_s)
            out_us, back_us = switch_off(machines, outage_s)
            result.ready_s = round((time.time_ns() // 1000 - back_us) / 1e6, 1)
            _wait_drained(result, machines, after_s)
            to_us = time.time_ns() // 1000
            report = check_consistency(it)
            result.warnings, errors = read_logs([it, *machines])
        result.stop(it, report, recorder)
    result.faults += errors
    result.evaluate(report.stored, out_us, back_us, to_us)
    return result


def switch_off(
    machines: Sequence[AnalystMachine], seconds: float, *, active: Sequence[CameraKey] = ()
) -> tuple[int, int]:
    """Cause an outage, and wait until the machines are ready again; returns its start and end.

    Afterwards all windows of the cameras in `active` count as windows with activity.
    """
    for each in machines:
        each.kill()
        if active:
            each.lower_thresholds(active)
    out_us = time.time_ns() // 1000
    time.sleep(seconds)
    back_us = time.time_ns() // 1000
    for each in machines:
        each.start()
    for each in machines:
        each.wait_ready(seconds=120)
    return out_us, back_us


def _wait_drained(result: Result, machines: Sequence[AnalystMachine], after_s: float) -> None:
    """Wait until at most one window per camera is waiting: at least 30 s, at most `after_s`."""
    began = time.monotonic()
    while (waited := time.monotonic() - began) < after_s:
        pending = sum(each.pending for each in machines)
        result.max_pending = max(result.max_pending, pending)
        if waited > 30 and pending <= result.cameras:
            return
        time.sleep(0.5)


def main() -> int:
    options = parse_options(
        __doc__, cameras=100, outage=(180.0, "seconds"), after=(180.0, "seconds, at most")
    )
    result = prove(options.cameras, options.outage, options.after)
    checks = [
        *result.checks(),
        at_most("all cameras current after, s", result.current_s["max"], CURRENT_S),
        at_most("longest pause of a camera, s", result.longest_pause_s, PAUSE_S),
        at_most("pairs in the wrong order", result.inverted, INVERTED),
    ]
    return print_result(result, checks)


if __name__ == "__main__":
    sys.exit(main())

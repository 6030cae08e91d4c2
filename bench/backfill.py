"""Tests the later analysis of a class that was switched off, and the estimate of its duration.

    python -m bench.backfill [--seconds 120] [--kill]

A whole Kilocam analyses real streets without people (`[analysis] classes`). After a full
five-minute span, `POST /v1/operations` orders the analysis of people. The output is the estimate of
that request, the real cost, and the factor between them. With `--kill`, the analyst is killed after
the first part. The run takes up to seven minutes longer than `--seconds`.
"""

import sys
import time
import urllib.error
from typing import Any

from bench.harness.measurements import recording_kilocam
from bench.harness.report import at_least, at_most, load_average, parse_options, print_result
from bench.harness.running_kilocam import RunningKilocam

from kilocam.analysis import cache_directory
from kilocam.core import format_time, now_us
from kilocam.events.backfill.disabled_classes import SPAN_US
from kilocam.events.backfill.queue import LIVE_ANALYSIS_DELAY_US
from kilocam.simulate import CameraGroup
from kilocam.simulate.demo_cameras import DemoFootage, open_outdoor

WITHOUT_PEOPLE = '[analysis]\nclasses = ["vehicle", "cycle", "animal", "bag"]\n'
FACTOR = 2.0
_DONE_S = 1800.0


def main() -> int:
    options = parse_options(
        __doc__, seconds=(120.0, "recording time at least"), kill=(False, "kill the analyst once")
    )
    footage = DemoFootage.find(cache_directory())
    groups = [CameraGroup(count=1, source=open_outdoor(file, footage)) for file in footage.outdoor]
    load = load_average()
    with recording_kilocam(groups=groups, extra=WITHOUT_PEOPLE) as it:
        from_us = now_us()
        to_us = -(-(from_us + round(options.seconds * 1e6)) // SPAN_US) * SPAN_US
        time.sleep((to_us + LIVE_ANALYSIS_DELAY_US - now_us()) / 1e6 + 1)
        order = {"classes": ["person"], "from": format_time(from_us), "to": format_time(to_us)}
        before = _people(it)
        began = time.monotonic()
        operation = it.post_json("/v1/operations", order)
        result = _wait_done(it, operation["id"], kill=options.kill)["result"]
        wall_s = time.monotonic() - began
        after, remaining = _people(it), it.post_json("/v1/operations/plan", order)
    plan = operation["plan"]
    checks = [
        at_most("people before", before, 0),
        at_least("people found", after, 1),
        at_most("parts that are still not analysed", remaining["stretches"], 0),
        at_most("CPU time, factor", _factor(plan["core_seconds"], result["core_seconds"]), FACTOR),
        at_most("wall time, factor", _factor(plan["wall_seconds"], wall_s), FACTOR),
    ]
    figures = {"load_before": load, "plan": plan, "result": result, "wall_s": round(wall_s, 1)}
    return print_result(figures, checks)


def _factor(estimated: float, true: float) -> float:
    """Ratio of two values, always at least 1."""
    low, high = sorted((max(estimated, 0.01), max(true, 0.01)))
    return round(high / low, 2)


def _wait_done(it: RunningKilocam, id_: str, *, kill: bool) -> dict[str, Any]:
    deadline = time.monotonic() + _DONE_S
    while time.monotonic() < deadline:
        time.sleep(0.5)
        try:
            now: dict[str, Any] = it.get_json(f"/v1/operations/{id_}")
        except urllib.error.URLError:  # the database may be unavailable for a moment
            continue
        if now["state"] not in ("queued", "running"):
            return now
        if kill and now["progress"] > 0:
            it.kill("analyst-0")
            kill = False
    raise TimeoutError(f"not done after {_DONE_S:g} s")


def _people(it: RunningKilocam) -> int:
    return len(it.get_json("/v1/events?class=person&limit=500")["items"])


if __name__ == "__main__":
    sys.exit(main())

"""Tests how evenly cameras are analysed when the CPU is too slow.

    python -m bench.overload --cameras 100 --seconds 180

The test runs `kilocam up` with cameras that all show a street. Half of them send a key frame every
second, the others every four seconds. The workers are slowed down, so that five windows are offered
for each analysed one. The measurement starts after 30 s.
"""

import sys
import time
from dataclasses import dataclass, field

from testlib.consistency_check import analyses_per_camera, check_consistency
from testlib.measurements import AnalysisRun, overloaded, recording_kilocam
from testlib.people_scenes import street
from testlib.report import at_least, at_most, parse_options, print_result

from kilocam.cameras.simulate import CameraGroup

FAIR = 2.0
_MEAN_ANALYSES = 4
"""Mean number of analyses per camera. With fewer, a single one would change the fairness too
much."""


@dataclass(kw_only=True)
class Result(AnalysisRun):
    """Result of a run."""

    overload: float = 0.0
    """Offered windows per analysed window during the measurement."""
    max_analyses: int = 0
    min_analyses: int = 0
    analyses_by_interval: dict[str, float] = field(default_factory=dict)
    """Mean number of analyses, by key frame interval of the cameras."""

    @property
    def unfairness(self) -> float:
        """Most analyses of a camera, divided by the fewest."""
        return round(self.max_analyses / max(self.min_analyses, 1), 2)


def prove(
    cameras: int,
    seconds: float,
    *,
    factor: float = 5.0,
    settling_s: float = 30.0,
    patience_s: float = 0.0,
) -> Result:
    """Run the test once; up to `patience_s` longer until the cameras have some analyses."""
    result = Result(cameras=cameras, seconds=seconds)
    half = cameras // 2
    groups = [
        CameraGroup(count=half, source=street(1.0)),
        CameraGroup(count=cameras - half, source=street(4.0)),
    ]
    with recording_kilocam(groups=groups) as it:
        recorder = it.pid("recorder-0")
        with overloaded(it, factor):
            time.sleep(settling_s)
            from_us = time.time_ns() // 1000
            enough = it.figure("analyst-0", "looked") + _MEAN_ANALYSES * cameras
            time.sleep(seconds)
            deadline = time.monotonic() + patience_s
            while it.figure("analyst-0", "looked") < enough and time.monotonic() < deadline:
                time.sleep(1)
            to_us = time.time_ns() // 1000
        report = check_consistency(it)
        result.stop(it, report, recorder, (from_us, to_us))
    analyses = analyses_per_camera(report.stored, cameras, from_us, to_us)
    offered = sum(from_us <= start_us < to_us for _, start_us in report.windows)
    result.overload = round(offered / max(sum(analyses), 1), 2)
    result.max_analyses, result.min_analyses = max(analyses), min(analyses)
    result.analyses_by_interval = {
        "1 s": round(sum(analyses[:half]) / half, 1),
        "4 s": round(sum(analyses[half:]) / (cameras - half), 1),
    }
    return result


def main() -> int:
    options = parse_options(
        __doc__, cameras=100, seconds=180.0, factor=(5.0, "offered windows for each analysed one")
    )
    result = prove(options.cameras, options.seconds, factor=options.factor)
    checks = [
        *result.checks(),
        at_least("fewest analyses of a camera", result.min_analyses, 1),
        at_most("most divided by fewest analyses", result.unfairness, FAIR),
    ]
    return print_result(result, checks, unfairness=result.unfairness)


if __name__ == "__main__":
    sys.exit(main())

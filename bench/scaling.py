"""Measures what recording costs for each camera, from few cameras to many, and draws it.

    python -m bench.scaling --plot docs/pictures/scaling.svg

Each size has its own simulator and recorder. A recorder without cameras and ten `ffmpeg -c copy`
run beside them. All are measured in the same seconds, because the speed of a virtual machine varies
by more than the differences between the sizes. The cost of the recorder without cameras is the same
for all sizes, so the check is about the rest: what the cameras add.
"""

import shutil
import statistics
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from testlib.line_plot import Line, draw_plot
from testlib.report import at_most, parse_options, print_result

from kilocam.cli.bench.record import run_cameras, run_ffmpegs
from kilocam.cli.bench.recorder_process import recorder
from kilocam.core import ConfigError

MAX_DEVIATION = 0.2
"""From the median of all sizes."""
_FFMPEGS = 10
_START_S = 180.0
_SETTLE_S = 20.0


@dataclass(frozen=True, slots=True, kw_only=True)
class SizeCost:
    """CPU time for each camera, in percent of one core; medians of the rounds."""

    cameras: int
    whole: float
    added: float
    """Without the cost of a recorder that has no cameras."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Result:
    """Result of a run, in percent of one core."""

    idle: float
    """A recorder without cameras."""
    ffmpeg: float
    """One `ffmpeg` for one camera."""
    sizes: list[SizeCost]


def measure(sizes: Sequence[int], seconds: float, rounds: int) -> Result:
    """Record with all sizes at once; raises `ConfigError` without ffmpeg."""
    if (ffmpeg := shutil.which("ffmpeg")) is None:
        raise ConfigError("ffmpeg is missing; on Debian: apt-get install ffmpeg")
    with ExitStack() as stack:
        folder, url = _start_cameras(stack, _FFMPEGS)
        copies = stack.enter_context(run_ffmpegs(ffmpeg, folder, url, _FFMPEGS))
        recorders = [[_start_recorder(stack, cameras)] for cameras in (0, *sizes)]
        time.sleep(_SETTLE_S)
        theirs, idle, *ours = _median_percents([copies, *recorders], seconds, rounds)
    costs = [
        SizeCost(
            cameras=cameras,
            whole=round(percent / cameras, 4),
            added=round((percent - idle) / cameras, 4),
        )
        for cameras, percent in zip(sizes, ours, strict=True)
    ]
    return Result(idle=round(idle, 3), ffmpeg=round(theirs / _FFMPEGS, 4), sizes=costs)


def _start_cameras(stack: ExitStack, cameras: int) -> tuple[Path, str]:
    """Returns a temporary folder, and the address before a camera's number."""
    folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kilocam-scaling-")))
    url = stack.enter_context(run_cameras(cameras, folder / "ledger.jsonl"))[1] if cameras else ""
    return folder, url


def _start_recorder(stack: ExitStack, cameras: int) -> int:
    """Returns its process ID when all cameras are recorded."""
    folder, url = _start_cameras(stack, cameras)
    recording = stack.enter_context(recorder(folder, [f"{url}/{n}" for n in range(cameras)]))
    recording.wait_recording(cameras, _START_S)
    return recording.pid


def _median_percents(groups: Sequence[Sequence[int]], seconds: float, rounds: int) -> list[float]:
    found = []
    for _ in range(rounds):
        before, began = [_cpu_s(pids) for pids in groups], time.monotonic()
        time.sleep(seconds)
        used = [_cpu_s(pids) - start for pids, start in zip(groups, before, strict=True)]
        found.append([100 * each / (time.monotonic() - began) for each in used])
    return [statistics.median(each) for each in zip(*found, strict=True)]


def _cpu_s(pids: Sequence[int]) -> float:
    """By the processes' own clocks; the ticks in /proc are too coarse for ten cameras."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)  # as clock_getcpuclockid(3)


def plot(result: Result) -> str:
    """The costs as SVG."""
    sizes = result.sizes
    lines = [
        Line("one ffmpeg for each camera", "#777", [result.ffmpeg] * len(sizes)),
        Line("Kilocam, the whole recorder", "#c2571a", [each.whole for each in sizes]),
        Line("Kilocam, what the cameras add", "#1764b0", [each.added for each in sizes]),
    ]
    cameras = [each.cameras for each in sizes]
    return draw_plot("Recording: % of a core for each camera", "cameras", cameras, lines)


def main() -> int:
    options = parse_options(
        __doc__,
        cameras=("10,30,100,300,1000,2000", "the sizes"),
        seconds=(20.0, "length of a round"),
        rounds=3,
        plot=(Path("build/scaling.svg"), "where the plot is written"),
    )
    counts = [int(cameras) for cameras in options.cameras.split(",")]
    result = measure(counts, options.seconds, options.rounds)
    options.plot.parent.mkdir(parents=True, exist_ok=True)
    options.plot.write_text(plot(result))
    usual = statistics.median(each.added for each in result.sizes)
    checks = [
        at_most(
            f"{each.cameras} cameras, deviation from the median",
            round(abs(each.added / usual - 1), 2),
            MAX_DEVIATION,
        )
        for each in result.sizes
    ]
    return print_result(result, checks)


if __name__ == "__main__":
    sys.exit(main())

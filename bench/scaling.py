"""Measures what recording costs for each camera, from few cameras to many, and draws it.

    python -m bench.scaling --plot docs/pictures/scaling.svg

Each size has its own simulator and recorder, with ten `ffmpeg -c copy` beside them, as in
`kilocam bench record`. The cost of a recorder without cameras is measured first. It is the same for
all sizes, so the check is about the rest: what the cameras add.
"""

import shutil
import statistics
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import asdict, dataclass
from pathlib import Path

from bench.line_plot import Line, draw_plot
from bench.report import at_most, parse_options, print_result

from kilocam.bench.record import run_cameras, run_ffmpegs
from kilocam.bench.recorder_process import recorder
from kilocam.core import ConfigError

MAX_DEVIATION = 0.2
"""From the median of all sizes."""
_FFMPEGS = 10
_START_S = 180.0
_SETTLE_S = 12.0


@dataclass(frozen=True, slots=True, kw_only=True)
class SizeCost:
    """Processor time for each camera, in percent of one core; medians of the rounds."""

    cameras: int
    whole: float
    added: float
    """Without the cost of a recorder that has no cameras."""
    ffmpeg: float


def measure_idle(seconds: float, rounds: int) -> float:
    """Percent of a core that a recorder without cameras takes."""
    with tempfile.TemporaryDirectory() as name, recorder(Path(name), []) as recording:
        recording.wait_recording(0, _START_S)
        time.sleep(_SETTLE_S)
        return _median_percents([[recording.pid]], seconds, rounds)[0]


def measure_size(cameras: int, idle: float, seconds: float, rounds: int) -> SizeCost:
    """Record so many cameras; raises `ConfigError` without ffmpeg."""
    if (ffmpeg := shutil.which("ffmpeg")) is None:
        raise ConfigError("ffmpeg is missing; on Debian: apt-get install ffmpeg")
    with tempfile.TemporaryDirectory(prefix="kilocam-scaling-") as name, ExitStack() as stack:
        folder = Path(name)
        _, url = stack.enter_context(run_cameras(cameras, folder / "ledger.jsonl"))
        recording = stack.enter_context(recorder(folder, [f"{url}/{n}" for n in range(cameras)]))
        recording.wait_recording(cameras, _START_S)
        copies = stack.enter_context(run_ffmpegs(ffmpeg, folder, url, min(_FFMPEGS, cameras)))
        time.sleep(_SETTLE_S)
        ours, theirs = _median_percents([[recording.pid], copies], seconds, rounds)
    return SizeCost(
        cameras=cameras,
        whole=round(ours / cameras, 4),
        added=round((ours - idle) / cameras, 4),
        ffmpeg=round(theirs / len(copies), 4),
    )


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


def plot(sizes: Sequence[SizeCost]) -> str:
    """The costs as SVG."""
    lines = [
        Line("one ffmpeg for each camera", "#777", [each.ffmpeg for each in sizes]),
        Line("Kilocam, the whole recorder", "#c2571a", [each.whole for each in sizes]),
        Line("Kilocam, what the cameras add", "#1764b0", [each.added for each in sizes]),
    ]
    cameras = [each.cameras for each in sizes]
    return draw_plot("Recording: % of a core for each camera", "cameras", cameras, lines)


def main() -> int:
    options = parse_options(
        __doc__,
        cameras=("10,30,100,300,1000,2000", "the sizes"),
        seconds=(10.0, "length of a round"),
        rounds=3,
        plot=(Path("build/scaling.svg"), "where the plot is written"),
    )
    idle = measure_idle(options.seconds, options.rounds)
    sizes = [
        measure_size(int(cameras), idle, options.seconds, options.rounds)
        for cameras in options.cameras.split(",")
    ]
    options.plot.parent.mkdir(parents=True, exist_ok=True)
    options.plot.write_text(plot(sizes))
    usual = statistics.median(each.added for each in sizes)
    checks = [
        at_most(
            f"{each.cameras} cameras, deviation from the median",
            round(abs(each.added / usual - 1), 2),
            MAX_DEVIATION,
        )
        for each in sizes
    ]
    return print_result({"idle_percent": round(idle, 3), "sizes": list(map(asdict, sizes))}, checks)


if __name__ == "__main__":
    sys.exit(main())

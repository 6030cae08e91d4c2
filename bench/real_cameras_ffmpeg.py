"""Measures the cameras of `real_cameras.py` in a recorder that decodes every picture.

    python -m bench.real_cameras_ffmpeg

`nvr_comparison.py` describes that recorder. It gets one camera of each kind (people always,
sometimes, never), and these are weighted as in the fleet. Of a camera with a sub stream it gets
only that one, so the recording of the main stream is left out in its favour.
"""

import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from bench.ffmpeg_nvr import FIRST
from bench.harness import real_films
from bench.harness.real_films import H264, H265, LOOP_S, SUB, VISIT_S
from bench.harness.recorder_harness import simulated_cameras, wait_until
from bench.harness.report import Check, at_least, parse_options, print_checks
from bench.nvr_comparison import PICTURES_PER_S, KindCost, running_nvr

from kilocam.media import MediaFile
from kilocam.simulate import CameraGroup

_LINES = {"h264": H264, "h265": H265, "sub": SUB}


def measure(films: list[MediaFile]) -> list[KindCost]:
    """The cost of one camera for each film."""
    costs = [KindCost(cameras=1) for _ in films]
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        groups = [CameraGroup(source=film) for film in films]
        played = stack.enter_context(simulated_cameras(groups, folder))
        nvrs = [
            stack.enter_context(running_nvr(folder / str(n), played, range(n, n + 1)))
            for n in range(len(films))
        ]
        wait_until(lambda: all(nvr.is_receiving for nvr in nvrs), 120, "pictures")
        time.sleep(FIRST)
        started = [nvr.start() for nvr in nvrs]
        time.sleep(LOOP_S)
        for nvr, start, cost in zip(nvrs, started, costs, strict=True):
            nvr.stop(start, cost)
    return costs


def main() -> int:
    options = parse_options(__doc__, busy=(0.03, "share of cameras with people, at any time"))
    always = options.busy / 2
    sometimes = always * LOOP_S / VISIT_S
    cameras = [
        (name, share, film)
        for name, encoding in _LINES.items()
        for share, film in (
            (always, real_films.crowded(encoding)),
            (sometimes, real_films.visited(encoding)[0][0]),
            (1 - always - sometimes, real_films.quiet(encoding)),
        )
    ]
    costs, percent = measure([film for _, _, film in cameras]), dict.fromkeys(_LINES, 0.0)
    for (name, share, _), cost in zip(cameras, costs, strict=True):
        percent[name] += share * cost.percent
    checks = [Check(f"{name}: % of a core", round(each, 1)) for name, each in percent.items()]
    slowest = min(cost.pictures_per_s for cost in costs)
    return print_checks([*checks, at_least("pictures a second", slowest, 0.98 * PICTURES_PER_S)])


if __name__ == "__main__":
    sys.exit(main())

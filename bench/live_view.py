"""Measures how many pictures of live view three browser engines show.

    python -m bench.live_view --engines chromium,firefox,webkit --seconds 60

The page shows cameras with late clocks, skipped pictures, lost sound and three audio codecs. For
each camera, the output is the number of pictures sent and shown between the first and the last one
seen, and the longest time without a new picture. The exit status is 1 if less than 99 % were shown,
or if a picture stood still for more than 0.5 s. The browsers draw without a graphics card and share
the machine with the server. So only `--at-once` cameras are shown together, and the last column is
the load of the machine.
"""

import sys
from collections.abc import Mapping, Sequence

import psutil
from bench.harness.browsers import ENGINES, SIZE, open_browser
from bench.harness.live_cameras import live_cameras
from bench.harness.live_view import Shown, open_wall, watch_wall
from bench.harness.measurements import recording_kilocam
from bench.harness.report import parse_options

from kilocam.media import MediaFile
from kilocam.simulate import CameraGroup

SHARE, FREEZE_S = 0.99, 0.5
SIZES = {"webkit": (640, 480)}
"""Without a graphics card, WebKitGTK draws a large window longer than a picture lasts."""


def main() -> None:
    options = parse_options(
        __doc__,
        engines=",".join(ENGINES),
        cameras=("", "names; empty for all"),
        seconds=60.0,
        at_once=(3, "cameras on the page"),
    )
    cameras = live_cameras()
    names = options.cameras.split(",") if options.cameras else list(cameras)
    print(f"{'engine':10}{'camera':12}{'sent':>6}{'shown':>7}{'share':>8}{'freeze':>9}{'busy':>7}")
    found: list[Shown] = []
    for start in range(0, len(names), options.at_once):
        wall = {name: cameras[name] for name in names[start : start + options.at_once]}
        found += show(wall, options.engines.split(","), options.seconds)
    sys.exit(any(each.share < SHARE or each.freeze_s > FREEZE_S for each in found))


def show(cameras: Mapping[str, MediaFile], engines: Sequence[str], seconds: float) -> list[Shown]:
    """Show the cameras on a wall in each browser engine, one after the other."""
    found: list[Shown] = []
    groups = [CameraGroup(source=media) for media in cameras.values()]
    with recording_kilocam(groups=groups, names=list(cameras), roles="recorder,control,api") as it:
        for engine in engines:
            with open_browser(engine, SIZES.get(engine, SIZE)) as browser:
                open_wall(browser, it.url, it.token, len(cameras))
                psutil.cpu_percent()
                wall = watch_wall(browser, cameras, seconds)
                busy = psutil.cpu_percent()
            for each in wall:
                print(f"{engine:10}{each.camera:12}{each.sent:6}{each.shown:7}{each.share:8.1%}"
                      f"{each.freeze_s:7.2f} s{busy:5.0f} %", flush=True)  # fmt: skip
            found += wall
    return found


if __name__ == "__main__":
    main()

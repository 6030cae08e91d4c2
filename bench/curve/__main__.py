"""Measures visits found, false events and delay against the number of cameras.

    python -m bench.curve FILMS --plot docs/pictures/capacity.svg
    python -m bench.curve FILMS --runs "kilocam main 0 300; release main 0 300"

FILMS is a folder as for `kilocam bench visits`. All cameras have 1920x1080 and 1.5 Mbit/s. Each
take of its films plays at a camera of its own, and the quiet cameras loop the empty scenes of all
films. Each number of quiet cameras takes about six minutes.

| design | is |
|---|---|
| kilocam | this checkout, with default settings |
| release | `--release` |
| ffmpeg | one `ffmpeg` for each camera and the same detector (`ffmpeg_nvr.py`) |

In the fleet `sub`, the quiet cameras also have a sub stream of 640x360; in `main` they have none.
In `speech`, somebody talks at one of them.
The capacity of a design is the largest number of cameras that keeps 95 % of the visits that it
finds without quiet ones, with a median delay of at most 2.5 s and no footage lost.
The simulator shares the cores.
"""

import json
import math
import sys
from collections.abc import Iterator, Sequence
from dataclasses import asdict
from pathlib import Path

from bench.curve.ffmpeg_run import measure_ffmpeg
from bench.curve.fleets import FLEETS, quiet_cameras, visited_cameras
from bench.curve.kilocam_run import measure_kilocam
from bench.curve.plot import draw_curve
from bench.curve.points import DESIGNS, KEPT_SHARE, Point, capacity, lines_of
from testlib.released_code import LAST_RELEASE, compiled_release
from testlib.report import Check, at_least, at_most, parse_options, print_checks

from kilocam.cli.bench.visits.programme import Pace, Programme

RUNS = "kilocam main 0 200 300 400; release main 0 100 200"
TIMES_FFMPEG = 20
DELAY_NOISE_S = 0.3
"""Two runs of the same code differ by less, and by fewer visits than `KEPT_SHARE` allows."""


def read_runs(text: str) -> Iterator[Point]:
    for words in (part.split() for part in text.split(";")):
        match words:
            case [design, fleet, *counts] if (
                design in DESIGNS and fleet in FLEETS and counts and all(map(str.isdecimal, counts))
            ):
                yield from (Point(design=design, fleet=fleet, quiet_count=int(n)) for n in counts)
            case _:
                sys.exit(f"--runs has {' '.join(words)!r}; write a design, a fleet and numbers")


def measure(point: Point, folder: Path, release: str) -> Point:
    programme = Programme.compose(visited_cameras(folder), Pace())
    cameras = quiet_cameras(folder, point.fleet, point.quiet_count)
    if point.design == "ffmpeg":
        measure_ffmpeg(point, programme, cameras)
    elif point.design == "release":
        with compiled_release(release) as python:
            measure_kilocam(point, python, programme, cameras)
    else:
        measure_kilocam(point, sys.executable, programme, cameras)
    return point


def checks_of(points: Sequence[Point]) -> Iterator[Check]:
    """The capacities, and Kilocam beside each other design with the same fleet."""
    yield Check("runs", len(points))
    lines = lines_of(points)
    for (design, fleet), line in lines.items():
        if has_idle := not line[0].quiet_count:
            yield Check(f"capacity of {design}, {fleet}", capacity(line))
        if design == "kilocam" or not (ours := lines.get(("kilocam", fleet))):
            continue
        if design == "release":
            now, before = ours[-1], line[-1]
            name = f"among {now.quiet_count}, against {design} among {before.quiet_count}"
            yield at_least(f"visits {name}", now.found, KEPT_SHARE * before.found)
            yield at_most(f"median delay {name}", now.delay_s, before.delay_s + DELAY_NOISE_S)
            yield Check(
                f"all recorded among {now.quiet_count}", now.is_recorded, "", now.is_recorded
            )
        elif has_idle and not ours[0].quiet_count:
            # It may take any number below the first one that failed, which counts in its favour.
            failed = (each.cameras for each in line if not each.keeps_quality_of(line[0]))
            times = capacity(ours) / (next(failed, math.inf) - 1)
            yield at_least(f"times that of ffmpeg, {fleet}", round(times, 1), TIMES_FFMPEG)


def main() -> int:
    options = parse_options(
        __doc__,
        "films",
        runs=(RUNS, "designs, fleets and numbers of quiet cameras"),
        release=(LAST_RELEASE, "the version or commit to compare with"),
        resume=("", "the output of an interrupted run; its points are not measured again"),
        plot=("", "write the curve into this SVG file"),
    )
    earlier = Path(options.resume).read_text().splitlines() if options.resume else []
    known = {p.name: p for p in (Point(**json.loads(e)) for e in earlier if e.startswith("{"))}
    points = []
    for wanted in list(read_runs(options.runs)):
        points.append(
            known.get(wanted.name) or measure(wanted, Path(options.films), options.release)
        )
        print(json.dumps(asdict(points[-1])), flush=True)
    if options.plot:
        Path(options.plot).write_text(draw_curve(points))
    return print_checks(list(checks_of(points)))


if __name__ == "__main__":
    sys.exit(main())

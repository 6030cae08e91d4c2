"""Measures visits found, false events and delay against the number of cameras.

    python -m bench.curve FILMS --plot docs/pictures/capacity.svg
    python -m bench.curve FILMS --runs "kilocam 1.3M 0 1000; release 1.3M 1000"

FILMS is a folder as for `kilocam bench visits`. Its labelled films play among quiet cameras of
1920x1080, which loop its film without takes. Each number of quiet cameras takes about six minutes.

| design | is |
|---|---|
| kilocam | this checkout, with default settings |
| release | the last release |
| 0.3.0 | that release, as in the manual |
| ffmpeg | one `ffmpeg` for each camera and the same detector (`ffmpeg_nvr.py`) |

The fleets are 1.3M, 1.3M+sub, 4M and 4M+sub: the bit rate, and a sub stream of 640x360.
In 1.3M+speech, somebody talks at one of the quiet cameras.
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
from bench.curve.fleets import FLEETS, quiet_streams
from bench.curve.kilocam_run import measure_kilocam
from bench.curve.plot import draw_curve
from bench.curve.points import DESIGNS, Point, capacity, lines_of
from testlib.released_code import LAST_RELEASE, compiled_release
from testlib.report import Check, at_least, at_most, parse_options, print_checks

from kilocam.cli.bench.visits.labels import read_film_set
from kilocam.cli.bench.visits.programme import Pace, Programme, cut_film

RUNS = (
    "kilocam 1.3M 0 600 1000; 0.3.0 1.3M 600; ffmpeg 1.3M 0 12; kilocam 1.3M+speech 100 300; "
    "kilocam 1.3M+sub 600 1000; kilocam 4M 300 500; kilocam 4M+sub 300"
)
TIMES_FFMPEG = 20
_VERSIONS = {"release": LAST_RELEASE, "0.3.0": "0.3.0"}


def read_runs(text: str) -> Iterator[Point]:
    for words in (part.split() for part in text.split(";")):
        match words:
            case [design, fleet, *counts] if (
                design in DESIGNS and fleet in FLEETS and counts and all(map(str.isdecimal, counts))
            ):
                yield from (Point(design=design, fleet=fleet, quiet_count=int(n)) for n in counts)
            case _:
                sys.exit(f"--runs has {' '.join(words)!r}; write a design, a fleet and numbers")


def measure(point: Point, folder: Path) -> Point:
    films = [cut_film(folder, film) for film in read_film_set(folder).select()]
    programme, streams = Programme.compose(films, Pace()), quiet_streams(folder, point.fleet)
    if point.design == "ffmpeg":
        measure_ffmpeg(point, programme, streams)
    elif point.design in _VERSIONS:
        with compiled_release(_VERSIONS[point.design]) as python:
            measure_kilocam(point, python, programme, streams)
    else:
        measure_kilocam(point, sys.executable, programme, streams)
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
        if design in _VERSIONS:
            now, before = ours[-1], line[-1]
            name = f"among {now.quiet_count}, against {design} among {before.quiet_count}"
            yield at_least(f"visits {name}", now.found, before.found)
            yield at_most(f"median delay {name}", now.delay_s, before.delay_s)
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
        resume=("", "the output of an interrupted run; its points are not measured again"),
        plot=("", "write the curve into this SVG file"),
    )
    earlier = Path(options.resume).read_text().splitlines() if options.resume else []
    known = {p.name: p for p in (Point(**json.loads(e)) for e in earlier if e.startswith("{"))}
    points = []
    for wanted in list(read_runs(options.runs)):
        points.append(known.get(wanted.name) or measure(wanted, Path(options.films)))
        print(json.dumps(asdict(points[-1])), flush=True)
    if options.plot:
        Path(options.plot).write_text(draw_curve(points))
    return print_checks(list(checks_of(points)))


if __name__ == "__main__":
    sys.exit(main())

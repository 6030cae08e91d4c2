"""Measures what the cameras that people buy cost, beside the last release.

    python -m bench.real_cameras [--lines h264,h265,sub] [--rounds 3]

| line | main stream | analysed |
|---|---|---|
| h264 | 1920x1080, H.264, 4 Mbit/s | the main stream |
| h265 | 2560x1440, H.265, 3.4 Mbit/s | the main stream |
| sub | half of the cameras like each of these | a sub stream of 640x360 |

Half of the cameras have a strictly constant bit rate. At any time, the share `--busy` shows people.
Half of this share always does. The other half comes from cameras that are quiet but for 3 s in each
minute, in which one or two people appear. Such an appearance is missed if no event begins in it.

The two run in turn, with as many cameras as fill two cores; the figures are the medians of the
rounds. CPU time is that of all processes, in percent of one core for each camera. Analysis takes
the time that is free, so that figure fails nothing. The benchmark fails if footage is lost, or if
more appearances are missed or their events are later than with the last release.
"""

import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from itertools import cycle, islice

from testlib import real_films
from testlib.ledger_queries import picture_taken_us
from testlib.measurements import (
    EventListener,
    ReportedEvent,
    process_cost_s,
    read_metrics,
    recording_fleet,
    stage_cost_s,
)
from testlib.real_films import H264, H265, LOOP_S, SUB, VISIT_S
from testlib.released_code import LAST_RELEASE, compiled_release
from testlib.report import (
    Check,
    at_most,
    load_average,
    not_behind,
    parse_options,
    percentile,
    print_result,
)
from testlib.running_kilocam import RunningKilocam

from kilocam.cli.bench.cpu_usage import UsageMeter
from kilocam.media.codecs import MediaFile, VideoEncoding

_EARLY_US = 300_000
_AFTER_S = 8
"""Time for the events of the last appearances."""


@dataclass(frozen=True, slots=True)
class Line:
    """A kind of camera."""

    mains: tuple[VideoEncoding, ...]
    has_sub_stream: bool
    cameras: int
    goal_percent: float


LINES = {
    "h264": Line((H264,), has_sub_stream=False, cameras=400, goal_percent=0.40),
    "h265": Line((H265,), has_sub_stream=False, cameras=200, goal_percent=0.80),
    "sub": Line((H264, H265), has_sub_stream=True, cameras=400, goal_percent=0.20),
}


@dataclass(frozen=True, slots=True)
class Camera:
    """The films of a camera: that of its main stream, and that of its sub stream if it has one."""

    films: tuple[MediaFile, ...]
    appears_at: int | None = None
    """The picture with which people appear."""


@dataclass
class Run:
    """The figures of one Kilocam."""

    percent: float = 0.0
    by_process: dict[str, float] = field(default_factory=dict)
    by_stage: dict[str, float] = field(default_factory=dict)
    appearances: int = 0
    missed_percent: float = 0.0
    delay_p95_s: float = 0.0
    dropped_pieces: int = 0
    """Footage that the disk did not take in time, since the start."""


def cameras_of(line: Line, count: int, busy: float) -> list[Camera]:
    """The cameras of a line; they take the encodings and the films in turn."""
    crowded, quiet, visited = [], [], []
    for main in line.mains:
        for is_constant in (False, True):
            kinds = (main, SUB) if line.has_sub_stream else (main,)
            streams = [replace(each, strict_cbr=is_constant) for each in kinds]
            crowded.append(Camera(tuple(map(real_films.crowded, streams))))
            quiet.append(Camera(tuple(map(real_films.quiet, streams))))
            visited += [
                Camera(tuple(film for film, _ in same), same[0][1])
                for same in zip(*map(real_films.visited, streams), strict=True)
            ]
    always = round(count * busy / 2)
    sometimes = round((count * busy - always) * LOOP_S / VISIT_S)
    shares = (crowded, always), (visited, sometimes), (quiet, count - always - sometimes)
    return [each for kinds, many in shares for each in islice(cycle(kinds), many)]


def measure(python: str, cameras: Sequence[Camera], settling_s: float, settings: str = "") -> Run:
    """Run one Kilocam, and measure one loop of the films."""
    films = [camera.films for camera in cameras]
    with recording_fleet(python, films, settings) as it, EventListener(it) as listener:
        time.sleep(settling_s)
        stages, processes = stage_cost_s(it), process_cost_s(it)
        meter, from_us = UsageMeter([it.supervisor_pid]), time.time_ns() // 1000
        time.sleep(LOOP_S)
        usage, processes = meter.stop(), process_cost_s(it) - processes
        scale = 100 / usage.wall_s / len(cameras)
        run = Run(
            percent=round(usage.cpu_s * scale, 3),
            by_process={name: round(each * scale, 3) for name, each in processes.most_common()},
            by_stage={
                name: round((each - stages.get(name, 0)) * scale, 3)
                for name, each in stage_cost_s(it).items()
            },
        )
        time.sleep(_AFTER_S)
        run.dropped_pieces = round(read_metrics(it)["recorder_dropped_pieces_total"])
        it.end_cameras()
        _match_appearances(run, it, cameras, listener.events(), from_us)
    return run


def _match_appearances(
    run: Run,
    it: RunningKilocam,
    cameras: Sequence[Camera],
    events: Sequence[ReportedEvent],
    from_us: int,
) -> None:
    delays_s = []
    for number, camera in enumerate(cameras):
        if camera.appears_at is None:
            continue
        middle_us = from_us + LOOP_S * 500_000
        stream = number * len(camera.films)
        at_us = picture_taken_us(it.ledger, stream, camera.appears_at, near_us=middle_us)
        received = [
            each.received_us
            for each in events
            if (each.camera, each.label) == (f"cam{number}", "person")
            and -_EARLY_US <= each.start_us - at_us < VISIT_S * 1e6 + _EARLY_US
        ]
        run.appearances += 1
        delays_s += [(min(received) - at_us) / 1e6] if received else []
    run.missed_percent = round(100 - 100 * len(delays_s) / run.appearances, 1)
    run.delay_p95_s = percentile(delays_s, 0.95)


def checks_of(name: str, before: Sequence[Run], now: Sequence[Run]) -> list[Check]:
    """The medians of a line, with their limits."""

    def compare(title: str, figure: str) -> Check:
        new, old = ([getattr(each, figure) for each in runs] for runs in (now, before))
        return not_behind(f"{name}: {title}", new, old)

    cost = compare("% of a core for each camera", "percent")
    return [
        Check(cost.name, cost.value, goal=f"{LINES[name].goal_percent:g}"),
        compare(f"% missed of {now[0].appearances} appearances", "missed_percent"),
        compare("appearance to event, p95 s", "delay_p95_s"),
        at_most(f"{name}: pieces of footage lost", sum(run.dropped_pieces for run in now), 0),
    ]


def main() -> int:
    options = parse_options(
        __doc__,
        lines=",".join(LINES),
        rounds=3,
        cameras=(0, "number of cameras; 0: as many of each line as two cores can take"),
        busy=(0.03, "share of cameras with people, at any time"),
        settling=(45.0, "seconds before the measurement"),
        release=(LAST_RELEASE, "the version to compare with"),
    )
    load, figures, checks = load_average(), {}, []
    with compiled_release(options.release) as release:
        for name in options.lines.split(","):
            cameras = cameras_of(LINES[name], options.cameras or LINES[name].cameras, options.busy)
            runs: dict[str, list[Run]] = {"before": [], "now": []}
            for which, python in [("before", release), ("now", sys.executable)] * options.rounds:
                runs[which].append(measure(python, cameras, options.settling))
                print(name, which, runs[which][-1], file=sys.stderr, flush=True)
            figures[name] = {which: [vars(run) for run in some] for which, some in runs.items()}
            checks += checks_of(name, runs["before"], runs["now"])
    return print_result(figures, checks, load_before=load)


if __name__ == "__main__":
    sys.exit(main())

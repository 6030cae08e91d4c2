"""Measures what the cameras that people buy cost, beside an earlier checkout.

    git worktree add ../before COMMIT && (cd ../before && ./test tests/unit/core/test_settings.py)
    python -m bench.real_cameras ../before/.venv/bin/python [--lines h264,h265,sub] [--rounds 3]

| line | main stream | analysed |
|---|---|---|
| h264 | 1920x1080, H.264, 4 Mbit/s | the main stream |
| h265 | 2560x1440, H.265, 3.4 Mbit/s | the main stream |
| sub | half of the cameras like each of these | a sub stream of 640x360 |

Half of the cameras have a strictly constant bit rate. At any time, the share `--busy` shows people.
Half of this share always does. The other half comes from cameras that are quiet but for 3 s in each
minute, in which one or two people appear. Such an appearance is missed if no event begins in it.

The checkouts run in turn; the figures are the medians of the rounds. CPU time is that of all
processes, in percent of one core for each camera. Kilocam spends idle time on further pictures and
on text, so each checkout gets about as many cameras as fill two cores. `--cameras` gives both the
same number; the figure of the cheaper one then includes that further work.
"""

import shutil
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from itertools import cycle, islice
from pathlib import Path
from statistics import median

import psutil
from bench.harness import real_films
from bench.harness.measurements import EventListener, ReportedEvent, stage_cost_s
from bench.harness.real_films import H264, H265, LOOP_S, SUB, VISIT_S
from bench.harness.recorder_harness import simulated_cameras, wait_until
from bench.harness.report import (
    Check,
    at_most,
    load_average,
    parse_options,
    percentile,
    print_result,
)
from bench.harness.running_kilocam import RunningKilocam

from kilocam.bench.cpu_usage import UsageMeter
from kilocam.media import MediaFile, VideoEncoding
from kilocam.simulate import CameraGroup

_EARLY_US = 300_000
_SUB_LATER_S = 0.05
"""Earlier releases do not use a sub stream whose key frames come first."""
_AFTER_S = 8
"""Time for the events of the last appearances."""


@dataclass(frozen=True, slots=True)
class Line:
    """A kind of camera."""

    mains: tuple[VideoEncoding, ...]
    has_sub_stream: bool
    cameras: tuple[int, int]
    """For the earlier checkout, and for this one."""
    limit: float


LINES = {
    "h264": Line((H264,), has_sub_stream=False, cameras=(200, 400), limit=0.40),
    "h265": Line((H265,), has_sub_stream=False, cameras=(100, 200), limit=0.80),
    "sub": Line((H264, H265), has_sub_stream=True, cameras=(400, 400), limit=0.20),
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


@contextmanager
def started(python: str, cameras: Sequence[Camera], settings: str) -> Iterator[RunningKilocam]:
    """Kilocam, when it records all cameras. The streams of a camera are played in step."""
    groups = [
        CameraGroup(source=film, phase_s=(number * 7.37 - stream * _SUB_LATER_S) % LOOP_S)
        for number, camera in enumerate(cameras)
        for stream, film in enumerate(camera.films)
    ]
    streams = len(cameras[0].films)
    folder = Path(tempfile.mkdtemp(prefix="kilocam-bench-"))
    folder.chmod(0o755)
    try:
        with simulated_cameras(groups, folder) as played:
            it = RunningKilocam(folder, played)
            it.names, it.python = [], python
            it.data.mkdir()
            for number in range(len(cameras)):
                settings += f'[[camera]]\nid = "cam{number}"\n'
                for stream, key in enumerate(("url", "detect_url")[:streams]):
                    settings += f'{key} = "{played.url(number * streams + stream)}"\n'
            it.start(extra=settings)
            try:
                it.wait_ready(seconds=300)
                wait_until(lambda: _recorded(it) >= len(cameras), 120, "all are recorded")
                yield it
            finally:
                it.stop()
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def _recorded(it: RunningKilocam) -> float:
    return sum(it.figure(name, "recording") for name in it.children() if "recorder" in name)


def measure(python: str, cameras: Sequence[Camera], settling_s: float, settings: str = "") -> Run:
    """Run one Kilocam, and measure one loop of the films."""
    with started(python, cameras, settings) as it, EventListener(it) as listener:
        time.sleep(settling_s)
        stages, processes = stage_cost_s(it), _cpu_s(it)
        meter, from_us = UsageMeter([it.supervisor_pid]), time.time_ns() // 1000
        time.sleep(LOOP_S)
        usage, processes = meter.stop(), _cpu_s(it) - processes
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
        run.dropped_pieces = _dropped_pieces(it)
        it.end_cameras()
        _match_appearances(run, it, cameras, listener.events(), from_us)
    return run


def _dropped_pieces(it: RunningKilocam) -> int:
    lines = it.get("/metrics").decode().splitlines()
    counts = (each.split()[-1] for each in lines if each.startswith("kilocam_recorder_dropped_"))
    return round(sum(map(float, counts)))


def _cpu_s(it: RunningKilocam) -> Counter[str]:
    """CPU time by process; the workers of an analyst are listed by their task."""
    used = Counter[str]()
    for name in it.children():
        if not it.pid(name):
            continue
        parent = psutil.Process(it.pid(name))
        for process in (parent, *parent.children(recursive=True)):
            is_worker = name.startswith("analyst") and process != parent
            kind = f"worker {process.cmdline()[3]}" if is_worker else name.partition("-")[0]
            used[kind] += sum(process.cpu_times()[:2])
    return used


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
        at_us = it.ledger.picture_us(stream, camera.appears_at, near_us=middle_us)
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

    def middle(runs: Sequence[Run], figure: str) -> float:
        return round(median(getattr(each, figure) for each in runs), 3)

    missed = f"{name}: % missed of {now[0].appearances} appearances"
    return [
        Check(f"{name}: % of a core for each camera, before", middle(before, "percent")),
        at_most(f"{name}: the same, now", middle(now, "percent"), LINES[name].limit),
        at_most(missed, middle(now, "missed_percent"), middle(before, "missed_percent")),
        at_most(
            f"{name}: appearance to event, p95 s",
            middle(now, "delay_p95_s"),
            middle(before, "delay_p95_s"),
        ),
        at_most(f"{name}: pieces of footage lost", sum(run.dropped_pieces for run in now), 0),
    ]


def main() -> int:
    options = parse_options(
        __doc__,
        "python",
        lines=",".join(LINES),
        rounds=3,
        cameras=(0, "number of cameras; 0: as many of each line as two cores can take"),
        busy=(0.03, "share of cameras with people, at any time"),
        settling=(45.0, "seconds before the measurement"),
    )
    load, figures, checks = load_average(), {}, []
    for name in options.lines.split(","):
        line = LINES[name]
        fleets = [cameras_of(line, options.cameras or n, options.busy) for n in line.cameras]
        runs: dict[str, list[Run]] = {"before": [], "now": []}
        for _ in range(options.rounds):
            pythons = options.python, sys.executable
            for which, python, cameras in zip(runs, pythons, fleets, strict=True):
                runs[which].append(measure(python, cameras, options.settling))
                print(name, which, runs[which][-1], file=sys.stderr, flush=True)
        figures[name] = {which: [vars(run) for run in some] for which, some in runs.items()}
        checks += checks_of(name, runs["before"], runs["now"])
    return print_result(figures, checks, load_before=load)


if __name__ == "__main__":
    sys.exit(main())

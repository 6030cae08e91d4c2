"""Compares the steps of effort on a quiet camera: missed and late appearances, and CPU time.

    python -m bench.quiet_cameras [--visits 96] [--only h265]

The shipped scheduler and analysis get one camera in simulated time, so the machine's load does not
matter. It is quiet for 20 to 90 s, then people appear for 3 s, and so on. The delay is the time
from their first picture until the analysis that finds them. `default` is the highest step. `fixed`
and `adaptive` are the two rules for quiet cameras, at the step `low`.
"""

import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass, replace
from random import Random

from testlib import real_films
from testlib.audit_accuracy import SimulatedCamera
from testlib.real_films import FPS, H264, H265, SUB, VISIT_S, Light
from testlib.report import at_most, parse_options, percentile, print_result

from kilocam.analysis import SchedulerOptions, models_directory
from kilocam.analysis.detection.default_detector import make_default_detector
from kilocam.analysis.detection.plugins import Detector
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.cli.bench.looped_windows import LoopedWindows
from kilocam.media.codecs import VideoEncoding

CAMERAS = {
    "h264": (H264, real_films.DAY),
    "h264, constant": (replace(H264, strict_cbr=True), real_films.DAY),
    "h264, night": (H264, real_films.NIGHT),
    "h264, amplified": (H264, real_films.GAIN),
    "h265": (H265, real_films.DAY),
    "h265, constant": (replace(H265, strict_cbr=True), real_films.DAY),
    "sub stream": (SUB, real_films.DAY),
}
RULES = {
    "fixed": SchedulerOptions(workers=1, effort=Effort.LOW, is_adaptive=False),
    "adaptive": SchedulerOptions(workers=1, effort=Effort.LOW),
    "high": SchedulerOptions(workers=1, effort=Effort.HIGH),
    "default": SchedulerOptions(workers=1, effort=Effort.FULL),
}
_MAX_MISSED_SHARE = 10 / 96
"""At the highest step."""
_VISITS_PER_FILM = 8
"""A longer film would take too much memory."""


@dataclass(frozen=True, slots=True)
class Film:
    """The windows of a camera, and the times at which people appear."""

    windows: LoopedWindows
    appearances_us: list[int]


def films(encoding: VideoEncoding, light: Light, visits: int) -> Iterator[Film]:
    """Films with so many visits in all."""
    for seed in range(visits // _VISITS_PER_FILM):
        random = Random(seed)
        pauses_s = [2 * random.randint(10, 45) for _ in range(_VISITS_PER_FILM)]
        media, pictures = real_films.with_visits(encoding, light, list(enumerate(pauses_s)), 4)
        assert media.video is not None
        windows = LoopedWindows("camera", media.video)
        first_us = windows.window(0).start_us
        yield Film(windows, [first_us + each * 1_000_000 // FPS for each in pictures])


def delays_s(film: Film, detector: Detector, options: SchedulerOptions) -> list[float | None]:
    """For each appearance its delay, or None if it was missed."""
    camera = SimulatedCamera(film.windows, detector, options)
    found: list[tuple[int, int]] = []
    """When a person was in view, and when that became known."""
    for number in range(len(film.windows.activities)):
        camera.offer(number)
        for now_us, findings in camera.found:
            people = (each for each in findings.objects if each.label == "person")
            found += [(each.first_us, now_us) for each in people]
        camera.analyses.clear()
        camera.found.clear()
    return [
        min(
            ((known - at) / 1e6 for seen, known in found if 0 <= seen - at < VISIT_S * 1e6),
            default=None,
        )
        for at in film.appearances_us
    ]


def compare(encoding: VideoEncoding, light: Light, visits: int, detector: Detector) -> dict:
    """The figures of all rules for one camera."""
    delays: dict[str, list[float | None]] = {rule: [] for rule in RULES}
    cpu_s, footage_s = dict.fromkeys(delays, 0.0), 0
    for film in films(encoding, light, visits):
        footage_s += 2 * len(film.windows.activities)
        for rule in delays:
            began_s = time.process_time()
            delays[rule] += delays_s(film, detector, RULES[rule])
            cpu_s[rule] += time.process_time() - began_s
    return {
        rule: {
            "appearances": len(some),
            "missed": some.count(None),
            "delay_p95_s": percentile([each for each in some if each is not None], 0.95),
            "percent_of_core": round(100 * cpu_s[rule] / footage_s, 2),
        }
        for rule, some in delays.items()
    }


def main() -> int:
    options = parse_options(
        __doc__,
        visits=(96, f"for each camera; a multiple of {_VISITS_PER_FILM}"),
        only=("", "a part of the cameras' names"),
    )
    _, detector = make_default_detector(models_directory())
    figures = {
        name: compare(*camera, options.visits, detector)
        for name, camera in CAMERAS.items()
        if options.only in name
    }
    checks = [
        at_most(f"{name}: {figure}", each["adaptive"][figure], each["fixed"][figure])
        for name, each in figures.items()
        for figure in ("missed", "delay_p95_s")
    ]
    checks += [
        at_most(f"{name}: missed", each["default"]["missed"], _MAX_MISSED_SHARE * options.visits)
        for name, each in figures.items()
    ]
    return print_result(figures, checks)


if __name__ == "__main__":
    sys.exit(main())

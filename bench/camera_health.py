"""Measures how soon faults of the picture are reported, and that ordinary footage has none.

    python -m bench.camera_health [--only faults|ordinary]

Faults: the empty campus of the demo film (640 x 360, 5 pictures a second, sensor noise) is encoded
with H.264 at a variable and at a constant bit rate. After two quiet minutes, one fault follows the
other, with pauses. The shipped scheduler chooses the windows, in simulated time. A delay runs from
the first faulty picture to the end of the window whose analysis gave the verdict.

Ordinary footage: 24 hours of the campus, with the periods in `camera_health_footage.DAY`, and half
an hour of each other demo film. The 80 s of the campus film repeat, or its median picture stands;
light, weather and noise are drawn, not filmed. The pictures are grey and 480 x 270. Time is
compressed by leaving out what analysis of a quiet camera leaves out: there is one key frame every
6 s, and no pictures between. Each has its own noise and is encoded, decoded and analysed. The
quantiser is coarse in one half of each hour, because that is most like a frozen picture.

Object detection is left out, because the checks do not use it.
"""

import sys
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from fractions import Fraction
from itertools import islice
from typing import cast

import numpy as np
from testlib import camera_health_footage as footage
from testlib.audit_accuracy import SimulatedCamera
from testlib.camera_health_footage import DAY, FAULTS, HOUR, Period
from testlib.report import Check, at_most, parse_options, print_checks, within

from kilocam.analysis.detection.detector import SsdliteDetector
from kilocam.analysis.detection.pipeline import AnalysisTask, DetectionState, WindowAnalyser
from kilocam.analysis.detection.pixel_blocks import sample_blocks
from kilocam.analysis.health.picture_check import PictureCheck
from kilocam.analysis.picture_reader import PictureReader
from kilocam.cli.bench.looped_windows import LoopedWindows
from kilocam.core import CameraKey, Detection
from kilocam.events.kinds.reported_events import FaultVerdict
from kilocam.media.codecs import PictureArray, VideoEncoding, encode_media

S = 1_000_000
FPS, WINDOW_S, STEP_S = 5, 2, 6
FIRST_S, PAUSE_S = 120, 37
"""Quiet time before the first fault and after each; it is odd, so faults begin amid a GOP, too."""
LIMIT_S = {"frozen": 30, "black": 30, "covered": 30, "moved": 60, "out_of_focus": 75}
OTHER_FILMS = ("bikes.mp4", "bigbuckbunny.mp4", "carphone.mp4")
_KEY = CameraKey("bench", "camera")


class _NoDetector:
    width = height = 32

    def detect(self, *_: object) -> list[Detection]:
        return []


_DETECTOR = cast("SsdliteDetector", _NoDetector())


def _encode(pictures: Iterator[PictureArray], encoding: VideoEncoding) -> LoopedWindows:
    video = encode_media("health", pictures, encoding=encoding).video
    assert video is not None
    return LoopedWindows(_KEY.camera, video)


def _fault_pictures(width: int) -> Iterator[PictureArray]:
    scene = footage.empty_scene(footage.read_film("vtest.avi", width, 25))
    sensor, number = footage.Sensor(scene.shape, seed=1), 0
    for _ in range(FIRST_S * FPS):
        yield sensor.expose(scene, 2)
    for fault in FAULTS:
        last, light = sensor.expose(scene, 2), fault.light and fault.light(scene)
        for count in range((fault.length_s + PAUSE_S) * FPS):
            if count >= fault.length_s * FPS:
                picture = sensor.expose(scene, 2)
            else:
                picture = last if light is None else sensor.expose(light, fault.sigma)
            number += 1
            yield footage.with_clock(picture, number / FPS) if fault.has_clock else picture


def measure_faults(kbps: int | None) -> list[Check]:
    """The delay of each fault, and the events that are wrong or do not end."""
    encoding = VideoEncoding(
        width=640, height=360, fps=Fraction(FPS), bitrate_kbps=kbps, strict_cbr=kbps is not None
    )
    film = _encode(_fault_pictures(640), encoding)
    camera, check, verdicts = SimulatedCamera(film, _DETECTOR), PictureCheck(_KEY), []
    for number in range(len(film.activities)):
        camera.offer(number)
    for at_us, outcome in sorted(camera.analyses.items()):
        if outcome.blocks is not None and outcome.grey is not None:  # a live window
            verdicts += check.observe(at_us, at_us, outcome.grey, outcome.blocks)
    begun = [each for each in verdicts if each.is_present]
    rate, checks = "constant" if kbps else "variable", []
    start_us = film.window(0).start_us + FIRST_S * S
    for fault in FAULTS:
        end_us = start_us + (fault.length_s + PAUSE_S) * S
        found = [e for e in begun if e.label == fault.label and start_us <= e.at_us < end_us][:1]
        delay_s = (found[0].at_us - start_us) / S + WINDOW_S if found else 0
        checks.append(within(f"{rate} bit rate: {fault.name}, s", delay_s, LIMIT_S[fault.label]))
        begun, start_us = [each for each in begun if each not in found], end_us
    _print_wrong(rate, begun, film.window(0).start_us)
    lasting = sum(each.is_present for each in check.verdicts.values())
    return [
        *checks,
        at_most(f"{rate} bit rate: wrong or repeated events", len(begun), 0),
        at_most(f"{rate} bit rate: events without an end", lasting, 0),
    ]


def measure_ordinary(name: str, periods: Sequence[Period]) -> list[Check]:
    """The events of one camera, which should have none."""
    film = footage.read_film(name, 480, 5)
    pictures = footage.ordinary_pictures(film, periods, STEP_S, has_clock=name == "vtest.avi")
    analyser, state = WindowAnalyser(_DETECTOR, PictureReader(deblocking=False)), DetectionState()
    check, begun, count = PictureCheck(_KEY), list[FaultVerdict](), 0
    while len(part := list(islice(pictures, HOUR // 2 // STEP_S))) > 1:
        kbps = (8, 24)[count // len(part) % 2]  # 6 and 18 kB for a key frame
        encoding = VideoEncoding(
            width=480, height=270, fps=Fraction(1, STEP_S), key_interval_s=STEP_S, bitrate_kbps=kbps
        )
        windows = _encode(iter([*part, part[-1]]), encoding)
        for number in range(len(part)):
            outcome = analyser.analyse(
                AnalysisTask(
                    key=_KEY,
                    window=windows.window(number),
                    previous=None,
                    is_complete=False,
                    footage=windows.footage(number, before=False),
                    state=state,
                    use_tiles=False,
                )
            )
            assert outcome.grey is not None
            count += 1
            at_us = count * STEP_S * S
            verdicts = check.observe(at_us, at_us, outcome.grey, outcome.blocks)
            begun += [each for each in verdicts if each.is_present]
    _print_wrong(name, begun, 0)
    return [at_most(f"{name}: events in {count * STEP_S / HOUR:.1f} ordinary hours", len(begun), 0)]


def measure_cost() -> list[Check]:
    """The share of the checks in the analysis of a quiet window of 1280 x 720."""
    scene = footage.empty_scene(footage.read_film("vtest.avi", 1280, 100))
    sensor = footage.Sensor(scene.shape, seed=2)
    encoding = VideoEncoding(width=1280, height=720, fps=Fraction(FPS), bitrate_kbps=1000)
    film = _encode((sensor.expose(scene, 2) for _ in range(20 * WINDOW_S * FPS + 1)), encoding)
    reader = PictureReader(deblocking=False)
    analyser, state, check = WindowAnalyser(_DETECTOR, reader), DetectionState(), PictureCheck(_KEY)
    costs_ns = []
    for number in range(200):
        window, pieces = film.window(number), film.footage(number, before=False)
        picture, at_us = next(reader(pieces, 0)), (number + 1) * STEP_S * S
        first = time.process_time_ns()
        sample_blocks(picture)
        second = time.process_time_ns()
        outcome = analyser.analyse(
            AnalysisTask(
                key=_KEY,
                window=window,
                previous=None,
                is_complete=False,
                footage=pieces,
                state=state,
                detect_unchanged=False,
            )
        )
        assert outcome.grey is not None
        third, state = time.process_time_ns(), outcome.state
        check.observe(at_us, at_us, outcome.grey, outcome.blocks)
        costs_ns.append((second - first + time.process_time_ns() - third, third - second))
    health_ms, window_ms = (float(each) / 1e6 for each in np.median(costs_ns, axis=0))
    return [
        Check("checks of a picture, ms", round(health_ms, 3)),
        Check("analysis of a quiet window of 720p, ms", round(window_ms, 2)),
        Check("share of the checks, %", round(100 * health_ms / window_ms, 1)),
    ]


def _print_wrong(name: str, verdicts: Sequence[FaultVerdict], zero_us: int) -> None:
    for each in verdicts:
        print(f"{name}: {each.label} since {(each.since_us - zero_us) / S:.0f} s is wrong")


def main() -> int:
    only = parse_options(__doc__, only=("", "faults, ordinary or cost")).only
    other = [Period("film", 0.25, people=1), Period("dusk", 0.25, (1, 0.1), (1, 4), people=1)]
    with ProcessPoolExecutor(2) as pool:
        runs = []
        if only in ("", "ordinary"):
            runs.append(pool.submit(measure_ordinary, "vtest.avi", DAY))
            runs += [pool.submit(measure_ordinary, name, other) for name in OTHER_FILMS]
        if only in ("", "faults"):
            runs += [pool.submit(measure_faults, kbps) for kbps in (None, 256)]
        checks = [check for run in runs for check in run.result()]
    return print_checks([*checks, *(measure_cost() if only in ("", "cost") else ())])


if __name__ == "__main__":
    sys.exit(main())

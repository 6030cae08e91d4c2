"""Measures what a camera costs if its main stream is analysed, and if its sub stream is.

    python -m bench.sub_stream [--cameras 6] [--sub-size 640x360] [--seconds 40]

One Kilocam records main streams of 1920x1080 pixels and 4 Mbit/s, and analyses them. Then the same
cameras get a `detect_url`. Half of them show a street with people, the others a quiet scene.
CPU time is in percent of one core for each camera. OCR and embeddings read the main stream
in both cases, and have a fixed budget for all cameras, so they are listed apart.
"""

import shutil
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from fractions import Fraction
from itertools import islice
from pathlib import Path

import httpx
import psutil
from testlib.recorder_harness import SimulatedCameras, simulated_cameras, wait_until
from testlib.report import Check, at_least, at_most, load_average, parse_options, print_result
from testlib.running_kilocam import RunningKilocam, between

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup
from kilocam.cameras.simulate.demo_cameras import DemoFootage
from kilocam.cli.bench.cpu_usage import UsageMeter
from kilocam.media.codecs import (
    MediaFile,
    StillSpec,
    VideoEncoding,
    decode_pictures,
    encode_media,
    still_media,
)

FPS, LOOP_S, SETTLE_S = 15, 20, 25
MAIN, SUB_KBPS = (1920, 1080, 4000), 400


def scenes(width: int, height: int, kbps: int) -> list[MediaFile]:
    """The street and the quiet scene, from the cache after the first run."""
    demo = DemoFootage.find(cache_directory())
    encoding = VideoEncoding(width=width, height=height, fps=Fraction(FPS), bitrate_kbps=kbps)
    pictures = islice(decode_pictures(demo.outdoor[0]), FPS * LOOP_S)
    still = StillSpec(
        background=demo.outdoor[0],
        width=width,
        height=height,
        fps=FPS,
        bitrate_kbps=kbps,
        seconds=4,
    )
    return [
        encode_media(
            "street", pictures, encoding=encoding, cache=demo.folder, cache_key="street 300"
        ),
        still_media(still, cache=demo.folder),
    ]


@contextmanager
def started(
    count: int, sub_size: str, settings: str = ""
) -> Iterator[tuple[RunningKilocam, SimulatedCameras]]:
    """Kilocam without cameras; simulated camera 2n is a main stream, 2n + 1 its sub stream."""
    width, height = map(int, sub_size.split("x"))
    mains, subs = scenes(*MAIN), scenes(width, height, SUB_KBPS)
    groups = [
        CameraGroup(source=streams[number % 2], phase_s=number * 3.3 % 4)
        for number in range(count)
        for streams in (mains, subs)
    ]
    folder = Path(tempfile.mkdtemp(prefix="kilocam-bench-"))
    folder.chmod(0o755)
    try:
        with simulated_cameras(groups, folder) as played:
            it = RunningKilocam(folder, played)
            it.names = []
            it.data.mkdir()
            it.start(extra=settings)
            try:
                it.wait_ready(seconds=120)
                yield it, played
            finally:
                it.stop()
    finally:
        shutil.rmtree(folder, ignore_errors=True)


def measure(it: RunningKilocam, count: int, seconds: float, analysed: str) -> dict[str, float]:
    """The cost of each camera, once the stream `analysed` is the one in use."""

    def streams() -> list[dict]:
        found = [it.get_json(f"/v1/cameras/cam{n}/streams")["items"] for n in range(count)]
        return [each for items in found for each in items]

    def in_use() -> bool:
        return sum(each["analysed"] and each["name"] == analysed for each in streams()) == count

    wait_until(in_use, 60, f"the {analysed} stream is analysed")
    time.sleep(SETTLE_S)  # thresholds and backgrounds are learnt
    analyst = next(it.pid(name) for name in it.children() if name.startswith("analyst"))
    workers = psutil.Process(analyst).children()
    detectors = [p.pid for p in workers if "kilocam.run.roles.analyst.worker" in p.cmdline()]
    meters = {
        "recorder": UsageMeter([it.pid("recorder-0")]),
        "detection": UsageMeter(detectors),
        "analyst": UsageMeter([analyst]),
        "everything": UsageMeter([it.supervisor_pid]),
    }
    before = {name: it.figure("analyst-0", name) for name in ("offered", "looked")}
    time.sleep(seconds)
    used = {name: meter.stop().cpu_percent_of_core / count for name, meter in meters.items()}
    windows = {name: it.figure("analyst-0", name) - value for name, value in before.items()}
    events = it.get_json(f"/v1/events?class=person&limit=500&{between(seconds, 0)}")["items"]
    found = streams()
    figures = {
        "recorder_percent": used["recorder"],
        "detection_percent": used["detection"],
        "recorder_and_detection_percent": used["recorder"] + used["detection"],
        "enrichments_and_scheduling_percent": used["analyst"] - used["detection"],
        "all_processes_percent": used["everything"],
        "received_mbit_s": sum(each["bitrate_bps"] for each in found) / count / 1e6,
        "gb_a_day": sum(each["bytes_per_day"] for each in found) / count / 1e9,
        "windows_offered": windows["offered"],
        "windows_analysed": windows["looked"],
        "windows_waiting": it.figure("analyst-0", "pending"),
        "person_events": len(events),
        "load": float(load_average()),
    }
    return {name: round(value, 2) for name, value in figures.items()}


def main() -> int:
    options = parse_options(__doc__, cameras=6, sub_size="640x360", seconds=40.0)
    count, load = options.cameras, load_average()
    with started(count, options.sub_size) as (it, played):
        for n in range(count):
            it.post_json("/v1/cameras", {"id": f"cam{n}", "url": played.url(2 * n)})
        of_main = measure(it, count, options.seconds, "main")
        began = time.monotonic()
        for n in range(count):
            httpx.patch(
                f"{it.url}/v1/cameras/cam{n}",
                json={"detect_url": played.url(2 * n + 1)},
                headers={"Authorization": f"Bearer {it.token}"},
                trust_env=False,
                timeout=30,
            ).raise_for_status()
        of_sub = measure(it, count, options.seconds, "sub")
        since = between(time.monotonic() - began, 0)
        gaps = sum(
            len(it.get_json(f"/v1/cameras/cam{n}/footage?{since}")["gaps"]) for n in range(count)
        )
        cameras = it.figure("recorder-0", "cameras"), it.figure("analyst-0", "cameras")
    cost = "recorder_and_detection_percent"
    checks = [
        at_most("cost with sub stream / without", round(of_sub[cost] / of_main[cost], 2), 0.9),
        at_least(
            "person events with sub stream",
            of_sub["person_events"],
            of_main["person_events"] // 2 or 1,
        ),
        at_most(
            "windows with sub stream",
            of_sub["windows_offered"],
            round(1.2 * count * options.seconds / 2),
        ),
        # Workers that other programs keep from running would look cheap.
        at_most(
            "windows that wait",
            max(of_main["windows_waiting"], of_sub["windows_waiting"]),
            3 * count,
        ),
        at_most("gaps of the main streams", gaps, 0),
        Check("cameras of recorder and analyst", cameras, str(count), cameras == (count, count)),
    ]
    result = {"main_stream_analysed": of_main, "sub_stream_analysed": of_sub}
    return print_result(result, checks, cameras=count, sub_size=options.sub_size, load_before=load)


if __name__ == "__main__":
    sys.exit(main())

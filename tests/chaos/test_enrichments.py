"""A vehicle that waits for its plate when the analyst is killed gets it from the next one."""

import signal
import time
from collections.abc import Iterator
from contextlib import suppress
from fractions import Fraction
from typing import Any

import numpy as np
import psutil
import pytest
from numpy.typing import NDArray
from testlib.drawn_car import SCENE_SIZE, draw_car, draw_passing, draw_road
from testlib.measurements import recording_kilocam
from testlib.process_tree import signal_processes
from testlib.recorder_harness import wait_until

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup
from kilocam.core import now_us, parse_time
from kilocam.core.types.plates import PLATE_LABELS, plate_key
from kilocam.media.codecs import VideoEncoding, encode_media

PLATE, ANALYST, FPS = "M AB 1230", "analyst-0", 5


def pictures() -> Iterator[NDArray[np.uint8]]:
    road, car = draw_road(), draw_car(PLATE, (35, 70, 150))
    yield from [np.asarray(road)] * (20 * FPS)
    for number in range(4 * FPS):
        yield np.asarray(draw_passing(road, car, number / (4 * FPS)))


def find_reader(analyst_pid: int) -> list[int]:
    """The worker that reads text and plates."""
    with suppress(psutil.Error):
        return [e.pid for e in psutil.Process(analyst_pid).children() if "read" in e.cmdline()]
    return []


@pytest.mark.full
@pytest.mark.timeout(600)
def test_waiting_vehicle_gets_its_plate_after_the_analyst_is_killed() -> None:
    width, height = SCENE_SIZE
    encoding = VideoEncoding(
        width=width, height=height, fps=Fraction(FPS), bitrate_kbps=3000, key_interval_s=2.0
    )
    film = encode_media(
        "car",
        pictures(),
        encoding=encoding,
        cache=cache_directory() / "footage",
        cache_key=f"one car 1 {PLATE}",
    )
    with recording_kilocam(groups=[CameraGroup(source=film, phase_s=0)]) as it:

        def cars_that_left(after_us: int) -> list[dict[str, Any]]:
            time.sleep(0.25)  # leaves the CPU to the models
            return [
                each
                for each in it.get_json("/v1/events")["items"]
                if each["class"] in PLATE_LABELS
                and after_us < parse_time(each["start"])
                and parse_time(each["end"]) < now_us() - 12_000_000
            ]

        it.wait_ready(ANALYST)
        reader = wait_until(lambda: find_reader(it.pid(ANALYST)), 120, "the worker of OCR")
        signal_processes(reader, signal.SIGSTOP)
        try:
            frozen_us = now_us()
            car = wait_until(lambda: cars_that_left(frozen_us), 120, "a car has passed")[0]
            it.end_cameras()
            it.kill(ANALYST)
        finally:
            signal_processes(reader, signal.SIGKILL)

        def plate() -> str:
            time.sleep(0.25)
            return it.get_json(f"/v1/events/{car['id']}")["plate"]

        assert car["plate"] == ""
        assert plate_key(wait_until(plate, 120, "the plate")) == plate_key(PLATE)
        made_up = b'enrichment="plates",what="made_up"'
        wait_until(lambda: made_up in it.get("/metrics"), 60, "the metric")

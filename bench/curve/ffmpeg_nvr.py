"""A reference recorder with analysis in the design of Frigate.

    python -m bench.curve.ffmpeg_nvr FOLDER ASPECT,URL...

Each camera has one `ffmpeg` process. It stores the stream in segments of 10 s, decodes every
picture and writes five uncompressed pictures per second to a pipe. This program looks for motion in
each of them, and runs Kilocam's detector and tracker on pictures with motion.

In case of doubt it is cheaper than Frigate. All cameras share this one process. It analyses the
whole picture once, where Frigate analyses several parts. It stores no events, and only writes each
new version to standard output, as a line of JSON. A camera's `ASPECT` is its width by its height.
"""

import fcntl
import json
import os
import selectors
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import IO

import cv2
import numpy as np
from numpy.typing import NDArray

from kilocam.analysis import models_directory
from kilocam.analysis.detection.default_detector import make_default_detector
from kilocam.analysis.detection.plugins import Detector, has_fixed_size
from kilocam.analysis.detection.tracking.object_tracker import Tracker
from kilocam.cli.bench.lost_packets import camera_id
from kilocam.core import CameraKey, format_time

WIDTH, HEIGHT, FPS = 640, 360, 5
MOTION_HEIGHT = 100
LEARN, ABSORB = 0.01, 0.001
"""Weight of a new picture in the running average, without motion (20 s) and with motion (200 s).
Frigate uses one weight everywhere, so an object that has left counts as motion for as long as it
was there."""
FIRST = 48
"""Seconds of footage for the first background, which is their median picture."""
THRESHOLD = 25
"""Minimum difference in grey levels that counts as motion."""
MIN_AREA = 10
"""Minimum area of motion in pixels of the reduced picture."""
WINDOW_US = 2_000_000
_PICTURE_BYTES = WIDTH * HEIGHT * 3 // 2
_PIPE_BYTES = 1 << 20

Grey = NDArray[np.uint8]


class AverageMotionDetector:
    """Detects motion in one camera's pictures by comparison with their running average."""

    def __init__(self) -> None:
        self._first: list[Grey] = []
        self._average: NDArray[np.float32] | None = None

    def has_motion(self, grey: Grey) -> bool:
        """Whether the next picture (height x width) has motion."""
        height, width = grey.shape
        size = (MOTION_HEIGHT * width // height, MOTION_HEIGHT)
        reduced = cv2.resize(grey, size, interpolation=cv2.INTER_LINEAR)
        small = np.asarray(cv2.blur(reduced, (3, 3)), np.uint8)
        if self._average is None:
            self._learn_first(small)
            return False
        off = cv2.absdiff(small, cv2.convertScaleAbs(self._average))
        _, mask = cv2.threshold(off, THRESHOLD, 255, cv2.THRESH_BINARY)
        if not mask.any():
            cv2.accumulateWeighted(small, self._average, LEARN)
            return False
        mask = cv2.dilate(mask, np.ones((3, 3), np.uint8))
        cv2.accumulateWeighted(small, self._average, LEARN, mask=cv2.bitwise_not(mask))
        cv2.accumulateWeighted(small, self._average, ABSORB, mask=mask)
        contours, _ = cv2.findContours(mask, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
        return any(cv2.contourArea(each) > MIN_AREA for each in contours)

    def _learn_first(self, small: Grey) -> None:
        self._first.append(small)
        if len(self._first) == FIRST * FPS:
            self._average = np.median(np.stack(self._first[::FPS]), axis=0).astype(np.float32)
            self._first.clear()


class NvrCamera:
    """Analyses the pictures of one camera's `ffmpeg` process."""

    def __init__(self, number: int, pipe: IO[bytes], detector: Detector, aspect: float) -> None:
        self._pipe = pipe
        self._number = number
        self._detector = detector
        self._aspect = aspect
        self._input_size = (
            (detector.width, detector.height)
            if has_fixed_size(detector)
            else detector.input_size(round(HEIGHT * aspect), HEIGHT)
        )
        self._picture = np.zeros((HEIGHT * 3 // 2, WIDTH), np.uint8)
        self._bytes = self._picture.data.cast("B")
        self._filled = 0
        self._motion = AverageMotionDetector()
        self._tracker = Tracker(CameraKey("nvr", f"cam{number}"))
        self._starts_us: dict[str, int] = {}

    def read(self) -> None:
        """Read the available data; raises `EOFError` if the `ffmpeg` process has ended."""
        got = os.readv(self._pipe.fileno(), [self._bytes[self._filled :]])
        if not got:
            raise EOFError(f"ffmpeg of camera {self._number} ended by itself")
        self._filled += got
        if self._filled == _PICTURE_BYTES:
            self._filled = 0
            if self._motion.has_motion(self._picture[:HEIGHT]):
                self._detect(time.time_ns() // 1000)

    def _detect(self, at_us: int) -> None:
        rgb = cv2.cvtColor(self._picture, cv2.COLOR_YUV2RGB_I420)
        pixels = np.asarray(cv2.resize(rgb, self._input_size), np.uint8)
        if at_us - self._tracker.window_us >= WINDOW_US:
            self._tracker.begin_window(at_us)
        found = self._detector.detect(pixels, self._aspect, at_us)
        self._tracker.update(found, at_us, self._aspect)
        for each in self._tracker.findings():
            event = {
                "id": each.event_id,
                "camera": camera_id(self._number),
                "class": each.label,
                "still": each.still,
                "box": each.best.box,
                "start": format_time(self._starts_us.setdefault(each.event_id, each.first_us)),
                "end": format_time(each.last_us),
            }
            print(json.dumps([event, time.time()]), flush=True)


@contextmanager
def ffmpegs(folder: Path, urls: Sequence[str]) -> Iterator[list[IO[bytes]]]:
    """Start one `ffmpeg` per camera; yields the pipes with their pictures."""
    running: list[subprocess.Popen[bytes]] = []
    try:
        for n, url in enumerate(urls):
            running.append(subprocess.Popen(_argv(folder, n, url), stdout=subprocess.PIPE))
        pipes = [each.stdout for each in running if each.stdout is not None]
        for pipe in pipes:
            fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, _PIPE_BYTES)
        yield pipes
    finally:
        for each in running:
            if each.stdout is not None:
                each.stdout.close()  # otherwise it could block while writing
            each.terminate()
        for each in running:
            try:
                each.wait(10)
            except subprocess.TimeoutExpired:
                each.kill()
                each.wait(10)


def _argv(folder: Path, number: int, url: str) -> list[str]:
    read = ["-rtsp_transport", "tcp", "-threads", "1", "-i", url]
    store = [
        "-c",
        "copy",
        "-f",
        "segment",
        "-segment_time",
        "10",
        "-segment_format",
        "mp4",
        "-reset_timestamps",
        "1",
        str(folder / f"{number}-%05d.mp4"),
    ]
    # Without buffering, each picture is a single write, which is cheaper for both sides.
    give = [
        "-vf",
        f"fps={FPS},scale={WIDTH}:{HEIGHT}",
        "-threads",
        "1",
        "-f",
        "rawvideo",
        "-pix_fmt",
        "yuv420p",
        "-avioflags",
        "direct",
        "pipe:1",
    ]
    return ["ffmpeg", "-nostdin", "-hide_banner", "-loglevel", "fatal", *read, *store, *give]


def analyse_cameras(folder: Path, cameras: Sequence[str]) -> None:
    """Analyse all cameras until SIGTERM."""
    _, detector = make_default_detector(models_directory())
    aspects, urls = zip(*(each.split(",", 1) for each in cameras), strict=True)
    with ffmpegs(folder, urls) as pipes, selectors.DefaultSelector() as selector:
        for n, pipe in enumerate(pipes):
            camera = NvrCamera(n, pipe, detector, float(aspects[n]))
            selector.register(pipe, selectors.EVENT_READ, camera)
        while True:
            for key, _ in selector.select():
                key.data.read()


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    cv2.setNumThreads(1)
    folder, *cameras = sys.argv[1:]
    analyse_cameras(Path(folder), cameras)


if __name__ == "__main__":
    main()

"""Measures the cost of recording, next to one ffmpeg process per camera.

Both record the same simulated cameras over RTSP on the loopback interface at the same time. Other
load on the machine affects both, so the ratio is the reliable figure.
"""

import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from kilocam.cameras.simulate import Ledger
from kilocam.cli.bench.cpu_usage import UsageMeter, busy_percent
from kilocam.cli.bench.lost_packets import count_lost
from kilocam.cli.bench.recorder_process import process, recorder
from kilocam.core import ConfigError, KilocamError
from kilocam.core.compiled import describe_compiled

FFMPEGS = 20
_START_S = 180.0
_SETTLE_S = 8.0


class BenchError(KilocamError):
    """A measurement failed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordFigures:
    """Result of a measurement; `per_camera` values are in percent of one core, or in megabytes."""

    cameras: int
    scanner: str
    """The packet scanner in use: `compiled`, or `Python` with the reason."""
    seconds: float
    """Duration of each round."""
    machine_busy_percent_before: float
    cpu_percent_of_core: float
    cpu_percent_of_core_per_camera: float
    rss_mb: float
    rss_mb_per_camera: float
    stored_mb_per_s: float
    simulator_cpu_percent_of_core: float
    ffmpeg_processes: int
    ffmpeg_cpu_percent_of_core_per_camera: float
    ffmpeg_rss_mb_per_camera: float
    ratio: float
    """CPU usage per camera of ffmpeg, divided by that of Kilocam."""
    packets_lost: int
    """Packets of the whole run that the ledger lists as sent, but that are not stored."""
    rounds: list[dict[str, float]]
    """Figures of each round. The fields above are the medians of all rounds."""


class _Round(NamedTuple):
    """Measurement of one round; both recorders run at the same time."""

    wall_s: float
    cpu_percent_of_core: float
    rss_mb: float
    stored_mb_per_s: float
    simulator_cpu_percent_of_core: float
    ffmpeg_cpu_percent_of_core_per_camera: float
    ffmpeg_rss_mb_per_camera: float
    ratio: float


def measure_record(cameras: int, seconds: float, rounds: int) -> RecordFigures:
    """Record `cameras` simulated cameras (640x360, 15 fps, 256 kbit/s, key frame every 2 s).

    The processes start once and are then measured `rounds` times for `seconds`.

    Raises:
        ConfigError: ffmpeg is missing.
        BenchError: some cameras could not be recorded.
    """
    ffmpeg = shutil.which("ffmpeg")
    if ffmpeg is None:
        raise ConfigError("ffmpeg is missing; on Debian: apt-get install ffmpeg")
    busy = busy_percent()
    with tempfile.TemporaryDirectory(prefix="kilocam-bench-") as name, ExitStack() as stack:
        folder = Path(name)
        footage, ledger = folder / "data" / "footage", folder / "ledger.jsonl"
        # The cameras stop before the recorder, so that it can store all sent packets.
        playing = ExitStack()
        simulator, url = playing.enter_context(run_cameras(cameras, ledger))
        with playing:
            recording = stack.enter_context(_recorder(folder, url, cameras))
            copies = playing.enter_context(run_ffmpegs(ffmpeg, folder, url, min(FFMPEGS, cameras)))
            time.sleep(_SETTLE_S)
            found = [
                _round(footage, cameras, seconds, (recording, simulator, copies))
                for _ in range(rounds)
            ]
        stack.close()
        lost = count_lost(footage, Ledger.load(ledger), len(copies))
    middle = _Round(*map(statistics.median, zip(*found, strict=True)))
    return RecordFigures(
        cameras=cameras,
        scanner=describe_compiled(),
        seconds=round(middle.wall_s, 2),
        machine_busy_percent_before=round(busy, 1),
        cpu_percent_of_core=round(middle.cpu_percent_of_core, 2),
        cpu_percent_of_core_per_camera=round(middle.cpu_percent_of_core / cameras, 4),
        rss_mb=round(middle.rss_mb, 1),
        rss_mb_per_camera=round(middle.rss_mb / cameras, 3),
        stored_mb_per_s=round(middle.stored_mb_per_s, 2),
        simulator_cpu_percent_of_core=round(middle.simulator_cpu_percent_of_core, 1),
        ffmpeg_processes=len(copies),
        ffmpeg_cpu_percent_of_core_per_camera=round(
            middle.ffmpeg_cpu_percent_of_core_per_camera, 4
        ),
        ffmpeg_rss_mb_per_camera=round(middle.ffmpeg_rss_mb_per_camera, 2),
        ratio=round(middle.ratio, 2),
        packets_lost=lost,
        rounds=[
            {name: round(value, 4) for name, value in each._asdict().items()} for each in found
        ],
    )


def _round(footage: Path, cameras: int, seconds: float, pids: tuple[int, int, list[int]]) -> _Round:
    recording, simulator, copies = pids
    stored = folder_bytes(footage)
    meters = UsageMeter([recording]), UsageMeter(copies), UsageMeter([simulator])
    time.sleep(seconds)
    ours, theirs, played = (meter.stop() for meter in meters)
    stored = folder_bytes(footage) - stored
    other = theirs.cpu_percent_of_core / len(copies)
    return _Round(
        wall_s=ours.wall_s,
        cpu_percent_of_core=ours.cpu_percent_of_core,
        rss_mb=ours.rss_mb,
        stored_mb_per_s=stored / ours.wall_s / 1e6,
        simulator_cpu_percent_of_core=played.cpu_percent_of_core,
        ffmpeg_cpu_percent_of_core_per_camera=other,
        ffmpeg_rss_mb_per_camera=theirs.rss_mb / len(copies),
        ratio=other * cameras / ours.cpu_percent_of_core,
    )


@contextmanager
def run_cameras(cameras: int, ledger: Path) -> Iterator[tuple[int, str]]:
    """Run the simulator; yields its process ID and the address before a camera's number."""
    argv = [sys.executable, "-m", "kilocam", "simulate", "--cameras", str(cameras),
            "--port", "0", "--ledger", str(ledger)]  # fmt: skip
    with process(argv, stdout=subprocess.PIPE) as running:
        line = running.stdout.readline() if running.stdout else b""
        if not line:
            raise BenchError("the simulator did not start; see its message above")
        yield running.pid, json.loads(line)["ready"].rsplit("/", 1)[0]


@contextmanager
def _recorder(folder: Path, url: str, cameras: int) -> Iterator[int]:
    """Run the recorder; yields its process ID when all cameras are recorded."""
    with recorder(folder, [f"{url}/{n}" for n in range(cameras)]) as recording:
        try:
            recording.wait_recording(cameras, _START_S)
        except (ChildProcessError, TimeoutError) as error:
            last = (folder / "recorder.log").read_text().splitlines()[-1:]
            raise BenchError(f"recorder: {error}; its last message: {''.join(last)}") from None
        yield recording.pid


@contextmanager
def run_ffmpegs(ffmpeg: str, folder: Path, url: str, count: int) -> Iterator[list[int]]:
    """Record the first `count` cameras with one ffmpeg each; yields their process IDs."""
    with ExitStack() as stack:
        pids = []
        for n in range(count):
            argv = [
                ffmpeg,
                "-nostdin",
                "-loglevel",
                "error",
                "-rtsp_transport",
                "tcp",
                "-i",
                f"{url}/{n}",
                "-c",
                "copy",
                "-f",
                "segment",
                "-segment_time",
                "10",
                str(folder / f"ffmpeg-{n}-%03d.mp4"),
            ]
            pids.append(stack.enter_context(process(argv, stderr=subprocess.DEVNULL)).pid)
        yield pids


def folder_bytes(folder: Path) -> int:
    """The size of all files below a folder."""
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with suppress(FileNotFoundError):
                total += Path(parent, name).stat().st_size
    return total

"""Measures the cost of recording cameras through GStreamer, and the effect of its faults.

    python -m bench.gstreamer_pipelines [--cameras 20] [--seconds 30]

The same simulated cameras are recorded in three ways: by Kilocam's own client, through GStreamer,
and by one `ffmpeg` each that copies the stream. With GStreamer, one pipeline is crashed and one is
frozen. The output shows how much of their footage is missing, and whether other cameras were
affected.
"""

import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

import psutil
from testlib.recorder_harness import (
    RecorderProcess,
    SimulatedCameras,
    process,
    recorder,
    simulated_cameras,
    stored_sessions,
)
from testlib.report import at_most, parse_options, print_result

from kilocam.cameras.simulate import CameraGroup
from kilocam.cli.bench.cpu_usage import UsageMeter, pss_mb
from kilocam.media.codecs import StillSpec

MISSING_S = 5.0
FAULTS = {"crashed": signal.SIGSEGV, "frozen": signal.SIGSTOP}
_SETTLING_S = 15.0
"""After this time a pipeline knows the usual pauses of its camera."""


@dataclass(kw_only=True)
class Result:
    """Result of a run; CPU usage and memory are per camera."""

    cameras: int
    seconds: float
    own_percent: float = 0.0
    own_mb: float = 0.0
    gstreamer_percent: float = 0.0
    gstreamer_mb: float = 0.0
    ffmpeg_percent: float = 0.0
    ffmpeg_mb: float = 0.0
    missing_s: dict[str, float] = field(default_factory=dict)
    """Missing footage of the affected cameras, by fault."""
    affected: int = 0
    """Number of other cameras that had to reconnect."""


def measure(seconds: float, pids: Sequence[int], count: int) -> tuple[float, float]:
    """Per camera: CPU usage in percent of one core, and memory (PSS) in MB."""
    meter = UsageMeter(pids)
    time.sleep(seconds)
    used = meter.stop()
    return round(used.cpu_percent_of_core / count, 3), round(pss_mb(pids) / count, 1)


def pipelines(recording: RecorderProcess) -> list[int]:
    """Process IDs of the pipelines, oldest first."""
    children = psutil.Process(recording.pid).children()
    found = [p for each in children for p in each.children()]
    return [each.pid for each in sorted(found, key=lambda each: each.create_time())]


def inject_faults(recording: RecorderProcess, served: SimulatedCameras, result: Result) -> None:
    """Crash one pipeline and freeze another, then measure the missing footage."""
    chosen = pipelines(recording)[: len(FAULTS)]
    for pid, fault in zip(chosen, FAULTS.values(), strict=True):
        os.kill(pid, fault)
    time.sleep(_SETTLING_S)
    served.stop()
    recording.wait_quiet()
    gaps_s: list[float] = []
    for number in range(served.count):
        sessions = stored_sessions(recording.archive(), number)
        ends = [pieces[-1].wall_us + pieces[-1].duration_us for _, pieces in sessions]
        begins = [pieces[0].wall_us for _, pieces in sessions]
        gaps_s += [(b - a) / 1e6 for a, b in zip(ends, begins[1:], strict=False)]
    # A crash is noticed immediately, a frozen pipeline only after some seconds.
    shown = sorted(gaps_s)[: len(FAULTS)]
    result.missing_s = {name: round(s, 2) for name, s in zip(FAULTS, shown, strict=False)}
    result.affected = len(gaps_s) - len(FAULTS)


def run(count: int, seconds: float) -> Result:
    """Measure all three ways."""
    result = Result(cameras=count, seconds=seconds)
    group = CameraGroup(source=StillSpec(width=640, height=360, fps=15, seconds=20), count=count)
    for way in ("own", "gstreamer"):
        with (
            tempfile.TemporaryDirectory() as folder,
            simulated_cameras([group], Path(folder)) as served,
        ):
            prefix = "gst+" if way == "gstreamer" else ""
            urls = [prefix + served.url(n) for n in range(count)]
            with recorder(Path(folder), urls) as recording:
                recording.wait_recording(count, 120)
                time.sleep(_SETTLING_S)
                found = measure(seconds, [recording.pid], count)
                if way == "own":
                    result.own_percent, result.own_mb = found
                else:
                    result.gstreamer_percent, result.gstreamer_mb = found
                    inject_faults(recording, served, result)
    with (
        tempfile.TemporaryDirectory() as folder,
        simulated_cameras([group], Path(folder)) as served,
        ExitStack() as stack,
    ):
        copying = []
        for n in range(count):
            argv = [
                "ffmpeg",
                "-v",
                "quiet",
                "-rtsp_transport",
                "tcp",
                "-i",
                served.url(n),
                "-c",
                "copy",
                "-f",
                "mpegts",
                f"{folder}/{n}",
            ]
            copying.append(stack.enter_context(process(argv, stdin=subprocess.DEVNULL)))
        time.sleep(_SETTLING_S)
        found = measure(seconds, [each.pid for each in copying], count)
        result.ffmpeg_percent, result.ffmpeg_mb = found
    return result


def main() -> int:
    options = parse_options(__doc__, cameras=20, seconds=30.0)
    result = run(options.cameras, options.seconds)
    checks = [
        at_most(f"footage missing after a pipeline {fault}, s", missing_s, MISSING_S)
        for fault, missing_s in result.missing_s.items()
    ]
    return print_result(result, [*checks, at_most("other cameras affected", result.affected, 0)])


if __name__ == "__main__":
    sys.exit(main())

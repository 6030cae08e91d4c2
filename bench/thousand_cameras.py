"""Tests that the recorder stores every packet of 1000 cameras, some of them faulty.

    python -m bench.thousand_cameras --cameras 1000 --seconds 120

The cameras have 640x360 pixels, 15 fps, 256 kbit/s and a key frame every 2 s. Of 1000 cameras, 20
disconnect repeatedly, 5 have one quirk each, and 2 send 16 Mbit/s. The shipped recorder stores
them. Then each stored packet is compared with the ledger.
"""

import sys
import tempfile
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from testlib.recorder_harness import (
    RecorderProcess,
    compare_with_ledger,
    recorder,
    simulated_cameras,
    stored_sessions,
    wait_until,
)
from testlib.report import at_most, parse_options, print_result

from kilocam.cameras.simulate import CameraGroup, FaultInterval, Faults
from kilocam.media.codecs import PatternSpec
from kilocam.media.rtsp import ServerQuirk

PLAIN = PatternSpec(seconds=60)
HEAVY = PatternSpec(width=1920, height=1080, seconds=6, bitrate_kbps=16_000, strict_cbr=True)
FLAP_EVERY = FaultInterval(low_s=4, high_s=20)
QUIRKS = (
    ServerQuirk.OTHER_CHANNELS,
    ServerQuirk.RTP_BEFORE_PLAY,
    ServerQuirk.UNASSIGNED_CHANNEL,
    ServerQuirk.CRLF_BEFORE_FRAMES,
    ServerQuirk.GARBAGE,
)


def fleet(
    count: int,
    flapping: int,
    heavy: int,
    plain: PatternSpec = PLAIN,
    flap_every: FaultInterval = FLAP_EVERY,
) -> list[CameraGroup]:
    """`count` cameras in total; five of them have one quirk each."""
    flap = Faults(flap=flap_every, away_s=1.0)
    return [
        CameraGroup(count=count - flapping - heavy - len(QUIRKS), source=plain),
        CameraGroup(count=flapping, source=plain, faults=flap),
        *(CameraGroup(source=plain, faults=Faults(quirks=frozenset({quirk}))) for quirk in QUIRKS),
        *([CameraGroup(count=heavy, source=HEAVY)] if heavy else []),
    ]


@dataclass(frozen=True, slots=True, kw_only=True)
class ComparisonResult:
    """Result of a run."""

    cameras: int
    seconds: float
    start_s: float
    """Time until all cameras were recorded."""
    connections: int
    packets: int
    differences: list[str]


def _wait_reconnected(recording: RecorderProcess, cameras: Sequence[int]) -> None:
    """Wait until each camera has footage of a second connection; a short run may have none yet."""

    def are_all_back() -> bool:
        archive = recording.archive()
        return all(len(stored_sessions(archive, camera)) > 1 for camera in cameras)

    wait_until(are_all_back, 180, "a second connection of each camera that disconnects")


def prove(
    groups: Sequence[CameraGroup], seconds: float, folder: Path, cache: Path | None
) -> ComparisonResult:
    """Record for at least `seconds`, stop the cameras and then the recorder, and compare."""
    count = sum(group.count for group in groups)
    with simulated_cameras(groups, folder, cache=cache) as playing:
        began = time.monotonic()
        with recorder(folder, [playing.url(n) for n in range(count)]) as recording:
            # Some of the cameras that disconnect are always offline.
            faults = [group.faults for group in groups for _ in range(group.count)]
            flapping = [number for number, each in enumerate(faults) if each.flap]
            recording.wait_recording(count - len(flapping), 180)
            start_s = time.monotonic() - began
            time.sleep(seconds)
            _wait_reconnected(recording, flapping)
            ledger = playing.stop()
            recording.wait_quiet()
        found = compare_with_ledger(recording.archive(), ledger, range(count))
    return ComparisonResult(
        cameras=count,
        seconds=seconds,
        start_s=round(start_s, 1),
        connections=found.connections,
        packets=found.packets,
        differences=found.differences,
    )


def main() -> int:
    options = parse_options(
        __doc__, cameras=1000, seconds=120.0, cache=(Path("build/bench-cache"), "encoded footage")
    )
    groups = fleet(options.cameras, max(1, options.cameras // 50), 2)
    with tempfile.TemporaryDirectory(prefix="kilocam-thousand-") as folder:
        result = prove(groups, options.seconds, Path(folder), options.cache)
    return print_result(result, [at_most("differences", len(result.differences), 0)])


if __name__ == "__main__":
    sys.exit(main())

"""Tests that 1000 cameras are recorded again soon after a network failure, without a rush.

    python -m bench.cameras_return --cameras 1000 --away 60

Half of the cameras have an address of their own, the others share one, as behind a recorder (NVR).
A firewall drops all their packets without an answer, and later lets them pass again. It runs in a
network namespace of its own, which needs root.
"""

import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from testlib.cluster import own_network
from testlib.recorder_harness import EVER, camera_id, recorder, simulated_cameras
from testlib.report import at_most, parse_options, percentile, print_result, within

from kilocam.cameras.ingest.reconnect import HANDSHAKES_PER_SECOND
from kilocam.cameras.simulate import CameraGroup
from kilocam.core import CameraKey, GapCause, now_us
from kilocam.media.codecs import PatternSpec
from kilocam.recording.log import Archive

_SAMPLE_S = 0.1


@dataclass(frozen=True, slots=True, kw_only=True)
class ReturnResult:
    """Result of a run."""

    cameras: int
    away_s: float
    attempts_while_away: int
    most_attempts_in_a_second: int
    back_median_s: float
    back_last_s: float
    """From the end of the failure to the first stored packet of the last camera."""
    not_back: int
    unexplained_s: float
    """The longest time of a camera's absence that no gap with a cause covers."""


class AttemptCounter:
    """Counts the TCP connections that are begun in this network namespace."""

    def __init__(self) -> None:
        self._samples: list[tuple[float, int]] = []

    def watch(self, seconds: float, until: Callable[[], bool] = lambda: False) -> int:
        """Count for some time, and return the number."""
        end, before = time.monotonic() + seconds, self._sample()
        while time.monotonic() < end and not until():
            time.sleep(_SAMPLE_S)
            self._sample()
        return self._sample() - before

    def most_in_a_second(self) -> int:
        return max(
            later - count
            for n, (at, count) in enumerate(self._samples)
            for then, later in self._samples[n : n + 12]
            if then - at <= 1
        )

    def _sample(self) -> int:
        lines = Path("/proc/thread-self/net/snmp").read_text().splitlines()
        names, values = (line.split() for line in lines if line.startswith("Tcp:"))
        self._samples.append((time.monotonic(), int(values[names.index("ActiveOpens")])))
        return self._samples[-1][1]


def _drop_packets(port: int) -> None:
    rules = f"""table ip cut {{ chain in {{
        type filter hook input priority 0; tcp dport {port} drop; tcp sport {port} drop;
    }}
    }}"""
    subprocess.run(["nft", "-f", "-"], input=rules.encode(), check=True)


def _absence(
    archive: Archive, camera: int, cut_us: int, back_us: int
) -> tuple[float, float] | None:
    """Seconds until a camera was back, and seconds of its absence without a cause."""
    spans, gaps = archive.coverage(CameraKey("default", camera_id(camera)), cut_us, EVER[1])
    first_us = next((span.start_us for span in spans if span.end_us > back_us), None)
    if first_us is None:
        return None
    known = [gap for gap in gaps if gap.cause is not GapCause.UNKNOWN]
    covered_us = sum(
        max(0, min(each.end_us, first_us) - each.start_us) for each in [*spans, *known]
    )
    return (first_us - back_us) / 1e6, (first_us - cut_us - covered_us) / 1e6


def measure(count: int, away_s: float, folder: Path) -> ReturnResult:
    """Record, cut all cameras off, and wait until they are back."""
    groups = [CameraGroup(count=count, source=PatternSpec(seconds=20))]
    with own_network(), simulated_cameras(groups, folder, host="0.0.0.0") as cameras:
        port = urlsplit(cameras.url(0)).port or 0
        hosts = [f"127.1.{n // 250}.{n % 250 + 1}" if n % 2 else "127.2.0.1" for n in range(count)]
        urls = [
            cameras.url(n).replace(urlsplit(cameras.url(n)).hostname or "", hosts[n])
            for n in range(count)
        ]
        with recorder(folder, urls) as recording:
            recording.wait_recording(count, 180)
            time.sleep(5)
            attempts, cut_us = AttemptCounter(), now_us()
            _drop_packets(port)
            while_away = attempts.watch(away_s)
            back_us = now_us()
            subprocess.run(["nft", "flush", "ruleset"], check=True)
            attempts.watch(90, until=lambda: recording.figure("recording") >= count)
            time.sleep(4)
    archive = recording.archive()
    back = [each for n in range(count) if (each := _absence(archive, n, cut_us, back_us))]
    delays = [delay for delay, _ in back]
    return ReturnResult(
        cameras=count,
        away_s=away_s,
        attempts_while_away=while_away,
        most_attempts_in_a_second=attempts.most_in_a_second(),
        back_median_s=percentile(delays, 0.5),
        back_last_s=percentile(delays, 1),
        not_back=count - len(back),
        unexplained_s=percentile([unexplained for _, unexplained in back], 1),
    )


def main() -> int:
    options = parse_options(__doc__, cameras=1000, away=(60.0, "seconds without a network"))
    with tempfile.TemporaryDirectory(prefix="kilocam-return-") as folder:
        result = measure(options.cameras, options.away, Path(folder))
    return print_result(
        result,
        [
            at_most("cameras that are not back", result.not_back, 0),
            within("seconds until the last one is back", result.back_last_s, 30),
            at_most(
                "attempts in a second", result.most_attempts_in_a_second, HANDSHAKES_PER_SECOND
            ),
            at_most("seconds without a cause", result.unexplained_s, 1),
        ],
    )


if __name__ == "__main__":
    sys.exit(main())

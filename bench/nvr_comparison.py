"""Compares Kilocam with a recorder that decodes every picture: cameras per core and recall.

    python -m bench.nvr_comparison --cameras 2000 --others 15 --seconds 120 --busy 0.03

The reference runs first (`ffmpeg_nvr.py`). It has one ffmpeg per camera that stores the stream and
decodes five pictures per second, and the same detector and tracker for every picture with motion.
Then `kilocam up` runs with queue, database and API (`capacity.py`), on the same simulated cameras.
The simulator counts on neither side. The comparison is in CPU time. Kilocam uses spare time to
analyse more often, so it gets as many cameras as fill two cores.

The reference is measured separately for each kind of camera (people always, sometimes, never). The
total uses the same mix of cameras as Kilocam. On Kilocam's side everything counts: supervisor,
queue, database and API, including their cost without cameras.

Recall is the share of appearances, known from the footage, that became an event. In case of doubt,
the choices favour the reference:

- Cameras send the small picture that is analysed. Decoding all of a large picture costs far more
  than decoding its key frames.
- One connection serves recording and analysis, and ffmpeg passes on the decoded pictures directly.
- One process analyses all cameras of a kind, without shared memory, queue or database. An event is
  a line of text.
- Motion detection uses a reduced, blurred picture and a running average, with Frigate's size, speed
  and minimum area. The contrast is not stretched, and objects that have left cause no motion.
- The detector analyses the whole picture once, not parts of it.
"""

import json
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path

import psutil
from bench import capacity
from bench.ffmpeg_nvr import FIRST
from bench.harness.measurements import ReportedEvent
from bench.harness.people_scenes import CameraMix, events_per_minute, match_appearances, percentiles
from bench.harness.recorder_harness import (
    SimulatedCameras,
    process,
    simulated_cameras,
    stop,
    wait_until,
)
from bench.harness.report import at_least, at_most, parse_options, print_result, within

from kilocam.bench.cpu_usage import UsageMeter
from kilocam.core import ConfigError

RATIO = 15.0
LATENCY_S = 5.0
MIN_OTHERS = 5
PICTURES_PER_S = 5.0
_BEHIND = 0.98
"""Minimum share of the due pictures that must have been analysed."""
_START_S = 120.0
_SETTLING_S = 60.0


@dataclass(kw_only=True)
class KindCost:
    """Cost of a camera of one kind in the reference; CPU usage is in percent of one core."""

    cameras: int
    percent: float = 0.0
    ffmpeg_percent: float = 0.0
    motion_percent: float = 0.0
    detector_percent: float = 0.0
    pictures_per_s: float = 0.0
    moving: float = 0.0
    """Share of pictures with motion."""


@dataclass(kw_only=True)
class NvrResult:
    """Result of the reference."""

    kinds: dict[str, KindCost]
    appearances: int = 0
    missed: int = 0
    appear_s: dict[str, float] = field(default_factory=dict)
    events_per_minute: float = 0.0
    """Events of people per minute, for a camera that always shows people."""
    faults: list[str] = field(default_factory=list)


@dataclass(kw_only=True)
class Result:
    """Results of both sides, measured one after the other."""

    seconds: float
    busy: float
    others: NvrResult
    ours: capacity.Result
    others_percent_per_camera: float = 0.0
    """CPU usage in percent of one core, for the same mix of cameras as Kilocam's."""
    ours_percent_per_camera: float = 0.0

    @property
    def ratio(self) -> float:
        """How many times more cameras a core can handle with Kilocam."""
        return round(self.others_percent_per_camera / self.ours_percent_per_camera, 2)

    @property
    def faults(self) -> list[str]:
        """Faults of both sides."""
        return [f"reference: {each}" for each in self.others.faults] + self.ours.faults


def prove(
    ours: int,
    others: int,
    seconds: float,
    busy: float,
    settling_s: float = _SETTLING_S,
    gather_s: float = 0.0,
) -> Result:
    """Run the comparison once."""
    theirs = measure_nvr(small_mix(others), seconds, settling_s)
    found = capacity.prove(ours, seconds, busy, settling_s, gather_s)
    costs = {name: kind.percent for name, kind in theirs.kinds.items()}
    return Result(
        seconds=seconds,
        busy=busy,
        others=theirs,
        ours=found,
        others_percent_per_camera=round(weighted_mean(costs, CameraMix.of(ours, busy)), 3),
        ours_percent_per_camera=round(found.percent_of_core["kilocam up"] / ours, 4),
    )


def small_mix(others: int) -> CameraMix:
    """A mix with enough cameras of each kind: two fifths appearing, one fifth always."""
    always = others // 5
    return CameraMix(appearing=2 * always, always=always, still=others - 3 * always)


def weighted_mean(of_kind: Mapping[str, float], mix: CameraMix) -> float:
    """Mean of a value per kind of camera, weighted by the mix."""
    counts = {name: len(numbers) for name, numbers in mix.numbers().items()}
    return sum(of_kind[name] * count for name, count in counts.items()) / sum(counts.values())


# -- reference ---------------------------------------------------------------------------------


def measure_nvr(mix: CameraMix, seconds: float, settling_s: float) -> NvrResult:
    """Record and analyse cameras with the reference; raises `ConfigError` without ffmpeg."""
    if shutil.which("ffmpeg") is None:
        raise ConfigError("ffmpeg is missing; on Debian: apt-get install ffmpeg")
    numbers = mix.numbers()
    result = NvrResult(kinds={name: KindCost(cameras=len(each)) for name, each in numbers.items()})
    with tempfile.TemporaryDirectory(prefix="kilocam-others-") as temporary:
        folder = Path(temporary)
        with simulated_cameras(mix.groups(), folder) as played:
            with ExitStack() as stack:
                nvrs = {
                    name: stack.enter_context(running_nvr(folder / name, played, each))
                    for name, each in numbers.items()
                }
                wait_until(
                    lambda: all(nvr.is_receiving for nvr in nvrs.values()), _START_S, "pictures"
                )
                time.sleep(max(settling_s, FIRST))
                from_us = time.time_ns() // 1000
                started = {name: nvr.start() for name, nvr in nvrs.items()}
                time.sleep(seconds)
                for name, one in started.items():
                    nvrs[name].stop(one, result.kinds[name])
                to_us = time.time_ns() // 1000
                ended = [name for name, nvr in nvrs.items() if nvr.running.poll() is not None]
            ledger = played.stop()
    events = [each for nvr in nvrs.values() for each in nvr.events if each.label == "person"]
    found = match_appearances(ledger, events, numbers["appearing"], (from_us, to_us))
    result.appearances, result.missed = found.appearances, found.missed
    result.appear_s = percentiles(found.delays_s)
    result.events_per_minute = events_per_minute(events, numbers["always"], (from_us, to_us))
    result.faults += [f"the recorder of {name} ended" for name in ended]
    result.faults += [
        f"{name}: {kind.pictures_per_s:.2f} pictures per second and camera"
        for name, kind in result.kinds.items()
        if kind.pictures_per_s < _BEHIND * PICTURES_PER_S
    ]
    return result


@dataclass(frozen=True, slots=True)
class _Started:
    all: UsageMeter
    ffmpeg: UsageMeter
    counts: Mapping[str, int]


class _Nvr:
    """A process of `ffmpeg_nvr.py` for the cameras of one kind, and its output."""

    def __init__(self, running: "subprocess.Popen[bytes]", numbers: range) -> None:
        self.running = running
        self.events: list[ReportedEvent] = []
        self._numbers = numbers
        self._counts: Mapping[str, int] = {}

    @property
    def is_receiving(self) -> bool:
        """Whether all cameras seem to deliver pictures."""
        if self.running.poll() is not None:
            raise ChildProcessError("an ffmpeg or its reader has ended; see its message above")
        return self._counts.get("pictures", 0) >= 10 * len(self._numbers)

    def listen(self) -> None:
        """Read the output until the process ends."""
        assert self.running.stdout is not None
        for line in self.running.stdout:
            message = json.loads(line)
            if "counts" in message:
                self._counts = message["counts"]
            else:
                message["camera"] = f"cam{self._numbers[message['camera']]}"
                self.events.append(ReportedEvent(**message))

    def start(self) -> _Started:
        """Start the measurement."""
        pid = self.running.pid
        children = psutil.Process(pid).children()
        return _Started(
            UsageMeter([pid]), UsageMeter([each.pid for each in children]), self._counts
        )

    def stop(self, started: _Started, kind: KindCost) -> None:
        """End the measurement, and store the cost per camera."""
        used, ffmpeg = started.all.stop(), started.ffmpeg.stop()
        kind.percent = round(used.cpu_percent_of_core / kind.cameras, 3)
        kind.ffmpeg_percent = round(ffmpeg.cpu_percent_of_core / kind.cameras, 3)
        counts = {name: self._counts[name] - before for name, before in started.counts.items()}
        camera_us = counts["at_us"] * kind.cameras
        kind.motion_percent = round(100 * counts["motion_us"] / camera_us, 3)
        kind.detector_percent = round(100 * counts["detector_us"] / camera_us, 3)
        kind.pictures_per_s = round(counts["pictures"] / camera_us * 1e6, 2)
        kind.moving = round(counts["moving"] / max(counts["pictures"], 1), 3)


@contextmanager
def running_nvr(folder: Path, played: SimulatedCameras, numbers: range) -> Iterator[_Nvr]:
    """The reference, on some of the cameras."""
    folder.mkdir()
    argv = [
        sys.executable,
        "-m",
        "bench.ffmpeg_nvr",
        str(folder),
        *(played.url(n) for n in numbers),
    ]
    with process(argv, stdout=subprocess.PIPE) as running:
        nvr = _Nvr(running, numbers)
        listening = threading.Thread(target=nvr.listen)
        listening.start()
        try:
            yield nvr
        finally:
            stop(running)
            listening.join()


def main() -> int:
    options = parse_options(
        __doc__,
        cameras=(2000, "number of cameras for Kilocam"),
        others=(15, "number of cameras for the reference"),
        seconds=120.0,
        busy=(0.03, "share of cameras with people, at any time"),
        settling=(_SETTLING_S, "seconds before each measurement"),
        gather=(0.0, "as in bench.capacity, for Kilocam's cameras"),
    )
    if options.others < MIN_OTHERS:
        sys.exit(f"--others: at least {MIN_OTHERS}, so that there is one of each kind")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that all child processes are stopped
    result = prove(
        options.cameras,
        options.others,
        options.seconds,
        options.busy,
        options.settling,
        options.gather,
    )
    ours, others = result.ours, result.others
    recall, reference = (
        round(1 - each.missed / max(each.appearances, 1), 3) for each in (ours, others)
    )
    checks = [
        at_most("faults of the reference", len(others.faults), 0),
        at_least("cameras per core, ratio", result.ratio, RATIO),
        at_least("recall, at least that of the reference", recall, reference),
        *ours.checks(),
        # A side with too little CPU time would be late, but cheap.
        at_most("Kilocam: longest pause of a camera, s", ours.longest_pause_s, capacity.PAUSE_S),
        within("Kilocam: appearance to event, p95 s", ours.appear_s["p95"], LATENCY_S),
        within("reference: appearance to event, p95 s", others.appear_s["p95"], LATENCY_S),
    ]
    return print_result(
        result,
        checks,
        ratio=result.ratio,
        cameras_per_core=round(100 / result.ours_percent_per_camera),
        reference_cameras_per_core=round(100 / result.others_percent_per_camera),
    )


if __name__ == "__main__":
    sys.exit(main())

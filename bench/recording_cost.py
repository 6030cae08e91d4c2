"""Measures the CPU time of recording alone, beside MediaMTX and a release.

    micromamba create -p ../mediamtx --override-channels -c conda-forge mediamtx
    python -m bench.recording_cost ../mediamtx/bin/mediamtx

The programs record the same cameras in turn: 1920x1080, H.264, 4 Mbit/s, over TCP. MediaMTX writes
fragmented MP4 with its default settings, and has all its servers switched off. The figures are the
medians of the rounds. For Kilocam they include the supervisor.
It fails if footage is missing, or if Kilocam has fallen behind the release.
"""

import json
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from pathlib import Path
from statistics import median

from testlib import real_films
from testlib.recorder_harness import process, recorder, simulated_cameras, wait_until
from testlib.released_code import compiled_release
from testlib.report import (
    Check,
    at_least,
    load_average,
    not_behind,
    parse_options,
    print_result,
)

from kilocam.cameras.simulate import CameraGroup
from kilocam.cli.bench.cpu_usage import UsageMeter

_SETTLING_S = 15
"""Kilocam reads a new camera more often at first."""
_SERVERS = ("rtsp", "rtmp", "hls", "webrtc", "srt")
Recorder = Callable[[Path, Sequence[str]], AbstractContextManager[int]]
"""Records cameras into a folder; gives its process."""


@contextmanager
def kilocam(python: str, folder: Path, urls: Sequence[str]) -> Iterator[int]:
    """`kilocam up --roles recorder`."""
    with recorder(folder, urls, python=python) as running:
        running.wait_recording(len(urls))
        yield running.process.pid


@contextmanager
def mediamtx(program: str, folder: Path, urls: Sequence[str]) -> Iterator[int]:
    """MediaMTX; JSON is valid YAML."""
    footage, config = folder / "data" / "footage", folder / "mediamtx.yml"
    defaults = {
        "record": True,
        "recordPath": f"{footage}/%path/%Y-%m-%d_%H-%M-%S-%f",
        "rtspTransport": "tcp",
    }
    paths = {f"cam{number}": {"source": url} for number, url in enumerate(urls)}
    settings = {"logLevel": "error", "pathDefaults": defaults, "paths": paths}
    config.write_text(json.dumps(settings | dict.fromkeys(_SERVERS, False)))
    with process([program, str(config)], cwd=folder, stdin=subprocess.DEVNULL) as running:
        wait_until(lambda: len(list(footage.glob("*"))) >= len(urls), 60, "MediaMTX records")
        yield running.pid


def _stored_bytes(folder: Path) -> int:
    def size(file: Path) -> int:
        return file.stat().st_size if file.is_file() else 0

    return sum(map(size, (folder / "data" / "footage").rglob("*")))


def measure(start: Recorder, urls: Sequence[str], parent: str, seconds: float) -> dict[str, float]:
    """One run of one program."""
    with tempfile.TemporaryDirectory(dir=parent or None) as name, start(Path(name), urls) as pid:
        time.sleep(_SETTLING_S)
        before, meter = _stored_bytes(Path(name)), UsageMeter([pid])
        time.sleep(seconds)
        usage, stored_mb = meter.stop(), (_stored_bytes(Path(name)) - before) / 1e6
    return {
        "percent_per_camera": round(usage.cpu_percent_of_core / len(urls), 4),
        "mb_per_s": round(stored_mb / usage.wall_s, 1),
        "mb_per_cpu_s": round(stored_mb / usage.cpu_s),
    }


def main() -> int:
    options = parse_options(
        __doc__,
        "mediamtx",
        cameras=200,
        seconds=20.0,
        rounds=6,
        release=("0.3.0", "the version or commit to compare with; by default the cheapest so far"),
        folder=("", "where the footage goes, such as /dev/shm; by default the temporary folder"),
    )
    film, load = real_films.quiet(real_films.H264), load_average()
    groups = [CameraGroup(source=film, phase_s=n * 7.37 % 30) for n in range(options.cameras)]
    runs: dict[str, list[dict[str, float]]] = defaultdict(list)
    with (
        compiled_release(options.release) as release,
        tempfile.TemporaryDirectory() as name,
        simulated_cameras(groups, Path(name)) as played,
    ):
        programs: dict[str, Recorder] = {
            "MediaMTX": partial(mediamtx, str(Path(options.mediamtx).resolve())),
            "before": partial(kilocam, release),
            "now": partial(kilocam, sys.executable),
        }
        urls = [played.url(number) for number in range(options.cameras)]
        for number in range(options.rounds):
            # A run inherits the state of memory and disk, so each Kilocam gets each place.
            for which in "MediaMTX", *("before", "now")[:: -1 if number % 2 else 1]:
                runs[which].append(measure(programs[which], urls, options.folder, options.seconds))
                print(which, runs[which][-1], file=sys.stderr, flush=True)
    rates = {which: [run["mb_per_cpu_s"] for run in some] for which, some in runs.items()}
    stored = {which: median(run["mb_per_s"] for run in some) for which, some in runs.items()}
    checks = [
        Check("MB for each CPU second, MediaMTX", median(rates["MediaMTX"])),
        not_behind(
            "the same, Kilocam", rates["now"], rates["before"], goal="850", more_is_better=True
        ),
        Check(
            "times MediaMTX", round(median(rates["now"]) / median(rates["MediaMTX"]), 1), goal="8"
        ),
        at_least("stored MB/s", stored["now"], round(0.97 * stored["MediaMTX"])),
    ]
    return print_result(runs, checks, load_before=load)


if __name__ == "__main__":
    sys.exit(main())

"""Measures the time to the first picture after a seek, through the HTTP API.

    python -m bench.seek --seeks 30

Two machines and an object store run on this computer. One camera is on the disk of the machine that
answers, one on the other machine, one in the store only. Each seek goes to footage that was not
read before, and files are dropped from the page cache first. A seek does what the page does: it
loads a playlist, the init segment and the segment of the moment, and decodes a picture. The picture
under the pointer (`snapshot.jpg`) is measured too, at other moments. The network adds no delay.
"""

import http.client
import io
import os
import random
import re
import sys
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import av
from testlib.cluster import Machine, running_cluster
from testlib.footage import FootageSpec, store_footage
from testlib.recorder_harness import wait_until
from testlib.report import load_average, parse_options, percentile, print_result, within
from testlib.s3 import S3Server

from kilocam.core import CameraKey, format_time, now_us, parse_time
from kilocam.recording.log import list_names, log_files
from kilocam.recording.log.copy_marks import is_copied

LIMITS_MS = {"disk": 150, "machine": 500, "store": 500}
S = 1_000_000
AROUND_US = 12 * S
"""The first playlist of the page reaches this far in both directions."""
STEP_US = 48 * S
"""Room for a playlist and a snapshot that share no footage with the next ones."""
_ENTRY = re.compile(r"DATE-TIME:(.+)\n#EXTINF:.+\n(.+)")


class Viewer:
    """One connection to the API, as a browser keeps it."""

    def __init__(self, machine: Machine, token: str) -> None:
        self._connection = http.client.HTTPConnection(machine.address, machine.http_port, 30)
        self._headers = {"Authorization": f"Bearer {token}"}

    def close(self) -> None:
        self._connection.close()

    def get(self, path: str) -> bytes:
        self._connection.request("GET", path, headers=self._headers)
        answer = self._connection.getresponse()
        body = answer.read()
        if answer.status != 200:
            raise RuntimeError(f"{path}: {answer.status} {body[:300]!r}")
        return body

    def play(self, camera: str, at_us: int) -> None:
        times = f"from={format_time(at_us - AROUND_US)}&to={format_time(at_us + AROUND_US)}"
        playlist = self.get(f"/v1/cameras/{camera}/hls/index.m3u8?{times}").decode()
        [init] = re.findall(r'MAP:URI="(.+)"', playlist)
        links = [link for start, link in _ENTRY.findall(playlist) if parse_time(start) <= at_us]
        with av.open(io.BytesIO(self.get(init) + self.get(links[-1])), "r") as video:
            next(video.decode(video=0))

    def snapshot(self, camera: str, at_us: int) -> None:
        self.get(f"/v1/cameras/{camera}/snapshot.jpg?at={format_time(at_us)}&width=960")


def main() -> int:
    options = parse_options(__doc__, seeks=(30, "for each place"), bitrate_kbps=2000)
    length_us = (options.seeks + 1) * STEP_US
    start_us = now_us() - length_us - 3600 * S
    with (
        running_cluster(namespaces=False) as cluster,
        closing(S3Server(cluster.folder / "s3")) as store,
    ):
        store.start()
        cold = (
            f'[storage]\ncold = "{store.url()}"\ncold_access_key = "{store.access_key}"\n'
            f'cold_secret_key = "{store.secret_key}"\n'
        )
        here = cluster.add("here", roles="recorder,control,api", settings=cold, start=False)
        there = cluster.add("there", settings=cold, start=False)
        folders = [here.data / "footage", there.data / "footage"]
        stored = _record(folders[1], "store", start_us, length_us, options.bitrate_kbps)
        _record(folders[1], "machine", start_us, length_us, options.bitrate_kbps)
        _record(folders[0], "disk", start_us, length_us, options.bitrate_kbps)
        here.start()
        there.start()
        wait_until(lambda: all(map(_is_copied, folders)), 600, "copies in the store")
        wait_until(lambda: len(cluster.states()) == 2, 120, "both machines")
        for file in stored:
            file.unlink()
        with closing(Viewer(here, cluster.token)) as viewer:
            times = _measure(viewer, folders, start_us, options.seeks)
            _check_other_machine_was_read(there)
    checks = [
        within(f"{name}, p95 ms", percentile(values, 0.95), LIMITS_MS[name.split()[-1]])
        for name, values in times.items()
    ]
    medians = {name: percentile(values, 0.5) for name, values in times.items()}
    return print_result({"p50_ms": medians}, checks, load=load_average())


def _record(folder: Path, camera: str, start_us: int, length_us: int, kbps: int) -> set[Path]:
    """Store a camera in files of its own; returns them."""
    before = set(log_files([folder]))
    spec = FootageSpec(
        key=CameraKey("default", camera),
        start_us=start_us,
        seconds=length_us / S,
        width=1280,
        height=720,
        fps=15,
        bitrate_kbps=kbps,
        strict_cbr=True,
        loop_s=4,
    )
    store_footage(folder, spec)
    return set(log_files([folder])) - before


def _is_copied(folder: Path) -> bool:
    return all(is_copied(folder, name) for name in list_names(folder) if name.sealed)


def _measure(
    viewer: Viewer, folders: list[Path], start_us: int, seeks: int
) -> dict[str, list[float]]:
    rng = random.Random(1)
    ways: dict[str, tuple[Callable[[str, int], None], int]] = {
        "video": (viewer.play, 18 * S),
        "snapshot": (viewer.snapshot, 41 * S),
    }
    for camera in LIMITS_MS:
        wait_until(lambda c=camera: _plays(viewer, c, start_us + 18 * S), 120, f"camera {camera}")
    times: dict[str, list[float]] = {}
    for step in rng.sample(range(1, seeks + 1), seeks):
        for camera in LIMITS_MS:
            for name, (seek, offset_us) in ways.items():
                _drop_from_page_cache(folders)
                at_us = start_us + step * STEP_US + offset_us + rng.randrange(2 * S)
                began = time.perf_counter()
                seek(camera, at_us)
                taken_ms = 1000 * (time.perf_counter() - began)
                times.setdefault(f"{name} from {camera}", []).append(taken_ms)
                time.sleep(0.05)  # stays below the API's limit of requests
    return times


def _plays(viewer: Viewer, camera: str, at_us: int) -> bool:
    """The first requests also load the decoders; they are not measured."""
    try:
        viewer.play(camera, at_us)
        viewer.snapshot(camera, at_us)
    except RuntimeError:
        return False
    return True


def _drop_from_page_cache(folders: list[Path]) -> None:
    for file in log_files(folders):
        with file.open("rb") as opened:
            os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def _check_other_machine_was_read(there: Machine) -> None:
    """Its footage has a copy in the store, which would play as well."""

    def has_sent_records() -> bool:
        return any('op="read"' in file.read_text() for file in there.data.glob("run/metrics/foot*"))

    wait_until(has_sent_records, 30, "requests to the other machine")


if __name__ == "__main__":
    sys.exit(main())

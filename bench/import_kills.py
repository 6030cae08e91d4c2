"""An import that is killed at random moments ends like an undisturbed one.

The same film goes into two cameras of a running Kilocam. The second import gets `kill -9` of single
processes and of all at once: half of them while it stores, the others while it is analysed.
"""

import hashlib
import itertools
import random
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from http.client import HTTPException
from pathlib import Path
from typing import Any

import httpx
from testlib.local_archive import open_local_archive
from testlib.process_tree import process_family, signal_processes
from testlib.recorder_harness import EVER, wait_until
from testlib.report import Check, at_least, at_most, parse_options, print_checks
from testlib.running_kilocam import POLL_S, RunningKilocam, running_kilocam
from testlib.video_import import import_video

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate.demo_cameras import DemoFootage
from kilocam.core import CameraKey
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import load_settings
from kilocam.recording.log import Damage, verify_files
from kilocam.recording.log.file_names import log_files
from kilocam.recording.log.late_writer import unfinished_files
from kilocam.run.installation.installation import Installation

START = "2021-03-04T23:30:00Z"
_DAYS = "from=2021-03-04T00:00:00Z&to=2021-03-06T00:00:00Z"
_WHILE_STORING = ("worker", "api-0", "all", "worker", "api-0")
_WHILE_ANALYSING = ("analyst-0", "postgres", "all", "nats", "analyst-0")
_WAIT_S = 600


def make_film(folder: Path, minutes: int) -> Path:
    """People for four seconds in every five minutes."""
    campus, ffmpeg = DemoFootage.find(cache_directory()).outdoor[0], ["ffmpeg", "-v", "error"]
    part, film = folder / "part.mp4", folder / "film.mp4"
    scene = "fps=5,trim=end=4,scale=480:360,tpad=start_duration=20:stop_duration=276:color=gray"
    encoding = ["-an", "-vf", scene, "-c:v", "libx264", "-preset", "superfast", "-g", "10"]
    subprocess.run([*ffmpeg, "-t", "5", "-i", campus, *encoding, part], check=True)
    loop = ["-stream_loop", str(minutes // 5 - 1)]
    subprocess.run([*ffmpeg, *loop, "-i", part, "-c", "copy", film], check=True)
    return film


def _state(it: RunningKilocam, id_: str) -> dict[str, Any]:
    """Empty while the API does not answer."""
    with suppress(OSError, ValueError, HTTPException):
        return dict(it.get_json(f"/v1/operations/{id_}"))
    return {}


def _has_ended(state: dict[str, Any]) -> bool:
    return state.get("state") in ("succeeded", "failed", "cancelled")


def _workers(it: RunningKilocam) -> Iterator[int]:
    for pid in process_family(it.supervisor_pid):
        with suppress(OSError):
            if b"import_worker" in Path(f"/proc/{pid}/cmdline").read_bytes():
                yield pid


def _kill(it: RunningKilocam, victim: str, settings: str) -> None:
    if victim == "worker":
        signal_processes(_workers(it), signal.SIGKILL)
    elif victim == "all":
        it.kill_all()
        it.start(extra=settings)
    else:
        it.kill(victim)


def _wait_for_writing(it: RunningKilocam) -> bool:
    """Until a new log file is begun; False if everything is stored."""
    footage, ends_s = it.data / "footage", time.monotonic() + _WAIT_S
    before = set(unfinished_files(footage))
    while any(footage.glob(".uploads/*/*")) and time.monotonic() < ends_s:
        if set(unfinished_files(footage)) - before:
            return True
        time.sleep(0.005)
    return False


def _disturb(it: RunningKilocam, id_: str, chance: random.Random, settings: str) -> int:
    """Returns the number of kills that met the running import."""
    kills = 0
    for victim in chance.sample(_WHILE_STORING, len(_WHILE_STORING)):
        if all(_wait_for_writing(it) for _ in range(chance.randint(1, 3))):
            time.sleep(chance.uniform(0, 0.1))
            _kill(it, victim, settings)
            kills += 1
            print(f"killed {victim} after {len([*it.data.glob('footage/*_import_*')])} log files")
    reached = 0.2
    for victim in chance.sample(_WHILE_ANALYSING, len(_WHILE_ANALYSING)):
        reached += chance.uniform(0, 0.14)

        def has_advanced(beyond: float = reached) -> bool:
            return _has_ended(state := _state(it, id_)) or state.get("progress", 0) > beyond

        wait_until(has_advanced, _WAIT_S, "progress", every_s=POLL_S)
        time.sleep(chance.uniform(0, 0.5))
        if not _has_ended(state := _state(it, id_)):
            _kill(it, victim, settings)
            kills, reached = kills + 1, state.get("progress", reached)
            print(f"killed {victim} at {reached:.0%}")
    return kills


def _pieces(it: RunningKilocam, camera: str) -> list[object]:
    archive = open_local_archive(Installation(DataDir(it.data), load_settings(it.config)))
    return [
        piece._replace(camera="", payload=hashlib.sha256(piece.payload).digest())
        for _, piece in archive.pieces(CameraKey("default", camera), *EVER)
    ]


def _events(it: RunningKilocam, camera: str) -> list[object]:
    page = it.get_json(f"/v1/events?camera={camera}&{_DAYS}&limit=500")
    assert not page["next_cursor"], "too many events: take fewer minutes"
    return sorted((e["start"], e["end"], e["class"], e["score"]) for e in page["items"])


def _differences(one: list[object], other: list[object]) -> int:
    return sum(a != b for a, b in itertools.zip_longest(one, other))


def measure(*, minutes: int, seed: int, encrypt: bool) -> list[Check]:
    """Import twice, and compare."""
    settings = "[storage]\nencrypt = true\n" if encrypt else ""
    with running_kilocam(1, extra=settings, own_cpu_share=True) as it:
        film, footage = make_film(it.folder, minutes), it.data / "footage"
        it.wait_ready()
        with httpx.Client(base_url=it.url, headers={"Authorization": f"Bearer {it.token}"}) as http:
            calm = import_video(http, film, "calm", START)
            calm_bytes = sum(each.stat().st_size for each in footage.glob("*_import_*"))
            id_ = import_video(http, film, "shot", START, waits=False)["id"]
        kills = _disturb(it, id_, random.Random(seed), settings)
        wait_until(
            lambda: _has_ended(_state(it, id_)), _WAIT_S, "the end of the import", every_s=POLL_S
        )
        print(calm, state := _state(it, id_), sep="\n")
        changed = [k for k in calm.keys() - {"camera", "link"} if calm[k] != state["result"].get(k)]
        events, pieces = _events(it, "calm"), _pieces(it, "calm")
        all_bytes = sum(each.stat().st_size for each in footage.glob("*_import_*"))
        left = [*footage.glob(".uploads/*/*"), *unfinished_files(footage)]
        checks = [
            at_least("kills during the import", kills, 10),
            at_least("pieces", len(pieces), 1),
            at_least("events", len(events), 1),
            at_most("different fields of the result", len(changed), 0),
            at_most("different pieces", _differences(pieces, _pieces(it, "shot")), 0),
            at_most("different events", _differences(events, _events(it, "shot")), 0),
            at_most("further bytes in the log", abs(all_bytes - 2 * calm_bytes), 0),
            at_most("temporary files", len(left), 0),
        ]
        it.stop()
        damages = sum(isinstance(each, Damage) for each in verify_files(log_files([footage])))
        return [*checks, at_most("damages that verify finds", damages, 0)]


if __name__ == "__main__":
    options = parse_options(__doc__, minutes=120, seed=1, encrypt=False)
    sys.exit(print_checks(measure(**vars(options))))

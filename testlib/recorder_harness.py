"""Runs the recorder and simulated cameras as processes, and compares the log with the ledger.

`thousand_cameras.py`, `recorder_chaos.py` and their small versions in the tests use it.
"""

import json
import multiprocessing
import os
import pickle
import subprocess
import sys
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from testlib.ledger_queries import compare_packets, expected_packets

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup, Ledger, SimulatedFleet
from kilocam.cli.bench.lost_packets import (
    EVER,
    camera_id,
    connection_of,
    packets,
    stored_packets,
    stored_sessions,
)
from kilocam.cli.bench.recorder_process import RecorderProcess, process, recorder, stop, wait_until
from kilocam.core import CameraKey, Gap
from kilocam.recording.log import Archive

__all__ = [
    "EVER", "RecorderProcess", "camera_id", "connection_of", "packets", "process", "recorder",
    "stop", "stored_packets", "stored_sessions", "wait_until",
]  # fmt: skip

_ROOT = Path(__file__).resolve().parents[1]
_CAMERAS_PER_PROCESS = 100


class SimulatedCameras:
    """A running simulator; stop it before the recorder, so that all sent packets are stored."""

    def __init__(self, running: subprocess.Popen[bytes], url: str, count: int, file: Path) -> None:
        self.count = count
        self._running = running
        self._url = url
        self._file = file

    @property
    def pid(self) -> int:
        """Process ID of the simulator."""
        return self._running.pid

    def url(self, camera: int) -> str:
        """URL of a camera."""
        return f"{self._url}/{camera}"

    def stop(self) -> Ledger:
        """Close all connections after the sent data has arrived, and load the ledger."""
        stop(self._running)
        return Ledger.load(self._file)


@contextmanager
def simulated_cameras(
    groups: Sequence[CameraGroup], folder: Path, *, cache: Path | None = None, **options: object
) -> Iterator[SimulatedCameras]:
    """Run simulated cameras in their own process; the ledger is written to `folder`.

    Encoded footage stays in `cache`, by default beside the demo's. `options` are further arguments
    of `run_simulator`.
    """
    cache = cache or cache_directory() / "footage"
    ledger = folder / "ledger.jsonl"
    fleet = folder / "fleet.pickle"
    fleet.write_bytes(
        pickle.dumps((SimulatedFleet(groups=groups), {"ledger": ledger, "cache": cache, **options}))
    )
    argv = [sys.executable, "-m", "testlib.simulator_process", str(fleet)]
    with process(argv, cwd=_ROOT, stdout=subprocess.PIPE) as running:
        assert running.stdout is not None
        first = json.loads(running.stdout.readline())
        yield SimulatedCameras(running, first["url"].rsplit("/", 1)[0], first["cameras"], ledger)


# -- comparison --------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class LedgerComparison:
    """Result of comparing stored with sent packets."""

    connections: int
    packets: int
    differences: list[str]


def compare_with_ledger(
    archive: Archive, ledger: Ledger, numbers: Sequence[int]
) -> LedgerComparison:
    """Compare all packets of some cameras; returns the first difference of each connection."""
    differences: list[str] = []
    connections = count = 0
    for camera in numbers:
        unseen = {record.connection for record in ledger.connections(camera)}
        for session, pieces in stored_sessions(archive, camera):
            record = connection_of(ledger, camera, pieces)
            if record is None:
                differences.append(f"{camera_id(camera)}: session {session.session} has no sender")
                continue
            unseen.discard(record.connection)
            found = compare_packets(ledger, camera, record.connection, stored_packets(pieces))
            count += sum(piece.packets for piece in pieces)
            connections += 1
            if found is not None:
                differences.append(
                    f"{camera_id(camera)}, connection {record.connection} "
                    f"({record.reason}): {found}"
                )
        for number in unseen:
            sent = sum(1 for _ in expected_packets(ledger, camera, number))
            if sent:
                differences.append(f"{camera_id(camera)}, connection {number}: all {sent} missing")
    return LedgerComparison(connections, count, differences)


def compare_in_parallel(footage: Path, ledger: Ledger, numbers: Sequence[int]) -> LedgerComparison:
    """The same for a folder of footage; many cameras are shared among all cores."""
    count = min(os.cpu_count() or 1, len(numbers) // _CAMERAS_PER_PROCESS)
    if count < 2:
        return _compare_folder(footage, ledger, numbers)
    with ProcessPoolExecutor(count, multiprocessing.get_context("spawn")) as processes:
        shares = [numbers[first::count] for first in range(count)]
        parts = list(processes.map(partial(_compare_folder, footage, ledger), shares))
    return LedgerComparison(
        sum(part.connections for part in parts),
        sum(part.packets for part in parts),
        [difference for part in parts for difference in part.differences],
    )


def _compare_folder(footage: Path, ledger: Ledger, numbers: Sequence[int]) -> LedgerComparison:
    return compare_with_ledger(Archive([footage]), ledger, numbers)


def gaps(archive: Archive, camera: int) -> list[Gap]:
    """The gaps of a camera according to the log."""
    return archive.gaps(CameraKey("default", camera_id(camera)), *EVER)

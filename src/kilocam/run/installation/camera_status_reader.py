"""Reads the state of the cameras that recorders write (`camera_status_writer.py`), for the API."""

import asyncio
import json
import socket
import time
from collections.abc import Iterator, Mapping
from dataclasses import fields, replace
from pathlib import Path
from typing import TYPE_CHECKING

from kilocam.core import CameraKey
from kilocam.core.types.reported_status import ReportedCameraStatus

if TYPE_CHECKING:
    from kilocam.recording.footage_server.network import MachineWatcher

_Statuses = dict[CameraKey, ReportedCameraStatus]
_FIELDS = frozenset(field.name for field in fields(ReportedCameraStatus))
_MAX_AGE_S = 30
"""Recorders write every 2 s; an older file belongs to one that is dead or cannot write."""
_GRAPH_TIMEOUT_S = 2.0


class CameraStatusReader:
    """Reads the files of all recorders, each again when it has changed."""

    def __init__(self, run_dir: Path, machines: MachineWatcher | None = None) -> None:
        """With `machines`, the recorders of other machines count too."""
        self._run_dir = run_dir
        self._machines = machines
        self._cache: dict[Path, tuple[int, _Statuses]] = {}
        self._remote_cache: dict[bytes, _Statuses] = {}
        if machines is not None:
            machines.fetches_states = True

    async def figures(self) -> Mapping[CameraKey, ReportedCameraStatus]:
        """All cameras of all recorders."""
        return await asyncio.to_thread(self._read)

    async def graph(self, key: CameraKey) -> str:
        """The running GStreamer pipeline of a camera in DOT format; empty if there is none."""
        figures = (await self.figures()).get(key)
        if figures is None or not figures.graph:
            return ""
        try:
            return await asyncio.to_thread(_read_graph, figures.graph)
        except OSError:  # the pipeline has ended
            return ""

    def _read(self) -> _Statuses:
        """A camera that moves is in the reports of two recorders; the better state counts."""
        found: _Statuses = {}
        for statuses in (*self._read_local(), *self._read_remote()):
            better = {
                key: found[key]
                for key in found.keys() & statuses.keys()
                if _rank(found[key]) > _rank(statuses[key])
            }
            found |= statuses | better
        return found

    def _read_local(self) -> Iterator[_Statuses]:
        for file in sorted(self._run_dir.glob("*.cameras.json")):
            changed = file.stat().st_mtime_ns
            known = self._cache.get(file)
            if known is None or known[0] != changed:
                known = (changed, _parse(file.read_text(errors="replace")))
                self._cache[file] = known
            yield _unless_old(known[1], (time.time_ns() - changed) // 1_000_000_000)

    def _read_remote(self) -> Iterator[_Statuses]:
        parsed: dict[bytes, _Statuses] = {}
        for machine in self._machines.known if self._machines else ():
            for text, written_s in machine.states:
                statuses = self._remote_cache.get(text) or _parse(text.decode(errors="replace"))
                parsed[text] = statuses
                if machine.problem:
                    yield _unknown(statuses, f"machine {machine.name} is away: {machine.problem}")
                else:
                    yield _unless_old(statuses, int(time.monotonic() - written_s))
        self._remote_cache = parsed


def _rank(status: ReportedCameraStatus) -> tuple[bool, bool, int]:
    return status.state == "recording", status.state != "unknown", status.last_packet_us


def _unless_old(figures: _Statuses, age_s: int) -> _Statuses:
    if age_s < _MAX_AGE_S:
        return figures
    return _unknown(figures, f"the recorder has not reported for {age_s} s")


def _unknown(figures: _Statuses, reason: str) -> _Statuses:
    return {
        key: replace(each, state="unknown", reason=reason, bitrate_bps=0, fps=0.0)
        for key, each in figures.items()
    }


def _read_graph(name: str) -> str:
    """Read from the abstract Unix socket `name`."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(_GRAPH_TIMEOUT_S)
        connection.connect(f"\0{name}")
        return connection.makefile(encoding="utf-8").read()


def _parse(text: str) -> dict[CameraKey, ReportedCameraStatus]:
    try:
        lines: list[dict[str, object]] = json.loads(text)
    except ValueError:
        return {}  # damaged by a power cut; the recorder soon replaces it
    parsed = {}
    for line in lines:
        key, values = CameraKey(str(line.pop("tenant")), str(line.pop("camera"))), line
        if not _FIELDS.issuperset(line):  # a machine with a newer release may report more
            values = {name: value for name, value in line.items() if name in _FIELDS}
        parsed[key] = ReportedCameraStatus(**values)  # type: ignore[arg-type]  # written by CameraStatusWriter
    return parsed

"""Writes the state of all cameras of a recorder to a small file in `DATA/run`, every 2 s.

A file works without queue and database. `camera_status_reader.py` reads it; the two are separate so
that a recorder does not import the API.
"""

import json
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from types import MappingProxyType

from kilocam.core import CameraKey
from kilocam.core.status_file import StatusFile
from kilocam.ingest import CameraStatus
from kilocam.roles.recorded_cameras import SubStreamStatus

WRITE_EVERY_S = 2.0


class CameraStatusWriter:
    """Computes rates from totals and writes the file."""

    def __init__(self, file: Path, not_stored: Callable[[CameraKey], str] = lambda _: "") -> None:
        """`not_stored` returns why the footage of a connected camera is not stored, or ""."""
        self._file = StatusFile(file)
        self._not_stored = not_stored
        self._before: dict[CameraKey, CameraStatus] = {}
        self._before_us = 0

    def write(
        self,
        statuses: Sequence[CameraStatus],
        now_us: int,
        sub_streams: Mapping[CameraKey, SubStreamStatus] = MappingProxyType({}),
    ) -> None:
        """Replace the file; `now_us` is a monotonic time."""
        seconds = (now_us - self._before_us) / 1e6 if self._before_us else 0.0
        lines = []
        current: dict[CameraKey, CameraStatus] = {}
        for status in statuses:
            key = CameraKey(status.tenant, status.camera)
            current[key] = status
            before = self._before.get(key, status)
            bits, frames = 8 * (status.bytes - before.bytes), status.frames - before.frames
            lines.append({
                "tenant": status.tenant,
                "camera": status.camera,
                "state": status.state,
                "since_us": status.since_us,
                "reason": status.reason or self._not_stored(key),
                "bitrate_bps": round(max(0, bits) / seconds) if seconds else 0,
                "fps": max(0, frames) / seconds if seconds else 0.0,
                "last_packet_us": status.last_packet_us,
                "clock_offset_s": status.clock_offset_s,
                "transport": status.transport,
                "lost_packets": status.lost_packets,
            })  # fmt: skip
            if status.pipeline or status.graph:
                lines[-1] |= {"pipeline": status.pipeline, "graph": status.graph}
            if sub_streams and (sub := sub_streams.get(key)):
                lines[-1] |= {"sub_state": sub.connection.state, "sub_problem": sub.problem}
        self._before, self._before_us = current, now_us
        self._file.write(json.dumps(lines, check_circular=False))

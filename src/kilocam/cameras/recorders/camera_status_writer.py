"""Writes the state of all cameras of a recorder to a small file in `DATA/run`, every 2 s.

A file works without queue and database. `camera_status_reader.py` reads it; the two are separate so
that a recorder does not import the API.
"""

import asyncio
import json
import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from types import MappingProxyType

from kilocam.cameras.ingest import CameraStatus
from kilocam.cameras.recorders.recorded_cameras import RecordedCameras, SubStreamStatus
from kilocam.core import CameraKey, SystemClock
from kilocam.core.background import align_pause
from kilocam.core.failures import task_failure
from kilocam.core.status_file import StatusFile

_WRITE_EVERY_S = 2.0
_log = logging.getLogger(__name__)
_LASTING = (
    "tenant", "camera", "state", "since_us", "reason", "transport", "pipeline", "graph",
    "clock_offset_s", "cause", "sub_state", "sub_problem",
)  # fmt: skip
"""The fields that rarely change. Their JSON is kept, as encoding costs more than all the rest."""


@dataclass(slots=True)
class _Line:
    """What the last file said about a camera."""

    key: CameraKey
    bytes: int
    frames: int
    lasting: tuple[object, ...] = ()
    lasting_json: str = ""


class CameraStatusWriter:
    """Computes rates from totals and writes the file."""

    def __init__(
        self,
        file: Path,
        not_stored: Callable[[CameraKey], str] = lambda _: "",
        has_disk_error: Callable[[], object] = lambda: True,
    ) -> None:
        """`not_stored` returns why the footage of a connected camera is not stored, or "".

        It is only asked while `has_disk_error` returns a true value.
        """
        self._file = StatusFile(file)
        self._not_stored = not_stored
        self._has_disk_error = has_disk_error
        self._before: dict[tuple[str, str], _Line] = {}
        self._before_us = 0

    async def run(self, cameras: RecordedCameras) -> None:
        """Write regularly, until cancelled."""
        clock, problem = SystemClock(), ""
        while True:
            await asyncio.sleep(align_pause(_WRITE_EVERY_S))
            try:
                await asyncio.to_thread(
                    self.write, cameras.status(), clock.monotonic_us(), cameras.sub_streams()
                )
                problem = ""
            except OSError as error:
                if problem != (problem := str(error)):
                    _log.warning("camera states cannot be written: %s", error)
            task_failure("writing the states of cameras", "disks").update(problem)

    def write(
        self,
        statuses: Sequence[CameraStatus],
        now_us: int,
        sub_streams: Mapping[CameraKey, SubStreamStatus] = MappingProxyType({}),
    ) -> None:
        """Replace the file; `now_us` is a monotonic time."""
        per_s = 1e6 / (now_us - self._before_us) if 0 < self._before_us < now_us else 0.0
        texts, has_disk_error = [], self._has_disk_error()
        current: dict[tuple[str, str], _Line] = {}
        for status in statuses:
            (
                tenant,
                camera,
                state,
                since_us,
                cause,
                reason,
                last_packet_us,
                _,
                size,
                frames,
                _,
                pipeline,
                graph,
                offset_s,
                transport,
                lost_packets,
            ) = status
            line = self._before.get(status[:2]) or _Line(CameraKey(tenant, camera), size, frames)
            current[line.key] = line
            if has_disk_error and (not reason or state == "recording"):
                reason = "; ".join(filter(None, (self._not_stored(line.key), reason)))
            lasting: tuple[object, ...]
            lasting = (
                tenant,
                camera,
                state,
                since_us,
                reason,
                transport,
                pipeline,
                graph,
                offset_s,
                cause,
            )
            if sub_streams and (sub := sub_streams.get(line.key)):
                lasting += sub.connection.state, sub.problem
            if lasting != line.lasting:
                line.lasting, line.lasting_json = lasting, _members(lasting)
            bitrate = round(8 * (size - line.bytes) * per_s) if size > line.bytes else 0
            fps = (frames - line.frames) * per_s if frames > line.frames else 0.0
            line.bytes, line.frames = size, frames
            texts.append(
                f'{{{line.lasting_json},"bitrate_bps":{bitrate},"fps":{fps:.3f},'
                f'"last_packet_us":{last_packet_us},"lost_packets":{lost_packets}}}'
            )
        self._before, self._before_us = current, now_us
        self._file.write(f"[{','.join(texts)}]")


def _members(lasting: tuple[object, ...]) -> str:
    """The members of a JSON object, without its braces."""
    values = dict(zip(_LASTING, lasting, strict=False))
    if not values["pipeline"] and not values["graph"]:
        del values["pipeline"], values["graph"]
    if not values["cause"]:
        del values["cause"]
    return json.dumps(values, separators=(",", ":"))[1:-1]

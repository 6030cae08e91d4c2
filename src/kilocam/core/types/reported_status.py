"""The state of a camera, as recorders and health checks report it to other processes."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Protocol

from kilocam.core.ids import CameraKey
from kilocam.core.units import SECOND_US

OFFLINE_AFTER_US = 30 * SECOND_US
"""A camera without video for this time counts as offline. A reconnect or a restart takes less."""

UNREPORTED = "no recorder has reported it yet"
"""Reason for the state `unknown`."""
OFF_STATE = "off"
OFF_REASON = "switched off"
IMPORTED_STATE = "imported"
"""Of a camera without an address."""
IMPORTED_REASON = "it has no address, only imported footage"


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraFault:
    """A fault that lasts."""

    camera: str
    label: str
    event: str
    start_us: int
    end_us: int
    text: str
    of_site: bool = False
    """A site reports it, and will end it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ReportedCameraStatus:
    """The last status that a recorder reported for a camera."""

    state: str
    since_us: int
    reason: str
    bitrate_bps: int
    fps: float
    last_packet_us: int
    clock_offset_s: float | None = None
    faults: tuple[CameraFault, ...] = ()
    transport: str = ""
    lost_packets: int = 0
    pipeline: str = ""
    graph: str = ""
    """The socket that serves the graph of the pipeline."""
    sub_state: str = ""
    """The state of the sub stream; empty if the camera has one stream."""
    sub_problem: str = ""
    cause: str = ""
    """Why it is not recorded, as a `GapCause`. Sites do not tell."""


class CameraStatusSource(Protocol):
    """The recorders' last reports; a camera may have none."""

    async def figures(self) -> Mapping[CameraKey, ReportedCameraStatus]:
        """The last status of each camera."""

    async def graph(self, key: CameraKey) -> str:
        """The GStreamer pipeline of a camera in DOT format; empty if none runs."""


def offline_reason(state: str | None) -> str:
    """Why a camera in a state is offline, if that lasts; empty if it is not.

    The state is None if no recorder or site reports the camera.
    """
    if state in ("recording", "at_site", IMPORTED_STATE):
        return ""
    is_reported = state not in (None, "unknown")
    return "the camera sends no video" if is_reported else "no recorder reports the camera"

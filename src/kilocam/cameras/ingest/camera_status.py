"""The settings and the state of a recorded camera."""

from dataclasses import dataclass, field
from enum import StrEnum
from typing import NamedTuple

from kilocam.core import CameraKey, GapCause
from kilocam.core.types.camera_options import Transport


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraSpec:
    """A camera to record. `url` may contain a password and is never shown."""

    tenant: str
    camera: str
    url: str = field(repr=False)
    transport: Transport = "auto"
    rotation: int = 0

    @property
    def key(self) -> CameraKey:
        """The camera's tenant and name."""
        return CameraKey(self.tenant, self.camera)


class CameraState(StrEnum):
    """The connection state of a camera."""

    WAITING = "waiting"
    CONNECTING = "connecting"
    RECORDING = "recording"


class CameraStatus(NamedTuple):
    """The state of a camera; `cause` and `reason` say why it is not recorded.

    If only `reason` is set, the camera is recorded, but its footage has a problem.

    A tuple, because each request creates a thousand of them.
    """

    tenant: str
    camera: str
    state: CameraState
    since_us: int
    cause: GapCause | None
    reason: str
    last_packet_us: int
    """Arrival of the newest packet; 0 before the first one."""
    packets: int
    bytes: int
    frames: int
    """Like `packets` and `bytes`, a total since the start of the recorder."""
    quirks: tuple[str, ...]
    pipeline: str
    """The pipeline that converts the stream to RTSP, for `gst-launch-1.0`; empty without one."""
    graph: str
    """The socket with the pipeline's graph, see `PipelineHandle`; empty without one."""
    clock_offset_s: float | None = None
    """The camera's clock minus ours, by its last RTCP sender report."""
    transport: str = ""
    """The transport in use, see `CameraConnection`."""
    lost_packets: int = 0
    """Number of packets lost over UDP since the start of the recorder."""

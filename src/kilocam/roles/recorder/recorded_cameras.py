"""The cameras of a recorder. A sub stream has a connection of its own, but it is no camera."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from kilocam.core import CameraKey
from kilocam.core.types.sub_streams import camera_of, is_sub_stream
from kilocam.ingest import CameraState, CameraStatus, ConnectionManager
from kilocam.ingest.tenant_networks import TenantNetworks
from kilocam.installation.assignment_file import AssignedCamera, share_places


class SubStreamStatus(NamedTuple):
    """The state of a camera's sub stream."""

    connection: CameraStatus
    problem: str
    """Why it is not analysed; empty if it is, or if it connects for the first time."""


class RecordedCameras:
    """Connects the streams of cameras, and counts and reports them by camera.

    Args:
        ingest: has a connection for each stream.
        analysis_problem: gives the reason why a camera's sub stream cannot be analysed, or "".
        networks: is told where the cameras are.
    """

    def __init__(
        self,
        ingest: ConnectionManager,
        analysis_problem: Callable[[CameraKey], str] = lambda _: "",
        networks: TenantNetworks | None = None,
    ) -> None:
        self._ingest = ingest
        self._networks = networks
        self._analysis_problem = analysis_problem
        self._sub_stream_count = 0

    def apply(self, cameras: Sequence[AssignedCamera]) -> None:
        """Replace the cameras; unchanged streams are not interrupted."""
        specs = [spec for camera in cameras if not camera.paused for spec in camera.specs]
        if self._networks is not None:
            share_places(self._networks, cameras)
        self._ingest.apply(specs)
        self._sub_stream_count = sum(is_sub_stream(spec.key) for spec in specs)

    @property
    def cameras(self) -> int:
        """Number of cameras to record."""
        return max(0, self._ingest.cameras - self._sub_stream_count)

    @property
    def recording(self) -> int:
        """Number of cameras whose recorded stream plays."""
        if not self._sub_stream_count:
            return self._ingest.recording
        return sum(status.state is CameraState.RECORDING for status in self.status())

    @property
    def lag_us(self) -> int:
        """Delay of the last round of reads."""
        return self._ingest.lag_us

    @property
    def lost_packets(self) -> int:
        """Packets that UDP has lost, of all streams."""
        return self._ingest.lost_packets

    def status(self) -> list[CameraStatus]:
        """The state of each camera."""
        statuses = self._ingest.status()
        if not self._sub_stream_count:
            return statuses
        return [each for each in statuses if not is_sub_stream(_key(each))]

    def sub_streams(self) -> dict[CameraKey, SubStreamStatus]:
        """The state of the sub streams, by camera."""
        found: dict[CameraKey, SubStreamStatus] = {}
        for status in self._ingest.status() if self._sub_stream_count else ():
            if is_sub_stream(key := _key(status)):
                camera, plays = camera_of(key), status.state is CameraState.RECORDING
                problem = self._analysis_problem(camera) if plays else status.reason
                found[camera] = SubStreamStatus(status, problem)
        return found


def _key(status: CameraStatus) -> CameraKey:
    return CameraKey(status.tenant, status.camera)

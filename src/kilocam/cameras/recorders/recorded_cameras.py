"""The cameras of a recorder. A sub stream has a connection of its own, but it is no camera."""

from collections.abc import Callable, Sequence
from typing import NamedTuple

from kilocam.cameras.exchange.assignment_file import AssignedCamera, share_places
from kilocam.cameras.ingest import CameraState, CameraStatus, ConnectionManager
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.core import CameraKey
from kilocam.recording.types.sub_streams import camera_of, is_sub_stream


class SubStreamStatus(NamedTuple):
    """The state of a camera's sub stream."""

    connection: CameraStatus
    problem: str
    """Why it is not analysed; empty if it is, or if it connects for the first time."""


class RecordedCameras:
    """Connects the streams of cameras, and counts and reports them by camera.

    Args:
        ingest: has a connection for each stream.
        networks: is told where the cameras are.
        analysis_problem: gives the reason why a camera's sub stream cannot be analysed, or "".
    """

    def __init__(
        self,
        ingest: ConnectionManager,
        networks: TenantNetworks,
        analysis_problem: Callable[[CameraKey], str] = lambda _: "",
    ) -> None:
        self.ingest = ingest
        self._networks = networks
        self._analysis_problem = analysis_problem
        self._sub_streams: dict[CameraKey, CameraKey] = {}
        """The camera of each sub stream."""

    def apply(self, cameras: Sequence[AssignedCamera]) -> None:
        """Replace the cameras; unchanged streams are not interrupted."""
        specs = [spec for camera in cameras if not camera.paused for spec in camera.specs]
        share_places(self._networks, cameras)
        self.ingest.apply(specs)
        keys = (spec.key for spec in specs)
        self._sub_streams = {key: camera_of(key) for key in keys if is_sub_stream(key)}

    @property
    def cameras(self) -> int:
        """Number of cameras to record."""
        return max(0, self.ingest.cameras - len(self._sub_streams))

    @property
    def recording(self) -> int:
        """Number of cameras whose recorded stream plays."""
        if not self._sub_streams:
            return self.ingest.recording
        reasons = self.ingest.reasons().items()
        return sum(reason is None and key not in self._sub_streams for key, reason in reasons)

    @property
    def failed_sub_streams(self) -> int:
        """Number of sub streams with a `SubStreamStatus.problem`."""
        reasons = self.ingest.reasons().items() if self._sub_streams else ()
        return sum(
            bool(self._problem(camera, reason))
            for key, reason in reasons
            if (camera := self._sub_streams.get(key))
        )

    def status(self) -> list[CameraStatus]:
        """The state of each camera."""
        statuses = self.ingest.status()
        if not self._sub_streams:
            return statuses
        return [each for each in statuses if not is_sub_stream(_key(each))]

    def sub_streams(self) -> dict[CameraKey, SubStreamStatus]:
        """The state of the sub streams, by camera."""
        found: dict[CameraKey, SubStreamStatus] = {}
        for status in self.ingest.status() if self._sub_streams else ():
            if is_sub_stream(key := _key(status)):
                camera, plays = camera_of(key), status.state is CameraState.RECORDING
                problem = self._problem(camera, None if plays else status.reason)
                found[camera] = SubStreamStatus(status, problem)
        return found

    def _problem(self, camera: CameraKey, reason: str | None) -> str:
        """The problem of a sub stream; `reason` is None while it is recorded."""
        return self._analysis_problem(camera) if reason is None else reason


def _key(status: CameraStatus) -> CameraKey:
    return CameraKey(status.tenant, status.camera)

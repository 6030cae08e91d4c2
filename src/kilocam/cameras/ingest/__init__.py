"""Camera connections: reads packets and passes them on as pieces.

It knows neither files nor the message queue, and decodes nothing. Start reading at
`connection_manager.py`, then the hot path: `poll_wheel.py`, `rtsp_session.py`,
`packet_scanner.py` and `piece_stamper.py`.
"""

from kilocam.core.compiled import prefer_compiled

prefer_compiled(__name__, __path__)

from kilocam.cameras.ingest.camera_status import CameraSpec, CameraState, CameraStatus
from kilocam.cameras.ingest.connect import (
    CameraConnection,
    Dialler,
    PipelineHandle,
    TcpDialler,
    connect,
)
from kilocam.cameras.ingest.connection_manager import ConnectionManager
from kilocam.cameras.ingest.errors import ConnectFailed
from kilocam.cameras.ingest.probe import CameraSample, TrackReport, advise_on_track
from kilocam.cameras.ingest.transport.certificate_pins import CertificatePins

__all__ = [
    "CameraConnection",
    "CameraSample",
    "CameraSpec",
    "CameraState",
    "CameraStatus",
    "CertificatePins",
    "ConnectFailed",
    "ConnectionManager",
    "Dialler",
    "PipelineHandle",
    "TcpDialler",
    "TrackReport",
    "advise_on_track",
    "connect",
]

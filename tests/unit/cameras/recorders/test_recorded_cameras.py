"""The streams that a recorder connects, and how it counts them."""

from random import Random

import pytest
from tests.fakes.memory_sink import MemoryPieceSink

from kilocam.cameras.exchange.assignment_file import AssignedCamera
from kilocam.cameras.ingest import ConnectionManager, TcpDialler
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.cameras.recorders.recorded_cameras import RecordedCameras
from kilocam.core import CameraKey, SystemClock
from kilocam.core.types.camera_options import CameraOptions

MAIN, SUB = "rtsp://127.0.0.1:9/main", "rtsp://127.0.0.1:9/sub"


def camera(name: str, record: str = "main", detect_url: str = SUB) -> AssignedCamera:
    return AssignedCamera(
        tenant="default",
        camera=name,
        url=MAIN,
        detect_url=detect_url,
        keep_us=1,
        options=CameraOptions(record=record),
    )


@pytest.mark.parametrize(
    ("assigned", "streams"),
    [
        (camera("gate", detect_url=""), {"gate": MAIN}),
        (camera("gate"), {"gate": MAIN, "gate.sub": SUB}),
        (camera("gate", "both"), {"gate": MAIN, "gate.sub": SUB}),
        (camera("gate", "sub"), {"gate": SUB}),
    ],
)
def test_streams_to_connect(assigned: AssignedCamera, streams: dict[str, str]) -> None:
    assert {spec.camera: spec.url for spec in assigned.specs} == streams


def test_sub_stream_is_not_counted_as_a_camera() -> None:
    ingest = ConnectionManager(
        sink=MemoryPieceSink(), clock=SystemClock(), random=Random(1), dialler=TcpDialler(), epoch=1
    )
    cameras = RecordedCameras(ingest, TenantNetworks({}))
    cameras.apply([camera("gate"), camera("yard", detect_url="")])
    assert (ingest.cameras, cameras.cameras, cameras.recording) == (3, 2, 0)
    assert [each.camera for each in cameras.status()] == ["gate", "yard"]
    assert list(cameras.sub_streams()) == [CameraKey("default", "gate")]
    cameras.apply([camera("yard", detect_url="")])
    assert (ingest.cameras, cameras.cameras, cameras.sub_streams()) == (1, 1, {})

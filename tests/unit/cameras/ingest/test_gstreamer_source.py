"""Pipelines for the URLs of cameras without RTSP."""

import pytest

from kilocam.cameras.ingest import ConnectFailed
from kilocam.cameras.ingest.gstreamer_source import gstreamer_pipeline_for
from kilocam.core import LOCAL_SCHEMES, REMOTE_SCHEMES, GapCause


@pytest.mark.parametrize(
    "scheme", sorted((REMOTE_SCHEMES | LOCAL_SCHEMES) - {"rtsp", "rtsps", "v4l2"})
)
def test_each_supported_scheme_has_a_pipeline(scheme: str) -> None:
    pipeline = gstreamer_pipeline_for(f"{scheme}://u:hunter2@cam:9000/live?key=hunter2")
    assert pipeline is not None
    assert "hunter2" not in f"{pipeline!r} {pipeline.launch}"


def test_rtsp_needs_no_pipeline() -> None:
    assert gstreamer_pipeline_for("rtsp://cam/") is None
    assert gstreamer_pipeline_for("rtsps://cam/") is None


def test_launch_line_is_valid_for_gst_launch() -> None:
    pipeline = gstreamer_pipeline_for("rtp://127.0.0.1:5004?encoding-name=h264")
    assert pipeline is not None
    assert pipeline.address == "udp://127.0.0.1:5004"
    assert pipeline.launch == (
        'udpsrc uri="rtp://127.0.0.1:5004?encoding-name=h264" reuse=false buffer-size=2000000 '
        'caps="application/x-rtp,media=video,clock-rate=90000,encoding-name=H264" '
        "! rtpjitterbuffer ! rtph264depay ! decodebin"
    )


@pytest.mark.parametrize(
    ("address", "many"),
    [("239.1.2.3", "true"), ("[ff05::7]", "true"), ("10.0.0.7", "false"), ("[::1]", "false"),
     ("cam", "false")],
)  # fmt: skip
def test_only_multicast_ports_are_shared(address: str, many: str) -> None:
    pipeline = gstreamer_pipeline_for(f"udp://{address}:5004")
    assert pipeline is not None
    assert pipeline.elements[0].properties["reuse"] == many


@pytest.mark.parametrize(
    ("login", "escaped"),
    [
        ("me:p@ss:wö%&x", "me:p%40ss%3Aw%C3%B6%25%26x"),
        ("me:a%2F[b%F6", "me:a%2F%5Bb%F6"),
        ("me", "me"),
    ],
)
def test_passwords_are_escaped_for_gstreamer(login: str, escaped: str) -> None:
    pipeline = gstreamer_pipeline_for(f"http://{login}@cam:81/a%20b?to=a@b")
    assert pipeline is not None
    assert pipeline.address == f"http://{escaped}@cam:81/a%20b?to=a@b"


def test_usb_camera_prefers_h264() -> None:
    pipeline = gstreamer_pipeline_for("v4l2:///dev/v4l/by-id/usb-cam@1")
    assert pipeline is not None
    start = (
        'v4l2src device="/dev/v4l/by-id/usb-cam@1" ! capsfilter caps="video/x-h264; image/jpeg, '
    )
    assert pipeline.launch.startswith(start)


def test_login_in_a_usb_url_is_not_shown() -> None:
    with pytest.raises(ConnectFailed, match="device") as caught:
        gstreamer_pipeline_for("v4l2://u:hunter2@cam:9000/live?key=hunter2")
    assert "hunter2" not in str(caught.value)


def test_unsupported_rtp_encoding_is_reported() -> None:
    with pytest.raises(ConnectFailed, match="VP8") as caught:
        gstreamer_pipeline_for("rtp://127.0.0.1:5004?encoding-name=vp8")
    assert caught.value.cause is GapCause.PROTOCOL

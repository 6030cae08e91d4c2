"""The handshake with a camera that a test scripts; each way to fail has its reason."""

from collections.abc import Callable
from dataclasses import asdict, fields

import pytest
from tests.unit.media.rtsp.conftest import SDP, ScriptedCamera

from kilocam.core import Track
from kilocam.media.rtsp import (
    NEED_DATA,
    Credentials,
    Failed,
    FailureReason,
    Handshake,
    LocalProtocolError,
    Playing,
    Quirk,
    Redirected,
    frame,
)

MakeCamera = Callable[..., ScriptedCamera]
DIGEST = 'WWW-Authenticate: Digest realm="cam", nonce="{}"'
BASIC = 'WWW-Authenticate: Basic realm="cam"'
UNAUTHORIZED = "401 Unauthorized"


def text_of(event: object, reason: FailureReason, url: str) -> str:
    """The text of a failure for `reason`: one line that names the camera, without its password."""
    assert isinstance(event, Failed)
    assert event.reason is reason
    assert url in event.text
    assert "\n" not in event.text
    assert "secret" not in repr(event)
    return event.text


def failure(camera: ScriptedCamera, reason: FailureReason) -> str:
    """The text with which the handshake fails; nothing comes after it."""
    text = text_of(camera.play(), reason, camera.handshake.url)
    assert camera.handshake.next_event() is NEED_DATA
    return text


def test_good_camera_plays_after_four_requests(camera: MakeCamera) -> None:
    cam = camera()
    event = cam.play()
    assert isinstance(event, Playing)
    assert event.sdp == SDP.encode()
    assert event.session_timeout_s == 60
    assert cam.methods == ["OPTIONS", "DESCRIBE", "SETUP", "PLAY"]
    assert cam.handshake.quirks == set()
    assert "Session: 5E55\r\n" in cam.requests[3]


def test_medium_setup_has_the_fields_of_a_track(camera: MakeCamera) -> None:
    event = camera().play()
    assert isinstance(event, Playing)
    track = Track(**asdict(event.media[0]))
    assert (track.index, track.codec, track.rtp_channel, track.rtcp_channel) == (0, "h264", 0, 1)
    assert [f.name for f in fields(Track)] == [f.name for f in fields(event.media[0])]


def test_quirk_2_each_request_has_a_user_agent(camera: MakeCamera) -> None:
    cam = camera()
    cam.play()
    assert all("\r\nUser-Agent: Kilocam\r\n" in request for request in cam.requests)
    assert all("\r\nCSeq: " in request for request in cam.requests)


def test_quirk_11_play_has_a_range_and_setup_no_mode(camera: MakeCamera) -> None:
    cam = camera()
    cam.play()
    assert "Range: npt=0.000-\r\n" in cam.requests[3]
    assert "Transport: RTP/AVP/TCP;unicast;interleaved=0-1\r\n" in cam.requests[2]


def test_challenge_is_answered_once_and_then_on_each_request(camera: MakeCamera) -> None:
    cam = camera()
    cam.will_answer("DESCRIBE", UNAUTHORIZED, DIGEST.format(1))
    assert isinstance(cam.play(), Playing)
    assert cam.methods == ["OPTIONS", "DESCRIBE", "DESCRIBE", "SETUP", "PLAY"]
    assert "Authorization" not in cam.requests[1]
    assert all("Authorization: Digest " in request for request in cam.requests[2:])
    assert not any("secret" in request for request in cam.requests)


def test_stale_nonce_is_replaced(camera: MakeCamera) -> None:
    cam = camera()
    for number, method in enumerate(("OPTIONS", "DESCRIBE", "SETUP", "PLAY")):
        cam.will_answer(method, UNAUTHORIZED, DIGEST.format(number) + ", stale=true")
    assert isinstance(cam.play(), Playing)
    assert len(cam.requests) == 8


def test_wrong_password_is_not_tried_a_third_time(camera: MakeCamera) -> None:
    cam = camera()
    cam.will_answer("DESCRIBE", UNAUTHORIZED, DIGEST.format(1))
    cam.will_answer("DESCRIBE", UNAUTHORIZED, DIGEST.format(2), times=5)
    assert "401" in failure(cam, FailureReason.UNAUTHORIZED)
    assert cam.methods == ["OPTIONS", "DESCRIBE", "DESCRIBE"]


def test_missing_password_is_reported(camera: MakeCamera) -> None:
    cam = camera("rtsp://camera/live")
    cam.will_answer("DESCRIBE", UNAUTHORIZED, BASIC)
    assert "password" in failure(cam, FailureReason.UNAUTHORIZED)
    assert cam.methods == ["OPTIONS", "DESCRIBE"]


def test_credentials_argument_replaces_those_in_the_url(camera: MakeCamera) -> None:
    cam = camera(credentials=Credentials(user="other", password="x"))
    cam.will_answer("DESCRIBE", UNAUTHORIZED, DIGEST.format(1))
    cam.play()
    assert 'username="other"' in cam.requests[2]


@pytest.mark.parametrize("status", ["404 Not Found", "410 Gone"])
def test_wrong_path_is_reported_with_advice(camera: MakeCamera, status: str) -> None:
    cam = camera()
    cam.will_answer("DESCRIBE", status)
    assert status in failure(cam, FailureReason.NOT_FOUND)


def test_other_refusals_are_reported(camera: MakeCamera) -> None:
    cam = camera()
    cam.will_answer("PLAY", "453 Not Enough Bandwidth")
    assert "453 Not Enough Bandwidth" in failure(cam, FailureReason.REFUSED)


def test_missing_reason_phrase_is_added_to_the_error(camera: MakeCamera) -> None:
    cam = camera()
    cam.will_answer("DESCRIBE", "503")
    assert "503 Service Unavailable" in failure(cam, FailureReason.REFUSED)


def test_error_lists_media_that_cannot_be_recorded(camera: MakeCamera) -> None:
    cam = camera()
    sdp = "m=application 0 RTP/AVP 107\r\nm=video 0 RTP/SAVP 96\r\n"
    cam.will_answer("DESCRIBE", "200 OK", body=sdp)
    text = failure(cam, FailureReason.UNSUPPORTED)
    assert "video over RTP/SAVP" in text
    assert "gst+rtsp://" in text


def test_empty_description_is_reported(camera: MakeCamera) -> None:
    cam = camera()
    cam.will_answer("DESCRIBE", "200 OK")
    assert "gst+rtsp://" not in failure(cam, FailureReason.UNSUPPORTED)


@pytest.mark.parametrize(
    ("status", "reason"),
    [
        ("461 Unsupported Transport", FailureReason.UNSUPPORTED),
        ("500 Internal Server Error", FailureReason.REFUSED),
    ],
)
def test_camera_that_refuses_all_media_fails(
    camera: MakeCamera, status: str, reason: FailureReason
) -> None:
    cam = camera()
    cam.will_answer("SETUP", status)
    text = failure(cam, reason)
    assert status in text
    assert "gst+rtsp://" in text


def test_camera_that_answers_setup_with_udp_fails(camera: MakeCamera) -> None:
    cam = camera()
    cam.will_answer(
        "SETUP",
        "200 OK",
        "Session: 1",
        "Transport: RTP/AVP;unicast;client_port=0-1;server_port=2-3",
    )
    text = failure(cam, FailureReason.UNSUPPORTED)
    assert "TCP" in text
    assert "gst+rtsp://" in text


def test_closed_connection_error_names_the_request() -> None:
    handshake = Handshake("rtsp://user:secret@camera/live", cnonce="c")
    handshake.start()
    handshake.receive_data(b"")
    text = text_of(handshake.next_event(), FailureReason.PROTOCOL, "rtsp://camera/live")
    assert "OPTIONS" in text


def test_error_quotes_a_peer_without_rtsp() -> None:
    handshake = Handshake("rtsp://camera/live", cnonce="c")
    handshake.start()
    handshake.receive_data(b"HTTP/1.1 400 Bad Request\r\n")
    text = text_of(handshake.next_event(), FailureReason.PROTOCOL, "rtsp://camera/live")
    assert "HTTP/1.1 400 Bad Request" in text


def test_endless_header_error_names_the_limit() -> None:
    handshake = Handshake("rtsp://camera/live", cnonce="c")
    handshake.start()
    handshake.receive_data(b"RTSP/1.0 200 OK\r\n" + b"X: y\r\n" * 4000)
    text = text_of(handshake.next_event(), FailureReason.PROTOCOL, "rtsp://camera/live")
    assert "max_head" in text


def test_quirk_5_redirect_is_followed_with_the_credentials(camera: MakeCamera) -> None:
    cam = camera()
    cam.will_answer("DESCRIBE", "302 Moved", "Location: rtsp://camera:8554/other")
    event = cam.play()
    assert event == Redirected(address=("camera", 8554), tls=False, url="rtsp://camera:8554/other")
    cam.will_answer("OPTIONS", UNAUTHORIZED, BASIC)
    assert isinstance(cam.play(), Playing)
    assert "Authorization: Basic " in cam.requests[3]
    assert cam.handshake.quirks == {Quirk.REDIRECTED}


@pytest.mark.parametrize(
    ("first", "location"),
    [
        ("rtsp://user:secret@camera/live", "rtsp://elsewhere/live"),
        ("rtsps://user:secret@camera/live", "rtsp://camera/live"),
    ],
)
def test_quirk_5_basic_is_not_sent_to_another_host(
    camera: MakeCamera, first: str, location: str
) -> None:
    cam = camera(first)
    cam.will_answer("OPTIONS", "301 Moved", f"Location: {location}")
    assert isinstance(cam.play(), Redirected)
    cam.will_answer("DESCRIBE", UNAUTHORIZED, BASIC)
    assert "401" in failure(cam, FailureReason.UNAUTHORIZED)
    assert not any("Authorization" in request for request in cam.requests)


def test_quirk_5_digest_is_sent_to_another_host(camera: MakeCamera) -> None:
    cam = camera()
    cam.will_answer("OPTIONS", "301 Moved", "Location: rtsp://elsewhere/live")
    assert isinstance(cam.play(), Redirected)
    cam.will_answer("DESCRIBE", UNAUTHORIZED, DIGEST.format(1))
    assert isinstance(cam.play(), Playing)


def test_redirect_loop_ends(camera: MakeCamera) -> None:
    cam = camera()
    cam.will_answer("OPTIONS", "302 Found", "Location: /live", times=9)
    for _ in range(5):
        assert isinstance(cam.play(), Redirected)
    failure(cam, FailureReason.REDIRECT_LOOP)


def test_redirect_to_an_invalid_url_fails(camera: MakeCamera) -> None:
    cam = camera()
    cam.will_answer("OPTIONS", "302 Found", "Location: http://camera/")
    assert "http://camera/" in failure(cam, FailureReason.PROTOCOL)


def test_quirk_14_packets_before_play_belong_to_another_session(
    camera: MakeCamera,
) -> None:
    cam = camera()
    handshake = cam.handshake
    packet = frame(0, b"\x80\x60" + bytes(10))
    waiting = cam.answer(handshake.start())
    while True:
        ours = b"" if "PLAY" not in cam.methods else packet + frame(7, b"\x80")
        handshake.receive_data(packet * ("PLAY" not in cam.methods) + ours + waiting + packet)
        if isinstance(handshake.next_event(), Playing):
            break
        waiting = cam.answer(handshake.data_to_send())
    # before and after the answer to PLAY; not what came before it was asked for, nor channel 7
    assert handshake.rest() == packet * 3
    assert Quirk.DATA_BEFORE_PLAY in handshake.quirks
    assert handshake.dead_sources == {0}


def test_wrong_use_raises_a_local_protocol_error(camera: MakeCamera) -> None:
    cam = camera()
    with pytest.raises(LocalProtocolError, match="data"):
        cam.handshake.receive_data(b"x")
    with pytest.raises(LocalProtocolError, match=r"rest\(\)"):
        cam.handshake.rest()
    cam.play()
    with pytest.raises(LocalProtocolError, match="start"):
        cam.handshake.start()
    cam.handshake.rest()
    with pytest.raises(LocalProtocolError, match=r"rest\(\)"):
        cam.handshake.rest()
    with pytest.raises(LocalProtocolError, match="data"):
        cam.handshake.receive_data(b"x")


def test_quirk_10_teardown_is_sent_once_per_session(camera: MakeCamera) -> None:
    cam = camera()
    cam.play()
    farewell = cam.handshake.teardown()
    assert farewell.startswith(b"TEARDOWN rtsp://camera/live/ RTSP/1.0\r\n")
    assert b"Session: 5E55\r\n" in farewell
    assert cam.handshake.teardown() == b""
    assert cam.handshake.keep_alive(10**9) is None
    fresh = camera().handshake
    fresh.start()
    assert fresh.teardown() == b""


def test_repr_of_a_handshake_has_no_password(camera: MakeCamera) -> None:
    cam = camera()
    cam.will_answer("DESCRIBE", UNAUTHORIZED, DIGEST.format(1))
    playing = cam.play()
    assert "secret" not in f"{cam.handshake!r}{cam.handshake.url}{playing!r}"

"""Keep-alives and what a camera says while it plays."""

from collections.abc import Callable
from itertools import count

import pytest
from tests.fakes.rtsp_invariants import check_invariants
from tests.unit.media.rtsp.conftest import ScriptedCamera

from kilocam.media.rtsp import Handshake, Playing, Quirk

MakeCamera = Callable[..., ScriptedCamera]
SECOND = 1_000_000


def playing(cam: ScriptedCamera) -> Handshake:
    assert isinstance(cam.play(), Playing)
    return cam.handshake


_MINUTES = count(60 * SECOND, 60 * SECOND)


def due(handshake: Handshake) -> bytes:
    """The keep-alive after more than the longest interval."""
    request = handshake.keep_alive(next(_MINUTES))
    assert request is not None
    return request


def session(cam: ScriptedCamera, text: str) -> ScriptedCamera:
    cam.will_answer(
        "SETUP", "200 OK", f"Session: {text}", "Transport: RTP/AVP/TCP;unicast;interleaved=0-1"
    )
    return cam


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        ("1;timeout=60", 30),
        ("1;timeout=600", 30),
        ("1;timeout=20", 10),
        ("1;timeout=1", 0.25),
        ("1", 30),
    ],
)
def test_quirk_8_interval_is_half_of_the_timeout_and_at_most_30_s(
    camera: MakeCamera, text: str, seconds: float
) -> None:
    handshake = playing(session(camera(), text))
    assert handshake.keep_alive(5) is None
    for deadline_us in 5 + seconds * SECOND, 5 + 2 * seconds * SECOND:
        assert handshake.keep_alive(deadline_us - 1) is None
        assert handshake.keep_alive(deadline_us)


@pytest.mark.parametrize(
    ("public", "method"),
    [
        ("Public: OPTIONS, PLAY, GET_PARAMETER, SET_PARAMETER", "GET_PARAMETER"),
        ("Public: OPTIONS, PLAY, SET_PARAMETER", "OPTIONS"),
        ("Public: PLAY, SET_PARAMETER", "SET_PARAMETER"),
        ("Public: play, get_parameter", "GET_PARAMETER"),
        ("X-None: 1", "OPTIONS"),
    ],
)
def test_quirk_8_method_is_offered_by_the_camera(
    camera: MakeCamera, public: str, method: str
) -> None:
    cam = camera()
    cam.will_answer("OPTIONS", "200 OK", public)
    handshake = playing(cam)
    handshake.keep_alive(0)
    request = due(handshake)
    # at the stream's base URL: at another there is no answer
    assert request.startswith(f"{method} rtsp://camera/live/ RTSP/1.0\r\n".encode())
    assert b"Session: 5E55\r\n" in request


def test_quirk_8_keep_alive_needs_no_answer(camera: MakeCamera) -> None:
    handshake = playing(camera())
    handshake.keep_alive(0)
    for _ in range(50):
        assert due(handshake)
        check_invariants(handshake)


def test_quirk_8_refused_method_is_replaced_by_options(camera: MakeCamera) -> None:
    cam = camera()
    handshake = playing(cam)
    handshake.keep_alive(0)
    cam.will_answer("GET_PARAMETER", "451 Parameter Not Understood")
    assert handshake.handle_message(cam.answer(due(handshake))) == b""
    assert due(handshake).startswith(b"OPTIONS ")
    assert Quirk.KEEP_ALIVE_REFUSED in handshake.quirks


def test_quirk_8_stale_nonce_is_replaced_once(camera: MakeCamera) -> None:
    cam = camera()
    cam.will_answer("DESCRIBE", "401 Unauthorized", 'WWW-Authenticate: Digest realm="r", nonce="1"')
    handshake = playing(cam)
    handshake.keep_alive(0)
    stale = 'WWW-Authenticate: Digest realm="r", nonce="{}", stale=true'
    cam.will_answer("GET_PARAMETER", "401 Unauthorized", stale.format(2))
    cam.will_answer("GET_PARAMETER", "401 Unauthorized", stale.format(3))
    again = handshake.handle_message(cam.answer(due(handshake)))
    assert b'nonce="2"' in again
    assert handshake.handle_message(cam.answer(again)) == b""
    assert b'nonce="3"' in due(handshake)
    assert Quirk.STALE_NONCE in handshake.quirks


def test_unauthorized_keep_alive_without_credentials_is_ignored(camera: MakeCamera) -> None:
    cam = camera("rtsp://camera/live")
    handshake = playing(cam)
    handshake.keep_alive(0)
    cam.will_answer("GET_PARAMETER", "401 Unauthorized", 'WWW-Authenticate: Basic realm="r"')
    assert handshake.handle_message(cam.answer(due(handshake))) == b""


@pytest.mark.parametrize(
    ("method", "status"), [("OPTIONS", 200), ("GET_PARAMETER", 200), ("ANNOUNCE", 501)]
)
def test_quirk_9_requests_of_the_camera_are_answered(
    camera: MakeCamera, method: str, status: int
) -> None:
    handshake = playing(camera())
    asked = f"{method} * RTSP/1.0\r\ncseq: 41\r\nSession: 5E55\r\n\r\n".encode()
    answer = handshake.handle_message(asked).decode()
    assert answer.startswith(f"RTSP/1.0 {status} ")
    assert "\r\nCSeq: 41\r\nSession: 5E55\r\n" in answer
    assert Quirk.CALLS_CLIENT in handshake.quirks


@pytest.mark.parametrize(
    "message",
    [b"", b"\xff\xfe", b"RTSP/1.0 200 OK\r\nCSeq: 999\r\n\r\n", b"RTSP/1.0 100 Continue\r\n\r\n"],
)
def test_unknown_messages_are_ignored(camera: MakeCamera, message: bytes) -> None:
    assert playing(camera()).handle_message(message) == b""


def test_no_keep_alive_is_due_before_play(camera: MakeCamera) -> None:
    handshake = camera().handshake
    assert handshake.keep_alive(0) is None
    assert handshake.handle_message(b"OPTIONS * RTSP/1.0\r\n\r\n") == b""

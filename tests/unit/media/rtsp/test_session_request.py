"""Further headers and other media, between the client and the server."""

from kilocam.media.rtsp import (
    NEED_DATA,
    Description,
    Failed,
    Handshake,
    Playing,
    PlayRequested,
    RtspServer,
    SdpMedia,
    build_sdp,
    frame,
)
from kilocam.media.rtsp.session_request import SessionRequest

TAG = "www.onvif.org/ver20/backchannel"
VIDEO = SdpMedia(media="video", payload_type=96, codec="h264", clock_rate=90_000, control="v")
SPEAKER = SdpMedia(
    media="audio", payload_type=0, codec="pcmu", clock_rate=8000, control="s", direction="sendonly"
)
STREAM = Description(sdp=build_sdp([VIDEO, SPEAKER]), controls=("v", "s"))
TALK = SessionRequest(
    require=TAG,
    headers={"PLAY": {"range": "clock=20260101T000000Z-", "Rate-Control": "no"}},
    choose_media=lambda sdp: [m for m in sdp.media if m.direction == "sendonly"],
)


def converse(client: Handshake, server: RtspServer) -> tuple[object, list[PlayRequested]]:
    server.receive_data(client.start())
    plays = []
    while True:
        if isinstance(event := server.next_event(), PlayRequested):
            plays.append(event)
            server.play(played_range="clock=20260101T000001Z-")
        client.receive_data(server.data_to_send())
        if (result := client.next_event()) is not NEED_DATA:
            return result, plays
        server.receive_data(client.data_to_send())


def test_request_changes_headers_and_media() -> None:
    frames: list[tuple[int, bytes]] = []
    server = RtspServer(
        lambda path: STREAM if path == "/a" and TAG in server.required else None,
        session_id="1",
        nonce="n",
        features=frozenset({TAG}),
        on_frame=lambda channel, packet: frames.append((channel, packet)),
    )
    client = Handshake("rtsp://camera/a", cnonce="c", request=TALK)
    playing, (play,) = converse(client, server)
    assert isinstance(playing, Playing)
    assert [medium.codec for medium in playing.media] == ["pcmu"]
    assert playing.headers.get("Range") == "clock=20260101T000001Z-"
    assert play.headers.get_all("Range") == ("clock=20260101T000000Z-",)
    assert play.headers.get("Rate-Control") == "no"
    server.receive_data(frame(0, b"\x80sound"))
    server.next_event()
    assert frames == [(0, b"\x80sound")]
    assert f"Require: {TAG}".encode() in client.teardown()


def test_unknown_option_tag_is_refused() -> None:
    server = RtspServer(lambda _: STREAM, session_id="1", nonce="n")
    failed, _ = converse(Handshake("rtsp://camera/a", cnonce="c", request=TALK), server)
    assert isinstance(failed, Failed)
    assert failed.status == 551

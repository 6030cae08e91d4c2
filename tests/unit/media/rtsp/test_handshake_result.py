"""The format of a medium, by its first packets."""

from hypothesis import given
from hypothesis import strategies as st

from kilocam.media.rtsp import MediaSetup, Playing, detect_formats, frame


def setup(index: int, payload_type: int, codec: str) -> MediaSetup:
    return MediaSetup(
        index=index,
        media="video",
        codec=codec,
        payload_type=payload_type,
        clock_rate=90_000,
        channels=1,
        rtp_channel=2 * index,
        rtcp_channel=2 * index + 1,
        fmtp="",
    )


FIRST, SECOND = setup(0, 98, "h265"), setup(0, 96, "h264")
SOUND = setup(1, 8, "pcma")
TWO = Playing(sdp=b"", media=(FIRST, SOUND), session_timeout_s=60, others=(SECOND,))


def rtp(channel: int, second: int) -> bytes:
    return frame(channel, bytes((0x80, second)) + bytes(20))


def test_first_packet_decides_the_format() -> None:
    assert detect_formats(TWO, b"") is None
    assert detect_formats(TWO, rtp(2, 8) + rtp(0, 200)) is None
    assert detect_formats(TWO, rtp(2, 8) + rtp(0, 96 | 0x80)) == (SECOND, SOUND)
    assert detect_formats(TWO, rtp(0, 98)) == (FIRST, SOUND)
    assert detect_formats(TWO, rtp(0, 35)) == (FIRST, SOUND)  # neither


def test_silent_medium_gets_its_first_format() -> None:
    assert detect_formats(TWO, rtp(2, 8) * 200) == (FIRST, SOUND)


def test_media_with_one_format_need_no_packets() -> None:
    playing = Playing(sdp=b"", media=(FIRST, SOUND), session_timeout_s=60)
    assert detect_formats(playing, b"") == (FIRST, SOUND)


@given(st.binary(max_size=300))
def test_any_bytes_give_media_or_need_more(data: bytes) -> None:
    chosen = detect_formats(TWO, b"$\0" + data)
    assert chosen is None or [medium.index for medium in chosen] == [0, 1]

"""The choice of a back channel among the media that a camera offers."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kilocam.media.rtsp import Demultiplexer, parse_rtp
from kilocam.media.rtsp.back_channel import BackChannelPacketiser, choose_back_channel
from kilocam.media.rtsp.sdp import parse_sdp

VIDEO = "m=video 0 RTP/AVP 96\na=rtpmap:96 H264/90000\n"
MICROPHONE = "m=audio 0 RTP/AVP 0\na=control:microphone\n"
SPEAKER = "m=audio 0 RTP/AVP 8\na=control:speaker\n"
SEND = "a=sendonly\n"
AAC = "m=audio 0 RTP/AVP 97\na=rtpmap:97 mpeg4-generic/16000\na=control:aac\na=sendonly\n"


def chosen(text):
    return [each.control for each in choose_back_channel(parse_sdp(text.encode()))]


@pytest.mark.parametrize(
    ("text", "controls"),
    [
        (VIDEO + MICROPHONE, []),
        (VIDEO + MICROPHONE + SPEAKER + SEND, ["speaker"]),
        (AAC + "a=fmtp:97 mode=AAC-hbr;config=1408\n" + SPEAKER + SEND, ["speaker"]),
        (AAC + "a=fmtp:97 Mode=aac-hbr; Config=1408\n", ["aac"]),
        (AAC + "a=fmtp:97 mode=AAC-hbr;config=2B11\n", []),
        (SPEAKER + SEND + "a=rtpmap:8 PCMA/999999999\n", []),
        (SPEAKER + SEND + "a=rtpmap:8 PCMA/8000/200\n", []),
    ],
)
def test_only_a_speaker_in_a_known_format_is_chosen(text, controls):
    assert chosen(text) == controls


def test_quirk_11_microphone_marked_as_back_channel_is_no_speaker():
    assert chosen(VIDEO + SEND + MICROPHONE + SEND) == []
    assert chosen(VIDEO + SEND + MICROPHONE + SEND + SPEAKER + SEND) == ["speaker"]


@given(st.lists(st.binary(min_size=1, max_size=320), max_size=5), st.integers(0, 3))
def test_packets_carry_the_sound_while_their_numbers_wrap(sounds, before_wrap):
    sequence, timestamp = 0xFFFF - before_wrap, 0xFFFFFFFF - 160 * before_wrap
    packetiser = BackChannelPacketiser("pcmu", 0, 4, ssrc=7, sequence=sequence, timestamp=timestamp)
    data = b"".join(packetiser.pack(each, 160) for each in sounds)
    packets = [parse_rtp(each.packet) for each in Demultiplexer(frozenset({4})).feed(data)]
    assert packets == [
        (0, n == 0, (sequence + n) % 2**16, (timestamp + 160 * n) % 2**32, 7, sound)
        for n, sound in enumerate(sounds)
    ]

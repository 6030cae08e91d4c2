"""Which packets on a track's channel are the track's."""

from kilocam.media.rtsp import TrackPacketFilter
from kilocam.media.rtsp.depacketize_h264 import is_key_start

SLICE = b"\x41\x9a\x02"


def take(own: TrackPacketFilter, ssrc: int, timestamp: int) -> bool:
    return own.belongs(96, 7, timestamp, ssrc, SLICE, expected=-1, newest=0)


def test_source_of_an_earlier_session_is_not_followed() -> None:
    own = TrackPacketFilter(96, 90_000, is_key_start)
    own.distrust(5)
    assert not take(own, 5, 1_000_000_000)
    assert take(own, 6, 2_000_000_000)
    assert own.ssrc == 6


def test_only_source_for_a_second_is_followed() -> None:
    own = TrackPacketFilter(96, 90_000, is_key_start)
    own.distrust(5)
    taken = [take(own, 5, 1_000_000_000 + n * 9000) for n in range(13)]
    assert taken == [False] * 11 + [True] * 2

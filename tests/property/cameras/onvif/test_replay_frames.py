"""Frames of a replay keep their bytes and times, and stay between the seams."""

from itertools import accumulate, pairwise

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.fakes.pieces import START_US, session
from tests.fakes.replay_packets import KEY_FRAME, OTHER_FRAME, VIDEO, replay_packet

from kilocam.cameras.onvif.card.anchors import Seam
from kilocam.cameras.onvif.card.errors import ReplayFailed
from kilocam.cameras.onvif.card.frames import ReplayFrameReader
from kilocam.cameras.onvif.card.pieces import LatePieceBuilder

S = 1_000_000
MESSAGE = b"RTSP/1.0 200 OK\r\nCSeq: 9\r\n\r\n"


@settings(max_examples=60, deadline=None)
@given(
    start_us=st.integers(0, 4_000_000_000 * S),  # from 1970 to beyond the NTP era's end in 2036
    pictures=st.lists(st.tuples(st.integers(1, 3), st.booleans(), st.booleans()), max_size=8),
    cuts=st.lists(st.integers(0, 600), max_size=6),
)
def test_frames_do_not_depend_on_the_reads(start_us, pictures, cuts):
    sent, wire = [], b""
    for number, (packets, has_time, follows_message) in enumerate(pictures):
        card_us, timestamp = start_us + number * 40_000, -7200 + number * 3600
        told_us = card_us if has_time or not number else None
        payload = b"".join(
            replay_packet(
                number, timestamp, None if n else told_us, OTHER_FRAME, marker=n == packets - 1
            )
            for n in range(packets)
        )
        sent.append((card_us, payload))
        wire += MESSAGE * follows_message + payload
    reader = ReplayFrameReader([VIDEO])
    frames = [f for a, b in pairwise([0, *sorted(cuts), None]) for f in reader.feed(wire[a:b])]
    assert [(each.card_us, each.payload) for each in frames + reader.finish()] == sent
    assert len(reader.messages) == sum(each[2] for each in pictures)


def test_live_stream_in_place_of_a_replay_is_refused():
    with pytest.raises(ReplayFailed, match="0xABAC"):
        ReplayFrameReader([VIDEO]).feed(replay_packet(1, 1, None, KEY_FRAME))


STEPS = st.tuples(
    st.integers(-3 * S, 3 * S) | st.just(0), st.integers(-900_000, 900_000) | st.just(80_000)
)


@settings(max_examples=60, deadline=None)
@given(steps=st.lists(STEPS, max_size=40), keys=st.integers(1, 5))
def test_no_timestamp_moves_footage_beyond_the_seams(steps, keys):
    times = zip(*(accumulate(each) for each in zip((0, 0), *steps, strict=True)), strict=True)
    wire = b"".join(
        replay_packet(n, ticks, START_US + 60 * S + us, OTHER_FRAME if n % keys else KEY_FRAME)
        for n, (us, ticks) in enumerate(times)
    )
    seams = Seam.by_clock(START_US, 60 * S), Seam.by_clock(START_US + 5 * S, 60 * S)
    reader, builder = ReplayFrameReader([VIDEO]), LatePieceBuilder(session(), *seams)
    pieces = [made for each in reader.feed(wire) + reader.finish() for made in builder.add(each)]
    pieces += builder.finish()
    assert pieces[0].key_us == START_US
    for made in pieces:
        assert START_US <= made.wall_us <= made.wall_us + made.duration_us <= START_US + 5 * S
        assert not made.key_us or START_US <= made.key_us < START_US + 5 * S

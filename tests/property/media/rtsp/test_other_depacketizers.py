"""MPEG-4 part 2 and G.723.1 come back from packets, and loss is never unnoticed."""

from itertools import accumulate, pairwise

from hypothesis import given, settings
from hypothesis import strategies as st

from kilocam.media.bitstream.bit_reader import BitWriter
from kilocam.media.rtsp.depacketize import G723Depacketizer
from kilocam.media.rtsp.depacketize_mpeg4 import Mpeg4Depacketizer
from kilocam.media.rtsp.packetize import packetize_bytes

CONFIG = bytes.fromhex("000001b001000001b58913000001000000012000c48d8800550a040c1443")
PICTURES = st.lists(
    st.builds(
        lambda key, size: (CONFIG + b"\0\0\1\xb6\x10" if key else b"\0\0\1\xb6\x50") + b"U" * size,
        st.booleans(),
        st.integers(1, 200),
    ),
    min_size=1,
    max_size=6,
)


@settings(max_examples=60)
@given(PICTURES, st.integers(40, 100), st.sets(st.integers(0, 30), max_size=3))
def test_mpeg4_pictures_are_intact_or_marked(sent: list[bytes], size: int, lost: set[int]) -> None:
    depacketizer, units, number, missing = Mpeg4Depacketizer(0), [], 0, 0
    for ts, picture in enumerate(sent):
        parts = packetize_bytes(picture, size)
        for at, part in enumerate(parts, 1):
            number += 1
            if number in lost:
                missing += 1
                continue
            units += depacketizer.push(part, ts, marker=at == len(parts), lost=missing)
            missing = 0
    units += depacketizer.flush()
    intact = [unit for unit in units if not unit.damaged]
    for unit in intact:
        assert unit.data == sent[unit.ts]
        assert unit.parameter_sets == ((CONFIG,) if unit.key else ())
        assert unit.key or not unit.ts or unit.ts - 1 in {each.ts for each in units}
    assert lost or len(intact) == len(sent)


def test_mpeg4_headers_in_a_packet_of_their_own_join_the_next_picture() -> None:
    depacketizer = Mpeg4Depacketizer(0)
    assert not depacketizer.push(CONFIG, 1, marker=True, lost=0)
    (unit,) = depacketizer.push(b"\0\0\1\xb6\x10", 2, marker=True, lost=0)
    assert (unit.ts, unit.key, unit.parameter_sets) == (2, True, (CONFIG,))


@given(st.integers(0, 9), st.lists(st.integers(1, 25), min_size=1, max_size=5))
def test_mpeg4_pictures_in_one_packet_get_their_own_times(first: int, steps: list[int]) -> None:
    times, payload = list(accumulate(steps, initial=first)), CONFIG
    for before, time in pairwise([first, *times]):
        bits, seconds = BitWriter(), time // 10 - before // 10  # CONFIG has ten ticks a second
        bits.u(2, 1)
        bits.u(seconds + 2, (1 << seconds) - 1 << 2 | 1)
        bits.u(6, time % 10 << 2 | 3)
        payload += b"\0\0\1\xb6" + bits.to_bytes() + b"U"
    units = Mpeg4Depacketizer(0).push(payload, 5, marker=True, lost=0)
    assert [unit.ts for unit in units] == [5 + 9000 * (time - first) for time in times]
    assert b"".join(unit.data for unit in units) == payload


def test_quirk_33_g723_has_frames_of_four_bytes() -> None:
    frames = [b"\x00" * 24, b"\x02" * 4, b"\x01" * 20, b"\x02" * 4]
    units = G723Depacketizer(0).push(b"".join(frames), 0, marker=False, lost=0)
    assert [(u.data, u.ts, u.damaged) for u in units] == [
        (frame, 240 * n, False) for n, frame in enumerate(frames)
    ]

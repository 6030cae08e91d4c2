"""Wherever a gap begins and ends, each picture is read once after it was filled (P13)."""

import tempfile
from pathlib import Path

from hypothesis import example, given, settings
from hypothesis import strategies as st
from tests.fakes.late_footage import GOP, at, pictures_in, read_pictures, store_late, store_live
from tests.fakes.pieces import GATE

from kilocam.recording.log import Archive


@settings(max_examples=25, deadline=None)
@given(
    cut=st.integers(11, 50),
    lengths=st.tuples(st.integers(1, 40), st.integers(GOP, 25), st.integers(1, 30)),
    broken_after=st.integers(0, 30),
    asked=st.integers(0, 150),
)
@example(cut=11, lengths=(1, 10, 11), broken_after=0, asked=31)
def test_each_picture_is_read_once(cut, lengths, broken_after, asked):
    back, second_cut, second_back = cut + lengths[0], cut + sum(lengths[:2]), cut + sum(lengths)
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder)
        store_live(path, range(cut), range(back, second_cut), range(second_back, 170))
        number = 100
        for start, end in ((cut, back), (second_cut, second_back)):
            last_key = -(-end // GOP) * GOP
            for stop in (min(start + broken_after, last_key), last_key):
                number += 1
                store_late(path, range((start - 1) // GOP * GOP, stop), number, gap_start=start)
                start = stop  # noqa: PLW2901 - the next transfer continues here
        archive = Archive([path])
        assert read_pictures(archive) == list(range(170))
        assert archive.gaps(GATE, at(0), at(170)) == []
        part = pictures_in(archive.pieces(GATE, at(asked), at(asked + 7)))
        assert part == list(range(part[0], part[-1] + 1))
        assert part[0] <= asked // GOP * GOP
        assert part[-1] >= asked + 6

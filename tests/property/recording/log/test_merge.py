"""Footage of recorders that overlap is read once, and changes at key frames."""

from itertools import pairwise
from pathlib import Path

from hypothesis import example, given, settings
from hypothesis import strategies as st
from tests.fakes.pieces import GATE, START_US

from kilocam.core import CameraKey, Span, merge_spans
from kilocam.recording.log import Archive, CameraEntries, IndexEntry, PieceRef, SourceEntries
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.read.piece_parts import PiecePart

PIECE_US = 500_000
GOP_US = 2_000_000


def recording(epoch: int, start_us: int, pieces: int) -> CameraEntries:
    """One session; the camera sends a key frame every two seconds, whoever listens."""
    entries = []
    for number in range(pieces):
        wall_us = START_US + start_us + number * PIECE_US
        key_us = -(-wall_us // GOP_US) * GOP_US
        key_us = key_us if key_us < wall_us + PIECE_US else 0
        entries.append(
            IndexEntry(number, number, wall_us, PIECE_US, key_us, epoch, 1, 0, RecordKind.PIECE)
        )
    return CameraEntries(
        key=GATE, path=Path(), identity=("", epoch, "", 0), epoch=epoch, entries=entries
    )


class Listed:
    """A source with index entries only."""

    def __init__(self, *files: CameraEntries) -> None:
        self.files = files

    def entries(self, key: CameraKey, *_: int, outline: bool = False) -> SourceEntries:
        return SourceEntries(files=self.files)


def marks(*files: CameraEntries, from_us: int = 0, to_us: int = 10**9) -> list[PieceRef]:
    archive = Archive([], sources=[Listed(*files)])  # type: ignore[list-item]
    return archive.marks(GATE, START_US + from_us, START_US + to_us)


def time_of(entries: list[IndexEntry]) -> list[Span]:
    return merge_spans(Span(start_us=e.wall_us, end_us=e.end_us) for e in entries)


RECORDINGS = st.lists(
    st.tuples(st.integers(0, 300).map(lambda n: n * 100_000), st.integers(1, 40)),
    min_size=1,
    max_size=4,
).map(lambda runs: [recording(epoch, *run) for epoch, run in enumerate(runs, 1)])


@settings(max_examples=100)
@given(RECORDINGS)
@example([recording(1, 7_700_000, 21), recording(2, 17_600_000, 1)])
def test_each_moment_is_read_once(files: list[CameraEntries]) -> None:
    merged = marks(*files, *files)
    stored = [entry for file in files for entry in file.entries]
    assert time_of([mark.entry for mark in merged]) == time_of(stored)
    assert len({mark[1:3] for mark in merged}) == len(merged)
    for before, after in pairwise(merged):
        assert before.moment <= after.moment
        assert before.entry.end_us - after.entry.wall_us < 2 * PIECE_US


@settings(max_examples=100)
@given(RECORDINGS, st.integers(0, 40_000_000), st.integers(1, 10_000_000))
@example([recording(1, 0, 17), recording(2, 6_100_000, 5)], 0, 7_600_001)
def test_a_range_has_the_pieces_of_the_whole(
    files: list[CameraEntries], from_us: int, length_us: int
) -> None:
    low, high = START_US + from_us, START_US + from_us + length_us
    whole = {
        mark[1:3]
        for mark in marks(*files)
        # Such a part begins with its key frame, later than its entry.
        if mark.entry.overlaps(low, high)
        and not (mark.part is PiecePart.FROM_KEY and mark.entry.key_us >= high)
    }
    part = marks(*files, from_us=from_us, to_us=from_us + length_us)
    # A piece at the very edge of a short range may be one that the whole leaves out.
    inner = {m[1:3] for m in part if low + PIECE_US <= m.entry.wall_us <= high - 2 * PIECE_US}
    assert inner <= whole <= {mark[1:3] for mark in part}


@settings(max_examples=50)
@given(st.integers(100, 170), st.booleans())
def test_a_camera_changes_its_recorder_at_a_key_frame(start: int, newer_first: bool) -> None:
    first, second = (2, 1) if newer_first else (1, 2)
    merged = marks(recording(first, 30_000, 40), recording(second, start * 100_000, 40))
    [(before, after)] = [(a, b) for a, b in pairwise(merged) if a.epoch != b.epoch]
    assert (before.epoch, after.epoch) == (first, second)
    assert before.entry.wall_us < after.entry.key_us <= before.entry.end_us

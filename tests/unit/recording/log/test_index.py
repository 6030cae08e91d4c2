import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.fakes.pieces import GATE, START_US, YARD

from kilocam.core import CameraKey
from kilocam.recording.log.errors import FormatError
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.index import (
    ROW_HAS_NO_GAP,
    IndexBuilder,
    IndexEntry,
    IndexHead,
    footer_of,
    unpack_entries,
)

STORED = (RecordKind.PIECE, RecordKind.SESSION, RecordKind.GAP)


def entry(at: int, number: int, kind: RecordKind = RecordKind.PIECE) -> IndexEntry:
    return IndexEntry(number * 100, number, START_US + at, 500_000, 0, 1, 100, 0, kind)


def stored(index: IndexBuilder, key: CameraKey) -> tuple[int, list[IndexEntry]]:
    payload = index.index_payload()
    directory = IndexHead(payload)
    row = directory.row(key)
    assert row is not None
    start = directory.entries_at + row.first_entry * IndexHead.ENTRY_LENGTH
    data = payload[start : start + row.entries * IndexHead.ENTRY_LENGTH]
    return row.flags, unpack_entries(data)


def test_camera_is_found_among_many() -> None:
    index = IndexBuilder()
    keys = [CameraKey("default", f"cam{number}") for number in range(300)]
    for number in range(900):
        index.add(keys[number % 300], entry(number * 500_000, number + 1))
    for number, key in enumerate(keys):
        _, entries = stored(index, key)
        assert [found.sequence for found in entries] == [number + 1, number + 301, number + 601]
    assert IndexHead(index.index_payload()).row(CameraKey("default", "nobody")) is None
    assert {key for key, _ in IndexHead(index.index_payload()).rows()} == set(keys)


def test_row_flag_shows_holes() -> None:
    index = IndexBuilder()
    for number in range(4):
        index.add(GATE, entry(number * 500_000, number + 1))
        index.add(YARD, entry(number * 3_000_000, number + 1))
    assert stored(index, GATE)[0] & ROW_HAS_NO_GAP
    assert not stored(index, YARD)[0] & ROW_HAS_NO_GAP


def test_session_start_does_not_extend_the_file_range() -> None:
    index = IndexBuilder()
    index.add(GATE, entry(-86_400_000_000, 1, RecordKind.SESSION))
    index.add(GATE, entry(0, 2))
    assert (index.first_us, index.last_us) == (START_US, START_US + 500_000)


def test_footer_survives_packing() -> None:
    index = IndexBuilder()
    index.add(GATE, entry(0, 7))
    index.hash_headers([b"header"])
    footer = footer_of(index.footer_payload(100, b"index header", 50, 9, 1))
    assert (footer.index_offset, footer.index_length, footer.records) == (100, 50, 2)
    assert (footer.first_sequence, footer.last_sequence, footer.flags) == (7, 7, 1)
    with pytest.raises(FormatError):
        footer_of(b"short")


def test_incomplete_index_is_refused() -> None:
    index = IndexBuilder()
    index.add(GATE, entry(0, 1))
    with pytest.raises(FormatError):
        IndexHead(index.index_payload()[:40])


@given(
    st.lists(
        st.tuples(st.integers(0, 20), st.integers(0, 5), st.sampled_from(STORED)), max_size=30
    ),
    st.integers(0, 20),
    st.integers(0, 20),
)
def test_entries_between_returns_overlapping_entries(
    spans: list[tuple[int, int, RecordKind]], from_us: int, to_us: int
) -> None:
    index = IndexBuilder()
    for number, (wall_us, duration_us, kind) in enumerate(spans):
        index.add(GATE, IndexEntry(number, number, wall_us, duration_us, 0, 1, 100, 0, kind))
    wanted = [entry for entry in index.entries(GATE) if entry.overlaps(from_us, to_us)]
    assert index.entries_between(GATE, from_us, to_us) == wanted
    assert index.entries_between(YARD, from_us, to_us) == []

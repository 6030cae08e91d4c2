"""What a machine sends is what the other one reads."""

from pathlib import Path

from hypothesis import given, settings
from hypothesis import strategies as st
from tests.fakes.pieces import GATE, YARD

from kilocam.recording.footage_server.network import frames
from kilocam.recording.footage_server.network.footage_map import FootageMap, HeldFootage
from kilocam.recording.footage_server.protocol import decode_line
from kilocam.recording.log import IndexEntry

TIME = st.integers(0, 2**62)
ENTRY = st.builds(IndexEntry, *[TIME] * 6, *[st.integers(0, 255)] * 3)
FILE = st.builds(
    frames.ListedFile,
    path=st.text().map(Path),
    epoch=TIME,
    entries=st.lists(ENTRY, max_size=3),
    records=st.dictionaries(TIME, st.binary(), max_size=2),
)
HELD = st.builds(
    HeldFootage,
    first_us=TIME,
    last_us=st.none() | TIME,
    spans=st.lists(st.tuples(TIME, st.none() | TIME), max_size=3).map(tuple),
)


@settings(max_examples=40)
@given(st.lists(FILE, max_size=3), TIME)
def test_files_arrive_unchanged(files: list[frames.ListedFile], now_us: int) -> None:
    sent = frames.files_to_frame(files, now_us).encode()
    prefix, rest = sent[: frames.PREFIX.size], sent[frames.PREFIX.size :]
    head, _ = frames.frame_lengths(prefix, frames.MAX_ANSWER_BYTES)
    assert frames.files_of(frames.Frame(decode_line(rest[:head]), rest[head:])) == (files, now_us)


@settings(max_examples=40)
@given(st.dictionaries(st.sampled_from([GATE, YARD]), HELD), TIME)
def test_maps_arrive_unchanged(cameras: dict, as_of_us: int) -> None:
    sent = FootageMap.of(cameras, as_of_us)
    assert FootageMap.decode(sent.encoded, as_of_us) == sent

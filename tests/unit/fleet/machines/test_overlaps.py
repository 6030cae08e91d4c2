"""Two machines give one picture different times; no picture may get lost between them."""

from pathlib import Path

import pytest
from tests.fakes.pieces import GATE, START_US

from kilocam.recording.log import CameraEntries, IndexEntry
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.read.merge import merge_epochs, pieces_by_epoch

FRAME_US = 200_000


def recording(epoch: int, pictures: range, late_us: int) -> CameraEntries:
    """A piece for each picture, with its number as the sequence; each tenth is a key frame."""
    entries = []
    for n in pictures:
        at_us = START_US + n * FRAME_US + late_us
        key_us = 0 if n % 10 else at_us
        entries.append(IndexEntry(n, n, at_us, FRAME_US, key_us, epoch, 1, 0, RecordKind.PIECE))
    identity = ("", epoch, "", 0)
    return CameraEntries(key=GATE, path=Path(), identity=identity, epoch=epoch, entries=entries)


@pytest.mark.parametrize(("old", "new"), [(1, 2), (2, 1)])
def test_last_pictures_of_a_late_recorder_are_read(old: int, new: int) -> None:
    files = [recording(old, range(55), 300_000), recording(new, range(43, 100), 0)]
    merged = merge_epochs(pieces_by_epoch(files, 0, 2 * START_US))
    assert [piece.sequence for piece in merged] == list(range(100))

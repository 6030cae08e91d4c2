"""An active file has the same bytes with the compiled module and without it."""

import tempfile
from pathlib import Path
from random import Random
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.fakes.pieces import GATE, START_US, YARD, piece, session

from kilocam.core import CameraKey, Gap, GapCause, Piece, PieceFlag
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.format import PackedSession
from kilocam.recording.log.index import seal_tail
from kilocam.recording.log.write import active_file
from kilocam.recording.log.write.write_buffer import (
    BufferedCamera,
    BufferedRecord,
    DraftRecord,
    PendingRecord,
)

pytestmark = pytest.mark.skipif(active_file.compiled_records() is None, reason="it is not built")

KEYS = (GATE, YARD, CameraKey("t" * 63, "c" * 63))
NUMBERS = ("duration_us", "media_ts", "key_offset", "key_us", "packets", "frames", "sampled")
EDGES = (-1, 0, 2**31 - 1, 2**31, -(2**31) - 1, 2**32 - 1, 2**32, 2**61 + 1, 2**64, None)


def random_value(key: CameraKey, number: int, random: Random) -> Piece | Gap:
    wall_us = START_US + random.randrange(4 * 10**6)
    if random.random() < 0.1:
        return Gap(start_us=wall_us, end_us=wall_us + 5, cause=GapCause.STALLED)
    made = piece(key, payload=random.randbytes(random.choice((0, 30, 3000))))._replace(
        session=number,
        wall_us=wall_us,
        flags=PieceFlag(random.randrange(16)) if random.random() < 0.9 else PieceFlag.STILL,
        complexity=random.random(),
        **{name: random.randrange(10**6) for name in NUMBERS},
    )
    if random.random() < 0.2:
        made = made._replace(**{random.choice(NUMBERS[1:]): random.choice(EDGES)})
    elif random.random() < 0.1:
        made = made._replace(
            **{random.choice(("wall_us", "duration_us")): random.choice(EDGES[:8])}
        )
    return made


def buffered(record: PendingRecord) -> BufferedRecord:
    """A draft, where `LogWriter.append` makes one."""
    compiled = active_file.compiled_records()
    if compiled is None or isinstance(record.value, Gap):
        return record
    draft = compiled.draft_piece(
        DraftRecord, record.camera, record.packed, record.sequence, record.value
    )
    assert draft is None or draft.value == record.value
    return draft or record


def written(seed: int) -> object:
    """The bytes of a file with random records, its index and footer, and the cameras' ends."""
    random = Random(seed)
    cameras = [BufferedCamera(key, 1, 1) for key in KEYS]
    with tempfile.TemporaryDirectory() as folder:
        name = FileName(created_us=START_US, recorder="r0", keep_s=60)
        file = active_file.ActiveFile(Disk(), Path(folder), name, 1)
        file.open({})
        for _ in range(3):
            records = []
            for camera in random.choices(cameras, k=random.randrange(15)):
                number = 1 + (random.random() < 0.1)
                packed = PackedSession(session(camera.key, number))
                value = random_value(camera.key, number, random)
                record = PendingRecord(camera, packed, random.randrange(2**51), value)
                records.append(buffered(record))
            file.append(records)
        file.close()
        tail = seal_tail(file.index, file.size, 1, START_US, 0)
        return file.path.read_bytes(), tail, [camera.stored_us for camera in cameras]


@settings(max_examples=60)
@given(seed=st.integers(0, 2**32))
def test_both_versions_write_the_same_file(seed: int) -> None:
    with (
        patch.object(active_file, "compiled_records", lambda: None),
        patch("kilocam.recording.log.index.compiled_records", lambda: None),
    ):
        reference = written(seed)
    assert written(seed) == reference


def test_usual_pieces_need_no_python_code(tmp_path: Path) -> None:
    name = FileName(created_us=START_US, recorder="r0", keep_s=60)
    file = active_file.ActiveFile(Disk(), tmp_path, name, 1)
    file.open({})
    record = PendingRecord(BufferedCamera(GATE, 1, 1), PackedSession(session(GATE)), 1, piece(GATE))
    with (
        patch.object(file, "_add", wraps=file._add) as add,
        patch.object(file.index, "add", wraps=file.index.add) as index,
    ):
        file.append([buffered(record)] * 3)
    file.close()
    assert (add.call_count, index.call_count, file.index.count(GATE)) == (0, 0, 5)

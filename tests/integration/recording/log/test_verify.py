"""`verify_files` finds changed, missing and re-ordered records and names their footage."""

from collections.abc import Callable
from pathlib import Path

import pytest
from tests.fakes.pieces import GATE, START_US, YARD, session, stretch
from tests.integration.recording.log.conftest import OpenLog

from kilocam.core import CameraKey
from kilocam.recording.log import Damage, FileOk, list_records, log_files, verify_files
from kilocam.recording.log.maintain.verify import RecordLine

S = 1_000_000


@pytest.fixture
def file(tmp_path: Path, open_log: OpenLog) -> Path:
    """A sealed file of two cameras with ten pieces each."""
    writer = open_log()
    for key in (GATE, YARD):
        writer.open_session(session(key, 1, writer.epoch))
        for made in stretch(key, pieces=10):
            writer.append(made)
    writer.close()
    return log_files([tmp_path / "log"])[0]


def pieces(file: Path, key: CameraKey = GATE) -> list[RecordLine]:
    return [line for line in list_records(file) if line.kind == "piece" and line.header.key == key]


def flip(file: Path, at: int) -> None:
    data = bytearray(file.read_bytes())
    data[at] ^= 0x10
    file.write_bytes(data)


def damages(file: Path) -> list[Damage]:
    return [found for found in verify_files([file]) if isinstance(found, Damage)]


def test_verify_reports_an_intact_file(file: Path) -> None:
    size = file.stat().st_size
    assert list(verify_files([file])) == [
        FileOk(file=file, records=27, wanted=20, bytes=size, sealed=True)
    ]


def test_changed_payload_is_reported_with_camera_and_time(file: Path) -> None:
    line = pieces(file)[3]
    flip(file, line.offset + line.header.header_length + 10)
    [found] = damages(file)
    assert (found.file, found.offset, found.key) == (file, line.offset, GATE)
    assert (found.from_us, found.to_us) == (START_US + 3 * S // 2, START_US + 2 * S)
    assert "payload" in found.reason


def test_changed_header_is_reported_with_camera_and_time(file: Path) -> None:
    line = pieces(file, YARD)[5]
    flip(file, line.offset + 41)
    [found] = damages(file)
    assert (found.key, found.from_us) == (YARD, START_US + 5 * S // 2)
    assert "header" in found.reason


@pytest.mark.parametrize("kind", ["file", "session", "index", "footer"])
def test_changed_byte_in_other_records_is_found(file: Path, kind: str) -> None:
    line = next(line for line in list_records(file) if line.kind == kind)
    flip(file, line.offset + line.length - 5)
    assert damages(file)


def test_change_of_any_byte_is_found(file: Path) -> None:
    whole = file.read_bytes()
    for at in range(0, len(whole), 37):
        flip(file, at)
        assert damages(file), at
        file.write_bytes(whole)


def rewritten(change: Callable[[list[bytes]], list[bytes]], file: Path) -> None:
    lines = list(list_records(file))
    data = file.read_bytes()
    records = [data[line.offset : line.offset + line.length] for line in lines]
    file.write_bytes(b"".join(change(records)))


def test_removed_record_is_found(file: Path) -> None:
    rewritten(lambda records: records[:6] + records[7:], file)
    assert damages(file)


def test_reordered_records_are_found(file: Path) -> None:
    rewritten(lambda r: [*r[:5], r[6], r[5], *r[7:]], file)
    assert any("out of order" in found.reason for found in damages(file))


def test_added_record_is_found(file: Path) -> None:
    rewritten(lambda r: [*r[:5], r[5], *r[5:]], file)
    assert any("headers" in found.reason for found in damages(file))


def test_truncated_file_is_found(file: Path) -> None:
    data = file.read_bytes()
    file.write_bytes(data[: len(data) // 2])
    assert damages(file)


def test_renamed_file_is_found(file: Path) -> None:
    parts = file.name.split("_")
    parts[3] = str(int(parts[3]) + 1)
    other = file.rename(file.with_name("_".join(parts)))
    [found] = damages(other)
    assert "name" in found.reason


def test_only_matching_footage_is_read(file: Path) -> None:
    line = pieces(file)[3]
    flip(file, line.offset + line.header.header_length + 10)
    assert not isinstance(next(verify_files([file], YARD)), Damage)
    assert not isinstance(next(verify_files([file], GATE, START_US, START_US + S)), Damage)
    assert isinstance(next(verify_files([file], GATE, START_US, START_US + 2 * S)), Damage)
    assert list(verify_files([file], GATE, START_US + 99 * S)) == []


def test_unreadable_file_is_reported_as_damage(tmp_path: Path) -> None:
    gone = tmp_path / "gone.kcw"
    [found] = damages(gone)
    assert (found.file, found.offset, found.key) == (gone, 0, None)
    assert "No such file" in found.reason


def test_incomplete_end_of_an_active_file_is_no_damage(tmp_path: Path, open_log: OpenLog) -> None:
    writer = open_log()
    writer.open_session(session(GATE, 1, writer.epoch))
    for made in stretch(pieces=3):
        writer.append(made)
    writer.flush()
    file = log_files([tmp_path / "log"])[0]
    copy = tmp_path / file.name
    copy.write_bytes(file.read_bytes()[:-50])
    assert not damages(copy)
    flip(copy, 400)
    assert damages(copy)

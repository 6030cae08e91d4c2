"""Encrypted footage: unreadable on disk, the same when read, and maintained without keys."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from testlib.clock import FakeClock
from testlib.local_archive import open_local_archive
from tests.fakes.footage_keys import record_cipher
from tests.fakes.pieces import GATE, START_US, piece, session
from tests.integration.recording.log.conftest import OpenLog

from kilocam.cli.backup import make_backup, restore_backup
from kilocam.core import CameraKey, Gap, GapCause, Piece, PieceFlag
from kilocam.core.data_dir import DataDir
from kilocam.core.settings import Settings
from kilocam.fleet import KeyFolder
from kilocam.recording.log import (
    NO_KEYS,
    Archive,
    FileOk,
    FootageImporter,
    FootageLocked,
    LogOptions,
    LogPosition,
    LogWriter,
    RecordCipher,
    log_files,
    prepare_paths,
    replay,
    verify_files,
)
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.file_names import parse_name
from kilocam.recording.log.maintain.compaction import remove_cameras
from kilocam.run.installation.installation import Installation

DOOR = CameraKey("acme", "door")
ALL = (START_US, START_US + 60_000_000)
PRIVATE = (b"a face", b"rtsp://camera", b"10.0.0.7")


def pieces(key: CameraKey, start_us: int = START_US) -> list[Piece]:
    return [
        piece(key, wall_us=start_us + n * 500_000, keyed=n % 4 == 0, payload=b"a face %d" % n)
        for n in range(8)
    ]


def record(open_log: OpenLog, cipher: RecordCipher, *paths: Path, at_us=START_US) -> LogWriter:
    """Four seconds and a gap of two tenants."""
    options = LogOptions(reserve=0, gather_us=1000, cipher=cipher)
    writer = open_log(*paths, options=options, clock=FakeClock(at_us))
    for key in (GATE, DOOR):
        writer.open_session(session(key, epoch=writer.epoch, started_us=at_us))
        for each in pieces(key, at_us):
            writer.append(each)
        times = {"start_us": at_us + 4_000_000, "end_us": at_us + 9_000_000}
        writer.gap(*key, Gap(**times, cause=GapCause.NOT_CONNECTED, detail="10.0.0.7 refuses"))
    assert writer.flush(60)
    return writer


def read(archive: Archive, key: CameraKey) -> list[Piece]:
    return [each for _, each in archive.pieces(key, *ALL)]


def shown(folder: Path) -> set[bytes]:
    stored = b"".join(file.read_bytes() for file in folder.rglob("*") if file.is_file())
    return {text for text in PRIVATE if text in stored}


def is_intact(log: Path) -> bool:
    return {type(each) for each in verify_files(log_files([log]))} == {FileOk}


def test_footage_is_readable_with_its_key_only(tmp_path: Path, open_log: OpenLog) -> None:
    log = tmp_path / "log"
    writer = record(open_log, record_cipher(tmp_path))
    archive = Archive([log], cipher=record_cipher(tmp_path))
    assert read(archive, GATE) == pieces(GATE)  # from the open file
    writer.close()
    assert shown(tmp_path) == set()
    assert is_intact(log)
    assert read(archive, DOOR) == pieces(DOOR)
    assert [gap.detail for gap in archive.gaps(DOOR, *ALL)] == ["10.0.0.7 refuses"]
    start = LogPosition(recorder="r0", sequence=0)
    assert len(list(replay([log], start, record_cipher(tmp_path)))) == 4
    assert Archive([log]).spans(DOOR, *ALL) == archive.spans(DOOR, *ALL)
    with pytest.raises(FootageLocked, match="encrypted"):
        read(Archive([log]), DOOR)


def test_erasing_a_tenant_locks_its_footage_only(tmp_path: Path, open_log: OpenLog) -> None:
    record(open_log, record_cipher(tmp_path)).close()
    archive = Archive([tmp_path / "log"], cipher=record_cipher(tmp_path))
    assert read(archive, DOOR)
    KeyFolder(tmp_path / "footage-keys").erase("acme")
    with pytest.raises(FootageLocked, match="erased"):
        read(archive, DOOR)
    assert read(archive, GATE) == pieces(GATE)
    start = LogPosition(recorder="r0", sequence=0)
    windows = replay([tmp_path / "log"], start, record_cipher(tmp_path))
    assert {ref.tenant for ref, _ in windows} == {"default"}


def test_recovery_and_compaction_need_no_key(tmp_path: Path, open_log: OpenLog) -> None:
    record(open_log, record_cipher(tmp_path))
    crashed = Path(shutil.copytree(tmp_path / "log", tmp_path / "crashed"))
    open_log(crashed).close()
    [file] = log_files([crashed])
    name = parse_name(file.name)
    assert name is not None
    remove_cameras(crashed, name, [GATE], Disk(), FakeClock(START_US))
    assert is_intact(crashed)
    archive = Archive([crashed], cipher=record_cipher(tmp_path))
    assert (read(archive, GATE), read(archive, DOOR)) == ([], pieces(DOOR))


def test_plain_and_encrypted_footage_are_read_together(tmp_path: Path, open_log: OpenLog) -> None:
    later_us = START_US + 10_000_000
    record(open_log, NO_KEYS).close()
    assert shown(tmp_path) == set(PRIVATE)
    record(open_log, record_cipher(tmp_path), at_us=later_us).close()
    switched_off = Installation(DataDir(tmp_path), Settings(storage={"path": f"{tmp_path}/log"}))
    assert read(open_local_archive(switched_off), GATE) == pieces(GATE) + pieces(GATE, later_us)


def test_changed_byte_costs_one_piece(tmp_path: Path, open_log: OpenLog) -> None:
    record(open_log, record_cipher(tmp_path)).close()
    archive = Archive([tmp_path / "log"], cipher=record_cipher(tmp_path))
    entry = archive.marks(GATE, *ALL)[2].entry
    [file] = log_files([tmp_path / "log"])
    data = bytearray(file.read_bytes())
    data[entry.offset + entry.length - 20] ^= 1
    file.chmod(0o600)
    file.write_bytes(data)
    found = read(archive, GATE)
    assert found.pop(2).flags == PieceFlag.DAMAGED | PieceFlag.LOST
    assert found == pieces(GATE)[:2] + pieces(GATE)[3:]
    assert not is_intact(tmp_path / "log")


def test_upload_of_a_site_is_never_plain_on_disk(tmp_path: Path, open_log: OpenLog) -> None:
    record(open_log, record_cipher(tmp_path)).close()
    site = Archive([tmp_path / "log"], cipher=record_cipher(tmp_path))
    upload, central = b"".join(site.records(GATE, *ALL)), tmp_path / "central"
    cipher = record_cipher(central)
    prepare_paths([central / "log"])

    def send(importer: FootageImporter, start: int, end: int) -> int:
        return importer.add("north/one", start, upload[start:end], len(upload), lambda _: DOOR)

    before, after = (FootageImporter(central / "in", central / "log", 1, cipher) for _ in "12")
    assert send(before, 0, 1501) == 1501
    assert shown(tmp_path) == set()
    assert send(after, 1501, len(upload)) == 0  # the key of the first part ended with its process
    assert send(after, 0, 1501) == 1501
    assert send(after, 1003, len(upload)) == len(upload)
    assert shown(tmp_path) == set()
    assert read(Archive([central / "log"], cipher=cipher), DOOR) == pieces(DOOR)


def test_restored_backup_reads_older_and_newer_footage(tmp_path: Path, open_log: OpenLog) -> None:
    def installed(name: str) -> Installation:
        DataDir(tmp_path / name).open()
        settings = Settings(storage={"encrypt": True}, database={"url": "postgresql://db/x"})
        return Installation(DataDir(tmp_path / name), settings)

    here = installed("here")
    record(open_log, here.record_cipher, here.data.footage).close()
    backup = make_backup(here, tmp_path / "backup", config=None, footage=True, own_database=False)
    restore_backup(installed("there"), backup, replace=False)
    assert read(open_local_archive(installed("there")), DOOR) == pieces(DOOR)
    newer = here.footage_keys.writing_key("newer")
    restore_backup(here, backup, replace=True)
    assert installed("here").footage_keys.writing_key("newer") == newer


def test_kcw2mp4_names_the_remedy(tmp_path: Path, open_log: OpenLog) -> None:
    record(open_log, record_cipher(tmp_path)).close()
    script = Path(__file__).parents[4] / "tools" / "kcw2mp4.py"
    command = [sys.executable, script, *log_files([tmp_path / "log"])]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert "kilocam export" in done.stderr

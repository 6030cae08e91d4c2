"""Erasing on disks: crashes, damage, other writers, and files that come later."""

import errno
import os
import shutil
from contextlib import closing, suppress
from dataclasses import replace
from itertools import count
from pathlib import Path

import pytest
from testlib.marked_footage import packets_in, read_files
from tests.fakes.disk_erasures import ERASURE, FOOTAGE, erase, erasure, work_off
from tests.fakes.footage_keys import record_cipher
from tests.fakes.pieces import GATE, START_US, piece

from kilocam.cameras.onvif.card.missing_footage import note_gaps
from kilocam.cameras.types.card_fills import CardLedger
from kilocam.core import Gap, GapCause, Span
from kilocam.media.rtsp.frame_cutter import RtpFrameCutter
from kilocam.recording.log import Archive, list_names, list_records, log_files
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.erase.checked_files import CheckedFiles
from kilocam.recording.log.erase.disk_eraser import DiskEraser
from kilocam.recording.log.maintain.rewrite import locked_for_rewrite
from kilocam.recording.log.read.local_files import LocalFiles
from kilocam.recording.types.erasures import ErasureList, erased_gap

S = 1_000_000
ALL = START_US, START_US + 12 * S
LEFT = FOOTAGE.packets_after([ERASURE])


@pytest.fixture
def log(tmp_path: Path) -> Path:
    FOOTAGE.write(tmp_path / "log")
    return tmp_path / "log"


def test_readers_hide_the_time_before_files_change(log: Path, tmp_path: Path) -> None:
    erasures = ErasureList(tmp_path / "list")
    archive, served = Archive([log], erasures=erasures), LocalFiles([log], erasures=erasures)
    marks = archive.marks(GATE, ERASURE.start_us, ERASURE.end_us)
    ErasureList(tmp_path / "list").add([ERASURE])

    assert not list(archive.read(marks))
    assert served.read(GATE, marks[0].holding.path, [marks[0].entry]) == [None]
    for key in ERASURE.streams:
        assert not archive.marks(key, ERASURE.start_us, ERASURE.end_us)
        assert archive.gaps(key, *ALL) == [erased_gap(ERASURE.start_us, ERASURE.end_us)]
    erase(log, ERASURE)
    assert archive.gaps(GATE, *ALL) == [erased_gap(ERASURE.start_us, START_US + 8 * S)]


def test_files_keep_their_times_and_others_their_names(log: Path) -> None:
    before = list_names(log)
    erase(log, ERASURE)
    after = list_names(log)

    assert [(e.first_us, e.last_us) for e in after] == [(e.first_us, e.last_us) for e in before]
    assert after[-1] == before[-1]


class Crash(BaseException):
    pass


class CrashingDisk(Disk):
    def __init__(self, steps: int) -> None:
        self.steps = steps

    def _step(self) -> None:
        self.steps -= 1
        if self.steps < 0:
            raise Crash

    def rename(self, old: Path, new: Path) -> None:
        self._step()
        super().rename(old, new)

    def unlink(self, file: Path) -> None:
        self._step()
        super().unlink(file)


def test_crash_at_each_step_ends_alike(log: Path, tmp_path: Path) -> None:
    for steps in count():
        copy, disk = shutil.copytree(log, tmp_path / str(steps)), CrashingDisk(steps)
        with suppress(Crash):
            erase(copy, ERASURE, disk=disk)
        erase(copy, ERASURE)
        assert packets_in(read_files(copy)) == LEFT
        if disk.steps >= 0:
            break


@pytest.mark.parametrize("kind", ["file", "piece", "index", "footer"])
def test_damage_keeps_no_erased_bytes(log: Path, kind: str) -> None:
    file = log_files([log])[1]
    with file.open("r+b") as opened:
        opened.seek(next(each.offset for each in list_records(file) if each.kind == kind) + 20)
        opened.write(b"damage")
    os.utime(file, (0, 0))
    erase(log, ERASURE)

    assert packets_in(read_files(log)) == LEFT


def test_whole_pieces_go_without_the_key(tmp_path: Path) -> None:
    log, cipher = tmp_path / "log", record_cipher(tmp_path)
    FOOTAGE.write(log, cipher)
    erase(log, ERASURE)

    found = packets_in(read_files(log), cipher)
    assert (
        FOOTAGE.packets_after([erasure(2, 8)]) <= found <= FOOTAGE.packets_after([erasure(2.5, 6)])
    )


def test_sound_between_the_pictures_of_a_slow_camera_goes(tmp_path: Path) -> None:
    with closing(FOOTAGE.open_log(tmp_path)) as writer:
        writer.append(piece(session=START_US, keyed=True, duration_us=1000, payload=b"picture"))
        writer.append(piece(session=START_US, duration_us=0, payload=b"speech"))
        writer.append(piece(session=START_US, duration_us=10 * S, payload=b""))
    erase(tmp_path, ERASURE)

    stored = b"".join(read_files(tmp_path))
    assert (b"picture" in stored, b"speech" in stored) == (True, False)
    assert Archive([tmp_path]).gaps(GATE, *ALL) == [erased_gap(ERASURE.start_us, START_US + 10 * S)]


def test_reordered_picture_at_the_end_of_the_file_before_goes(tmp_path: Path) -> None:
    first, early = FOOTAGE.piece(GATE, 0), FOOTAGE.packet(GATE, 3 * 8)
    with closing(FOOTAGE.open_log(tmp_path)) as writer:
        writer.append(first._replace(payload=first.payload + early))
    erase(tmp_path, erasure(0.7, 2))

    assert packets_in(read_files(tmp_path)) == packets_in([first.payload])


def test_process_is_needed_only_for_new_erasures_and_files(log: Path, tmp_path: Path) -> None:
    backup, later_us = shutil.copytree(log, tmp_path / "backup"), START_US + 3600 * S
    checked = CheckedFiles(tmp_path, [log])
    assert checked.has_work([ERASURE], later_us)
    checked.save(work_off(DiskEraser([log], RtpFrameCutter()), ERASURE).checked)
    log_files([log])[0].unlink()

    assert not checked.has_work([ERASURE], later_us)
    assert checked.has_work([ERASURE, erasure(9, 10)], later_us)
    shutil.copy(log_files([backup])[1], log)
    assert checked.has_work([ERASURE], later_us)


def test_pictures_of_an_undeclared_payload_type_go(tmp_path: Path) -> None:
    packets = [FOOTAGE.packet(GATE, 3 * frame) for frame in range(5)]
    payload = b"".join(each[:5] + b"\x23" + each[6:] for each in packets)
    with closing(FOOTAGE.open_log(tmp_path)) as writer:
        writer.append(FOOTAGE.piece(GATE, 0)._replace(payload=payload))
    erase(tmp_path, erasure(0.1, 2))

    assert not packets_in(read_files(tmp_path))


def test_open_file_must_be_sealed(tmp_path: Path) -> None:
    footage, eraser = replace(FOOTAGE, file_pieces=999), DiskEraser([tmp_path], RtpFrameCutter())
    with closing(footage.open_log(tmp_path)) as writer:
        footage.append(writer)
        found = work_off(eraser, ERASURE)
        assert (found.needs_seal, found.done) == (True, set())

    assert work_off(eraser, ERASURE).done
    assert packets_in(read_files(tmp_path)) == LEFT


@pytest.mark.parametrize("temporary", ["", ".thinned", ".late/1"])
def test_file_of_another_writer_is_awaited(log: Path, temporary: str) -> None:
    file = log_files([log])[1]
    if temporary:
        (log / ".late").mkdir()
        file = shutil.copyfile(file, log / temporary)
    eraser = DiskEraser([log], RtpFrameCutter())
    with locked_for_rewrite(file):
        assert not work_off(eraser, ERASURE).done

    assert work_off(eraser, ERASURE).done
    assert packets_in(read_files(log)) == LEFT


def test_files_that_arrive_later_are_erased(log: Path, tmp_path: Path) -> None:
    (path := tmp_path / "empty").mkdir()
    eraser = DiskEraser([path], RtpFrameCutter())
    assert work_off(eraser, ERASURE).done
    for file in reversed(log_files([log])):
        shutil.move(file, path)
        work_off(eraser, ERASURE, confirmed=[ERASURE])

    assert packets_in(read_files(path)) == LEFT


def test_file_that_is_being_restored_loses_no_other_footage(log: Path) -> None:
    eraser, file = DiskEraser([log], RtpFrameCutter()), log_files([log])[1]
    data = file.read_bytes()
    with file.open("wb", buffering=0) as restored:
        restored.write(data[: len(data) // 2])
        assert not work_off(eraser, ERASURE).done
        restored.write(data[len(data) // 2 :])

    assert work_off(eraser, ERASURE).done
    assert packets_in(read_files(log)) == LEFT


def test_missing_disk_erases_when_it_returns(log: Path, tmp_path: Path) -> None:
    eraser = DiskEraser([tmp_path / "disk"], RtpFrameCutter())
    assert "storage path" in work_off(eraser, ERASURE).problems[ERASURE]
    log.rename(tmp_path / "disk")

    assert work_off(eraser, ERASURE).done
    assert packets_in(read_files(tmp_path)) == LEFT


def test_full_disk_is_a_problem_and_loses_nothing(log: Path) -> None:
    class FullDisk(Disk):
        def sync(self, fd: int) -> None:
            raise OSError(errno.ENOSPC, "No space left on device")

    found = work_off(DiskEraser([log], RtpFrameCutter(), disk=FullDisk()), ERASURE)

    assert not found.done
    assert "No space" in found.problems[ERASURE]
    assert packets_in(read_files(log)) == FOOTAGE.packets_after([])


@pytest.mark.parametrize("was_noted", [False, True])
def test_card_is_not_asked_for_the_time(tmp_path: Path, was_noted: bool) -> None:
    with closing(FOOTAGE.open_log(tmp_path)) as writer:
        writer.append(piece(session=START_US, duration_us=S))
        writer.gap(*GATE, Gap(start_us=START_US + S, end_us=ALL[1], cause=GapCause.REFUSED))
    archive = Archive([tmp_path], erasures=ErasureList(tmp_path / "list"))
    ledger = CardLedger(since_us=START_US, checked_us=START_US)
    within = Span(start_us=ALL[0], end_us=ALL[1])
    if was_noted:
        note_gaps(archive, GATE, ledger, within)
    archive.erasures.add([ERASURE])
    note_gaps(archive, GATE, ledger, within)

    wanted = [(START_US + S, ERASURE.start_us), (ERASURE.end_us, ALL[1])]
    assert [(fill.start_us, fill.end_us) for fill in ledger.fills] == wanted

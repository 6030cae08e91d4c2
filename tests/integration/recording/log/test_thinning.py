"""Thinning of files: when, how often, and what stays if something goes wrong."""

import os
import shutil
from collections import Counter
from collections.abc import Iterable
from pathlib import Path

import pytest
from testlib.clock import FakeClock
from testlib.event_times import FakeEventTimes
from tests.fakes.pieces import GATE, START_US, YARD, session, stretch

from kilocam.core import CameraKey, GapCause, PieceFlag, Span, Track
from kilocam.core.types.retention_rule import FootageParts, RetentionRule
from kilocam.recording.log import (
    NO_KEYS,
    Archive,
    EventTimes,
    FileOk,
    LogOptions,
    LogWriter,
    RecordCipher,
    RetentionPolicy,
    Thinner,
    list_names,
    list_records,
    log_files,
    origin_of,
    read_contents,
    verify_files,
)
from kilocam.recording.log.copy_marks import add_mark
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.maintain.retention import Retention

S = 1_000_000
DAY = 86_400 * S
RULE = RetentionRule(keep_us=DAY, events_us=3 * DAY, key_frames_us=5 * DAY, before_us=0, after_us=0)
POLICY = RetentionPolicy({GATE: RULE, YARD: RULE})
EVENT = EventTimes(events=[Span(start_us=START_US + 9 * S, end_us=START_US + 10_900_000)])
"""Needs the six pieces from 8 s to 11 s."""


class FirstBytes:
    """Takes the first ten bytes of a piece for its key frame."""

    def key_frame(self, track: Track, payloads: Iterable[bytes], timestamp: int) -> bytes:
        return next(iter(payloads))[:10]

    def whole_frames(self, track: Track, payload: bytes) -> bytes:
        return payload


class OneKey:
    def writing_key(self, tenant: str) -> tuple[int, bytes]:
        return 1, bytes(32)

    def find(self, tenant: str, key_id: int) -> bytes:
        return bytes(32)

    def why_missing(self, tenant: str, key_id: int) -> str:
        return ""


def store(path: Path, cipher: RecordCipher = NO_KEYS) -> Path:
    """One file with 20 s of two cameras."""
    options = LogOptions(keep_us=5 * DAY, reserve=0, cipher=cipher)
    writer = LogWriter([path], "r0", options, clock=FakeClock(START_US))
    writer.start()
    for key in (GATE, YARD):
        writer.open_session(session(key, epoch=writer.epoch))
        for piece in stretch(key, pieces=40):
            writer.append(piece)
    writer.close()
    return path


@pytest.fixture
def log(tmp_path: Path) -> Path:
    return store(tmp_path / "log")


def thin(log: Path, days: float, policy=POLICY, events=None, **options) -> list[Path]:
    """One pass of a new thinner, as after a restart."""
    events = events or FakeEventTimes({GATE: EVENT, YARD: EventTimes()})
    made = Thinner([log], FirstBytes(), events, **options).run_once(
        policy, START_US + round(days * DAY)
    )
    assert {type(found) for found in verify_files(log_files([log]))} == {FileOk}
    return made


def kinds(log: Path, key: CameraKey, cipher: RecordCipher = NO_KEYS) -> tuple[int, int]:
    """Complete pieces, and stills with a picture."""
    found = [p for _, p in Archive([log], cipher=cipher).pieces(key, START_US, START_US + DAY)]
    assert not any(piece.flags & PieceFlag.DAMAGED for piece in found)
    stills = [piece for piece in found if piece.flags & PieceFlag.STILL]
    return len(found) - len(stills), sum(bool(piece.payload) for piece in stills)


def test_file_is_rewritten_once_for_each_deadline(log: Path) -> None:
    origin = origin_of(log_files([log])[0])
    seen = [(len(thin(log, days)), kinds(log, GATE)) for days in (0.9, 1.1, 2, 3.1, 4)]

    assert seen == [(0, (40, 0)), (1, (6, 8)), (0, (6, 8)), (1, (0, 10)), (0, (0, 10))]
    (file,) = log_files([log])
    assert read_contents(file) == dict.fromkeys((GATE, YARD), FootageParts.KEY_FRAMES)
    assert origin_of(file) == origin
    assert not Archive([log]).gaps(GATE, START_US, START_US + 20 * S)


def test_events_may_outlive_key_frames(log: Path) -> None:
    rule = RetentionRule(
        keep_us=DAY, events_us=5 * DAY, key_frames_us=3 * DAY, before_us=0, after_us=0
    )
    policy = RetentionPolicy({GATE: rule, YARD: rule})
    thin(log, 1.1, policy)
    thin(log, 3.1, policy, FakeEventTimes())  # the file knows its events by now

    assert (kinds(log, GATE), kinds(log, YARD)) == ((6, 0), (0, 0))
    gaps = Archive([log]).gaps(GATE, START_US, START_US + 20 * S)
    assert [gap.cause for gap in gaps] == [GapCause.EXPIRED] * 2


def test_camera_stays_complete_while_its_events_are_unknown(log: Path) -> None:
    events = FakeEventTimes({YARD: EventTimes()})
    thinner = Thinner([log], FirstBytes(), events)
    for minute in range(600):
        thinner.run_once(POLICY, START_US + DAY + minute * 60 * S)
    assert (kinds(log, GATE), kinds(log, YARD)) == ((40, 0), (0, 10))
    assert (thinner.counts.rewritten, thinner.waiting_files) == (1, 1)
    assert events.calls < 40

    events.cameras[GATE] = EVENT
    thinner.run_once(POLICY, START_US + 2 * DAY)
    assert (kinds(log, GATE), thinner.waiting_files) == ((6, 8), 0)


def test_footage_that_was_not_analysed_stays(log: Path) -> None:
    analysed = EventTimes(analysed=[Span(start_us=START_US, end_us=START_US + 16 * S)])
    thin(log, 1.1, events=FakeEventTimes({GATE: analysed}))
    assert kinds(log, GATE) == (8, 8)


def test_changed_rule_deletes_nothing_that_it_promises_in_part(log: Path) -> None:
    thin(log, 3.1)
    only_events = RetentionRule(keep_us=DAY, events_us=9 * DAY)
    assert not thin(log, 6, RetentionPolicy({GATE: only_events, YARD: only_events}))
    assert kinds(log, GATE) == (0, 10)


def test_crash_before_the_old_file_is_deleted_leaves_one_file(log: Path, tmp_path: Path) -> None:
    (old,) = log_files([log])
    shutil.copy(old, tmp_path)
    (new,) = thin(log, 1.1)
    shutil.copy(tmp_path / old.name, log)
    thin(log, 1.1)
    assert log_files([log]) == [new]


def test_full_disk_leaves_the_file_and_is_reported(log: Path) -> None:
    class FullDisk(Disk):
        def write(self, fd, buffers, offset):
            raise OSError(28, os.strerror(28))

    before = sorted(log.iterdir())
    thinner = Thinner([log], FirstBytes(), FakeEventTimes({GATE: EVENT}), disk=FullDisk())
    assert not thinner.run_once(POLICY, START_US + 2 * DAY)
    assert "No space" in thinner.problem
    assert sorted(log.iterdir()) == before


def test_damage_in_a_kept_piece_is_not_hidden(log: Path) -> None:
    (file,) = log_files([log])
    (line,) = [
        each
        for each in list_records(file)
        if each.header.key == GATE and each.header.key_us == START_US + 8 * S
    ]
    stored = bytearray(file.read_bytes())
    stored[line.offset + line.length - 1] ^= 1
    file.write_bytes(stored)
    assert Thinner([log], FirstBytes(), FakeEventTimes({GATE: EVENT})).run_once(
        POLICY, START_US + 2 * DAY
    )
    (damage,) = verify_files(log_files([log]))
    assert damage.key == GATE


def test_encrypted_footage_stays_encrypted_and_needs_its_key(tmp_path: Path) -> None:
    cipher = RecordCipher(OneKey(), encrypts=True)
    log = store(tmp_path, cipher)
    assert not thin(log, 1.1)

    (file,) = thin(log, 1.1, cipher=RecordCipher(OneKey(), encrypts=False))
    assert all(line.header.key_id for line in list_records(file) if line.header.camera)
    assert kinds(log, GATE, cipher) == (6, 8)


def fill(log: Path, files: int) -> None:
    """Copies of the one file, under the names of later hours."""
    (name,), (file,) = list_names(log), log_files([log])
    for hour in range(1, files):
        later = hour * 3600 * S
        other = FileName(created_us=name.created_us + later, recorder="r0", keep_s=name.keep_s)
        os.link(file, log / str(other.after_sealing(name.first_us + later, name.last_us + later)))


def test_work_does_not_grow_with_the_number_of_files(tmp_path: Path, monkeypatch) -> None:
    def operations(files: int) -> Counter[str]:
        """Of the hours in which ten files are thinned, and of those in which ten are deleted."""
        log, counts = store(tmp_path / str(files)), Counter[str]()
        fill(log, files)
        rule = RetentionRule(keep_us=DAY, events_us=DAY + DAY // 2)
        policy, clock = RetentionPolicy({GATE: rule, YARD: rule}), FakeClock(START_US)
        events = FakeEventTimes({GATE: EVENT, YARD: EVENT})
        thinner = Thinner([log], FirstBytes(), events)
        deleter = Retention([log], LogOptions(reserve=0), Disk(), clock)
        deleter.set_retentions(dict.fromkeys((GATE, YARD), rule.longest_us))
        deleter.run_once()
        thinner.run_once(policy, clock.wall_us())
        clock.advance(DAY)

        def counted(name: str, call):
            def count(file, *args, **named):
                path = Path(f"/proc/self/fd/{file}").readlink() if type(file) is int else file
                counts[name] += str(log) in str(path)  # other threads have their own files
                return call(file, *args, **named)

            return count

        with monkeypatch.context() as patch:
            for name in ("listdir", "scandir", "stat", "open", "pread", "unlink", "rename"):
                patch.setattr(os, name, counted(name, getattr(os, name)))
            patch.setattr(Path, "open", counted("open", Path.open))
            for _ in range(10):
                clock.advance(3600 * S)
                counts["deleted"] += len(deleter.run_once())
                thinner.run_once(policy, clock.wall_us())
            clock.advance(DAY // 2)
            counts["deleted"] += len(deleter.run_once())
        deleter.release()
        return counts + Counter(rewritten=thinner.counts.rewritten, queries=events.calls)

    few, many = operations(30), operations(3000)
    assert few == many
    assert (few["rewritten"], few["queries"], few["deleted"]) == (10, 10, 10)
    assert few["listdir"] + few["scandir"] == 0


def test_files_wait_for_their_copy_until_the_disk_is_full(log: Path) -> None:
    class SmallDisk(Disk):
        files = 9

        def free(self, directory: Path) -> tuple[int, int]:
            return self.files - len(log_files([directory])), 9

    fill(log, 4)
    first, second, _, _ = log_files([log])
    disk, clock = SmallDisk(), FakeClock(START_US + 4 * 3600 * S)
    retention = Retention([log], LogOptions(max_size=1, reserve=1, has_store=True), disk, clock)
    assert retention.run_once() == []
    add_mark(log, second.name)
    assert retention.run_once() == [second]
    assert not retention.measure_usage().early.bytes

    disk.files, size = 3, first.stat().st_size
    assert retention.run_once() == [first]
    assert retention.measure_usage().early.bytes == size
    retention.release()

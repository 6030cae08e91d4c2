"""Which pieces of a file reach the log, and at which times."""

import random
from contextlib import closing
from itertools import islice, pairwise

import pytest
from testlib.footage import FootageSpec, store_footage

from kilocam.cameras.importing.batch import ImportBatch
from kilocam.cameras.importing.errors import NoRoomForImport
from kilocam.cameras.importing.free_space import ImportSpace
from kilocam.cameras.importing.messages import ImportReport, UploadedFile
from kilocam.cameras.importing.stored_times import StoredTimes
from kilocam.core import CameraKey, CameraSession, Gap, GapCause, Piece, PieceFlag, now_us
from kilocam.recording.log import Archive, Damage, LateFootageWriter, SourceEntries, verify_files
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.file_names import list_names, log_files, prepare_path
from kilocam.recording.log.late_writer import IMPORT_FILES
from kilocam.recording.log.read.file_listing import MAX_UNWATCHED_FILES
from kilocam.recording.log.write.recovery import RecoveryResult, recover
from kilocam.recording.types.late_footage import IMPORT_EPOCH

KEY, S, T0 = CameraKey("default", "gate"), 1_000_000, 1_600_000_000_000_000
STEP = S // 5


def video(start_s, length_s, tag="a"):
    """A piece every 0.2 s, and a key frame every 2 s."""
    start_us, count = T0 + start_s * S, round(length_s * 5)
    session = CameraSession(
        **KEY._asdict(),
        session=start_us,
        epoch=IMPORT_EPOCH,
        started_us=start_us,
        source="file",
        sdp=b"",
        tracks=(),
    )

    def piece(n):
        at_us, payload = start_us + n * STEP, f"{tag} {start_s} {n}".encode().ljust(200)
        key = (-1, 0, PieceFlag.NONE) if n % 10 else (0, at_us, PieceFlag.KEY)
        return Piece(*KEY, start_us, at_us, STEP, n, *key, 1, 1, 0.0, 0, payload)

    file = UploadedFile(id="", name="a.mp4", duration_us=count * STEP)
    return file, [(session, piece(n)) for n in range(count)]


def store(path, *videos, begun_us=0, max_size=1 << 40, sources=()):
    prepare_path(path)
    times = StoredTimes(Archive([path], sources=sources), KEY, begun_us or now_us())
    writer = LateFootageWriter([path], keep_us=3600 * S, kind=IMPORT_FILES)
    space = ImportSpace([path], lambda: max_size)
    with closing(ImportBatch(times, writer, space, ImportReport())) as batch:
        for each in videos:
            batch.add(*each)
    assert not [each for each in verify_files(log_files([path])) if isinstance(each, Damage)]
    return batch.report


def stored(path):
    return [piece for _, piece in Archive([path]).pieces(KEY, 0, 2 * T0)]


def payloads(*videos):
    return [piece.payload for _, pieces in videos for _, piece in pieces]


@pytest.mark.parametrize("seed", range(6))
def test_overlapping_neighbours_lose_nothing_in_any_order(tmp_path, seed):
    chance, videos, at = random.Random(seed), [], 0
    for _ in range(12):
        videos.append(video(at // 5, (count := chance.randint(45, 55)) / 5))
        at += count
    for first in chance.sample(range(0, 12, 2), 6):
        store(tmp_path, *videos[first : first + 2])
    found = stored(tmp_path)
    assert [each.payload for each in found] == payloads(*videos)
    assert all(a.wall_us + a.duration_us <= b.wall_us for a, b in pairwise(found))
    assert store(tmp_path, *videos).stored_us == store(tmp_path, videos[5]).stored_us == 0


def test_delays_do_not_add_up_and_files_share_a_log_file(tmp_path):
    videos = [video(10 * n, 10.4) for n in range(30)]
    report = store(tmp_path, *videos)
    assert [each.payload for each in stored(tmp_path)] == payloads(*videos)
    assert report.end_us <= T0 + 302 * S
    assert len(list_names(tmp_path)) == len(report.imported) == 1


@pytest.mark.parametrize("count", [1, 13, 40, 52])
def test_interrupted_import_ends_like_a_whole_one(tmp_path, count):
    videos, begun_us = [video(0, 10.4), video(10, 10.4), video(20, 1)], now_us()
    whole = store(tmp_path / "whole", *videos)
    store(tmp_path, videos[0], (videos[1][0], islice(videos[1][1], count)))
    assert store(tmp_path, *videos, begun_us=begun_us) == whole
    assert stored(tmp_path) == stored(tmp_path / "whole")


def test_other_file_of_the_same_time_continues_at_a_key_frame(tmp_path):
    short, long = video(0, 5), video(0, 10, "b")
    report = store(tmp_path, short, long)
    found = stored(tmp_path)
    assert [each.payload for each in found] == payloads(short) + payloads(long)[30:]
    assert found[0].session != found[-1].session
    assert report.existing_us == 6 * S


def test_live_footage_stays_and_its_gap_is_filled(tmp_path):
    for start_s in (10, 30):
        store_footage(tmp_path, FootageSpec(key=KEY, start_us=T0 + start_s * S, seconds=4))
    live = stored(tmp_path)
    report = store(tmp_path, video(0, 40))
    assert [each for each in stored(tmp_path) if not each.payload.startswith(b"a 0")] == live
    assert len(report.imported) == 3
    assert len(stored(tmp_path)) - len(live) == report.stored_us // STEP >= 27 * 5
    assert not Archive([tmp_path]).gaps(KEY, T0 + 17 * S, T0 + 29 * S)


class AwayMachine:
    def entries(self, *_, **__):
        return SourceEntries(away=[Gap(start_us=T0, end_us=T0 + 5 * S, cause=GapCause.AWAY)])

    def extent(self, _):
        return None


def test_time_that_is_away_stays_free(tmp_path):
    report = store(tmp_path, video(0, 10), sources=[AwayMachine()])
    assert stored(tmp_path)[0].wall_us == T0 + 6 * S
    assert "away" in report.notes[0]


def test_import_stops_before_the_size_limit(tmp_path):
    with pytest.raises(NoRoomForImport, match="max_size"):
        store(tmp_path, video(0, 3000), max_size=2_000_000)
    assert sum(each.stat().st_size for each in log_files([tmp_path])) < 2_000_000


def test_distant_files_get_their_own_log_files(tmp_path):
    store(tmp_path, video(0, 1), video(86_400, 1))
    assert [each.last_us - each.first_us for each in list_names(tmp_path)] == [S, S]


def test_recorder_starts_no_gap_at_the_end_of_an_import(tmp_path):
    store(tmp_path, video(0, 1))
    recover(tmp_path, "recorder-0", Disk(), now_us(), result := RecoveryResult())
    assert not result.last


def test_reader_of_recent_footage_finds_a_new_old_file(tmp_path):
    reader = Archive([tmp_path])
    for n in range(MAX_UNWATCHED_FILES + 5):
        (tmp_path / f"{T0 + n}_r0_60_1_2.kcw").touch()
        if n == MAX_UNWATCHED_FILES + 3:
            store(tmp_path / "new", video(0, 1))
            [file] = log_files([tmp_path / "new"])
            file.rename(tmp_path / file.name)
        if n >= MAX_UNWATCHED_FILES:
            reader.marks(KEY, now_us(), now_us() + S)
    assert len(reader.marks(KEY, T0, T0 + S)) == 5

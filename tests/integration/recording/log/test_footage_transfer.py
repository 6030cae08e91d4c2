"""Footage transferred to another log is the same there, under another camera name."""

import errno
import shutil
from pathlib import Path

import pytest
from testlib.footage import GATE, FootageSpec, Outage, store_footage
from tests.unit.recording.log.maintain.test_retention import SmallDisk

from kilocam.core import CameraKey, GapCause, SystemClock
from kilocam.recording.log import (
    Archive,
    FileOk,
    FootageImporter,
    FormatError,
    LogOptions,
    coverage_records,
    log_files,
    prepare_paths,
    verify_files,
)
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.file_names import parse_name
from kilocam.recording.log.maintain.footage_transfer import import_footage
from kilocam.recording.log.maintain.retention import Retention

HERE = CameraKey("acme", "north-gate")
DAY_US = 86_400_000_000


def _named(key: CameraKey) -> CameraKey:
    assert key == GATE
    return HERE


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> tuple[Archive, int]:
    """Half a minute of footage with a gap, and its start time."""
    path = tmp_path_factory.mktemp("site")
    [truth] = store_footage(path, FootageSpec(seconds=30, outages=(Outage(from_s=12, to_s=17),)))
    return Archive([path]), truth.spec.start_us


def _arrivals(folder: Path) -> FootageImporter:
    prepare_paths([folder / "log"])
    return FootageImporter(folder / "parts", folder / "log", 7 * DAY_US)


def _send(importer: FootageImporter, upload: bytes, name: str = "one", part: int = 5000) -> None:
    have = 0
    while have < len(upload):
        have = importer.add(f"north/{name}", have, upload[have : have + part], len(upload), _named)


def test_upload_in_parts_is_imported_unchanged(site: tuple[Archive, int], tmp_path: Path) -> None:
    archive, start_us = site
    span = (start_us + 4_000_000, start_us + 20_000_000)
    upload = b"".join(archive.records(GATE, *span))
    importer = _arrivals(tmp_path)
    # A part may arrive twice; a part that arrives too early changes nothing.
    assert importer.add("north/one", 0, upload[:100], len(upload), _named) == 100
    assert importer.add("north/one", 0, upload[:100], len(upload), _named) == 100
    assert importer.add("north/one", 500, upload[500:900], len(upload), _named) == 100
    # A sender that missed the answer sends the last part again.
    for _ in range(2):
        assert importer.add("north/one", 100, upload[100:], len(upload), _named) == len(upload)
    assert len(log_files([tmp_path / "log"])) == 1
    _send(importer, upload, "again")  # overlapping footage is returned once
    came = Archive([tmp_path / "log"])
    there = [piece for _, piece in archive.pieces(GATE, *span)]
    here = [piece for _, piece in came.pieces(HERE, *span)]
    assert [p._replace(tenant="", camera="") for p in here] == [
        p._replace(tenant="", camera="") for p in there
    ]
    assert all(isinstance(each, FileOk) for each in verify_files(log_files([tmp_path / "log"])))
    assert list((tmp_path / "parts" / "north").iterdir()) == []


def test_footage_at_a_site_is_a_gap_until_its_upload(
    site: tuple[Archive, int], tmp_path: Path
) -> None:
    archive, start_us = site
    whole = (start_us, start_us + 30_000_000)
    importer = _arrivals(tmp_path)
    _send(importer, b"".join(coverage_records(archive, [GATE], *whole)))
    came = Archive([tmp_path / "log"])
    spans, gaps = came.coverage(HERE, *whole)
    assert spans == []
    assert {gap.cause for gap in gaps} > {GapCause.AT_SITE}
    at_site = [(g.start_us, g.end_us) for g in gaps if g.cause is GapCause.AT_SITE]
    assert at_site == [(s.start_us, s.end_us) for s in archive.spans(GATE, *whole)]
    _send(importer, b"".join(coverage_records(archive, [GATE], *whole)), part=99)
    assert came.coverage(HERE, *whole) == (spans, gaps)
    assert len(log_files([tmp_path / "log"])) == 1  # sent again, it replaces the earlier report
    part = (start_us + 2_000_000, start_us + 6_000_000)
    _send(importer, b"".join(archive.records(GATE, *part)), "footage")
    [span] = came.coverage(HERE, *whole)[0]
    assert span.start_us <= part[0] < part[1] <= span.end_us + 500_000


def test_upload_restarts_after_its_parts_were_deleted(
    site: tuple[Archive, int], tmp_path: Path
) -> None:
    archive, start_us = site
    upload = b"".join(archive.records(GATE, start_us, start_us + 4_000_000))
    importer = _arrivals(tmp_path)
    assert importer.add("north/one", 0, upload[:900], len(upload), _named) == 900
    shutil.rmtree(tmp_path / "parts")
    assert importer.add("north/one", 900, upload[900:], len(upload), _named) == 0
    _send(importer, upload)
    assert len(log_files([tmp_path / "log"])) == 1


def test_changed_upload_is_deleted(site: tuple[Archive, int], tmp_path: Path) -> None:
    archive, start_us = site
    upload = bytearray(b"".join(archive.records(GATE, start_us, start_us + 4_000_000)))
    upload[len(upload) // 2] ^= 1
    importer = _arrivals(tmp_path)
    with pytest.raises(FormatError):
        _send(importer, bytes(upload))
    assert log_files([tmp_path / "log"]) == []
    assert [file.name for file in (tmp_path / "log").iterdir()] == ["log-version"]
    assert list((tmp_path / "parts" / "north").iterdir()) == []


def test_crash_during_an_import_leaves_no_file(site: tuple[Archive, int], tmp_path: Path) -> None:
    archive, start_us = site
    importer = _arrivals(tmp_path)
    log, upload = tmp_path / "log", b"".join(archive.records(GATE, start_us, start_us + 4_000_000))
    left: set[str] = set()

    def named(key: CameraKey) -> CameraKey:
        left.update(each.name for each in log.iterdir() if each.name != "log-version")
        return _named(key)

    importer.add("north/one", 0, upload, len(upload), named)
    for name in left:
        (log / name).write_bytes(b"as a death would leave it")
    _send(importer, upload, "two")
    assert sorted(log.iterdir()) == [*log_files([log]), log / "inventory", log / "log-version"]


def test_retention_of_imported_footage_begins_at_the_import(
    site: tuple[Archive, int], tmp_path: Path
) -> None:
    archive, start_us = site
    upload = tmp_path / "parcel"
    upload.write_bytes(b"".join(archive.records(GATE, start_us, start_us + 4_000_000)))
    old = import_footage(upload, tmp_path, _named, 3600, start_us + 9 * DAY_US)
    assert old is not None
    name = parse_name(old.name)
    assert name is not None
    assert name.last_us + name.keep_s * 1_000_000 >= start_us + 9 * DAY_US + 3600 * 1_000_000
    with pytest.raises(FormatError, match="clock"):
        import_footage(upload, tmp_path, _named, 3600, start_us - DAY_US)


def test_incomplete_uploads_are_limited_in_number_and_size(tmp_path: Path) -> None:
    importer = _arrivals(tmp_path)
    for n in range(20):
        assert importer.add(f"north/{n}", 0, b"begun", 1000, _named) == 5
    assert len(list((tmp_path / "parts" / "north").iterdir())) == 8
    with pytest.raises(OSError, match="room") as refused:
        importer.add("north/huge", 0, b"begun", 1 << 60, _named)
    assert refused.value.errno == errno.ENOSPC


def test_import_needs_the_disk_of_its_path(tmp_path: Path) -> None:
    (tmp_path / "log").mkdir()  # the disk is not mounted
    importer = FootageImporter(tmp_path / "parts", tmp_path / "log", 7 * DAY_US)
    with pytest.raises(OSError, match="mount") as refused:
        importer.add("north/one", 0, b"part", 100, _named)
    assert refused.value.errno == errno.ENODEV
    assert list((tmp_path / "log").iterdir()) == []


def test_footage_of_a_clock_in_the_wrong_time_zone_is_imported(
    site: tuple[Archive, int], tmp_path: Path
) -> None:
    archive, start_us = site
    upload = tmp_path / "upload"
    upload.write_bytes(b"".join(archive.records(GATE, start_us, start_us + 4_000_000)))
    assert import_footage(upload, tmp_path, _named, 3600, start_us - DAY_US * 14 // 24)


@pytest.mark.parametrize("limit", ["max_size", "disk"])
def test_site_that_sends_too_much_displaces_only_its_own_footage(
    site: tuple[Archive, int], tmp_path: Path, limit: str
) -> None:
    archive, start_us = site
    importer, log = _arrivals(tmp_path), tmp_path / "log"

    def send(name: str, from_s: int, to_s: int) -> Path:
        before = set(log_files([log]))
        span = start_us + from_s * 1_000_000, start_us + to_s * 1_000_000
        upload = b"".join(archive.records(GATE, *span))
        importer.add(name, 0, upload, len(upload), _named)
        [new] = set(log_files([log])) - before
        return new

    store_footage(log, FootageSpec(start_us=start_us - 60_000_000, seconds=20))
    _send(importer, b"".join(coverage_records(archive, [GATE], start_us, start_us + 1_000_000)))
    send("south/picture", 0, 1)
    surplus = [send(f"north/{n}", 20, 30) for n in range(3)]
    send("north/older", 0, 10)  # it was asked for last
    room = sum(file.stat().st_size for file in log_files([log]) if file not in surplus)
    options = LogOptions(reserve=0, **({"max_size": room} if limit == "max_size" else {}))
    disk = SmallDisk(room) if limit == "disk" else Disk()
    retention = Retention([log], options, disk, SystemClock())
    try:
        assert retention.run_once() == surplus
    finally:
        retention.release()


def test_footage_of_sites_keeps_a_small_share_of_a_full_log(
    site: tuple[Archive, int], tmp_path: Path
) -> None:
    archive, start_us = site
    importer, log = _arrivals(tmp_path), tmp_path / "log"
    store_footage(log, FootageSpec(start_us=start_us + 60_000_000, seconds=60))
    own = log_files([log])
    full = LogOptions(reserve=0, max_size=sum(file.stat().st_size for file in own))
    _send(importer, b"".join(archive.records(GATE, start_us, start_us + 1)))
    retention = Retention([log], full, Disk(), SystemClock())
    try:
        assert retention.run_once() == own[:1]
    finally:
        retention.release()

"""Footage that Kilocam did not delete is missed: single files, and whole folders."""

import errno
import os
import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner
from testlib.clock import FakeClock
from tests.fakes.pieces import START_US, stretch
from tests.integration.recording.log.test_disk_failures import S, eventually, opened, record, stored

from kilocam.cli.commands.footage import verify
from kilocam.core import format_time
from kilocam.recording.log import DiskIdentities, LogOptions, LogWriter, log_files
from kilocam.recording.log.disk import Disk
from kilocam.recording.log.folder_trial import try_folder
from kilocam.recording.log.inventory import INVENTORY_FOLDER, add_entry
from kilocam.recording.log.maintain.retention import Retention
from kilocam.recording.log.missing_footage import InventoryCheck, find_missing

OPTIONS = LogOptions(reserve=0, gather_us=1000, sync_us=20_000)


class Site:
    """A data directory with three files of footage, a minute apart."""

    def __init__(self, data: Path) -> None:
        self.data, self.path, self.clock = data, data / "footage", FakeClock(START_US)
        self.identities = DiskIdentities(data / "storage.json")
        for _ in range(3):
            writer = self.start()
            record(writer, stretch(start_us=self.clock.wall_us(), pieces=4))
            writer.close()
        self.files = log_files([self.path])

    def start(self) -> LogWriter:
        self.clock.advance(60 * S)
        writer = LogWriter([self.path], "r0", OPTIONS, clock=self.clock, marks=self.identities)
        writer.start()
        return opened(writer)

    def verify(self, *options: str):
        return CliRunner().invoke(verify, ["--data", str(self.data), *options])

    def missing(self):
        return find_missing([self.path], self.identities)


@pytest.fixture
def site(tmp_path: Path) -> Site:
    return Site(tmp_path)


def empty(path: Path) -> None:
    """As `rm path/*` does, which leaves folders."""
    for file in filter(Path.is_file, path.iterdir()):
        file.unlink()


LOSSES = {
    "deleted": lambda path: shutil.rmtree(path, ignore_errors=True),
    "renamed": lambda path: path.rename(path.with_name("old")),
    "emptied": empty,
}


@pytest.mark.parametrize("number", [0, 1, 2])
def test_verify_names_a_missing_file(site: Site, number: int) -> None:
    assert site.verify().exit_code == 0
    site.files[number].unlink()
    site.start().close()
    result = site.verify()
    assert result.exit_code == 1
    assert [each.name in result.output for each in site.files] == [n == number for n in range(3)]


def test_verify_of_another_time_misses_nothing(site: Site) -> None:
    site.files[2].unlink()
    assert site.verify("--to", format_time(START_US + 90 * S)).exit_code == 0
    assert "missing" in site.verify("--from", format_time(START_US + 170 * S)).output


def test_files_that_kilocam_deletes_are_not_missed(site: Site) -> None:
    Retention([site.path], LogOptions(reserve=0, max_size=1), Disk(), site.clock).run_once()
    assert not log_files([site.path])
    assert site.verify().exit_code == 0


def test_file_on_another_storage_path_is_not_missed(site: Site) -> None:
    (other := site.data / "other").mkdir()
    site.files[0].rename(other / site.files[0].name)
    assert not find_missing([site.path, other], site.identities)


def test_entry_that_a_crash_left_while_sealing_is_no_loss_later(site: Site) -> None:
    sealed = site.files[0]
    add_entry(sealed.with_name(sealed.name.rsplit("_", 2)[0] + ".kcw.open"))
    assert not InventoryCheck([site.path], site.identities).run()
    Disk().unlink(sealed)
    assert not site.missing()


def test_footage_without_an_inventory_is_entered(site: Site) -> None:
    shutil.rmtree(site.path / INVENTORY_FOLDER)
    check = InventoryCheck([site.path], site.identities)
    assert not check.run()
    site.files[1].unlink()
    [missing] = check.run()
    assert [str(name) for name in missing.files] == [site.files[1].name]
    check.forget(missing, lambda _: True)
    assert not check.run()


@pytest.mark.parametrize("loss", LOSSES)
def test_folder_that_vanished_between_runs_stays_missed(site: Site, loss: str) -> None:
    LOSSES[loss](site.path)
    assert site.verify().exit_code == 1
    for _ in range(2):
        writer = site.start()
        record(writer, stretch(start_us=site.clock.wall_us(), pieces=4))
        writer.close()
        [missing] = site.missing()
        assert missing.vanished_us
        assert str(site.path) in site.verify().output
    InventoryCheck([site.path], site.identities).forget(missing, lambda _: True)
    assert site.verify().exit_code == 0


@pytest.mark.parametrize("loss", LOSSES)
def test_recording_goes_on_after_its_folder_vanished(site: Site, loss: str) -> None:
    writer, made = site.start(), stretch(start_us=site.clock.wall_us(), pieces=8)
    try:
        record(writer, made[:4])
        assert writer.flush()
        LOSSES[loss](site.path)
        eventually(lambda: any(each.vanished_us for each in site.missing()))
        record(writer, made[4:])
        eventually(writer.flush)
    finally:
        writer.close()
    assert stored(site.path) == made[4:]
    assert site.missing()


def test_folder_that_is_made_anew_during_its_deletion_is_missed(site: Site) -> None:
    (site.path / "storage-id").unlink()
    site.start().close()
    shutil.rmtree(site.path / INVENTORY_FOLDER)
    for file in site.files:
        file.unlink()
    assert site.missing()


def test_folder_that_is_back_is_not_missed(site: Site) -> None:
    old = site.path.rename(site.data / "old")
    site.start().close()
    for file in filter(Path.is_file, old.iterdir()):
        file.replace(site.path / file.name)
    assert not site.missing()
    site.start().close()
    assert not site.missing()


def test_trial_finds_a_folder_that_cannot_rename_and_leaves_no_trace(tmp_path, monkeypatch) -> None:
    def refuse(*_: object) -> None:
        raise OSError(errno.EXDEV, os.strerror(errno.EXDEV))

    try_folder(tmp_path)
    monkeypatch.setattr(Path, "rename", refuse)
    with pytest.raises(OSError, match="cross-device"):
        try_folder(tmp_path)
    assert not list(tmp_path.iterdir())

"""`kilocam backup --keep`, the checks of a backup, and the erasures that a restore finds."""

import json
import shutil
from dataclasses import replace
from pathlib import Path
from uuid import UUID

import pytest
from click.testing import CliRunner
from testlib.postgres import open_directory
from tests.fakes.disk_erasures import ERASURE

from kilocam.cli.backup import making
from kilocam.cli.backup.series import list_series
from kilocam.cli.commands.backup import backup
from kilocam.cli.commands.restore import restore
from kilocam.core import KilocamError
from kilocam.core.settings import load_settings
from kilocam.recording.log import DiskIdentities, prepare_paths
from kilocam.recording.types.erasures import FootageMove, Removal
from kilocam.run.installation.backup_state import BackupStateFile
from kilocam.run.installation.erasure_mirror import ErasureMirror
from kilocam.run.installation.installation import Installation

REMOVAL = Removal(id="1", tenant="default", kind="person", subject="ann")
S = 1_000_000
NOT_FOUND = "no list of later erasures"


class Machine:
    """An installation whose database is elsewhere, and is left out."""

    def __init__(self, folder: Path, footage: Path | None = None, more: str = "") -> None:
        folder.mkdir()
        self.config = folder / "kilocam.toml"
        storage = f'[storage]\npath = "{footage}"\n' if footage else ""
        self.config.write_text(
            f'[database]\nurl = "postgresql://u:p@db.invalid/k"\n{storage}{more}'
        )
        self.home = Installation.load(folder / "data", load_settings(self.config))

    def start(self) -> Machine:
        self.home.data.open()
        assert self.home.keyring
        prepare_paths(self.home.footage, marks=DiskIdentities(self.home.data.storage_marks))
        return self

    def run(self, command, folder: Path, *options: str) -> str:
        place = "--data", str(self.home.data.root), "--config", str(self.config), "--no-database"
        done = CliRunner().invoke(command, [str(folder), *place, *options], catch_exceptions=False)
        assert done.exit_code == 0, done.output
        return done.output

    def erase(self, *erasures) -> None:
        self.home.erasures.add(erasures, [REMOVAL])
        ErasureMirror(self.home).refresh()


def numbers(place: Path) -> list[int]:
    return [each.number for each in list_series(place)]


def test_keep_deletes_only_its_own_old_backups(tmp_path):
    here, place = Machine(tmp_path / "here").start(), tmp_path / "nas"
    here.run(backup, place, "--keep", "2")
    list_series(place)[0].folder.rename(place / "kilocam-before-upgrade")
    here.run(backup, place, "--keep", "2", "--footage")
    Machine(tmp_path / "other").start().run(backup, place, "--keep", "2")
    here.run(backup, place / "kilocam-20200101T000000Z")
    (place / "kilocam-20200102T000000Z").mkdir()
    (place / "holiday.jpg").touch()
    others = set(place.iterdir())
    for _ in range(4):
        here.run(backup, place, "--keep", "2")
    assert others < set(place.iterdir())
    assert numbers(place) == [1, 1, 4, 5]
    assert len(set(place.iterdir()) - others) == 2


def test_backup_that_does_not_read_back_deletes_nothing_and_is_noted(tmp_path, monkeypatch):
    here, place = Machine(tmp_path / "here").start(), tmp_path / "nas"
    here.run(backup, place, "--keep", "1")
    before, state = set(place.iterdir()), BackupStateFile(here.home.data)
    with monkeypatch.context() as patched:
        patched.setattr(making, "copy_secret", lambda _, target: target.write_text("garbled"))
        with pytest.raises(KilocamError, match="damaged"):
            here.run(backup, place, "--keep", "1")
    assert set(place.iterdir()) == before
    assert "damaged" in state.read().failures[place].text
    here.run(backup, place, "--keep", "1")
    assert (numbers(place), state.read().failures) == ([2], {})


def test_backup_is_not_written_below_a_share_that_is_not_mounted(tmp_path):
    here, place = Machine(tmp_path / "here").start(), tmp_path / "nas/kilocam"
    BackupStateFile(here.home.data).note_success(place, place.parent)
    with pytest.raises(KilocamError, match="not mounted"):
        here.run(backup, place, "--keep", "1")
    assert not place.exists()


def test_damaged_database_is_found_before_the_restore_changes_anything():
    with open_directory() as folder:
        home = Installation.load(folder / "data", load_settings())
        home.data.open()
        assert home.keyring
        given = [str(folder / "nas"), "--data", str(home.data.root)]
        assert CliRunner().invoke(backup, [*given, "--keep", "1"]).exit_code == 0
        archive = list_series(folder / "nas")[0].folder / "database/base.tar.gz"
        archive.write_bytes(archive.read_bytes()[:-3])
        with pytest.raises(KilocamError, match="damaged"):
            CliRunner().invoke(restore, [*given, "--replace"], catch_exceptions=False)
        assert not list(home.data.root.glob("replaced-*"))


@pytest.mark.parametrize("options", [(), ("--keep", "1")])
@pytest.mark.parametrize("left", ["backups", "footage", "nothing"])
def test_restore_into_a_new_folder_finds_later_erasures_or_says_so(tmp_path, options, left):
    here, place = Machine(tmp_path / "here", tmp_path / "disk").start(), tmp_path / "nas"
    here.run(backup, place if options else place / "monday", *options)
    here.erase(ERASURE)
    shutil.rmtree(tmp_path / "here")
    [made] = [each for each in place.iterdir() if each.is_dir()]
    if left != "footage":
        shutil.rmtree(tmp_path / "disk")
    if left != "backups":
        made = made.rename(tmp_path / "copy")
    there = Machine(tmp_path / "there")
    said, known = there.run(restore, made), there.home.erasures.current()
    if left == "nothing":
        assert said.index(NOT_FOUND) < said.index("is restored")
    else:
        assert (known.erasures, known.removals) == ((ERASURE,), (REMOVAL,))
        assert NOT_FOUND not in said


def test_erasures_of_another_installation_are_not_repeated(tmp_path):
    here, other = (Machine(tmp_path / name).start() for name in ("here", "other"))
    for each in (here, other):
        each.run(backup, tmp_path / f"backup-{each.config.parent.name}")
    other.erase(ERASURE)
    (new := Machine(tmp_path / "new")).run(restore, tmp_path / "backup-here")
    assert not new.home.erasures.current()
    other.run(restore, tmp_path / "backup-here", "--replace")
    assert not other.home.erasures.current().removals


def test_backup_without_the_newer_fields_is_restored(tmp_path):
    Machine(tmp_path / "here").start().run(backup, tmp_path / "old")
    about = json.loads((file := tmp_path / "old/backup.json").read_text())
    first_fields = "format", "kilocam", "made", "database", "footage_bytes"
    file.write_text(json.dumps({name: about[name] for name in first_fields}))
    assert "is restored" in Machine(tmp_path / "there").run(restore, tmp_path / "old")


@pytest.mark.parametrize("has_copy", [True, False])
def test_move_deletes_restored_originals_only_if_its_copy_exists(tmp_path, has_copy):
    here, by_us = Machine(tmp_path / "here").start(), 5_000_000
    here.run(backup, tmp_path / "nas", "--keep", "1")
    moved = replace(ERASURE, move=FootageMove(target="gate", by_us=by_us, before_us=10**15))
    here.erase(moved)
    if has_copy:
        times = f"{moved.start_us + by_us}_{moved.end_us + by_us}"
        (here.home.data.footage / f"{10**15 + 1}_import_60_{times}.kcw").touch()
    here.run(restore, tmp_path / "nas", "--replace")
    assert here.home.erasures.current().erasures == (moved,) * has_copy


def test_missing_footage_keeps_the_old_backups_and_an_unmounted_disk_fails(tmp_path):
    here, place = Machine(tmp_path / "here", tmp_path / "disk").start(), tmp_path / "nas"
    here.run(backup, place, "--keep", "1", "--footage")
    shutil.rmtree(tmp_path / "disk")
    assert "only copy" in here.run(backup, place, "--keep", "1", "--footage")
    marks = json.loads((file := here.home.data.storage_marks).read_text())
    file.write_text(json.dumps({path: {**e, "mount": path} for path, e in marks.items()}))
    with pytest.raises(KilocamError, match="not mounted"):
        here.run(backup, place, "--keep", "1", "--footage")
    assert numbers(place) == [1, 2]


def shifted(number: int, start_s: int, by_s: int):
    """The move of ten seconds of a film."""
    move = FootageMove(target="gate", by_us=by_s * S, before_us=10**15 + number)
    return replace(erased(start_s, start_s + 10), id=f"move/{number}", move=move)


def erased(start_s: int, end_s: int):
    return replace(ERASURE, camera="gate", start_us=start_s * S, end_us=end_s * S)


def test_erasure_after_lost_moves_reaches_the_restored_originals(tmp_path):
    here = Machine(tmp_path / "here").start()
    here.run(backup, tmp_path / "nas", "--keep", "1")
    here.erase(shifted(1, 100, 100), shifted(2, 200, 100), erased(308, 320))
    (there := Machine(tmp_path / "there")).run(restore, tmp_path / "nas")
    known = there.home.erasures.current().erasures
    assert [(e.start_us / S, e.end_us / S) for e in known] == [(308, 320), (208, 210), (108, 110)]
    assert len({UUID(each.id) for each in known[1:]}) == 2


@pytest.mark.parametrize("has_originals", [True, False])
def test_move_counts_with_an_object_store_unless_the_backup_has_originals(tmp_path, has_originals):
    here = Machine(tmp_path / "here", more=f'[storage]\ncold = "file://{tmp_path}/store"\n').start()
    (original := here.home.data.footage / f"{10**15}_import_60_{100 * S}_{110 * S}.kcw").touch()
    here.run(backup, tmp_path / "nas", "--keep", "1", *["--footage"] * has_originals)
    original.unlink()
    here.erase(moved := shifted(1, 100, 100))
    here.run(restore, tmp_path / "nas", "--replace")
    assert (moved in here.home.erasures.current().erasures) != has_originals

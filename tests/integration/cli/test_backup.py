"""Backup of a running database, and its restore."""

import asyncio
import json
import stat
import threading
from collections.abc import Iterator
from pathlib import Path

import asyncpg
import pytest
from testlib.postgres import open_directory

from kilocam.cli.backup import copy_footage, make_backup, read_backup, restore_backup
from kilocam.core import ConfigError
from kilocam.core.data_dir import DataDir
from kilocam.core.database import ADMIN
from kilocam.core.settings import DatabaseSettings, Settings
from kilocam.fleet import AddressCipher
from kilocam.run.engines.postgres_backup import running_database
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.status import DataLock


@pytest.fixture
def place() -> Iterator[Path]:
    with open_directory() as path:
        yield path


def installed(root: Path, settings: Settings | None = None) -> Installation:
    data = DataDir(root)
    data.open()
    return Installation(data, settings or Settings())


def ask(installation: Installation, question: str) -> object:
    async def once() -> object:
        assert installation.postgres is not None
        url = installation.postgres.url.replace("/kilocam?", "/postgres?")
        connection = await asyncpg.connect(url)
        try:
            return await connection.fetchval(question)
        finally:
            await connection.close()

    return asyncio.run(once())


def test_backup_made_during_writes_restores_every_row_committed_before(place: Path) -> None:
    here = installed(place / "here")
    (here.data.root / "masks.json").write_text("{}")
    (here.data.root / "announced-recorder-0.json").write_text("{}")
    here.data.evidence.mkdir()
    (here.data.evidence / "default.1.mp4").write_bytes(b"kept")
    here.data.storage_marks.write_text("{}")
    sealed = AddressCipher(here.keyring).seal("rtsp://u:p@host/1", "a/b")
    assert here.postgres is not None
    with DataLock(here.data.run), running_database(here.postgres, here.data.run / "postgres.log"):
        ask(here, "create table n (n int)")
        over, committed = threading.Event(), [0]

        def write() -> None:
            while not over.is_set():
                ask(here, f"insert into n values ({committed[0] + 1})")
                committed[0] += 1

        writing = threading.Thread(target=write)
        writing.start()
        before = committed[0]
        made = make_backup(here, place / "backup", config=None, footage=False)
        over.set()
        writing.join()
    assert made.database
    for path in (place / "backup").rglob("*"):
        assert stat.S_IMODE(path.stat().st_mode) & 0o077 == 0, path
    there = installed(place / "there")
    assert restore_backup(there, read_backup(place / "backup"), replace=False).old_folder is None
    assert (
        there.data.restore_marker.exists()
    )  # so that numbers of changes go on behind those in use
    assert AddressCipher(there.keyring).unseal(sealed, "a/b") == "rtsp://u:p@host/1"
    assert (there.data.root / "masks.json").exists()
    assert not (there.data.root / "announced-recorder-0.json").exists()
    assert (there.data.evidence / "default.1.mp4").read_bytes() == b"kept"
    assert not there.data.storage_marks.exists()
    assert there.postgres is not None
    with running_database(there.postgres, there.data.run / "postgres.log"):
        rows = ask(there, "select count(*) from n")
        assert isinstance(rows, int)
        assert before <= rows <= committed[0]
        assert ask(there, "select max(n) from n") == rows
        assert ask(there, "select current_user") == ADMIN


def test_settings_of_the_web_ui_are_restored_with_their_secrets_and_folders(place: Path) -> None:
    elsewhere = Settings(database=DatabaseSettings(url="postgresql://u:p@db.invalid/kilocam"))
    here = installed(place / "here", elsewhere)
    assert here.keyring
    stored, second = here.stored_settings, place / "second"
    stored.change({"llm.api_key": "sk-1", "storage.path": [str(here.data.footage), str(second)]})
    stored.end_trial(stored.read().on_trial, "")
    make_backup(here, place / "backup", config=None, footage=False, own_database=False)
    there = Installation.load(place / "there", elsewhere)
    restore_backup(there, read_backup(place / "backup"), replace=False)
    restored = Installation.load(place / "there", elsewhere)
    assert restored.settings.llm.api_key == "sk-1"
    assert restored.footage == [place / "there/footage", second]


def test_restore_needs_replace_for_existing_data_and_keeps_it(place: Path) -> None:
    elsewhere = Settings(database=DatabaseSettings(url="postgresql://u:p@db.invalid/kilocam"))
    here = installed(place / "here", elsewhere)
    assert here.keyring
    keys = here.data.keys.read_text()
    settings = place / "my.toml"
    settings.write_text("")
    made = make_backup(here, place / "backup", config=settings, footage=False, own_database=False)
    assert not made.database
    assert (place / "backup" / "kilocam.toml").exists()
    backup = read_backup(place / "backup")
    there = installed(place / "there", elsewhere)
    assert there.keyring
    others = there.data.keys.read_text()
    with pytest.raises(ConfigError, match="--replace"):
        restore_backup(there, backup, replace=False)
    assert there.data.keys.read_text() == others
    aside = restore_backup(there, backup, replace=True).old_folder
    assert aside is not None
    assert (aside / "keys.json").read_text() == others
    assert there.data.keys.read_text() == keys
    with DataLock(there.data.run), pytest.raises(ConfigError, match="in use"):
        restore_backup(there, backup, replace=True)
    with pytest.raises(ConfigError, match="external database"):
        restore_backup(installed(place / "third"), backup, replace=False)


def test_backup_into_a_used_folder_is_refused(place: Path) -> None:
    here = installed(place / "here")
    assert here.keyring
    (place / "full").mkdir()
    (place / "full" / "mine").touch()
    for folder in (place / "full", here.data.root / "backup"):
        with pytest.raises(ConfigError):
            make_backup(here, folder, config=None, footage=False)
    assert (place / "full" / "mine").exists()
    (place / "full" / "backup.json").write_text(json.dumps({"format": 1}))
    with pytest.raises(ConfigError, match="complete"):
        read_backup(place / "full")


def test_footage_is_copied_once_and_complete_files_become_links(tmp_path: Path) -> None:
    source, target = tmp_path / "footage", tmp_path / "copy"
    source.mkdir()
    whole = "1774550000000000_r0_604800_1774549999000000_1774550060000000.kcw"
    being_written = "1774550000000001_r0_604800.kcw.open"
    (source / whole).write_bytes(b"whole")
    (source / being_written).write_bytes(b"begin")
    assert copy_footage(source, target) == 10
    assert (source / whole).samefile(target / whole)
    assert not (source / being_written).samefile(target / being_written)
    now_whole = "1774550000000001_r0_604800_1774549999000000_1774550060000000.kcw"
    (source / being_written).rename(source / now_whole)
    copy_footage(source, target)
    assert sorted(path.name for path in target.iterdir()) == sorted([whole, now_whole])

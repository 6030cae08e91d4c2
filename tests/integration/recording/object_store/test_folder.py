"""A folder as the store. `tests/chaos/test_store_folder.py` has real mounts."""

import errno
import os
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import pytest
from testlib.clock import FakeClock
from testlib.recorder_harness import wait_until
from tests.fakes.disk_erasures import ERASURE, FOOTAGE
from tests.fakes.pieces import GATE, START_US
from tests.fakes.stored_site import (
    FOREVER,
    CopyingMachine,
    damages,
    objects,
    payloads,
    stored_archive,
)

from kilocam.cli.doctor_store import examine_store
from kilocam.core.settings import StorageSettings
from kilocam.recording.object_store import (
    ObjectStoreError,
    StoredFootage,
    folder_bucket,
    open_bucket,
)
from kilocam.recording.object_store.erasure import StoreEraser
from kilocam.recording.object_store.errors import ObjectChanged, ObjectMissing
from kilocam.recording.object_store.folder_bucket import MARK


@pytest.fixture
def nas(tmp_path: Path) -> Path:
    (folder := tmp_path / "Büro @ 100%").mkdir()
    return folder


@pytest.fixture
def storage(nas: Path) -> StorageSettings:
    return StorageSettings(cold=nas.as_uri())


def unmount(nas: Path) -> Path:
    away = nas.rename(nas.with_name("away"))
    nas.mkdir()
    return away


def problem(machine: CopyingMachine) -> str:
    assert machine.service.attempt(machine.service.report) is None
    return machine.service.health.problem


def test_empty_folder_is_marked_and_files_of_a_nas_are_ignored(machine, storage, nas) -> None:
    for name in ("lost+found", "@eaDir", "#recycle", ".DS_Store"):
        (nas / name).mkdir()
    machine.record()
    machine.copy()
    for name in (".DS_Store", "Thumbs.db"):
        (nas / "catalogue/machines" / name).touch()

    assert (nas / MARK).is_file()
    assert (len(payloads(stored_archive(storage))), damages(storage)) == (10, [])


def test_missing_and_foreign_folders_are_left_alone(machine, nas) -> None:
    (nas / "holiday.jpg").touch()
    assert "holiday.jpg" in problem(machine)
    assert [each.name for each in nas.iterdir()] == ["holiday.jpg"]
    shutil.rmtree(nas)
    assert "no such folder" in problem(machine)
    assert not nas.exists()


def test_unmounted_share_is_not_an_empty_store(machine, storage, nas) -> None:
    FOOTAGE.write(machine.path)
    machine.copy_and_mark()
    state = machine.folder / "state"
    machine.service.catalogue.refresh()
    away = unmount(nas)
    machine.restart()
    machine.record()
    service = machine.service

    assert "mounted" in problem(machine)
    assert [service.attempt(task) for task in (service.report, service.expire)] == [None] * 2
    eraser = StoreEraser(service, lambda path, *_: path, state / "erasing", machine.clock)
    assert "mounted" in eraser.run_once([ERASURE], []).problems[ERASURE]
    assert StoredFootage(open_bucket(storage, state), state).entries(GATE, 0, FOREVER).away
    with pytest.raises(ObjectStoreError, match="mounted"):
        damages(storage)
    assert "mounted" in examine_store(storage, state).text
    assert not list(nas.iterdir())

    away.replace(nas)
    machine.copy()
    assert (service.copied_files, damages(storage)) == (1, [])


def test_share_that_vanishes_during_a_call(machine, nas, monkeypatch) -> None:
    machine.copy()
    bucket, write = machine.service.bucket, folder_bucket._write
    monkeypatch.setattr(folder_bucket, "_write", lambda *it: (unmount(nas), write(*it)))
    bucket.put("a/b", b"1")
    assert not list(nas.iterdir())

    nas.with_name("away").replace(nas)
    monkeypatch.setattr(folder_bucket, "_entries", lambda *_: shutil.rmtree(nas) or [])
    with pytest.raises(ObjectStoreError, match="mounted"):
        bucket.list("a/")


def test_emptied_share_starts_anew_with_a_mark_by_hand(machine, storage, nas) -> None:
    machine.record()
    machine.copy_and_mark()
    unmount(nas)
    assert MARK in problem(machine)
    (nas / MARK).touch()
    machine.copy()
    assert len(payloads(stored_archive(storage))) == 10


def test_second_machine_accepts_the_folder_and_remembers_it(machine, storage, nas) -> None:
    machine.copy()
    second = CopyingMachine(nas.with_name("m2"), storage, FakeClock(START_US))
    second.record()
    second.copy()
    assert len(objects(storage)) == 1
    unmount(nas)
    assert "mounted" in problem(second)


def test_hanging_folder_holds_one_thread(machine, storage, nas) -> None:
    machine.copy()
    os.mkfifo(nas / "pipe")  # opening it waits for a writer
    try:
        before = set(threading.enumerate())
        for _ in range(20):
            with pytest.raises(ObjectStoreError, match="does not answer"):
                open_bucket(storage, timeout_s=0.1).get("pipe")
        [thread] = set(threading.enumerate()) - before
        assert thread.daemon
        assert "does not answer" in problem(machine)
    finally:
        (nas / "pipe").write_bytes(b"")
    wait_until(lambda: not thread.is_alive(), 60, "the end of the call")
    machine.copy()


def test_replace_has_one_winner(machine, storage) -> None:
    bucket = machine.service.bucket
    first = bucket.replace("root", b"first", None)

    def replace(number: int) -> str | None:
        with suppress(ObjectChanged):
            return open_bucket(storage).replace("root", bytes([number]), first)
        return None

    with ThreadPoolExecutor(8) as threads:
        assert list(filter(None, threads.map(replace, range(8)))) == [bucket.get_tagged("root")[1]]


def test_only_abandoned_uploads_are_removed(machine, nas) -> None:
    for name in ("upload-1.new", "upload-2.new"):
        (nas / name).touch()
    os.utime(nas / "upload-1.new", (0, 0))
    machine.copy()
    assert [each.name for each in nas.glob("*.new")] == ["upload-2.new"]


def test_no_key_leads_out_of_the_folder(machine, nas) -> None:
    (outside := nas.with_name("outside")).touch()
    for key in ("../outside", str(outside)):
        machine.service.bucket.delete([key])
        with pytest.raises(ObjectMissing):
            machine.service.bucket.get(key)
    assert outside.exists()


def test_doctor_leaves_no_trace(storage, nas, tmp_path) -> None:
    (state := tmp_path / "data/state").mkdir(parents=True)
    assert examine_store(storage, state).ok
    assert not [*nas.iterdir(), *state.iterdir()]


def test_upload_of_a_killed_process_is_removed_from_its_folder(machine, nas) -> None:
    machine.copy()
    (folder := nas / "footage/gone").mkdir(parents=True)
    (folder / "upload-1.new").write_bytes(b"half of a file")
    (nas / "upload-1.new").write_text("footage/gone/file.kcw")
    (nas / "upload-2.new").write_bytes(b"\xff\0 of an earlier release")
    for note in nas.glob("*.new"):
        os.utime(note, (0, 0))
    machine.service.bucket.put("kept/a", b"clip")
    assert not list(nas.rglob("*.new"))


def test_pool_of_disks_that_renames_only_within_a_folder_gets_copies(
    machine, storage, nas, monkeypatch
) -> None:
    replace = Path.replace

    def replace_like_mergerfs(old: Path, new: Path) -> Path:
        if old.resolve().is_relative_to(nas) and old.parent != new.parent:
            raise OSError(errno.EXDEV, os.strerror(errno.EXDEV))
        return replace(old, new)

    monkeypatch.setattr(Path, "replace", replace_like_mergerfs)
    machine.record()
    machine.copy()
    assert objects(storage)
    assert not list(nas.rglob("*.new"))

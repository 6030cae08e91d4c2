"""`FileListing` finds the same files as a comparison with each file name."""

import os
from pathlib import Path

from hypothesis import given
from hypothesis import strategies as st

from kilocam.core.units import HOUR_US
from kilocam.recording.log.file_names import FileName
from kilocam.recording.log.read.file_listing import (
    MAX_UNWATCHED_FILES,
    FileListing,
    LogFile,
    StorageDirectory,
)

MOMENTS = st.integers(-50, 50)


@st.composite
def files(draw: st.DrawFn) -> list[LogFile]:
    def one() -> LogFile:
        sealed, first = draw(st.booleans()), draw(MOMENTS)
        name = FileName(
            created_us=draw(st.integers(0, 5)),
            recorder=draw(st.sampled_from(["r0", "r0-a", "r1"])),
            keep_s=draw(st.integers(1, 20)),
            first_us=first if sealed else 0,
            last_us=first + draw(st.integers(0, 100)) if sealed else 0,
            sealed=sealed,
        )
        return LogFile(name=name, path=Path("log") / str(name))

    return [one() for _ in range(draw(st.integers(0, 12)))]


@given(files(), MOMENTS, MOMENTS)
def test_listing_returns_files_that_overlap_the_range(
    given_files: list[LogFile], from_us: int, to_us: int
) -> None:
    listing = FileListing(given_files)
    in_order = sorted(given_files, key=lambda listed: listed.name)
    assert [one.name for one in listing.files] == [one.name for one in in_order]
    assert set(listing.active) == {one for one in given_files if not one.name.sealed}
    reaching = [
        one.name
        for one in in_order
        if one.name.sealed and one.name.first_us < to_us and one.name.last_us >= from_us
    ]
    assert [one.name for one in listing.sealed(from_us, to_us)] == reaching


@given(files(), files(), files(), MOMENTS, MOMENTS)
def test_changed_listing_equals_a_new_one(kept, removed, added, from_us, to_us) -> None:
    before = FileListing(kept + removed)
    changed, new = before.changed(removed, added), FileListing(kept + added)
    assert (changed.files, changed.active) == (new.files, new.active)
    assert changed.sealed(from_us, to_us) == new.sealed(from_us, to_us)
    assert changed.created_at(3) == [each for each in new.files if each.name.created_us == 3]
    assert before.files == FileListing(kept + removed).files


def test_unchanged_files_are_not_parsed_again(tmp_path: Path) -> None:
    def put(number: int) -> Path:
        file = tmp_path / str(FileName(created_us=number, recorder="r0", keep_s=1))
        file.touch()
        return file

    directory = StorageDirectory(tmp_path)
    first = put(1)
    (tmp_path / "notes.txt").touch()
    [known] = directory.files()
    assert known.path == first
    second = put(2)
    found = directory.files()
    assert {one.path for one in found} == {first, second}
    assert any(one is known for one in found)
    first.unlink()
    assert [one.path for one in directory.files()] == [second]


def test_large_directory_is_followed_without_listing_it(tmp_path: Path, monkeypatch) -> None:
    def put(hour: int) -> Path:
        name = FileName(created_us=hour * HOUR_US, recorder="r0", keep_s=1)
        file = tmp_path / str(name.after_sealing(hour * HOUR_US, hour * HOUR_US + 1))
        file.touch()
        return file

    def paths(*from_us: int) -> set[Path]:
        directory.invalidate()
        return {each.path for each in directory.files(*from_us)}

    hours = MAX_UNWATCHED_FILES + 1
    stored, now_us = [put(hour) for hour in range(hours)], hours * HOUR_US
    active = tmp_path / str(FileName(created_us=1, recorder="r1", keep_s=1))
    directory = StorageDirectory(tmp_path)
    assert paths(now_us) == paths(now_us) == set(stored)
    with monkeypatch.context() as patch:
        patch.delattr(os, "listdir")
        active.touch()
        assert paths(now_us) == {stored[-1], active}
        stored.append(active.rename(put(hours)))
        assert paths(now_us - HOUR_US) == set(stored[-2:])
    assert paths() == set(stored)
    stored.pop(0).unlink()
    assert paths(now_us) == set(stored), "a reader of old footage keeps all files"

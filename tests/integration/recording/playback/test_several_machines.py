"""Playback of a camera that moved from this machine to another one."""

from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import pytest
from testlib.footage import GATE, FootageSpec, open_log, write_footage
from tests.fakes.other_machine import OtherMachine
from tests.fakes.playable_log import at
from tests.integration.recording.playback.test_mp4_files import numbers_in

from kilocam.core import CameraSession, Gap, Piece
from kilocam.recording.log import Archive, FootageAway, LogWriter
from kilocam.recording.playback import FootageCache, FootageRange, export
from kilocam.recording.playback.clip import clip

WHOLE = FootageRange(key=GATE, from_us=at(0), to_us=at(30))
OLD, NEW = FootageSpec(seconds=13, piece_s=0.43), FootageSpec(seconds=30, piece_s=0.72)
"""The pieces of the two recorders begin neither at key frames nor together."""


class LateSession:
    """Records from a moment on, in a session with a number of its own."""

    def __init__(self, writer: LogWriter, from_us: int) -> None:
        self._writer, self._from_us = writer, from_us

    def open_session(self, session: CameraSession) -> None:
        self._writer.open_session(replace(session, session=self._from_us))

    def append(self, piece: Piece) -> None:
        if piece.wall_us >= self._from_us:
            self._writer.append(piece._replace(session=self._from_us))

    def gap(self, tenant: str, camera: str, gap: Gap) -> None:
        raise AssertionError(gap)


def record(path: Path, from_s: float, spec: FootageSpec) -> None:
    writer = open_log(path)
    write_footage(LateSession(writer, at(from_s)), spec, epoch=writer.epoch)
    writer.close()


@pytest.fixture(params=[1, -1], ids=["to a higher epoch", "to a lower epoch"])
def moved(request: pytest.FixtureRequest, tmp_path: Path) -> tuple[FootageCache, OtherMachine]:
    """Both record from 8.4 s to 13 s, which is within a GOP at either end."""
    for name, from_s, spec in [("here", 0, OLD), ("there", 8.4, NEW)][:: request.param]:
        record(tmp_path / name, from_s, spec)
    other = OtherMachine(tmp_path / "there")
    return FootageCache(Archive([tmp_path / "here"], sources=[other])), other


def test_export_has_each_picture_once(
    moved: tuple[FootageCache, OtherMachine], tmp_path: Path
) -> None:
    export(moved[0], WHOLE, tmp_path / "moved.mp4")
    assert [number for _, number in numbers_in(tmp_path / "moved.mp4")] == [*range(100)] * 3


@pytest.mark.parametrize(
    ("old_s", "late_us"),
    [(7, 60_000), (7, -60_000), (7, 250_000), (3.6, 0)],
    ids=["later", "earlier", "much later", "no key frame in the overlap"],
)
def test_export_has_each_picture_once_although_the_recorders_disagree(
    tmp_path: Path, old_s: float, late_us: int
) -> None:
    record(tmp_path / "here", 0, replace(OLD, seconds=old_s))
    record(tmp_path / "there", 2.4, replace(NEW, seconds=10, start_us=NEW.start_us + late_us))
    archive = Archive([tmp_path / "here"], sources=[OtherMachine(tmp_path / "there")])
    export(FootageCache(archive), WHOLE, tmp_path / "moved.mp4")
    assert [number for _, number in numbers_in(tmp_path / "moved.mp4")] == [*range(100)]


def test_clip_has_each_picture_once(
    moved: tuple[FootageCache, OtherMachine], tmp_path: Path
) -> None:
    wanted = replace(WHOLE, from_us=at(8), to_us=at(16))
    (tmp_path / "moved.mp4").write_bytes(b"".join(clip(moved[0], wanted).chunks))
    numbers = [number for _, number in numbers_in(tmp_path / "moved.mp4")]
    assert numbers == [n % 100 for n in range(80, 160)]


@pytest.mark.parametrize(
    ("old_s", "sessions"),
    [(12, [(3.95, 0.5)]), (6.5, [(1, 4), (6.2, 5.8)])],
    ids=["for a moment", "in two sessions"],
)
def test_clip_loses_no_picture_to_a_recorder_that_comes_back(
    tmp_path: Path, old_s: float, sessions: list[tuple[float, float]]
) -> None:
    """The camera begins each session with a key frame, so the recorders have different ones."""
    record(tmp_path / "here", 0, replace(OLD, seconds=old_s))
    writer = open_log(tmp_path / "there")
    for from_s, seconds in sessions:
        spec = replace(NEW, start_us=at(from_s), seconds=seconds)
        write_footage(LateSession(writer, at(from_s)), spec, epoch=writer.epoch)
    writer.close()
    library = FootageCache(Archive([tmp_path / "here"], sources=[OtherMachine(tmp_path / "there")]))
    (tmp_path / "moved.mp4").write_bytes(b"".join(clip(library, WHOLE).chunks))
    times = [time for time, _ in numbers_in(tmp_path / "moved.mp4")]
    assert times[-1] > 11.8
    assert max(after - before for before, after in pairwise(times)) < 0.2


def test_segments_cross_the_move_without_a_hole(moved: tuple[FootageCache, OtherMachine]) -> None:
    library, other = moved
    segments = library.segmenter.plan(GATE, at(0), at(30), at(1000)).segments
    assert len(other.batches) == 1, "key frames are fetched together"
    assert [segment.follows for segment in segments].count(False) == 2
    for before, after in pairwise(segments):
        assert before.name.end_us == after.name.start_us
    assert all(library.segments.make(GATE, segment.name) for segment in segments)


def test_footage_that_was_away_plays_when_it_is_back(
    moved: tuple[FootageCache, OtherMachine],
) -> None:
    library, other = moved
    [*_, run] = library.keys.runs(GATE, at(0), at(30))
    other.is_away = True
    with pytest.raises(FootageAway):
        list(library.keys.keys(run))
    assert "away" in clip(library, WHOLE).left_out[0]
    assert not library.segmenter.plan(GATE, at(20), at(30), at(1000)).segments
    other.is_away = False
    assert not clip(library, WHOLE).left_out
    assert library.segmenter.plan(GATE, at(20), at(30), at(1000)).segments

"""A smart codec sends key frames minutes apart."""

from itertools import pairwise
from pathlib import Path

import pytest
from testlib.footage import GATE, FootageSpec
from testlib.frame_numbers import read_frame_number
from tests.fakes.playable_log import PlayableLog, at, store_playable_log
from tests.integration.recording.playback.test_mp4_files import numbers_in
from tests.integration.recording.playback.test_several_machines import record
from tests.integration.recording.playback.test_timelapse import film_of

from kilocam.recording.log import Archive
from kilocam.recording.playback import FootageCache, FootageRange, PlaybackError, export, segmenter
from kilocam.recording.playback.clip import clip
from kilocam.recording.playback.segmenter import SegmentName
from kilocam.recording.playback.snapshot import snapshot

GOP_S = 200
MOMENTS = pytest.mark.parametrize("at_s", [100, 199, 270, 395, 530, 790])


@pytest.fixture(scope="module")
def smart(tmp_path_factory: pytest.TempPathFactory) -> PlayableLog:
    spec = FootageSpec(seconds=4 * GOP_S, fps=2, key_interval_s=GOP_S, loop_s=GOP_S, piece_s=1)
    stored = store_playable_log(tmp_path_factory.mktemp("smart"), spec)
    assert sum(shot.key for shot in stored.truth.shots) == 4
    return stored


@MOMENTS
def test_snapshot_shows_the_moment(smart: PlayableLog, at_s: int) -> None:
    taken = snapshot(smart.library, GATE, at(at_s))
    assert read_frame_number(taken.picture.rgb()) == smart.truth.shown_at(at(at_s)).number


@MOMENTS
def test_clip_and_export_reach_the_moment(smart: PlayableLog, tmp_path: Path, at_s: int) -> None:
    wanted, number = smart.range(at_s, at_s + 1), smart.truth.shown_at(at(at_s)).number
    (tmp_path / "clip.mp4").write_bytes(b"".join(clip(smart.library, wanted).chunks))
    export(smart.library, wanted, tmp_path / "export.mp4")
    for name in ("clip.mp4", "export.mp4"):
        assert [shown for _, shown in numbers_in(tmp_path / name, last=2)] == [number, number + 1]


@MOMENTS
def test_playlist_has_the_whole_gop(smart: PlayableLog, at_s: int) -> None:
    [segment] = smart.library.segmenter.plan(GATE, at(at_s), at(at_s + 1), at(5000)).segments
    assert segment.name.start_us == at(at_s // GOP_S * GOP_S)
    assert segment.seconds == pytest.approx(GOP_S, abs=0.5)
    assert smart.library.segments.make(GATE, SegmentName.parse(str(segment.name)))


def test_segments_are_cut_to_their_limit(smart: PlayableLog, monkeypatch) -> None:
    monkeypatch.setattr(segmenter, "_MAX_SEGMENT_US", 150_000_000)
    segments = smart.library.segmenter.plan(GATE, at(0), at(800), at(5000)).segments
    assert [(each.seconds, each.follows) for each in segments] == [(150, False)] * 4
    assert all(a.name.end_us < b.name.start_us for a, b in pairwise(segments))


def test_error_names_a_missing_key_frame(tmp_path: Path) -> None:
    record(tmp_path, 0.6, FootageSpec(seconds=6))
    wanted = FootageRange(key=GATE, from_us=at(1), to_us=at(1.4))
    with pytest.raises(PlaybackError, match="key frame"):
        clip(FootageCache(Archive([tmp_path])), wanted)


def test_timelapse_between_key_frames_has_a_picture(smart: PlayableLog, tmp_path: Path) -> None:
    assert film_of(smart, tmp_path / "out.mp4", 300, 390, 1) == [0]

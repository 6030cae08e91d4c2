"""Footage that retention has thinned still plays."""

import re
import shutil
import subprocess
import sys
from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import av
import pytest
from testlib import footage as harness
from testlib.event_times import FakeEventTimes
from testlib.footage import GATE, T0, FootageSpec, open_log
from testlib.frame_numbers import read_frame_number
from tests.fakes.encoded_footage import encode, record
from tests.fakes.playable_log import PlayableLog, store_playable_log
from tests.integration.recording.playback.test_segment_muxer import (
    groups_of,
    segments_of,
    write_group,
)

from kilocam.core import GapCause, Span
from kilocam.core.types.retention_rule import RetentionRule
from kilocam.media.codecs import PatternSpec, draw_pattern
from kilocam.media.rtsp.frame_cutter import RtpFrameCutter
from kilocam.recording.log import (
    Archive,
    EventTimes,
    FileOk,
    RetentionPolicy,
    Thinner,
    log_files,
    verify_files,
)
from kilocam.recording.playback import FootageCache, FootageRange, NoFootage, clip, export, snapshot
from kilocam.recording.playback.timeline import footage

S = 1_000_000
DAY = 86_400 * S
FIRST_US = T0 + 21_333
"""The first picture of footage with sound."""
EVENTS = RetentionRule(keep_us=DAY, events_us=9 * DAY, before_us=S, after_us=S)
KEY_FRAMES = RetentionRule(keep_us=DAY, key_frames_us=9 * DAY)
BOTH = RetentionRule(keep_us=DAY, events_us=9 * DAY, key_frames_us=9 * DAY, before_us=S, after_us=S)
EVENT = EventTimes(events=[Span(start_us=FIRST_US + 10 * S, end_us=FIRST_US + 12_200_000)])
"""With its margins from 9 s to 13.2 s; the key frame before is at 8 s."""


def at(seconds: float) -> int:
    return FIRST_US + round(seconds * S)


def thinned(source: PlayableLog, path: Path, rule: RetentionRule) -> PlayableLog:
    shutil.copytree(source.path, path)
    thinner = Thinner([path], RtpFrameCutter(), FakeEventTimes({GATE: EVENT}))
    assert thinner.run_once(RetentionPolicy({GATE: rule}), at(0) + 2 * DAY)
    assert {type(found) for found in verify_files(log_files([path]))} == {FileOk}
    archive = Archive([path])
    return PlayableLog(
        path=path, archive=archive, library=FootageCache(archive), truth=source.truth
    )


def numbers_in(file: Path) -> list[int]:
    """The numbers drawn into the pictures; they begin again every 10 s."""
    with av.open(str(file)) as container:
        frames = list(container.decode(video=0))
    assert not any(frame.is_corrupt for frame in frames)
    return [read_frame_number(frame.to_ndarray(format="gray")) for frame in frames]


def exported(log: PlayableLog, file: Path, to_s: float = 24) -> list[int]:
    result = export(log.library, log.range(0, to_s), file)
    assert (result.damaged, result.before_key) == (0, 0)
    return numbers_in(file)


def test_events_stay_from_the_key_frame_before_them(plain: PlayableLog, tmp_path: Path) -> None:
    log = thinned(plain, tmp_path / "log", EVENTS)

    assert exported(log, tmp_path / "a.mp4", 21) == [n % 100 for n in range(80, 135)]
    timeline = footage(log.archive, GATE, at(0), at(21), at(100))
    assert timeline.ranges == (Span(start_us=at(8), end_us=at(13.5)),)
    assert [gap.cause for gap in timeline.gaps] == [GapCause.EXPIRED] * 2
    assert timeline.coverage == 1
    with pytest.raises(NoFootage, match="expired"):
        snapshot(log.library, GATE, at(3))


def test_key_frames_play_as_stills(plain: PlayableLog, tmp_path: Path) -> None:
    log = thinned(plain, tmp_path / "log", KEY_FRAMES)
    keys = [shot.number for shot in plain.truth.shots if shot.key]

    assert exported(log, tmp_path / "a.mp4") == keys
    (group,) = groups_of(segments_of(log))
    assert numbers_in(write_group(log, group, tmp_path / "b.mp4")) == keys
    assert [snapshot(log.library, GATE, at(s)).taken_us for s in (0, 5.9, 23.9)] == [
        at(0),
        at(4),
        at(22),
    ]
    timeline = footage(log.archive, GATE, at(1), at(23), at(100))
    assert not timeline.gaps
    assert [(s.start_us, s.end_us) for s in timeline.key_frames_only] == [(at(1), at(23))]


def test_events_play_between_stills(plain: PlayableLog, tmp_path: Path) -> None:
    log = thinned(plain, tmp_path / "log", BOTH)
    wanted = [n % 100 for n in (0, 20, 40, 60, *range(80, 135), 140, 160, 180, 200, 220)]

    assert exported(log, tmp_path / "a.mp4") == wanted
    (tmp_path / "b.mp4").write_bytes(b"".join(clip(log.library, log.range(0, 24)).chunks))
    assert numbers_in(tmp_path / "b.mp4") == wanted
    (group,) = groups_of(segments_of(log))  # one format: players stop if the sound track ends
    assert numbers_in(write_group(log, group, tmp_path / "c.mp4")) == wanted
    with av.open(str(tmp_path / "c.mp4")) as container:
        assert 23.5 < sum(each.samples for each in container.decode(audio=0)) / 48_000 < 24.5
    timeline = footage(log.archive, GATE, at(0), at(23), at(100))
    assert timeline.ranges == (Span(start_us=at(0), end_us=at(23)),)
    assert [(s.start_us, s.end_us) for s in timeline.key_frames_only] == [
        (at(0), at(8)),
        (at(13.5), at(23)),
    ]


@pytest.mark.parametrize("config", ["29880800", "e9880800", "118856e580"], ids=["v1", "v2", "sync"])
def test_he_aac_continues_between_stills(tmp_path: Path, monkeypatch, config: str) -> None:
    """Frames of AAC-LC are valid HE-AAC whose upper band is empty."""
    describe = harness.session_of

    def with_he_aac(*arguments):
        session = describe(*arguments)
        video, sound = session.tracks
        sound = replace(sound, fmtp=re.sub("config=.*", f"config={config}", sound.fmtp))
        return replace(session, tracks=(video, sound))

    monkeypatch.setattr(harness, "session_of", with_he_aac)
    source = store_playable_log(tmp_path / "source", FootageSpec(seconds=24, sound=True))
    log = thinned(source, tmp_path / "log", BOTH)
    (group,) = groups_of(segments_of(log))
    with av.open(str(write_group(log, group, tmp_path / "a.mp4"))) as container:
        frames = list(container.decode(audio=0))
    assert {frame.sample_rate for frame in frames} == {96_000}
    assert 23.5 < sum(frame.samples for frame in frames) / 96_000 < 24.5
    assert max(after.time - before.time for before, after in pairwise(frames)) < 0.04


@pytest.mark.needs("ffmpeg")
def test_converter_without_kilocam_reads_thinned_files(plain: PlayableLog, tmp_path: Path) -> None:
    (file,) = log_files([thinned(plain, tmp_path / "log", BOTH).path])
    tool = Path(__file__).parents[4] / "tools" / "kcw2mp4.py"
    made = tmp_path / "a.mp4"
    subprocess.run([sys.executable, tool, file, "--camera", str(GATE), "-o", made], check=True)
    assert len(numbers_in(made)) == 64


def test_damaged_key_frames_are_left_out_and_gaps_keep_their_cause(
    troubled: PlayableLog, tmp_path: Path
) -> None:
    log = thinned(troubled, tmp_path / "log", KEY_FRAMES)

    result = export(log.library, log.range(0, 40), tmp_path / "a.mp4")
    whole = [shot for shot in troubled.truth.shots if shot.key and shot.whole]
    assert (result.pictures, result.damaged) == (len(whole), 0)
    assert snapshot(log.library, GATE, at(9)).taken_us == at(6)
    causes = [[gap.cause for gap in e.archive.gaps(GATE, at(0), at(40))] for e in (log, troubled)]
    assert causes[0] == causes[1]


def test_key_frames_without_parameter_sets_play(tmp_path: Path) -> None:
    spec = FootageSpec(seconds=16, in_band=False, piece_s=0.3)
    log = thinned(store_playable_log(tmp_path / "whole", spec), tmp_path / "log", BOTH)

    found = exported(log, tmp_path / "a.mp4")
    assert found[:57] == [n % 100 for n in (0, 20, 40, 60, *range(80, 133))]
    assert found[-1] == 40


def test_complete_copy_wins_over_a_thinned_one(plain: PlayableLog, tmp_path: Path) -> None:
    log = thinned(plain, tmp_path / "log", BOTH)
    both = Archive([log.path, plain.path])

    assert list(both.pieces(GATE, at(0), at(24))) == list(plain.archive.pieces(GATE, at(0), at(24)))
    assert both.coverage(GATE, at(0), at(24)) == plain.archive.coverage(GATE, at(0), at(24))


def test_h265_key_frames_are_transcoded(tmp_path: Path) -> None:
    pictures = draw_pattern(PatternSpec(width=320, height=180, fps=10, seconds=8))
    frames = [av.VideoFrame.from_ndarray(each, format="rgb24") for each in pictures]
    camera = record("new", encode(frames, codec="h265", b_frames=2), codec="h265")
    writer = open_log(tmp_path)
    writer.open_session(camera.session)
    for piece in camera.pieces:
        writer.append(piece)
    writer.close()
    start_us = camera.pieces[0].wall_us
    thinner = Thinner([tmp_path], RtpFrameCutter(), FakeEventTimes())
    assert thinner.run_once(RetentionPolicy({camera.key: KEY_FRAMES}), start_us + 2 * DAY)

    wanted = FootageRange(key=camera.key, from_us=start_us, to_us=start_us + 8 * S)
    export(FootageCache(Archive([tmp_path])), wanted, tmp_path / "a.mp4")
    assert numbers_in(tmp_path / "a.mp4") == [0, 20, 40, 60]

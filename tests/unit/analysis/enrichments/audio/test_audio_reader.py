"""Decoding the audio of stored footage."""

from dataclasses import replace
from itertools import pairwise

import numpy as np
import pytest
from testlib.audio_samples import (
    Codec,
    EncodedSound,
    encode_sound,
    onset,
    pitch,
    silence,
    tone,
)
from testlib.encoded_audio import T0, Scene, sounding

from kilocam.analysis.enrichments.audio.audio_reader import AudioReader, AudioSegment
from kilocam.analysis.pictures import StoredPieces
from kilocam.analysis.types import has_supported_audio

S = 1_000_000
CODECS: list[tuple[Codec, int]] = [
    ("pcmu", 8_000),
    ("pcma", 8_000),
    ("opus", 48_000),
    ("mpeg4-generic", 16_000),
]
_FRAME_US = 50_000
"""Without sender reports, the time comes from the pictures, which arrive every 50 ms."""


def _sound(codec: Codec, rate: int, seconds: float = 8, loud_s: float = 3) -> EncodedSound:
    """Silence, then a tone from `loud_s`."""
    whole = [silence(loud_s, rate), tone(seconds - loud_s, 1000, rate)]
    return encode_sound(np.concatenate(whole), codec, rate)


def _onset_us(sounds: list[AudioSegment]) -> int:
    loud = next(each for each in sounds if np.abs(each.pcm).max() > 0.1)
    return loud.at_us + round(onset(loud.pcm) * S)


@pytest.mark.parametrize(("codec", "rate"), CODECS)
def test_audio_has_its_recording_time(codec: Codec, rate: int) -> None:
    footage = sounding(Scene(sound=_sound(codec, rate), seconds=8))
    source = AudioReader()
    sounds = list(source(footage, T0 + 2 * S, T0 + 5 * S))
    (sound,) = sounds
    assert abs(sound.at_us - T0 - 2 * S) < 100
    assert abs(sound.end_us - T0 - 5 * S) < 100
    assert abs(_onset_us(sounds) - T0 - 3 * S) <= _FRAME_US
    assert abs(pitch(sound.pcm[-16_000:]) - 1000) < 5
    assert source.skipped == 0


@pytest.mark.parametrize(("codec", "rate"), CODECS)
def test_sender_reports_give_the_exact_time(codec: Codec, rate: int) -> None:
    scene = Scene(sound=_sound(codec, rate), seconds=8, late_us=300_000, reports_off_us=0)
    assert abs(_onset_us(list(AudioReader()(sounding(scene), T0, T0 + 8 * S))) - T0 - 3 * S) < 5000


def test_sender_reports_a_second_off_are_ignored() -> None:
    scene = Scene(sound=_sound("pcmu", 8_000), seconds=8, reports_off_us=S)
    sounds = list(AudioReader()(sounding(scene), T0, T0 + 8 * S))
    assert abs(_onset_us(sounds) - T0 - 3 * S) <= _FRAME_US


@pytest.mark.parametrize(("codec", "rate"), CODECS)
def test_session_without_video_uses_audio_time(codec: Codec, rate: int) -> None:
    footage = sounding(Scene(sound=_sound(codec, rate), seconds=8, video=False))
    sounds = list(AudioReader()(footage, T0 + 2 * S, T0 + 4 * S))
    assert len(sounds) == 1
    assert abs(_onset_us(sounds) - T0 - 3 * S) < 5000


@pytest.mark.parametrize(("codec", "rate"), CODECS)
def test_lost_packets_leave_a_gap_of_their_length(codec: Codec, rate: int) -> None:
    encoded = _sound(codec, rate)
    lost = range(len(encoded.frames) // 2, len(encoded.frames) // 2 + 3)
    footage = sounding(Scene(sound=encoded, seconds=8, lost=lost))
    before, after = AudioReader()(footage, T0, T0 + 8 * S)
    frame_us = (encoded.frames[2][0] - encoded.frames[1][0]) * S // rate
    assert abs(after.at_us - before.end_us - 3 * frame_us) < 1000
    assert abs(pitch(after.pcm) - 1000) < 5


def test_consecutive_ranges_join() -> None:
    scene = Scene(sound=_sound("mpeg4-generic", 16_000), seconds=8, reports_off_us=0)
    footage = sounding(scene)
    (whole,) = AudioReader()(footage, T0 + S, T0 + 7 * S)
    source = AudioReader()
    parts = []
    for start in range(1, 7):
        until = T0 + (start + 1) * S
        near = [(s, p) for s, p in footage if T0 + start * S - S <= p.wall_us < until + S]
        parts += list(source(near, T0 + start * S, until))
    assert len(parts) == 6
    for before, after in pairwise(parts):
        assert abs(after.at_us - before.end_us) < 1000
    joined = np.concatenate([part.pcm for part in parts])
    assert abs(len(joined) - len(whole.pcm)) <= 12
    assert np.abs(joined[: 16_000 * 3 // 2] - whole.pcm[: 16_000 * 3 // 2]).max() < 0.01


def test_new_session_or_discontinuity_starts_a_new_segment() -> None:
    sound = _sound("pcmu", 8_000)
    first = Scene(sound=sound, seconds=4, broken_at_us=2 * S)
    second = Scene(sound=sound, seconds=4, session=2, start_us=T0 + 10 * S)
    footage = [*sounding(first), *sounding(second)]
    sounds = list(AudioReader()(footage, T0, T0 + 14 * S))
    assert [round((each.at_us - T0) / S, 1) for each in sounds] == [0.0, 2.0, 10.0]
    assert [_onset_us(sounds[n:]) for n in (1, 2)] == [
        pytest.approx(T0 + 3 * S, abs=_FRAME_US),
        pytest.approx(T0 + 13 * S, abs=_FRAME_US),
    ]


def test_unsupported_codec_or_no_footage_yields_nothing() -> None:
    footage = sounding(Scene(sound=_sound("pcmu", 8_000), seconds=4))
    session, _ = footage[0]
    video, sound = session.tracks
    for tracks in ((video,), (video, replace(sound, codec="g729"))):
        unsupported = replace(session, tracks=tracks)
        assert not has_supported_audio(unsupported)
        assert list(AudioReader()([(unsupported, p) for _, p in footage], T0, T0 + 4 * S)) == []
    assert has_supported_audio(session)
    assert list(AudioReader()((), T0, T0 + S)) == []
    assert list(AudioReader()(footage, T0 + 20 * S, T0 + 30 * S)) == []


def test_first_supported_track_is_used() -> None:
    footage = sounding(Scene(sound=_sound("pcma", 8_000), seconds=4))
    session, _ = footage[0]
    unknown = replace(session.tracks[1], index=2, codec="g729", rtp_channel=6, rtcp_channel=7)
    other = replace(session, tracks=(session.tracks[0], unknown, session.tracks[1]))
    assert len(list(AudioReader()([(other, p) for _, p in footage], T0, T0 + 4 * S))) == 1


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize(("codec", "rate"), CODECS)
def test_damaged_footage_raises_no_error(codec: Codec, rate: int, seed: int) -> None:
    random = np.random.default_rng(seed)
    footage: StoredPieces = sounding(Scene(sound=_sound(codec, rate), seconds=4, reports_off_us=0))
    damaged = []
    for session, piece in footage:
        payload = bytearray(piece.payload)
        for at in random.integers(0, len(payload), 40):
            payload[at] = random.integers(0, 256)
        damaged.append((session, piece._replace(payload=bytes(payload))))
    end = T0
    for sound in AudioReader()(damaged, T0, T0 + 4 * S):
        assert sound.at_us >= end - 100
        end = sound.end_us
        assert end <= T0 + 4 * S + 100

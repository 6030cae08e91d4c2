from dataclasses import replace

import pytest
from testlib.footage import T0, FootageSpec, session_of

from kilocam.media.codecs import AacFormat, OpusFormat
from kilocam.recording.playback import NotPlayable
from kilocam.recording.playback.audio_formats import (
    AudioUse,
    audio_format_for,
    audio_transcoding_note,
    frame_ticks,
)
from kilocam.recording.playback.playable_tracks import playable_tracks, session_audio_format

SESSION = session_of(
    FootageSpec(width=96, height=64, loop_s=1, key_interval_s=1, sound=True), 1, T0
)


def test_aac_is_played_unchanged() -> None:
    assert playable_tracks(SESSION).sound is not None
    sound = session_audio_format(SESSION)
    assert isinstance(sound, AacFormat)
    assert (sound.codec, sound.sample_rate) == ("mp4a.40.2", 48_000)


@pytest.mark.parametrize(
    ("codec", "rate", "channels", "name", "played_rate"),
    [
        ("pcmu", 8_000, 1, "G.711", 16_000),
        ("pcma", 11_025, 1, "G.711", 22_050),
        ("g726-32", 8_000, 1, "G726-32", 16_000),
        ("opus", 48_000, 2, "Opus", 48_000),
        ("l16", 44_100, 2, "L16", 44_100),
        ("mpeg4-generic", 16_000, 1, "MPEG4-GENERIC", 16_000),  # without a configuration
    ],
)
def test_other_audio_codecs_are_transcoded_to_aac_with_a_note(
    codec: str, rate: int, channels: int, name: str, played_rate: int
) -> None:
    track = replace(
        SESSION.tracks[1], codec=codec, clock_rate=rate, channels=channels, fmtp="mode=AAC-hbr"
    )
    session = replace(SESSION, tracks=(SESSION.tracks[0], track))
    assert playable_tracks(session).sound == track
    note = audio_transcoding_note(track, AudioUse.PLAYED)
    assert name in note
    assert "AAC" in note
    sound = session_audio_format(session)
    assert isinstance(sound, AacFormat)
    assert (sound.codec, sound.sample_rate, sound.channels) == ("mp4a.40.2", played_rate, channels)
    assert frame_ticks(track) == 1024 * rate // played_rate


def test_export_keeps_opus() -> None:
    opus = replace(SESSION.tracks[1], codec="opus", clock_rate=48_000, channels=2, fmtp="")
    assert (
        audio_format_for(opus, AudioUse.EXPORTED)
        == audio_format_for(opus, AudioUse.LIVE)
        == OpusFormat()
    )
    assert audio_transcoding_note(opus, AudioUse.EXPORTED) == ""


def test_unknown_audio_codec_is_left_out_with_a_note() -> None:
    other = replace(SESSION.tracks[1], codec="g729", clock_rate=8_000, fmtp="")
    found = playable_tracks(replace(SESSION, tracks=(SESSION.tracks[0], other)))
    assert found.sound is None
    (text,) = found.left_out
    assert "g729" in text
    assert "gst+rtsp://" in text


@pytest.mark.parametrize(("codec", "keyword"), [("vp9", "vp9"), ("", "unknown")])
def test_other_video_codecs_are_refused_by_name(codec: str, keyword: str) -> None:
    foreign = replace(SESSION, tracks=(replace(SESSION.tracks[0], codec=codec),))
    with pytest.raises(NotPlayable, match=keyword):
        playable_tracks(foreign)


def test_a_camera_without_video_cannot_be_played() -> None:
    with pytest.raises(NotPlayable, match="no video"):
        playable_tracks(replace(SESSION, tracks=SESSION.tracks[1:]))

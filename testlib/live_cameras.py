"""Simulated cameras that are hard to show live: late clocks, lost pictures or sound, H.265."""

import random
from dataclasses import replace
from fractions import Fraction

from testlib.audio_samples import Codec, encode_sound, tone

from kilocam.media.codecs import (
    AacFormat,
    FileSample,
    FileTrack,
    H265Encoding,
    MediaFile,
    PatternSpec,
    draw_pattern,
    encode_media,
    pattern_media,
)

FPS = 15
JITTER_S = 0.03
"""Its clock is read up to so much late, so two pictures may be twice as far apart as the last."""
_SKIPPED = 2
"""So many pictures of each GOP are never taken."""
_LOST_S = 3
"""A packet of sound is lost so often."""
_FILE_CODECS = {"pcmu": "pcmu", "pcma": "pcma", "opus": "opus", "mpeg4-generic": "aac"}


def live_cameras(seconds: int = 12, *, key_interval_s: float = 4) -> dict[str, MediaFile]:
    """What each of them plays over and over, by its name.

    All show pictures with the numbers 0 to FPS * seconds - 1.
    """
    spec = PatternSpec(
        width=320, height=180, fps=FPS, seconds=seconds, key_interval_s=key_interval_s
    )
    steady = pattern_media(spec)
    assert steady.video is not None
    newer = H265Encoding(
        width=spec.width, height=spec.height, fps=Fraction(FPS), key_interval_s=key_interval_s
    )
    a_gop = round(FPS * key_interval_s)
    sound = {codec: _sound(codec, seconds) for codec in ("pcmu", "opus", "mpeg4-generic")}
    return {
        "steady": steady,
        "jitter": replace(steady, video=_jittering(steady.video)),
        "skips": replace(steady, video=_skipping(steady.video, a_gop)),
        "g711": replace(steady, audio=sound["pcmu"]),
        "opus": replace(steady, audio=sound["opus"]),
        "aac": replace(steady, audio=sound["mpeg4-generic"]),
        "g711-loss": replace(steady, audio=_losing(sound["pcmu"])),
        "aac-loss": replace(steady, audio=_losing(sound["mpeg4-generic"])),
        "h265": replace(
            encode_media("h265", draw_pattern(spec), encoding=newer), audio=sound["pcmu"]
        ),
    }


def _jittering(track: FileTrack) -> FileTrack:
    chance = random.Random(4)
    late = [round(chance.uniform(0, JITTER_S) * track.clock_rate) for _ in track.samples]
    return replace(
        track,
        samples=tuple(
            replace(sample, pts=sample.pts + by, dts=sample.dts + by)
            for sample, by in zip(track.samples, [0, *late[1:]], strict=True)
        ),
    )


def _skipping(track: FileTrack, a_gop: int) -> FileTrack:
    """It takes the next picture later, once a GOP."""
    tick = track.clock_rate // FPS
    late = [_SKIPPED * tick * ((n + a_gop // 2) // a_gop) for n in range(len(track.samples))]
    return replace(
        track,
        duration=track.duration + late[-1],
        samples=tuple(
            replace(sample, pts=sample.pts + by, dts=sample.dts + by)
            for sample, by in zip(track.samples, late, strict=True)
        ),
    )


def _losing(track: FileTrack) -> FileTrack:
    every = round(_LOST_S * len(track.samples) * track.clock_rate / track.duration)
    kept = (sample for number, sample in enumerate(track.samples) if number % every != every - 1)
    return replace(track, samples=tuple(kept))


def _sound(codec: Codec, seconds: int) -> FileTrack:
    rate = 8000 if codec == "pcmu" else 48_000
    made = encode_sound(tone(seconds, 440, rate), codec, rate)
    return FileTrack(
        codec=_FILE_CODECS[codec],  # type: ignore[arg-type]  # the values are its names
        clock_rate=rate,
        duration=seconds * rate,
        samples=tuple(
            FileSample(pts=at, dts=at, key=True, units=(data,))
            for at, data in made.frames
            if at >= 0
        ),
        config=made.entry.config if isinstance(made.entry, AacFormat) else b"",
        channels=made.channels,
    )

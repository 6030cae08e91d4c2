"""Timelapses: a range shown in a short video of key frames at even distances."""

from collections.abc import Iterator
from itertools import chain

from kilocam.core import CameraKey
from kilocam.media.codecs import MediaTrack, TimelapseEncoder, ViewOptions, mime_type
from kilocam.recording.playback.clip import Clip, ClipHeader, ClipParts
from kilocam.recording.playback.clip_layout import no_playable_footage
from kilocam.recording.playback.errors import NoFootage, NoPicture, NotPlayable
from kilocam.recording.playback.footage_cache import FootageCache, FootageRange
from kilocam.recording.playback.footage_source import MAX_JITTER_US, FootageSource
from kilocam.recording.playback.keyframe_index import GOP_SEARCH_US
from kilocam.recording.playback.snapshot import Snapshot, snapshot

FPS = 25
_WIDEST = 1280
_TRIED_KEYS = 3
"""Of each part, in case the last one is damaged."""


def timelapse(library: FootageCache, wanted: FootageRange, seconds: float) -> Clip:
    """Make a timelapse of a range, about `seconds` long and without sound.

    Raises:
        PlaybackError: the range has no playable footage.
    """
    pictures = _pictures(library, wanted, max(2, round(seconds * FPS)))
    first = next(pictures, None)
    if first is None:
        raise no_playable_footage(library.source, wanted)
    width, height = first.picture.display_size
    scale = min(1.0, _WIDEST / width)
    encoder = TimelapseEncoder((round(width * scale) // 2 * 2, round(height * scale) // 2 * 2), FPS)
    return Clip(
        mime=mime_type((encoder.format,)),
        left_out=(),
        transcoded=True,
        parts=_parts(encoder, chain([first], pictures)),
    )


def _parts(encoder: TimelapseEncoder, pictures: Iterator[Snapshot]) -> ClipParts:
    # Each picture is slow to make, so it gets its own fragment.
    yield ClipHeader(
        tracks=(MediaTrack(id=1, timescale=FPS, formats=(encoder.format,)),), fragment_bytes=1
    )
    for each in pictures:
        yield list(encoder.push(each.picture))
    yield list(encoder.finish())


def _pictures(library: FootageCache, wanted: FootageRange, count: int) -> Iterator[Snapshot]:
    """The last key frame of each of `count` equal parts; parts without footage give no picture.

    A part with footage but no key frame repeats the picture before it.
    """
    step_us = max(1, (wanted.to_us - wanted.from_us) // count)
    shown: Snapshot | None = None
    for from_us in range(wanted.from_us, wanted.to_us - step_us + 1, step_us):
        times = _last_key_times(library.source, wanted.key, from_us, from_us + step_us)
        if times is None:
            continue
        if from_us == wanted.from_us and (earlier := library.keys.last_before(wanted.key, from_us)):
            times.append(earlier.at_us)
        pictures = (_picture(library, wanted.key, at_us, wanted.view) for at_us in times)
        shown = next(filter(None, pictures), shown)
        if shown is not None:
            yield shown


def _last_key_times(
    source: FootageSource, key: CameraKey, from_us: int, to_us: int
) -> list[int] | None:
    """The times of the last key frames of a part, newest first; None if it has no footage.

    A part may last for hours, so the search begins at its end.
    """
    back_us = GOP_SEARCH_US
    while True:
        low_us = max(from_us, to_us - back_us)
        marks = source.marks(key, low_us - MAX_JITTER_US, to_us)
        keyed = (mark.entry.key_us for mark in reversed(marks) if mark.entry.key_us)
        times = [at_us for at_us in keyed if from_us <= at_us < to_us]
        if times or low_us == from_us:
            return times[:_TRIED_KEYS] if marks else None
        back_us *= 4


def _picture(
    library: FootageCache, key: CameraKey, at_us: int, view: ViewOptions
) -> Snapshot | None:
    """A key frame's picture; None if it cannot be decoded."""
    try:
        return snapshot(library, key, at_us, view)
    except NoFootage, NoPicture, NotPlayable:
        return None

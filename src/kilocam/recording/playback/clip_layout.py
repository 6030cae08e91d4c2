"""Formats and tracks of a clip, found before its first byte is written."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from itertools import groupby, pairwise, takewhile
from operator import attrgetter

from kilocam.core.types.footage import MAX_PAUSE_US
from kilocam.media.codecs import Mp4AudioFormat, PcmFormat, PictureFormat, ViewOptions
from kilocam.recording.log.read.archive import LISTED_US
from kilocam.recording.playback.access_units import TimedAccessUnitReader
from kilocam.recording.playback.audio_formats import (
    AudioUse,
    audio_format_for,
    audio_transcoding_note,
)
from kilocam.recording.playback.errors import PlaybackError
from kilocam.recording.playback.footage_cache import FootageCache, FootageRange
from kilocam.recording.playback.footage_source import FootageSource
from kilocam.recording.playback.keyframe_index import (
    Keyframe,
    KeyframeIndex,
    downscaling_note,
    needs_transcoding,
    played_format,
    transcoding_note,
)
from kilocam.recording.playback.playable_tracks import (
    decoding_delay,
    keyframe_format,
    playable_tracks,
    reorder_depth,
)
from kilocam.recording.types.late_footage import IMPORT_EPOCH

_REORDER_US = 1_000_000
_ONCE_UNMARKED = frozenset({"jpeg", "mp4v-es"})
"""Codecs that earlier releases recorded without marks for their key frames."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ClipLayout:
    """Formats and limits of a clip."""

    start_us: int
    """Where reading begins: an intact key frame at or before the range, or the range's start."""
    end_us: int
    """End of the footage, at most the end of the range."""
    read_until_us: int
    """A piece after the range may hold B-frames of it; in slow video, a much later one."""
    view: ViewOptions
    """The view to read with. It keeps no other codec than H.264 if one file cannot hold them."""
    video: PictureFormat
    """The first picture format in the range."""
    sound: Mp4AudioFormat | None
    delay: int
    """Decoding delay in ticks that is enough for every format in the range."""
    video_rate: int
    sound_rate: int
    transcoded: bool
    """Some of the pictures are transcoded."""
    left_out: tuple[str, ...]
    """Recorded tracks that are left out or altered, with reasons."""


def find_clip_layout(
    library: FootageCache, wanted: FootageRange, use: AudioUse = AudioUse.PLAYED
) -> ClipLayout:
    """Find the layout of a clip.

    Args:
        library: the footage.
        wanted: the range.
        use: purpose of the sound.

    Raises:
        NotPlayable: the camera's codec cannot be played.
        PlaybackError: the range has no playable footage.
    """
    parts = _hours(library.source, wanted)
    # An export is evidence, and nobody waits for its first byte.
    sampled = wanted.to_us - wanted.from_us > LISTED_US and use is not AudioUse.EXPORTED
    keys, end_us = _keys(library.keys, parts, sampled=sampled)
    keys = keys or _unmarked_key(library.source, wanted)
    if not keys:
        check_playable(library.source, wanted)
        raise no_playable_footage(library.source, wanted)
    first = playable_tracks(keys[0].session)
    rate = first.video.clock_rate
    view = _view_for(keys, wanted.view, use)
    formats = [played_format(k, view, use) for k in keys]
    sounds = [sound for k in keys if (sound := playable_tracks(k.session).sound) is not None]
    audio = audio_format_for(sounds[0], use) if sounds else None
    assert not isinstance(audio, PcmFormat)  # only live viewers get PCM
    left_out = {text for k in keys for text in playable_tracks(k.session).left_out}
    left_out |= {note for k in keys if (note := downscaling_note(k, view, use))}
    left_out |= {note for k in keys if (note := transcoding_note(k, view))}
    left_out |= {note for sound in sounds if (note := audio_transcoding_note(sound, use))}
    reorder_us = MAX_PAUSE_US if reorder_depth(keys[-1].format) else _REORDER_US
    delay = max(decoding_delay(entry, rate) for entry in set(formats))
    if delay and any(k.session.epoch == IMPORT_EPOCH for k in keys):
        # The rate of a file may change, but no B-frame is later than a piece is long.
        for part in (replace(parts[0], from_us=keys[0].at_us), *parts[1:]):
            marks = library.source.marks(part.key, part.from_us, part.to_us)
            delay = max([delay, *(mark.entry.duration_us * rate // 1_000_000 for mark in marks)])
    return ClipLayout(
        start_us=min(keys[0].at_us, wanted.from_us),
        end_us=min(end_us, wanted.to_us),
        read_until_us=wanted.to_us + reorder_us,
        view=view,
        video=formats[0],
        sound=audio,
        delay=delay,
        video_rate=rate,
        sound_rate=sounds[0].clock_rate if sounds else 0,
        transcoded=any(needs_transcoding(k, view, use) for k in keys),
        left_out=tuple(sorted(left_out)),
    )


def _view_for(keys: list[Keyframe], view: ViewOptions, use: AudioUse) -> ViewOptions:
    """A track of MP4 has one codec; in a clip it has one sample entry, which `hvc1` must follow.

    It also has one rotation. That must be 0 if any picture is transcoded, as these are upright.
    """
    kinds = {type(k.format) if use is AudioUse.EXPORTED else k.format for k in keys}
    view = view if len(kinds) == 1 else replace(view, codecs=frozenset())
    turned = replace(view, rotation=keys[0].format.rotation)
    if not any(needs_transcoding(k, turned, use) for k in keys):
        return turned
    return replace(view, codecs=frozenset()) if any(k.format.rotation for k in keys) else view


def no_playable_footage(source: FootageSource, wanted: FootageRange) -> PlaybackError:
    """The error for a range that gives no picture."""
    remedy = "choose a range from its timeline"
    if source.coverage(wanted.key, wanted.from_us, wanted.to_us)[0]:
        remedy = "its pictures lack their key frame, so choose a longer range"
    return PlaybackError(
        f"camera {wanted.key.camera!r} has no playable footage in this range; {remedy}"
    )


def check_playable(source: FootageSource, wanted: FootageRange) -> None:
    """Raise `NotPlayable` when the footage in the range cannot be played."""
    for session, _ in source.read(source.marks(wanted.key, wanted.from_us, wanted.to_us)[:1]):
        playable_tracks(session)


def _hours(source: FootageSource, wanted: FootageRange) -> list[FootageRange]:
    """A long range in parts, without the time before and after its footage."""
    from_us, to_us = wanted.from_us, wanted.to_us
    spans = source.coverage(wanted.key, from_us, to_us)[0] if to_us - from_us > LISTED_US else ()
    seams = range(spans[0].start_us, spans[-1].end_us, LISTED_US)[1:] if spans else ()
    return [replace(wanted, from_us=a, to_us=b) for a, b in pairwise([from_us, *seams, to_us])]


def _keys(
    index: KeyframeIndex, parts: Sequence[FootageRange], *, sampled: bool
) -> tuple[list[Keyframe], int]:
    """Key frames from the last one before the range on, and the end of the last run.

    Of equal ones in a row, only the first is listed.
    """
    found: list[Keyframe] = []
    end_us = parts[0].from_us
    for part in parts:
        for run in index.runs_from_key(part.key, part.from_us, part.to_us):
            in_run = [k for k in index.keys(run, sampled=sampled) if k.at_us < part.to_us]
            before = [k for k in in_run if k.at_us <= part.from_us][-1:]
            connected = before if run.end_us > part.from_us else []
            shown = [*connected, *(k for k in in_run if k.at_us > part.from_us)]
            found += [next(equal) for _, equal in groupby(shown, attrgetter("format", "idr"))]
            end_us = max(end_us, run.end_us)
    return found, end_us


def _unmarked_key(source: FootageSource, wanted: FootageRange) -> list[Keyframe]:
    """The first key frame of a range whose pieces have no marks, found by reading them."""
    pieces = takewhile(
        lambda each: any(track.codec in _ONCE_UNMARKED for track in each[0].tracks),
        source.pieces(wanted.key, wanted.from_us, wanted.to_us, exact=True),
    )
    for each in TimedAccessUnitReader(decodable_only=True, sound=False).read_all(pieces):
        if each.wall_us < wanted.to_us and (entry := keyframe_format(each.session, each.unit)):
            key = Keyframe(
                session=each.session, at_us=each.wall_us, format=entry, sound=False, idr=True
            )
            return [key]
    return []

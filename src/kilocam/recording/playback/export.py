"""`kilocam export`: write a range of footage to a plain MP4 file, damaged pictures included."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path

from kilocam.media.codecs import Mp4Writer
from kilocam.recording.playback.access_units import TimedAccessUnit, TimedAccessUnitReader
from kilocam.recording.playback.audio_formats import AudioUse
from kilocam.recording.playback.clip_layout import find_clip_layout
from kilocam.recording.playback.errors import PlaybackError
from kilocam.recording.playback.footage_cache import FootageCache, FootageRange
from kilocam.recording.playback.playable_tracks import OTHER_CODECS, VIDEO_TRACK_ID, media_tracks
from kilocam.recording.playback.timeline_muxer import TimelineMuxer, units_until

_RECENT_PICTURES = 64
"""More than the pictures of one piece."""
_SAME_PICTURE_US = 500_000
"""The times that two recorders give one picture differ by less."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ExportResult:
    """Contents of an exported file."""

    file: Path
    start_us: int
    """Wall time of its first picture: the key frame at or before the range."""
    pictures: int
    sounds: int
    damaged: int
    """Pictures in the file that lost packets."""
    before_key: int
    """Pictures left out because no key frame came before them."""
    left_out: tuple[str, ...]
    """Recorded tracks that are left out or altered, with reasons."""


def export(
    library: FootageCache,
    wanted: FootageRange,
    file: Path,
    *,
    as_h264: bool = False,
    report: Callable[[float], None] = lambda _share: None,
) -> ExportResult:
    """Write a range to `file`, beginning with the key frame at or before it.

    The file holds every access unit, damaged ones too, with the camera's presentation times. Each
    picture format gets its own sample entry. Pictures keep their codec, unless the range has
    several or `as_h264` is set. Transcoded pictures keep the camera's size. `report` gets the
    progress, from 0 to 1.

    Raises:
        PlaybackError: the range has no playable footage.
        MediaError: the file cannot be written.
    """
    codecs = frozenset(() if as_h264 else OTHER_CODECS)
    wanted = replace(wanted, view=replace(wanted.view, full_size=True, codecs=codecs))
    found = find_clip_layout(library, wanted, AudioUse.EXPORTED)
    tracks = media_tracks(
        found.video, found.sound, video_rate=found.video_rate, sound_rate=found.sound_rate
    )
    counts = [0, 0]
    damaged = 0
    with Mp4Writer(file, tracks, starts={VIDEO_TRACK_ID: found.delay}) as out:
        muxer = TimelineMuxer(
            library.sync,
            end_us=wanted.to_us,
            delay=found.delay,
            sound=found.sound,
            add_format=lambda entry: out.add_format(VIDEO_TRACK_ID, entry),
            use=AudioUse.EXPORTED,
        )
        pieces = library.source.pieces(wanted.key, found.start_us, found.read_until_us)
        reader = TimedAccessUnitReader(
            decodable_only=False,
            transcoders=library.file_transcoders,
            view=found.view,
            use=AudioUse.EXPORTED,
        )
        for unit in units_until(_without_repeats(reader.read_all(pieces)), wanted.to_us):
            if muxer.origin_us is None and unit.wall_us < wanted.from_us and not unit.unit.key:
                continue  # before the range, and not needed to decode it
            if unit.video and unit.unit.key:
                done_us = max(0, unit.wall_us - found.start_us)
                report(min(1, done_us / max(1, found.end_us - found.start_us)))
            damaged += unit.video and unit.unit.damaged
            for sample in muxer.push(unit):
                out.write(sample)
                counts[sample.track == VIDEO_TRACK_ID] += 1
        for sample in muxer.finish():
            out.write(sample)
            counts[sample.track == VIDEO_TRACK_ID] += 1
        if muxer.origin_us is None:
            raise PlaybackError(
                f"camera {wanted.key.camera!r}: no key frame in the range; choose an earlier start"
            )
    return ExportResult(
        file=file,
        start_us=muxer.origin_us,
        pictures=counts[True],
        sounds=counts[False],
        damaged=damaged,
        before_key=muxer.before_key,
        left_out=found.left_out,
    )


def _without_repeats(units: Iterable[TimedAccessUnit]) -> Iterator[TimedAccessUnit]:
    """Leave out pictures that the previous recorder had, too.

    Their pieces overlap if the archive found no key frame to change at.
    """
    recent = deque[TimedAccessUnit](maxlen=_RECENT_PICTURES)
    for unit in units:
        if unit.video:
            is_near_change = bool(recent) and recent[0].session.epoch != unit.session.epoch
            if is_near_change and any(_is_repeat(unit, each) for each in recent):
                continue
            recent.append(unit)
        yield unit


def _is_repeat(picture: TimedAccessUnit, earlier: TimedAccessUnit) -> bool:
    return (
        picture.session.epoch != earlier.session.epoch
        and abs(picture.wall_us - earlier.wall_us) < _SAME_PICTURE_US
        and picture.unit.units == earlier.unit.units
    )

"""Clips: a range of footage as one MP4, made in bounded memory.

A clip is either sent while it is made (`Clip.chunks`), or written to a file first, so that players
can seek (`clip_file.py`).
"""

from collections.abc import Generator, Iterator, Mapping
from contextlib import closing
from dataclasses import dataclass, replace

from kilocam.core import GapCause, format_time
from kilocam.media.codecs import (
    LONGEST_SAMPLE,
    MediaTrack,
    Sample,
    fragment,
    init_segment,
    mime_type,
)
from kilocam.recording.playback.access_units import TimedAccessUnit, TimedAccessUnitReader
from kilocam.recording.playback.clip_layout import ClipLayout, find_clip_layout
from kilocam.recording.playback.errors import NoPicture
from kilocam.recording.playback.footage_cache import FootageCache, FootageRange
from kilocam.recording.playback.playable_tracks import AUDIO_TRACK_ID, VIDEO_TRACK_ID, media_tracks
from kilocam.recording.playback.timeline_muxer import TimelineMuxer, units_until

_FRAGMENT_BYTES = 1 << 20
_UNCHANGED_LEAD_US = 100_000
"""A decoder of sound needs the frames just before the start."""
_LEAD_SPEED = 500


@dataclass(frozen=True, slots=True, kw_only=True)
class ClipHeader:
    """The header of an MP4: its tracks, edit list and duration."""

    tracks: tuple[MediaTrack, ...]
    starts: Mapping[int, int] | None = None
    """By track id, the media time at which playback begins."""
    lead_us: int = 0
    """Time from the first key frame to that beginning."""
    duration_us: int = 0
    """Duration of the clip; 0 if unknown."""
    fragment_bytes: int = _FRAGMENT_BYTES
    """A fragment ends at the next key frame, or at this size."""


type ClipParts = Generator[ClipHeader | list[Sample]]
"""A header, then batches of samples."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Clip:
    """A clip that is being made."""

    mime: str
    left_out: tuple[str, ...]
    """Recorded tracks that are not in the clip, or differ from the recording, with reasons."""
    transcoded: bool
    """Its pictures are transcoded, which takes CPU time."""
    parts: ClipParts
    """Header and samples; read them once, in a worker thread."""

    @property
    def chunks(self) -> Iterator[bytes]:
        """The bytes of a fragmented MP4 made from `parts`."""
        return _fragmented(shorten_lead(self.parts))


@dataclass(slots=True)
class ClipProgress:
    """Seconds of video that a clip has so far."""

    made_s: float = 0

    def count(self, parts: ClipParts) -> ClipParts:
        """The same parts."""
        rate = 1
        with closing(parts):
            for part in parts:
                if isinstance(part, ClipHeader):
                    rate = part.tracks[0].timescale
                else:
                    self.made_s += sum(e.duration for e in part if e.track == VIDEO_TRACK_ID) / rate
                yield part


def clip(library: FootageCache, wanted: FootageRange) -> Clip:
    """Make a clip of a range.

    It begins with the key frame at or before the range; an edit list makes players start in time.
    After a damaged picture, all pictures up to the next key frame are left out.

    Raises:
        PlaybackError: the range has no playable footage.
    """
    found = find_clip_layout(library, wanted)
    formats = (found.video, found.sound) if found.sound else (found.video,)
    return Clip(
        mime=mime_type(formats),
        left_out=(*found.left_out, *_away(library, wanted)),
        transcoded=found.transcoded,
        parts=_parts(library, wanted, found),
    )


def _away(library: FootageCache, wanted: FootageRange) -> list[str]:
    """A note if a part of the range is missing only because its machine does not answer."""
    if not library.may_be_away:
        return []
    _, gaps = library.source.coverage(wanted.key, wanted.from_us, wanted.to_us)
    away = [gap for gap in gaps if gap.cause is GapCause.AWAY]
    if not away:
        return []
    start, end = format_time(away[0].start_us), format_time(away[-1].end_us)
    return [f"footage between {start} and {end} that is away now"]


def _parts(library: FootageCache, wanted: FootageRange, found: ClipLayout) -> ClipParts:
    to_us = wanted.to_us
    muxer = TimelineMuxer(library.sync, end_us=to_us, delay=found.delay, sound=found.sound)
    pieces = library.source.pieces(wanted.key, found.start_us, found.read_until_us)
    reader = TimedAccessUnitReader(
        decodable_only=True, transcoders=library.file_transcoders, view=found.view
    )
    has_header = False
    for samples in _batches(muxer, units_until(reader.read_all(pieces), to_us)):
        if not has_header and muxer.origin_us is not None:
            has_header = True
            yield _header(found, muxer.origin_us, wanted)
        if samples:
            yield samples
    if not has_header:
        raise NoPicture(
            f"camera {wanted.key.camera!r} has footage in this range, but no picture of it can be "
            "decoded; `kilocam verify` says what is damaged"
        )


def _batches(muxer: TimelineMuxer, units: Iterator[TimedAccessUnit]) -> Iterator[list[Sample]]:
    for unit in units:
        yield muxer.push(unit)
    yield muxer.finish()


def _header(found: ClipLayout, origin_us: int, wanted: FootageRange) -> ClipHeader:
    """The header: playback starts with the range, and pictures are presented `delay` late."""
    skipped_us = max(0, wanted.from_us - origin_us)
    starts = {VIDEO_TRACK_ID: found.delay + skipped_us * found.video_rate // 1_000_000}
    if found.sound is not None:
        starts[AUDIO_TRACK_ID] = skipped_us * found.sound_rate // 1_000_000
    tracks = media_tracks(
        found.video, found.sound, video_rate=found.video_rate, sound_rate=found.sound_rate
    )
    # A range may end in the future; the file must not announce footage that it does not hold.
    shown_us = found.end_us - max(wanted.from_us, origin_us)
    return ClipHeader(
        tracks=tracks, starts=starts, lead_us=skipped_us, duration_us=max(0, shown_us)
    )


def shorten_lead(parts: ClipParts) -> ClipParts:
    """Let the hidden pictures before the start take almost no time, and drop their sound.

    In a fragmented file, FFmpeg and Chromium add the time that an edit list hides to its end.
    Firefox counts the time of any file from its first picture, hidden or not.
    """
    leads: dict[int, int] = {}
    delays: dict[int, int] = {}

    def move(track: int, time: int, delay: int = 0) -> int:
        hidden = min(time - delay, leads[track])
        return time - hidden + (hidden // _LEAD_SPEED if track == VIDEO_TRACK_ID else 0)

    def move_sample(old: Sample) -> Sample:
        pts, dts = move(old.track, old.pts, delays[old.track]), move(old.track, old.dts)
        duration = move(old.track, old.dts + old.duration) - dts
        return replace(old, pts=pts, dts=dts, duration=duration)

    with closing(parts):
        for part in parts:
            if isinstance(part, ClipHeader) and part.starts and part.lead_us > _UNCHANGED_LEAD_US:
                for each in part.tracks:
                    leads[each.id] = (part.lead_us - _UNCHANGED_LEAD_US) * each.timescale // 10**6
                    delays[each.id] = part.starts[each.id] - part.lead_us * each.timescale // 10**6
                yield replace(part, starts={n: move(n, at) for n, at in part.starts.items()})
            elif isinstance(part, list) and leads:
                kept = (e for e in part if e.track == VIDEO_TRACK_ID or e.dts >= leads[e.track])
                yield [*map(move_sample, kept)]
            else:
                yield part


def _fragmented(parts: ClipParts) -> Iterator[bytes]:
    waiting: list[Sample] = []
    size, sequence, limit = 0, 1, _FRAGMENT_BYTES
    with closing(parts):
        for part in parts:
            if isinstance(part, ClipHeader):
                limit = part.fragment_bytes
                yield init_segment(part.tracks, starts=part.starts, duration_us=part.duration_us)
                continue
            for sample in part:
                begins = sample.key and sample.track == VIDEO_TRACK_ID
                full = size >= limit or (waiting and waiting[-1].duration > LONGEST_SAMPLE)
                if waiting and (begins or full):
                    yield fragment(waiting, sequence=sequence)
                    waiting, size, sequence = [], 0, sequence + 1
                waiting.append(sample)
                size += len(sample.data)
        if waiting:
            yield fragment(waiting, sequence=sequence)

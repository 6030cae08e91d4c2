"""Snapshots: the exact picture of a moment."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace

from kilocam.core import CameraKey, CameraSession, Piece, format_time
from kilocam.core.types.turned_away import masks_during
from kilocam.media.codecs import (
    UNALTERED_VIEW,
    DecodedPicture,
    DecodeError,
    H264Format,
    PictureFormat,
    Sample,
    ViewOptions,
    decode_until,
)
from kilocam.recording.playback.access_units import TimedAccessUnit, TimedAccessUnitReader
from kilocam.recording.playback.clip_layout import check_playable
from kilocam.recording.playback.errors import NoFootage, NoPicture, PlaybackError
from kilocam.recording.playback.footage_cache import FootageCache, FootageRange
from kilocam.recording.playback.footage_source import FootageSource
from kilocam.recording.playback.playable_tracks import (
    VIDEO_TRACK_ID,
    playable_tracks,
    recorded_format,
    reorder_depth,
)
from kilocam.recording.playback.sample_builder import VideoSampleBuilder
from kilocam.recording.playback.timeline import gap_at, newest_moment

_AFTER_US = 5_000_000
"""Pictures taken before a moment arrive at most this long after it."""
_MAX_KEY_FRAME_AGE_US = 10_000_000


@dataclass(frozen=True, slots=True, kw_only=True)
class Snapshot:
    """A picture and when it was taken."""

    picture: DecodedPicture
    taken_us: int


def snapshot(
    library: FootageCache, key: CameraKey, at_us: int, view: ViewOptions = UNALTERED_VIEW
) -> Snapshot:
    """The picture that a viewer of the camera saw at `at_us`.

    Raises:
        NoFootage: nothing was recorded then; the error has the cause.
        NoPicture: footage exists, but no picture up to then can be decoded.
        NotPlayable: the camera's pictures cannot be decoded.
    """
    gap = gap_at(library.source, key, at_us)
    if gap is not None:
        reason = f"{gap.cause}" + (f", {gap.detail}" if gap.detail else "")
        raise NoFootage(
            f"camera {key.camera!r} has no footage at {format_time(at_us)} ({reason})", gap
        )
    return _decode(library, key, at_us, view)


def _decode(
    library: FootageCache, key: CameraKey, at_us: int, view: ViewOptions, *, deblocking: bool = True
) -> Snapshot:
    source = library.source
    units = _until(source, key, at_us, at_us)
    if not any(unit.wall_us <= at_us for unit in units):
        # The nearest key frame is damaged, so viewers still saw a picture of an earlier GOP.
        earlier = library.keys.last_before(key, at_us)
        units = _until(source, key, earlier.at_us, at_us) if earlier else []
    shown = [unit for unit in units if unit.wall_us <= at_us]
    entry = _format(units[0]) if units else None
    if not shown or entry is None:
        check_playable(source, FootageRange(key=key, from_us=at_us, to_us=at_us + 1))
        raise _no_picture(key, at_us)
    wanted = max(shown, key=lambda unit: unit.wall_us)
    try:
        # A key frame alone passes no block edges on to other pictures.
        picture = decode_until(
            _samples(units, entry),
            (entry,),
            wanted.unit.ts,
            deblocking=deblocking or not wanted.unit.key,
        )
    except DecodeError:
        raise _no_picture(key, at_us) from None
    view = replace(view, hidden=masks_during(view.hidden, wanted.wall_us))
    picture = picture.seen(
        view.for_footage(wanted.session.camera_rotation), library.transcoders.find
    )
    return Snapshot(picture=picture, taken_us=wanted.wall_us)


def key_frame_snapshot(
    library: FootageCache, key: CameraKey, at_us: int, view: ViewOptions, *, is_newest: bool
) -> Snapshot:
    """The last key frame up to a moment, which takes one decode; `snapshot` if none is near.

    It is meant to be shown small, so its block edges are not smoothed. With `is_newest`, the
    footage may have ended before the moment.
    """
    source = library.source
    marks = source.marks(key, at_us - _MAX_KEY_FRAME_AGE_US, at_us + 1)
    times = [mark.entry.key_us for mark in marks if 0 < mark.entry.key_us <= at_us]
    if times and (is_newest or gap_at(source, key, at_us) is None):
        with suppress(NoPicture):
            return _decode(library, key, times[-1], view, deblocking=False)
    return snapshot(library, key, newest_moment(source, key, at_us) if is_newest else at_us, view)


def _until(
    source: FootageSource, key: CameraKey, from_us: int, at_us: int
) -> list[TimedAccessUnit]:
    """The units to decode the picture of a moment, from the last key frame before it on."""
    pieces = source.pieces(key, from_us, at_us + _AFTER_US)
    units: list[TimedAccessUnit] = []
    later = depth = 0
    for unit in TimedAccessUnitReader(decodable_only=True, sound=False).read_all(pieces):
        is_later = unit.wall_us > at_us and bool(units)
        if is_later and unit.run != units[0].run:
            break
        if is_later and unit.unit.key:
            # In an open GOP, B-frames follow a key frame and are shown before it.
            if later or not depth or _format(unit) != _format(units[0]):
                break
        elif unit.unit.key:
            units = []
            entry = _format(unit)
            depth = reorder_depth(entry) if entry else 0
        units.append(unit)
        later += unit.wall_us > at_us
        if later > depth:
            break
    return units


def first_picture(session: CameraSession, pieces: Iterable[Piece]) -> DecodedPicture | None:
    """The first intact key frame of pieces that are not stored; None if there is none."""
    with suppress(PlaybackError, DecodeError):
        reader = TimedAccessUnitReader(decodable_only=True, sound=False)
        for each in reader.read_all((session, piece) for piece in pieces):
            if each.unit.key and (entry := _format(each)):
                return decode_until(_samples([each], entry), (entry,), each.unit.ts)
    return None


def _format(key: TimedAccessUnit) -> PictureFormat | None:
    return recorded_format(playable_tracks(key.session), key.unit.parameter_sets)


def _samples(units: list[TimedAccessUnit], entry: PictureFormat) -> Iterator[Sample]:
    if not isinstance(entry, H264Format):  # other decoders need no decoding times
        for unit in units:
            ts, data = unit.unit.ts, unit.unit.data
            yield Sample(
                track=VIDEO_TRACK_ID, pts=ts, dts=ts, duration=0, key=unit.unit.key, data=data
            )
        return
    rate = playable_tracks(units[0].session).video.clock_rate
    pictures = VideoSampleBuilder(entry, rate)
    for unit in units:
        yield from pictures.push(unit.unit)
    yield from pictures.finish()


def _no_picture(key: CameraKey, at_us: int) -> NoPicture:
    return NoPicture(
        f"camera {key.camera!r} has footage at {format_time(at_us)}, but no intact key frame "
        "before it; choose a later time"
    )

"""Compares the stored footage of a camera's two streams at one moment.

One key frame of the main stream is decoded, and the sub stream around it, which is cheap.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from itertools import islice, takewhile

from kilocam.analysis.errors import FootageError
from kilocam.analysis.pictures import TOLERANCE_US, Picture, PictureSource, StoredPieces
from kilocam.analysis.streams.alignment import MAX_OFFSET_US
from kilocam.analysis.streams.picture_matching import HEIGHT, WIDTH, find_area, find_moment
from kilocam.analysis.types import has_supported_audio
from kilocam.core import CameraKey
from kilocam.core.types.geometry import WHOLE_PICTURE, Box
from kilocam.recording.types.sub_streams import sub_stream_key

_MAX_SUB_PICTURES = 80
_KEY_FRAME_US = 600_000
"""All packets of a key frame are stored within this time."""

FootageLookup = Callable[[CameraKey, int, int], StoredPieces]
"""Gives the pieces of [from, to), from the last key frame at or before `from`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamFormat:
    """The codec and picture size of a stream, and whether it has audio."""

    codec: str
    width: int
    """Width of the pictures in square pixels."""
    height: int
    has_audio: bool

    @property
    def aspect(self) -> float:
        """Width by height."""
        return self.width / self.height


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamComparison:
    """The result of comparing the two streams at one moment; None means unknown."""

    main: StreamFormat | None = None
    sub: StreamFormat | None = None
    area: Box | None = None
    """See `StreamAlignment`. Unknown if the pictures are dark or show different scenes."""
    offset_us: int | None = None
    """Time offset between the streams (`StreamAlignment`); it can only be measured from motion."""


def compare_streams(
    read: FootageLookup,
    pictures: PictureSource,
    key: CameraKey,
    at_us: int,
    expected: Box = WHOLE_PICTURE,
    *,
    moves: bool = True,
) -> StreamComparison:
    """Compare at the last key frame of the main stream up to `at_us`, or else soon after it.

    Unless something `moves`, a key frame of the sub stream is enough, and the offset stays unknown.
    """
    main_footage = read(key, at_us, at_us + _KEY_FRAME_US)
    main = next(iter(_decode(pictures, main_footage, 0, at_us + _KEY_FRAME_US, 1)), None)
    moment = main.at_us if main else at_us
    from_us, to_us = moment - MAX_OFFSET_US, moment + MAX_OFFSET_US + TOLERANCE_US
    sub_footage = read(sub_stream_key(key), from_us, to_us)
    first_us, limit = (from_us, _MAX_SUB_PICTURES) if moves else (0, 1)
    subs = _decode(pictures, sub_footage, first_us, to_us, limit)
    main_format = _format(main_footage, main) if main else None
    sub_format = _format(sub_footage, subs[0]) if subs else None
    if main is None or not subs:
        return StreamComparison(main=main_format, sub=sub_format)
    main_grey, greys = main.grey(WIDTH, HEIGHT), [sub.grey(WIDTH, HEIGHT) for sub in subs]
    nearest = min(range(len(subs)), key=lambda index: abs(subs[index].at_us - moment))
    area = find_area(main_grey, greys[nearest], expected)
    same = None if area is None else find_moment(main_grey, greys, area)
    offset_us = None if same is None else moment - subs[same].at_us
    return StreamComparison(main=main_format, sub=sub_format, area=area, offset_us=offset_us)


def _decode(
    pictures: PictureSource, footage: StoredPieces, from_us: int, to_us: int, limit: int
) -> list[Picture]:
    """The pictures up to the first one that cannot be decoded."""
    found: list[Picture] = []
    with suppress(FootageError):
        wanted = takewhile(lambda picture: picture.at_us < to_us, pictures(footage, from_us))
        found.extend(islice(wanted, limit))
    return found


def _format(footage: StoredPieces, picture: Picture) -> StreamFormat:
    session = footage[-1][0]
    return StreamFormat(
        codec=next((track.codec for track in session.tracks if track.media == "video"), ""),
        width=picture.width,
        height=picture.height,
        has_audio=has_supported_audio(session),
    )

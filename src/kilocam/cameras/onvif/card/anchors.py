"""Finds the key frames on both sides of a gap, in the log and on the card.

Clocks of cameras are never exact. The same picture in both places gives the exact relation between
the card's time and the log's, and the exact packet at which one continues the other.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice, takewhile

from blake3 import blake3

from kilocam.cameras.onvif.card.frames import ReplayFrame
from kilocam.cameras.onvif.card.replay import NothingRecorded, ReplayOptions, open_replay
from kilocam.core import CameraKey, CameraSession, Piece, Span, Track
from kilocam.media.rtsp import AccessUnit, AccessUnitReader, parse_rtp, split_frames
from kilocam.recording.log import MAX_GOP_US, Archive, PieceRef

_KEY_PIECES = 8
"""Pieces to read for one key frame at most."""
_TRIED_KEYS = 3
_MAX_SOUND_DISTANCE_US = 2_000_000
_COMPARED_SOUNDS = 100
_MAX_SOUNDS = 50_000
_TOUCHING_US = 200_000


@dataclass(frozen=True, slots=True, kw_only=True)
class Anchor:
    """An intact key frame in the log, at which late footage begins or ends."""

    wall_us: int
    sequence: int
    """Of its piece."""
    picture: bytes
    """Hash of the picture."""
    sounds: tuple[bytes, ...]
    """Hashes of the first packets of sound after it; one alone is often like its neighbours."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Seam:
    """A moment by both clocks. With an anchor, the card has that picture at `card_us`."""

    wall_us: int
    card_us: int
    sound_us: int
    """The card's time of the first sound after the seam."""
    anchor: Anchor | None = None

    @property
    def offset_us(self) -> int:
        """The camera's clock minus ours."""
        return self.card_us - self.wall_us

    @classmethod
    def by_clock(cls, wall_us: int, offset_us: int) -> Seam:
        """A seam without a common picture."""
        return cls(wall_us=wall_us, card_us=wall_us + offset_us, sound_us=wall_us + offset_us)


def read_anchors(
    archive: Archive, key: CameraKey, gap: Span
) -> tuple[Anchor | None, Anchor | None]:
    """The last key frame before a gap and the first one after it. Blocks.

    Only footage that touches the gap counts, so that no other gap is filled with this one.
    """
    before = after = None
    for span in archive.spans(key, gap.start_us - MAX_GOP_US, gap.start_us):
        if span.end_us >= gap.start_us - _TOUCHING_US:
            marks = archive.marks(key, span.start_us, gap.start_us)
            before = _first_intact(archive, marks, reversed(range(len(marks))))
    for span in archive.spans(key, gap.end_us, gap.end_us + MAX_GOP_US)[:1]:
        if span.start_us <= gap.end_us + _TOUCHING_US:
            marks = archive.marks(key, gap.end_us, span.end_us)
            later = (n for n, mark in enumerate(marks) if mark.entry.key_us >= gap.end_us)
            after = _first_intact(archive, marks, later)
    return before, after


def _first_intact(
    archive: Archive, marks: Sequence[PieceRef], order: Iterable[int]
) -> Anchor | None:
    for number in islice((n for n in order if marks[n].entry.key_us), _TRIED_KEYS):
        mark = marks[number]
        near = marks[number : number + _KEY_PIECES]
        read = list(archive.read(each for each in near if each.entry.session == mark.entry.session))
        if read and read[0][1].key_us == mark.entry.key_us:
            session, pieces = read[0][0], [piece for _, piece in read]
            if anchor := _anchor(session, pieces, mark.sequence):
                return anchor
    return None


def _anchor(session: CameraSession, pieces: Sequence[Piece], sequence: int) -> Anchor | None:
    first, *rest = (piece.payload for piece in pieces)
    from_key = [first[pieces[0].key_offset :], *rest]
    video = next((track for track in session.tracks if track.media == "video"), None)
    unit = next(_units(video, from_key), None) if video else None
    if unit is None or not unit.key or unit.damaged:
        return None
    channels = {track.rtp_channel for track in session.tracks if track.media == "audio"}
    packets = split_frames(b"".join(from_key))
    sounds = (_sound_hash(packet) for channel, packet in packets if channel in channels)
    return Anchor(
        wall_us=pieces[0].key_us,
        sequence=sequence,
        picture=_picture_hash(unit),
        sounds=tuple(islice(sounds, _COMPARED_SOUNDS)),
    )


async def find_on_card(
    url: str, anchor: Anchor, offset_us: int, within_us: int, options: ReplayOptions
) -> Seam | None:
    """Search for an anchor around the time that `offset_us` predicts; the nearest one counts.

    Raises:
        ReplayFailed: the camera does not replay.
    """
    expected_us = anchor.wall_us + offset_us
    pictures: list[int] = []
    sounds: list[tuple[int, bytes]] = []
    until_us = min(expected_us + within_us, options.clock.wall_us() + offset_us)
    try:
        async with open_replay(url, expected_us - within_us, until_us, options) as (played, frames):
            video = next(track for track in played.tracks if track.media == "video")
            async for frame in frames:
                if not frame.is_video:
                    if anchor.sounds and len(sounds) < _MAX_SOUNDS:
                        sounds.append((frame.card_us, _sound_hash(frame.payload[4:])))
                elif (unit := key_frame_of(video, frame)) and _picture_hash(unit) == anchor.picture:
                    pictures.append(frame.card_us)
    except NothingRecorded:
        return None
    if not pictures:
        return None
    card_us = min(pictures, key=lambda each: abs(each - expected_us))
    sound_us = _find_sound(sounds, anchor.sounds, card_us)
    return Seam(wall_us=anchor.wall_us, card_us=card_us, sound_us=sound_us, anchor=anchor)


def _find_sound(sounds: Sequence[tuple[int, bytes]], wanted: Sequence[bytes], near_us: int) -> int:
    """Where the longest part of `wanted` begins near a picture; the picture's time if nowhere."""
    hashes = [each for _, each in sounds]
    best = 0, 0, near_us
    for number, (at_us, _) in enumerate(sounds):
        if (distance_us := abs(at_us - near_us)) <= _MAX_SOUND_DISTANCE_US:
            pairs = zip(wanted, hashes[number : number + len(wanted)], strict=False)
            length = sum(1 for _ in takewhile(lambda pair: pair[0] == pair[1], pairs))
            best = max(best, (length, -distance_us, at_us))
    return best[2]


def key_frame_of(video: Track, frame: ReplayFrame) -> AccessUnit | None:
    """The picture of a frame, if decoding can start at it. Cameras' own flags are not trusted."""
    return next((unit for unit in _units(video, [frame.payload]) if unit.key), None)


def _units(video: Track, payloads: Iterable[bytes]) -> Iterator[AccessUnit]:
    reader = AccessUnitReader([video])
    for payload in payloads:
        yield from reader.read(payload)
    yield from reader.flush()


def _picture_hash(unit: AccessUnit) -> bytes:
    """Of the largest slice: a card may keep other parameter sets, SEI and padding."""
    return blake3(max(unit.units, key=len, default=b"").rstrip(b"\0")).digest()


def _sound_hash(data: bytes) -> bytes:
    packet = parse_rtp(data)
    return blake3(packet.payload).digest() if packet else b""

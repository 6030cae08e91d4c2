"""The windows and pictures of some minutes of imported footage."""

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from math import log2
from typing import Protocol

from kilocam.analysis.detection.motion.motion_detection import Grey
from kilocam.analysis.detection.motion.residual_check import mark_strengths
from kilocam.analysis.picture_reader import PictureReader, decode_pieces
from kilocam.analysis.pictures import TOLERANCE_US, Picture, StoredPieces, picture_at
from kilocam.analysis.scheduling.types import WINDOW_US
from kilocam.analysis.types import has_supported_audio
from kilocam.core import CameraKey, CameraSession, Piece, Span, Window

_SHORT_GOP_US = 1_100_000
"""Such GOPs share a window."""
_MIN_WINDOW_US = 1_900_000
_RESIDUAL_EVERY_US = 1_300_000


@dataclass(slots=True, kw_only=True)
class ImportedWindow:
    """A window, and what its packets tell."""

    window: Window
    gop_us: int
    has_audio: bool
    frame_count: int = 0
    sampled: int = 0
    bits: float = 0.0

    @property
    def start_us(self) -> int:
        """That of the window."""
        return self.window.start_us

    @property
    def has_key_frame(self) -> bool:
        """Whether it begins with one."""
        return self.gop_us == self.window.start_us

    @property
    def activity(self) -> float | None:
        """The binary logarithm of the complexity of its frames; None if that is not known."""
        return self.bits / self.sampled if self.sampled else None

    def add(self, piece: Piece) -> None:
        """Count a piece."""
        self.frame_count += piece.frames
        if piece.sampled and piece.complexity > 0:
            self.sampled += piece.sampled
            self.bits += piece.sampled * log2(piece.complexity / piece.sampled)

    def ended(self, end_us: int) -> ImportedWindow:
        """The complete window."""
        return replace(self, window=replace(self.window, end_us=max(end_us, self.start_us + 1)))


class IndexedPieces(Protocol):
    """The footage of a time, from a key frame before it to the end of its last window."""

    @property
    def keys_us(self) -> Sequence[int]:
        """The times of its key frames, in order."""

    def read(self, number: int, *, is_alone: bool) -> Iterator[tuple[CameraSession, Piece]]:
        """The pieces from one of them on, or those of that key frame alone."""


class ImportedFootage:
    """All methods block."""

    def __init__(
        self, pieces: IndexedPieces, reader: PictureReader, key: CameraKey, span: Span
    ) -> None:
        self._pieces, self._reader, self._key, self._span = pieces, reader, key, span
        self._keys_us = pieces.keys_us
        self._decoded: Iterator[Picture] = iter(())
        self._newest: Picture | None = None
        self._dropped_us = 0
        """The decoder has passed the pictures up to this time."""

    def find_windows(self) -> list[ImportedWindow]:
        """Those that begin in the span; any other span gives the same ones."""
        span = self._span
        return [each for each in self._windows() if span.start_us <= each.start_us < span.end_us]

    def _windows(self) -> Iterator[ImportedWindow]:
        current: ImportedWindow | None = None
        gop_us = end_us = number = 0
        for session, piece in self._read_from(self._span.start_us - WINDOW_US):
            at_us = piece.key_us or piece.wall_us
            follows = piece.session == number and at_us - end_us < _SHORT_GOP_US
            if current is None or not follows or _begins_window(piece, current.start_us, gop_us):
                if current is not None:
                    yield current.ended(min(end_us, at_us))
                tenant, camera = self._key
                current = ImportedWindow(
                    window=Window(tenant=tenant, camera=camera, start_us=at_us, end_us=at_us + 1),
                    gop_us=piece.key_us or gop_us,
                    has_audio=has_supported_audio(session),
                )
            current.add(piece)
            gop_us, number = piece.key_us or gop_us, piece.session
            end_us = piece.wall_us + piece.duration_us
        if current is not None:
            yield current.ended(end_us)

    def key_frame(self, at_us: int) -> Picture:
        """Decode the key frame at a time; raises `FootageError`."""
        return picture_at(self._reader, self.key_pieces(at_us), at_us, str(self._key))

    def marks(self) -> Iterator[tuple[int, Grey]]:
        """Times between the key frames, and how strongly each cell changes then."""
        pieces = self._read_from(self._span.start_us)
        for at_us, residual in self._reader.residuals(pieces, _RESIDUAL_EVERY_US):
            yield at_us, mark_strengths(residual)

    def key_pieces(self, at_us: int) -> StoredPieces:
        """The footage of a key frame."""
        return tuple(self._pieces.read(self._key_number(at_us), is_alone=True))

    def pictures(self, _footage: StoredPieces, from_us: int) -> Iterator[Picture]:
        """A `PictureSource` that goes on with its decoder, so that no frame is decoded twice."""
        key_us = self._keys_us[self._key_number(from_us + TOLERANCE_US)]
        is_passed = from_us <= self._dropped_us
        if self._newest is None or is_passed or self._newest.at_us < key_us - WINDOW_US // 4:
            self._decoded = decode_pieces(self._read_from(key_us))
            self._newest, self._dropped_us = next(self._decoded, None), key_us - 2 * TOLERANCE_US
        while self._newest is not None:
            if self._newest.at_us >= from_us:
                yield self._newest
            self._dropped_us, self._newest = self._newest.at_us, next(self._decoded, None)

    def _key_number(self, at_us: int) -> int:
        return max(0, bisect_right(self._keys_us, at_us) - 1)

    def _read_from(self, at_us: int) -> Iterator[tuple[CameraSession, Piece]]:
        """Not a generator: one would hold `self`, and that cycle would keep the decoder alive."""
        if not self._keys_us:
            return iter(())
        return self._pieces.read(self._key_number(at_us), is_alone=False)


def _begins_window(piece: Piece, window_us: int, gop_us: int) -> bool:
    """Unlike a recorder's, each window has a picture, also at a changing rate."""
    if piece.key_us:
        is_short = piece.key_us - gop_us < _SHORT_GOP_US
        return not is_short or piece.key_us // WINDOW_US != gop_us // WINDOW_US
    return piece.frames > 0 and piece.wall_us - max(window_us, gop_us) >= _MIN_WINDOW_US

"""Interfaces to stored and live footage, and where its media time breaks."""

from collections.abc import AsyncIterator, Iterable, Iterator
from typing import Protocol

from kilocam.core import CameraKey, CameraSession, Gap, Piece, PieceFlag, Span
from kilocam.recording.log import IndexEntry, PieceRef

MAX_JITTER_US = 2_000_000
"""A longer time without packets is a break; the recorder uses the same limit."""
DISCONTINUITY = int(PieceFlag.DISCONTINUITY)
"""For loops over a day's pieces: `&` with the enum is far slower."""


class FootageSource(Protocol):
    """Stored footage by camera and range; synchronous, safe for several threads."""

    def coverage(self, key: CameraKey, from_us: int, to_us: int) -> tuple[list[Span], list[Gap]]:
        """Recorded ranges and gaps, without overlap."""

    def pieces(
        self, key: CameraKey, from_us: int, to_us: int, *, exact: bool = False
    ) -> Iterator[tuple[CameraSession, Piece]]:
        """Pieces from the last key frame at or before `from_us`; `exact`: from that moment on."""

    def marks(self, key: CameraKey, from_us: int, to_us: int) -> list[PieceRef]:
        """References to the pieces of [from_us, to_us), without their bytes."""

    def read(self, marks: Iterable[PieceRef]) -> Iterator[tuple[CameraSession, Piece]]:
        """The pieces for references from `marks`."""


class LiveFootageSource(Protocol):
    """Footage of a camera as it arrives."""

    def follow(self, key: CameraKey) -> AsyncIterator[tuple[CameraSession, Piece]]:
        """Pieces from now on until the recorder stops; a generator that can be closed."""


def has_break(before: IndexEntry, after: IndexEntry) -> bool:
    """Whether media time breaks between two stored pieces."""
    return (
        before.session != after.session
        or bool(after.flags & DISCONTINUITY)
        or after.wall_us - before.end_us > MAX_JITTER_US
    )


def pieces_have_break(
    before: tuple[CameraSession, Piece], after: tuple[CameraSession, Piece]
) -> bool:
    """The same as `has_break` for pieces with their bytes."""
    (old, earlier), (new, later) = before, after
    return (
        (old.session, old.epoch) != (new.session, new.epoch)
        or bool(later.flags & PieceFlag.DISCONTINUITY)
        or later.wall_us - earlier.wall_us - earlier.duration_us > MAX_JITTER_US
    )

"""Decides from index entries which pieces of a stream an erasure changes.

The gap that replaces pieces has their session and time. So the decision is the same whichever files
have been rewritten already, and needs no memory.
"""

from collections.abc import Iterable, Iterator
from enum import Flag, auto
from itertools import groupby
from operator import attrgetter

from kilocam.core import PieceFlag
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.gop_tracker import MAX_PLAYED_GOP_US
from kilocam.recording.log.index import JITTER_TOLERANCE_US, IndexEntry

REORDERED_US = 1_000_000
"""With B-frames, a piece may have a picture that is shown this far outside of its time."""
_ORDER = attrgetter("session", "sequence", "wall_us", "duration_us", "flags")
"""Also the same for all copies of a record."""


class PieceCut(Flag):
    """Why a piece changes."""

    NONE = 0
    ERASED = auto()
    """It has packets of the erased time."""
    DEPENDS = auto()
    """It continues a GOP with erased pictures."""
    RESUMES = auto()
    """It has the first key frame after the erased time, and stays from there on."""


class PieceCuts:
    """The changes to a stream; `entries` are of any files, in any order, and may repeat."""

    def __init__(self, entries: Iterable[IndexEntry], start_us: int, end_us: int) -> None:
        timed = sorted((each for each in entries if each.kind != RecordKind.SESSION), key=_ORDER)
        self._cuts = {
            _ORDER(entry): cut
            for _, session in groupby(timed, attrgetter("session"))
            for entry, cut in _cut_session(session, start_us, end_us)
        }

    def of(self, entry: IndexEntry) -> PieceCut:
        """The change to one record."""
        if entry.kind != RecordKind.PIECE:
            return PieceCut.NONE
        return self._cuts.get(_ORDER(entry), PieceCut.NONE)


def _cut_session(
    entries: Iterable[IndexEntry], start_us: int, end_us: int
) -> Iterator[tuple[IndexEntry, PieceCut]]:
    broken_until_us: int | None = None
    sound: list[IndexEntry] = []
    for entry in entries:
        cut = PieceCut.NONE
        if entry.overlaps(start_us, end_us):
            cut = PieceCut.ERASED | PieceCut.RESUMES if entry.key_us >= end_us else PieceCut.ERASED
            yield from ((e, PieceCut.ERASED) for e in sound if _may_reach(e, entry, start_us))
        elif _begins_anew(entry) and 0 <= entry.key_us - end_us < REORDERED_US:
            cut = PieceCut.RESUMES
        elif _continues(entry, broken_until_us, end_us):
            if not entry.key_us:
                cut = PieceCut.DEPENDS
            elif entry.wall_us < entry.key_us or not entry.flags & PieceFlag.DISCONTINUITY:
                cut = PieceCut.RESUMES
        is_broken = cut and PieceCut.RESUMES not in cut
        broken_until_us = max(broken_until_us or 0, entry.end_us) if is_broken else None
        if cut or entry.duration_us:
            sound.clear()
        else:
            sound.append(entry)
        if cut:
            yield entry, cut


def _begins_anew(entry: IndexEntry) -> bool:
    """An import does so after an erased time, of which an open GOP still has pictures."""
    flags = entry.flags & (PieceFlag.DISCONTINUITY | PieceFlag.CUT)
    return entry.key_us == entry.wall_us and flags == PieceFlag.DISCONTINUITY


def ends_just_before(entry: IndexEntry, start_us: int) -> bool:
    """Whether only its packets can tell if a piece has a picture from `start_us` on."""
    return entry.kind == RecordKind.PIECE and 0 <= start_us - entry.end_us < REORDERED_US


def _continues(entry: IndexEntry, broken_until_us: int | None, end_us: int) -> bool:
    if broken_until_us is None or entry.wall_us >= end_us + MAX_PLAYED_GOP_US:
        return False
    return entry.wall_us <= broken_until_us + JITTER_TOLERANCE_US


def _may_reach(sound: IndexEntry, following: IndexEntry, start_us: int) -> bool:
    """A piece without video has the time of the picture before, and lasts until the next one."""
    return following.kind == RecordKind.GAP or not sound.wall_us < following.wall_us < start_us

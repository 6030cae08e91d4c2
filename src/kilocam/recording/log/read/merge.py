"""Puts the pieces of a camera in order, so that each moment is read once (record.md, "Overlaps").

Two recorders have the same camera for some seconds when it moves, and for longer when a machine is
cut off. The higher epoch counts. The change between them is moved to a key frame of the recorder
that continues, so that no picture is lost. The pieces with this key frame are divided there, so
that no picture is repeated.

Late footage (P13) replaces all other pieces from its first key frame to its end.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise, takewhile, zip_longest
from operator import attrgetter
from typing import NamedTuple

from kilocam.core import PieceFlag
from kilocam.recording.log.format import RecordKind
from kilocam.recording.log.gop_tracker import MAX_GOP_US
from kilocam.recording.log.index import JITTER_TOLERANCE_US, IndexEntry
from kilocam.recording.log.read.piece_parts import PiecePart, entry_part
from kilocam.recording.log.read.sources import CameraEntries
from kilocam.recording.types.late_footage import LATE_EPOCH

SEAM_US = MAX_GOP_US + 2 * JITTER_TOLERANCE_US
"""Pieces within this time of a moment decide which recorder counts at that moment."""
_SAME_KEY_US = 500_000
_EARLIER_KEY_US = 100_000
"""An earlier key frame counts as the same only within this time, as a mistake loses pictures."""
_RECONNECT_US = 30_000_000
"""A run that follows within this time shows that the one before has ended; below `SEAM_US`."""
_REORDERED_PIECES = 3
"""Pieces after a key frame that may begin with a picture that is shown before it."""
_MOMENT = attrgetter("moment")
_THINNED = int(PieceFlag.STILL | PieceFlag.CUT)


class PieceRef(NamedTuple):
    """The position of a stored piece; `moment` never decreases within an epoch."""

    moment: int
    epoch: int
    sequence: int
    holding: CameraEntries
    entry: IndexEntry
    part: PiecePart | None = None
    """At a change of recorder, or a seam of late footage, only this part counts."""


def pieces_by_epoch(
    files: Iterable[CameraEntries], from_us: int, to_us: int
) -> list[list[PieceRef]]:
    """The pieces of [from_us, to_us) in order, a list for each epoch; the earliest list first.

    Each session of late footage has a list of its own.
    """
    epochs: dict[tuple[int, int], list[tuple[int, CameraEntries, IndexEntry]]] = {}
    for file in files:
        is_late = file.epoch == LATE_EPOCH
        for entry in file.entries:
            if entry.kind == RecordKind.PIECE and entry.overlaps(from_us, to_us):
                group = file.epoch, entry.session if is_late else 0
                epochs.setdefault(group, []).append((entry.sequence, file, entry))
    ordered = [_in_order(epoch, found) for (epoch, _), found in epochs.items()]
    return sorted(ordered, key=lambda pieces: pieces[0].moment)


def may_overlap(epochs: Sequence[list[PieceRef]]) -> bool:
    """Whether a list of `pieces_by_epoch` begins before an earlier one has ended."""
    return any(len(group) > 1 for group in _overlapping(epochs))


def merge_epochs(epochs: Sequence[list[PieceRef]]) -> list[PieceRef]:
    """Join the lists of `pieces_by_epoch`; each moment is in the result once."""
    merged: list[PieceRef] = []
    for group in _overlapping([pieces for pieces in epochs if pieces[0].epoch != LATE_EPOCH]):
        upper, *others = sorted(group, key=lambda pieces: -pieces[0].epoch)
        for lower in others:
            upper = _fill(upper, lower)
        merged += _divide_changes(upper, group) if others else upper
    late = [pieces for pieces in epochs if pieces[0].epoch == LATE_EPOCH]
    for pieces in sorted(late, key=lambda pieces: pieces[0].entry.session):
        _insert_late(merged, pieces)
    return merged


def _divide_changes(pieces: list[PieceRef], epochs: Sequence[list[PieceRef]]) -> list[PieceRef]:
    """End one recorder before a key frame that both have, and begin the next one with it."""
    recorded = {each[0].epoch: each for each in epochs}
    divided: list[PieceRef] = []
    for number, piece in enumerate(pieces):
        before = divided[-1] if divided else piece
        is_change = before.epoch != piece.epoch and piece.entry.key_us
        same = _nearest_key(recorded[before.epoch], piece.entry.key_us) if is_change else None
        if same is None or not _replaces(pieces[number:], same, _end(before)):
            divided.append(piece)
            continue
        while divided and divided[-1].epoch == same.epoch and divided[-1].sequence >= same.sequence:
            last = divided.pop()
            if last.sequence == same.sequence and last.entry.wall_us < last.entry.key_us:
                divided += _part(last, PiecePart.BEFORE_KEY)
                break
        divided += _part(piece, PiecePart.FROM_KEY)
    return list(_ascending(divided))


def _replaces(following: list[PieceRef], keyed: PieceRef, end_us: int) -> bool:
    """Whether `following` has another recorder's pictures from `keyed`'s key frame to `end_us`."""
    first = following[0]
    late_us = keyed.entry.key_us - first.entry.key_us
    own = takewhile(lambda piece: piece.epoch == first.epoch, following)
    is_same_key = -_EARLIER_KEY_US <= late_us <= _SAME_KEY_US
    return is_same_key and any(_end(piece) >= end_us - late_us for piece in own)


def _insert_late(merged: list[PieceRef], late: list[PieceRef]) -> None:
    """Put a session of late footage in the place of the pieces in its time.

    Where both have the same key frame, the seam has its time, to the microsecond.
    """
    start_us, end_us = late[0].moment, _end(late[-1])
    first = last = bisect_left(merged, start_us, key=_MOMENT)
    head: list[PieceRef] = []
    for number in range(max(0, first - _REORDERED_PIECES), min(first + 1, len(merged))):
        if merged[number].entry.key_us == start_us:
            first, last, head = number, number + 1, _part(merged[number], PiecePart.BEFORE_KEY)
            break
    while last < len(merged) and merged[last].moment < end_us > merged[last].entry.key_us:
        last += 1
    tail = merged[last : max(last + 1, bisect_left(merged, end_us, lo=last, key=_MOMENT))]
    if tail and tail[0].entry.key_us == end_us:
        tail[:1] = _part(tail[0], PiecePart.FROM_KEY)
    merged[first : last + len(tail)] = _ascending([*head, *late, *tail])


def _part(piece: PieceRef, part: PiecePart) -> list[PieceRef]:
    """A part of a piece; nothing if it lies between two seams at the same key frame."""
    if piece.part not in (None, part):
        return []
    moment = max(piece.moment, piece.entry.key_us) if part is PiecePart.FROM_KEY else piece.moment
    return [piece._replace(moment=moment, entry=entry_part(piece.entry, part), part=part)]


def _in_order(epoch: int, found: list[tuple[int, CameraEntries, IndexEntry]]) -> list[PieceRef]:
    """Pieces of a recorder's run in order, without duplicates (I9, I12)."""
    parts: list[PieceRef] = []
    moment = before = -1
    # Of two copies the one counts that retention has not thinned yet.
    for sequence, camera_file, entry in sorted(found, key=lambda e: (e[0], e[2].flags & _THINNED)):
        if sequence == before:
            continue
        before = sequence
        moment = max(moment, entry.wall_us)
        parts.append(PieceRef(moment, epoch, sequence, camera_file, entry))
    return parts


def _overlapping(epochs: Sequence[list[PieceRef]]) -> list[list[list[PieceRef]]]:
    groups: list[list[list[PieceRef]]] = []
    end_us = 0
    for pieces in epochs:
        if not groups or pieces[0].moment >= end_us:
            groups.append([])
        groups[-1].append(pieces)
        end_us = max(end_us, _end(pieces[-1]))
    return groups


def _fill(upper: list[PieceRef], lower: list[PieceRef]) -> list[PieceRef]:
    """The pieces of `upper`, and those of `lower` for the remaining time."""
    lower_runs = list(_runs(lower))
    starts = [run[0].moment for run in lower_runs]

    def run_at(moment: int) -> list[PieceRef]:
        at = bisect_right(starts, moment) - 1
        return lower_runs[at] if at >= 0 and moment < _end(lower_runs[at][-1]) else []

    merged: list[PieceRef] = []
    resume = 0
    runs = list(_runs(upper))
    for run, following in zip_longest(runs, runs[1:]):
        end_us = _end(run[-1])
        has_ended = following is not None and following[0].moment - end_us <= _RECONNECT_US
        kept, from_us = _without_start(run, run_at(run[0].moment - 1))
        kept, until_us = _without_end(kept, run_at(end_us), has_ended=has_ended)
        stop = max(resume, bisect_left(lower, from_us, key=_MOMENT))
        # `lower` would continue with a key frame from before this run, so it needs no help.
        is_within_gop = stop > resume and _key_time(lower[stop - 1]) == until_us
        if not kept or is_within_gop:
            continue
        merged += lower[resume:stop]
        merged += kept
        resume = max(stop, bisect_right(lower, until_us, key=_MOMENT) - 1)
        if resume < len(lower) and _end(lower[resume]) <= until_us > lower[resume].entry.key_us:
            resume += 1
    merged += lower[resume:]
    return list(_ascending(merged))


def _without_start(run: list[PieceRef], earlier: list[PieceRef]) -> tuple[list[PieceRef], int]:
    """Leave the time before the first key frame to `earlier`; also returns when that one ends."""
    if earlier:
        for number, piece in enumerate(run):
            if piece.moment - run[0].moment > MAX_GOP_US:
                break
            if piece.entry.key_us or _end(piece) > _end(earlier[-1]):
                return run[number:], max(piece.moment, _same_key(earlier, piece.entry.key_us))
        else:
            return [], 0
    return run, run[0].moment


def _without_end(
    run: list[PieceRef], later: list[PieceRef], *, has_ended: bool
) -> tuple[list[PieceRef], int]:
    """Leave the time from its last key frame on to `later`; also returns when that one begins.

    A recorder that is only a moment ahead does not take over, unless `run` has certainly ended:
    both may still be recording.
    """
    if not run:
        return run, 0
    end_us = _end(run[-1])
    if later and _end(later[-1]) - end_us > (0 if has_ended else JITTER_TOLERANCE_US):
        low = bisect_left(later, end_us - MAX_GOP_US, key=_MOMENT)
        for piece in reversed(later[low : bisect_right(later, end_us, key=_MOMENT)]):
            if (key_us := _key_time(piece)) and piece.entry.key_us <= end_us:
                return run[: bisect_left(run, _same_key(run, key_us), key=_MOMENT)], key_us
    return run, end_us


def _key_time(piece: PieceRef) -> int | None:
    """The time of a piece's key frame, within the piece; None without one."""
    return min(max(piece.moment, piece.entry.key_us), _end(piece)) if piece.entry.key_us else None


def _same_key(run: list[PieceRef], key_us: int) -> int:
    """When another recorder's key frame is in `run`, if that is later; else `key_us`.

    Two recorders give a picture times that can differ by more than the time between two pictures.
    """
    nearest = _nearest_key(run, key_us)
    nearest_us = nearest.entry.key_us if nearest else key_us
    return nearest_us if 0 < nearest_us - key_us <= _SAME_KEY_US else key_us


def _nearest_key(pieces: list[PieceRef], key_us: int) -> PieceRef | None:
    """The piece whose key frame is nearest to a moment."""
    low = bisect_left(pieces, key_us - MAX_GOP_US, key=_MOMENT)
    high = bisect_right(pieces, key_us + _SAME_KEY_US, key=_MOMENT)
    keyed = (piece for piece in pieces[low:high] if piece.entry.key_us)
    return min(keyed, key=lambda piece: abs(piece.entry.key_us - key_us), default=None)


def _runs(pieces: list[PieceRef]) -> Iterator[list[PieceRef]]:
    """Split pieces where footage is missing."""
    start = 0
    for number, (before, after) in enumerate(pairwise(pieces), 1):
        same = before.entry.session == after.entry.session
        if after.moment - _end(before) > (JITTER_TOLERANCE_US if same else 0):
            yield pieces[start:number]
            start = number
    yield pieces[start:]


def _ascending(pieces: list[PieceRef]) -> Iterator[PieceRef]:
    """The piece with the key frame of a change may begin before the piece that precedes it."""
    moment = 0
    for piece in pieces:
        moment = max(moment, piece.moment)
        yield piece if piece.moment == moment else piece._replace(moment=moment)


def _end(piece: PieceRef) -> int:
    return max(piece.moment, piece.entry.end_us)

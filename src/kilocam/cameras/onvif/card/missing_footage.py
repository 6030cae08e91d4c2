"""Reads the coverage of a camera, and notes the gaps that its card may fill."""

from collections.abc import Iterator, Sequence
from operator import attrgetter

from kilocam.cameras.types.card_fills import CardFill, CardLedger, FillState
from kilocam.core import DAY_US, CameraKey, Gap, GapCause, Span
from kilocam.recording.log import Archive

CAMERA_CAUSES = frozenset(
    {
        GapCause.NOT_CONNECTED, GapCause.REFUSED, GapCause.TIMED_OUT, GapCause.UNAUTHORIZED,
        GapCause.NOT_FOUND, GapCause.PROTOCOL, GapCause.ENDED, GapCause.SILENT, GapCause.STALLED,
        GapCause.DISK_FULL, GapCause.DISK_FAILED, GapCause.DISK_SLOW,
    }
)  # fmt: skip
"""A recorder stores these only for a camera that it is to record."""
RESTART_CAUSES = frozenset(
    {GapCause.RECORDER_STOPPED, GapCause.RECORDER_DIED, GapCause.RECORDER_FROZEN}
)
"""These begin at the last stored moment, so they may include time in which a camera was paused."""
MAX_UNFINISHED = 200
"""Later gaps are noted when these are done."""
MAX_FINISHED = 50
_STEP_US = DAY_US


def note_gaps(archive: Archive, key: CameraKey, ledger: CardLedger, within: Span) -> None:
    """Add the gaps since the last call to the ledger. Blocks."""
    # The clock may have been set back.
    ledger.checked_us = min(max(ledger.checked_us, within.start_us), within.end_us)
    erased = archive.erasures.current().within(key, 0, within.end_us)
    ledger.fills = [part for fill in ledger.fills for part in _around(fill, erased)]
    unfinished = sum(not fill.is_finished for fill in ledger.fills)
    for from_us in range(ledger.checked_us, within.end_us, _STEP_US):
        spans, gaps = archive.coverage(key, from_us, min(from_us + _STEP_US, within.end_us))
        parts: list[Span | Gap] = [*spans, *gaps]
        for part in sorted(parts, key=attrgetter("start_us")):
            unfinished += _note(ledger, part)
            ledger.checked_us = part.end_us
            if unfinished > MAX_UNFINISHED:
                return


def _around(fill: CardFill, erased: Sequence[Span]) -> Iterator[CardFill]:
    """Divide a fill where the time that it still has to fetch was erased meanwhile."""
    for span in () if fill.is_finished else erased:
        cut_us, at_us = max(span.start_us, fill.position_us), span.end_us
        if cut_us >= min(at_us, fill.end_us):
            continue
        rest = CardFill(
            start_us=at_us,
            end_us=fill.end_us,
            cause=fill.cause,
            state=fill.state,
            position_us=at_us,
            announced_us=at_us,
        )
        if cut_us > fill.start_us:
            fill.end_us, fill.state = cut_us, FillState.WAITING
            yield fill
        if rest.start_us >= rest.end_us:
            return
        fill = rest
    yield fill


def _note(ledger: CardLedger, part: Span | Gap) -> bool:
    """Note the next part of the coverage; returns whether a new fill begins with it."""
    last = ledger.fills[-1] if ledger.fills else None
    if isinstance(part, Span):
        ledger.has_footage = True
    elif part.cause in RESTART_CAUSES and part.start_us < ledger.since_us:
        # The rest of this gap may come with the next call, and is left out as well.
        ledger.since_us = max(ledger.since_us, part.end_us + 1)
    is_fillable = isinstance(part, Gap) and _is_fillable(ledger, part)
    if last is not None and last.state is FillState.OPEN:
        if is_fillable and part.start_us == last.end_us:
            last.end_us = part.end_us
            return False
        last.state = FillState.WAITING
    if not (is_fillable and isinstance(part, Gap)):
        return False
    at_us = part.start_us
    ledger.fills.append(
        CardFill(
            start_us=at_us,
            end_us=part.end_us,
            cause=part.cause,
            position_us=at_us,
            announced_us=at_us,
        )
    )
    return True


def _is_fillable(ledger: CardLedger, gap: Gap) -> bool:
    if gap.cause in RESTART_CAUSES:
        return ledger.has_footage and gap.start_us >= ledger.since_us
    return ledger.has_footage and gap.cause in CAMERA_CAUSES


def missing_in(archive: Archive, key: CameraKey, from_us: int, to_us: int) -> list[Gap]:
    """The gaps that a range still has; footage that is away or has expired is not missing."""
    causes = CAMERA_CAUSES | RESTART_CAUSES
    return [gap for gap in archive.gaps(key, from_us, to_us) if gap.cause in causes]


def forget_old_fills(ledger: CardLedger) -> None:
    """Keep only the newest finished fills."""
    done = [f for f in ledger.fills if f.is_finished and f.announced_us >= f.position_us]
    old = {id(fill) for fill in done[:-MAX_FINISHED]}
    ledger.fills = [fill for fill in ledger.fills if id(fill) not in old]

"""The periods of a box's states, each of which is one event. Does no I/O.

The last digit of an event's id tells how its period began. So sites, regions and outputs carry that
without a field of their own, as they carry the source.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace

from blake3 import blake3

from kilocam.core import (
    HOUR_US,
    MINUTE_US,
    SECOND_US,
    CameraKey,
    Gap,
    GapCause,
    Span,
    make_timed_id,
    uncovered_parts,
)

MAX_UNKNOWN_US = 2 * MINUTE_US
"""The same state after an unknown time of this length continues its event."""
MIN_GAP_US = 15 * SECOND_US
"""No event covers a gap in the recordings of this length. A reconnect is shorter."""
MAX_PERIOD_US = 25 * HOUR_US
"""Then another event begins, because queries look only so far back for the start of one."""
_CHANGE, _HISTORY = 1, 2
_CONTEXT = "kilocam 2026 state event id"


@dataclass(frozen=True, slots=True, kw_only=True)
class StateSpan:
    """A time in which a box was seen to have one state."""

    state: str
    start_us: int
    end_us: int
    score: float
    is_correction: bool = False
    """New examples have given the same picture another state."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StatePeriod(StateSpan):
    """A stored event."""

    id: str


def is_state_change(event_id: str) -> bool:
    """Whether an event of a box follows another state. If not, only its observation began."""
    return bool(int(event_id[-1], 16) & _CHANGE)


def is_state_history(event_id: str) -> bool:
    """Whether an event of a box was worked out later from the recordings. It is no news."""
    return bool(int(event_id[-1], 16) & _HISTORY)


def _follow(
    key: CameraKey,
    box: str,
    last: StatePeriod | None,
    span: StateSpan,
    gaps: Sequence[Span],
    *,
    is_history: bool,
) -> StatePeriod | None:
    """The last period of a box made longer, or the next one; None if the span adds nothing."""
    is_change, start_us = False, span.start_us
    if last is not None:
        if span.end_us <= last.end_us:
            return None
        is_same = last.state.casefold() == span.state.casefold()
        is_near, was_history = (
            span.start_us - last.end_us <= MAX_UNKNOWN_US,
            is_state_history(last.id),
        )
        has_room = last.end_us - last.start_us < MAX_PERIOD_US
        is_recorded = not any(last.end_us < each.end_us <= span.start_us for each in gaps)
        if is_same and is_near and is_recorded and has_room and was_history == is_history:
            return replace(last, end_us=span.end_us)
        is_unfinished = was_history and not (is_history or is_near)  # the past is still read
        is_change = not (is_same or span.is_correction or is_unfinished)
        start_us = max(start_us, last.end_us + 1)
    name = f"{key}/{start_us}/{box}/{span.state}"
    digest = blake3(name.encode(), derive_key_context=_CONTEXT).digest(6)
    return StatePeriod(
        id=make_timed_id(start_us, digest)[:-1] + str(_CHANGE * is_change + _HISTORY * is_history),
        state=span.state,
        start_us=start_us,
        end_us=span.end_us,
        score=span.score,
    )


def follow_periods(
    key: CameraKey,
    box: str,
    last: StatePeriod | None,
    spans: Iterable[StateSpan],
    gaps: Iterable[Gap] = (),
    *,
    is_history: bool,
) -> list[StatePeriod]:
    """The last period, and those that follow from spans in order of time."""
    periods = {last.id: last} if last else {}
    unrecorded = [
        Span(start_us=each.start_us, end_us=each.end_us)
        for each in gaps
        if each.end_us - each.start_us >= MIN_GAP_US and each.cause is not GapCause.AWAY
    ]
    for span in _without_gaps(spans, unrecorded):
        if period := _follow(key, box, last, span, unrecorded, is_history=is_history):
            periods[period.id] = last = period
    return list(periods.values())


def _without_gaps(spans: Iterable[StateSpan], gaps: Sequence[Span]) -> Iterator[StateSpan]:
    for span in spans:  # it includes its end, and may be one picture
        for part in uncovered_parts(Span(start_us=span.start_us, end_us=span.end_us + 1), gaps):
            yield replace(span, start_us=part.start_us, end_us=part.end_us - 1)

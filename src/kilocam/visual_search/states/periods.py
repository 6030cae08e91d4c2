"""The periods of a box's states, each of which is one event. Does no I/O.

The last digit of an event's id tells how its period began. So sites, regions and outputs carry that
without a field of their own, as they carry the source.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

from blake3 import blake3

from kilocam.core import CameraKey
from kilocam.core.ids import make_timed_id
from kilocam.core.units import HOUR_US, MINUTE_US

MAX_UNKNOWN_US = 2 * MINUTE_US
"""The same state after an unknown time of this length continues its event."""
MAX_PERIOD_US = 25 * HOUR_US
"""Then another event begins, because an event is deleted with the day of its start."""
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
    key: CameraKey, box: str, last: StatePeriod | None, span: StateSpan, *, is_history: bool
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
        if is_same and is_near and has_room and was_history == is_history:
            return replace(last, end_us=span.end_us)
        is_unfinished = was_history and not (is_history or is_near)  # the past is still read
        is_change = not (is_same or span.is_correction or is_unfinished)
        start_us = max(start_us, last.end_us + 1)
    name = f"{key}/{start_us}/{box}/{span.state}"
    digest = blake3(name.encode(), derive_key_context=_CONTEXT).digest(6)
    return StatePeriod(
        id=make_timed_id(start_us, digest)[:-1] + str(_CHANGE * is_change + _HISTORY * is_history),
        state=span.state, start_us=start_us, end_us=span.end_us, score=span.score,
    )  # fmt: skip


def follow_periods(
    key: CameraKey,
    box: str,
    last: StatePeriod | None,
    spans: Iterable[StateSpan],
    *,
    is_history: bool,
) -> list[StatePeriod]:
    """The last period, and those that follow from spans in order of time."""
    periods = {last.id: last} if last else {}
    for span in spans:
        if period := _follow(key, box, last, span, is_history=is_history):
            periods[period.id] = last = period
    return list(periods.values())

"""Moves: the times in which a vehicle, cycle or bag was moving.

One event can hold an arrival, a stay and a departure, and so two moves.
"""

from dataclasses import replace

from kilocam.core.ids import EventSource
from kilocam.core.types.object_classes import THING_KINDS, kind_of_label
from kilocam.core.units import SECOND_US
from kilocam.events.types import Event, Move

STAY_RULE_KINDS = ("left_object", "loitering")
"""A hit of these drawn rules counts as a move without duration, so that a bag that is left makes an
incident although it does not move."""
_UNDECIDED_US = 10 * SECOND_US
"""A newly detected thing may count as parked for this time before its movement is clear. A move
that begins that early is no departure from a parking place."""


def is_parked_thing(event: Event) -> bool:
    """Whether it is a vehicle, cycle or bag that stood still in the end."""
    # A camera's own detection is `still` while it lasts.
    is_tracked = event.source is EventSource.ANALYSIS
    return event.still and is_tracked and kind_of_label(event.label) in THING_KINDS


def has_only_stood(event: Event) -> bool:
    """Whether it is a parked thing that was never seen to move."""
    return is_parked_thing(event) and not event.moves


def split_moves(event: Event) -> list[Event]:
    """Split an event into one copy for each move, with that move's times.

    An event without moves is returned unchanged.
    """
    if event.whole or not event.moves:
        return [event]
    whole = Move(event.start_us, event.end_us)
    return [
        replace(event, start_us=each.start_us, end_us=each.end_us, still=False, whole=whole)
        for each in event.moves
    ]


def move_at(event: Event, at_us: int) -> Event:
    """The copy of an event for the move that begins nearest to `at_us`; see `split_moves`."""
    return min(split_moves(event), key=lambda each: abs(each.start_us - at_us))


def whole_event(event: Event) -> Event:
    """Undo `split_moves`: give the copy for one move the times of the whole stored event."""
    if event.whole is None:
        return event
    return replace(event, start_us=event.whole.start_us, end_us=event.whole.end_us, whole=None)


def is_departure(event: Event) -> bool:
    """Whether this copy for one move is a departure: the thing was parked before it."""
    return event.whole is not None and event.start_us > event.whole.start_us + _UNDECIDED_US


def is_arrival(event: Event) -> bool:
    """Whether this copy for one move is an arrival: the thing was parked after it."""
    return event.whole is not None and event.end_us < event.whole.end_us

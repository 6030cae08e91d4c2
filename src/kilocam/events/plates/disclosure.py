"""Prepares the plates of events for somebody: with their names, or not at all."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace

from kilocam.core.types.plates import KnownPlates
from kilocam.events.types import Event

LoadPlates = Callable[[str], Awaitable[KnownPlates | None]]
"""Returns the known plates of a tenant; None if its plates are switched off."""


def disclose_plate(event: Event, known: KnownPlates | None) -> Event | None:
    """The event with the names of its plate, or without its plate if `known` is None.

    Returns None if the event was found by a plate that is hidden: being found would tell it.
    """
    if not event.plate:
        return event
    if known is not None:
        return replace(event, known_plates=tuple(known.find(event.plate)))
    return None if event.plate_match else replace(event, plate="", known_plates=())


async def load_for_events(
    load: LoadPlates, tenant: str, events: Sequence[Event]
) -> KnownPlates | None:
    """What `disclose_plate` needs for some events; it is loaded only if one has a plate."""
    return await load(tenant) if any(each.plate for each in events) else None

"""Prepares the plates and faces of events for a reader: adds their names, or removes them."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace

from kilocam.core.types.camera_rules import Redactions, touches_mask
from kilocam.core.types.plates import KnownPlates
from kilocam.core.types.rotation import masks_at
from kilocam.core.types.turned_away import masks_during
from kilocam.events.kinds.event_attributes import parse_boxes
from kilocam.events.types import Event
from kilocam.fleet.names.known_names import NO_PEOPLE, KnownPeople

LoadPlates = Callable[[str], Awaitable[KnownPlates | None]]
"""Returns the known plates of a tenant; None if its plates are switched off."""
LoadPeople = Callable[[str], Awaitable[KnownPeople]]


def is_masked(event: Event, masks: Redactions) -> bool:
    """Whether a mask touches an event's best box, or where its plate, face or tags were read."""
    masks = masks_at(masks_during(masks, event.start_us, event.end_us), event.start_us)
    return any(touches_mask(box, masks) for box in (event.box, *parse_boxes(event.read_boxes)))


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


def disclose_face(event: Event, known: KnownPeople) -> Event:
    """The event with the name for its face, or without its face if `known` hides that.

    A caller that has selected events by face must filter the results again, as the face may be
    gone.
    """
    if not event.face:
        return event
    is_hidden = is_masked(event, known.masks.get(event.camera, ()))
    is_corrected = event.label != "person"
    if event.camera not in known.cameras or is_hidden or is_corrected:
        return replace(event, face="", person_id="", name="")
    if event.person_id in known.names:
        return replace(event, name=known.names[event.person_id])
    return replace(event, person_id="", name="")


async def load_people_for(load: LoadPeople, tenant: str, events: Sequence[Event]) -> KnownPeople:
    """What `disclose_face` needs for some events; it is loaded only if one has a face."""
    return await load(tenant) if any(each.face for each in events) else NO_PEOPLE

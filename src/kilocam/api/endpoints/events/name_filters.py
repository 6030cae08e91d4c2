"""The filters `face` and `name` of the list of events."""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.core.types.plates import PlateFilter
from kilocam.events import EventFilter
from kilocam.events.kinds.event_attributes import FACE_KNOWN, FACE_NOT_SEEN, FACE_STRANGER
from kilocam.fleet.access import Caller, Problem, sees_unmasked
from kilocam.fleet.names.known_names import KnownNames

_FACES = (FACE_KNOWN, FACE_STRANGER, FACE_NOT_SEEN)


def narrow_to_faces(wanted: EventFilter, faces: Sequence[str], known: KnownNames) -> EventFilter:
    """Raises 403 without a camera that could tell: an empty list would say that nobody came."""
    faces = tuple("_".join(each.lower().replace("-", " ").split()) for each in faces)
    if wanted.plates or not {*faces} <= {*_FACES}:
        raise Problem(422, "invalid", f"face: give some of {', '.join(_FACES)}, and no plate")
    cameras = known.people.cameras.intersection(wanted.cameras or known.people.cameras)
    if not cameras:
        detail = (
            "faces are switched off for these cameras, or hidden from you: ask an administrator"
        )
        raise Problem(403, "forbidden", detail)
    return replace(
        wanted,
        cameras=tuple(sorted(cameras)),
        labels=wanted.labels or ("person",),
        attributes=replace(wanted.attributes, faces=faces),
    )


def narrow_to_name(
    wanted: EventFilter, name: str, known: KnownNames, caller: Caller
) -> EventFilter:
    """The faces and plates of a name. Only operators learn that it is unknown."""
    if wanted.plates or replace(wanted.attributes, faces=()):
        raise Problem(422, "invalid", "name: give no plate, sound or state with it")
    match = known.find(name)
    if match is None and sees_unmasked(caller):
        detail = "name: no known person or plate has it, or faces and plates are switched off"
        raise Problem(404, "not-found", detail)
    if match is None or (wanted.attributes.faces and not match.person_ids):
        return replace(wanted, plates=PlateFilter(keys=frozenset()))
    return replace(
        wanted,
        plates=None if wanted.attributes.faces else match.plates,
        attributes=replace(wanted.attributes, person_ids=match.person_ids),
    )

"""The one list of what analysis says about an object beside its class, such as its colours.

Queries, search words, the messages of sites and Parquet's columns follow from this list.
`docs/design/events.md`, "A new attribute", has the other steps.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, fields
from typing import Any, Final

from kilocam.core.types.geometry import Box

STATE: Final = "state"
"""The class of an event that lasts while a state box, such as a gate, is in one state."""
DELIVERED: Final = "delivered"
TAKEN: Final = "taken"
FACE_KNOWN: Final = "known"
FACE_STRANGER: Final = "stranger"
FACE_NOT_SEEN: Final = "not_seen"
"""The face was too small, turned away or doubtful. It may be that of anybody."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EventAttributes:
    """The attributes that events and contributions share, such as colours, plate and face.

    Each is a text or a tuple of words, and is empty if unknown.

    An event has the newest value of its contributions that is not empty.
    """

    colours: tuple[str, ...] = ()
    """The object's main colours, the largest area first."""
    plate: str = ""
    """The number plate of a vehicle, as `normalise_plate` writes it."""
    tags: tuple[str, ...] = ()
    """Words that enrichment plug-ins have given the object."""
    sound: str = ""
    """The name of a sound."""
    state_box: str = ""
    """For a state event: the name that the user gave the state box, such as "gate"."""
    state: str = ""
    """The user's name of the box's state. For a parcel: `DELIVERED` or `TAKEN`."""
    person_event: str = ""
    """For a parcel: the id of the event of the person who was there."""
    face: str = ""
    """`FACE_KNOWN`, `FACE_STRANGER` or `FACE_NOT_SEEN`; empty if no model has looked."""
    person_id: str = ""
    """The id of the enrolled person with this face. Events store no names."""
    read_boxes: tuple[str, ...] = ()
    """Where plate, face and tags were read, as `format_boxes` writes it. Only masks need them."""
    found_by: str = ""
    """The name of the model that found the event; for a detector, with its version."""


ATTRIBUTES: Mapping[str, type] = {each.name: type(each.default) for each in fields(EventAttributes)}
"""The type of each attribute, `str` or `tuple`, by its name."""
SHOWN_ATTRIBUTES = {name: kind for name, kind in ATTRIBUTES.items() if name != "read_boxes"}
"""The attributes that the API and the outputs show."""
UNSEARCHED_ATTRIBUTES = frozenset(
    {"plate", "person_event", "face", "person_id", "read_boxes", "found_by"}
)
"""Attributes that full-text search ignores: ids, and values that a match would reveal to callers
who may not see them."""
TAG_PATTERN = r"^\w[\w-]{0,39}$"
MAX_EVENT_TAGS = 32
BOX_PATTERN = r"^(-?[0-9]{1,4},){3}-?[0-9]{1,4}$"


def attributes_of(source: object) -> dict[str, Any]:
    """The shown attributes of an event, as arguments for another form. `Any`: types differ."""
    return {name: getattr(source, name) for name in SHOWN_ATTRIBUTES}


def format_boxes(boxes: Iterable[Box]) -> str:
    """Write boxes as text: one word `x,y,width,height` for each, in thousandths of the picture."""
    return " ".join(dict.fromkeys(",".join(str(round(v * 1000)) for v in box) for box in boxes))


def parse_boxes(words: Iterable[str]) -> Iterator[Box]:
    """Read the boxes that `format_boxes` has written."""
    for word in words:
        x, y, width, height = (int(each) / 1000 for each in word.split(","))
        yield x, y, width, height

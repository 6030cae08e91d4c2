"""The one list of what analysis says about an object beside its class, such as its colours.

Queries, search words, the messages of sites and Parquet's columns follow from this list.
`docs/design/events.md`, "A new attribute", has the other steps.
"""

from collections.abc import Mapping
from dataclasses import dataclass, fields
from typing import Any


@dataclass(frozen=True, slots=True, kw_only=True)
class EventAttributes:
    """Each is a text or a tuple of words, and is empty if unknown.

    An event has the newest value of its contributions that is not empty.
    """

    colours: tuple[str, ...] = ()
    """The object's main colours, the largest area first."""
    plate: str = ""
    """The number plate of a vehicle, as `normalise_plate` writes it."""
    tags: tuple[str, ...] = ()
    """Words that enrichment plug-ins have given the object."""


ATTRIBUTES: Mapping[str, type] = {each.name: type(each.default) for each in fields(EventAttributes)}
"""`str` or `tuple`, by name."""
UNSEARCHED_ATTRIBUTES = frozenset({"plate"})
"""These are no search words: a match would tell them to callers who may not see them."""
TAG_PATTERN = r"^\w[\w-]{0,39}$"
MAX_EVENT_TAGS = 32


def attributes_of(source: object) -> dict[str, Any]:
    """The attributes of one form of an event, as arguments for another. `Any`: types differ."""
    return {name: getattr(source, name) for name in ATTRIBUTES}

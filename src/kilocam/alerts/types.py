"""Saved searches and their alerts."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from uuid import NAMESPACE_OID, uuid5

from kilocam.core.names import NamedCamera
from kilocam.core.types.active_hours import ActiveHours
from kilocam.core.types.geometry import Box
from kilocam.database import Row
from kilocam.events.search.query_parser import names_any
from kilocam.events.types import Event


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedSearch:
    """A saved question, as it was understood."""

    name: str
    query: str
    cameras: tuple[str, ...]
    labels: tuple[str, ...]
    words: str
    patterns: tuple[str, ...] = ()
    """`Phrase.pattern` of the words in quotation marks."""
    plate_keys: tuple[str, ...] = ()
    zones: tuple[str, ...] = ()
    hours: ActiveHours | None = None
    timezone: str = ""
    """Of `hours`."""
    min_seconds: int = 0
    description: str = ""
    """What a vision-language model must see in an event's picture."""
    created_us: int = field(default=0, compare=False)
    note: str = field(default="", compare=False)
    """What it does not check; only known when it is saved."""

    def is_visible(self, cameras: Sequence[NamedCamera], permitted: frozenset[str]) -> bool:
        """Whether it names none of a tenant's `cameras` that are not `permitted`.

        Its text counts too: it may have been saved before a camera had its name.
        """
        if not permitted.issuperset(self.cameras):
            return False
        hidden = frozenset(each.id for each in cameras) - permitted
        return not names_any(self.query, cameras, hidden)


@dataclass(frozen=True, slots=True, kw_only=True)
class Alert:
    """An event that matches a saved search."""

    number: int
    """Alerts are numbered in the order in which they are found."""
    search: str
    event: Event
    at_us: int
    """When the match was found."""
    not_checked: bool = False
    """The search has a description, and no model has judged the picture in time."""
    checked_box: Box | None = None
    """Where a model has looked. Whoever may not see this area must not get the alert."""

    @property
    def event_hash(self) -> str:
        """Names its event among those of all regions."""
        return str(uuid5(NAMESPACE_OID, f"{self.event.camera}/{self.event.id}"))


@dataclass(frozen=True, slots=True, kw_only=True)
class AlertReference:
    """All that the central server stores of a region's alert."""

    number: int
    search: str
    at_us: int
    camera: str
    region_number: int
    event_hash: str


def reference_from_row(row: Row) -> AlertReference:
    """Create a reference from its database row."""
    return AlertReference(
        number=row["number"], search=row["search"], at_us=row["at_us"], event_hash=row["event"],
        camera=row["region_camera"], region_number=row["region_number"],
    )  # fmt: skip


def search_from_row(row: Row) -> SavedSearch:
    """Create a saved search from its database row."""
    return SavedSearch(
        name=row["name"], query=row["query"], cameras=tuple(row["cameras"]),
        labels=tuple(row["labels"]), words=row["words"], patterns=tuple(row["phrases"]),
        plate_keys=tuple(row["plate_keys"] or ()), zones=tuple(row["zones"]),
        hours=row["hours"] and ActiveHours.model_validate(row["hours"]), timezone=row["timezone"],
        min_seconds=row["min_seconds"], description=row["description"],
        created_us=row["created_us"],
    )  # fmt: skip

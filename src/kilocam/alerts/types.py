"""Saved searches and their matches, which the API calls alerts."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from uuid import NAMESPACE_OID, uuid5

from kilocam.alerts.condition import Condition
from kilocam.core.database import Row
from kilocam.core.names import NamedCamera
from kilocam.core.types.geometry import Box
from kilocam.events.search.query_parser import names_any
from kilocam.events.types import Event


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedSearch:
    """A stored condition that collects its matches.

    Unlike a notification rule, it has no receiver.
    """

    name: str
    query: str
    """The sentence from which the condition was read; empty if it was given as fields."""
    condition: Condition
    created_us: int = field(default=0, compare=False)
    note: str = field(default="", compare=False)
    """A remark on what the search cannot check. It is returned when saving, and is not stored."""

    def is_visible(self, cameras: Sequence[NamedCamera], permitted: frozenset[str]) -> bool:
        """Whether the search names only `permitted` ones of the tenant's `cameras`.

        Its text counts too: it may have been saved before a camera had its name.
        """
        if not permitted.issuperset(self.condition.cameras):
            return False
        hidden = frozenset(each.id for each in cameras) - permitted
        return not names_any(self.query, cameras, hidden)


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedSearchMatch:
    """A match of a saved search: one event that fits it, as `/v1/alerts` lists it."""

    number: int
    """The match's number. Matches are numbered in the order in which they are found."""
    search: str
    event: Event
    at_us: int
    """When the match was found."""
    not_checked: bool = False
    """Whether the search has a description, and no model judged the picture in time."""
    checked_box: Box | None = None
    """The area that a vision model has judged. Whoever may not see it must not get this match."""
    detail: Mapping[str, str] = field(default_factory=dict)
    """Facts beside the event, such as the drawn rule that was hit and the direction."""

    @property
    def event_hash(self) -> str:
        """An id for the event that is unique among all regions."""
        return str(uuid5(NAMESPACE_OID, f"{self.event.camera}/{self.event.id}"))


@dataclass(frozen=True, slots=True, kw_only=True)
class AlertReference:
    """What the central server stores of a saved-search match whose event stays in a region."""

    number: int
    search: str
    at_us: int
    camera: str
    region_number: int
    event_hash: str


def reference_from_row(row: Row) -> AlertReference:
    """Create a reference from its database row."""
    return AlertReference(
        number=row["number"],
        search=row["search"],
        at_us=row["at_us"],
        event_hash=row["event"],
        camera=row["region_camera"],
        region_number=row["region_number"],
    )

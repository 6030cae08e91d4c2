"""Saved searches and their alerts."""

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
    """A stored condition without a receiver."""

    name: str
    query: str
    """The sentence that it was read from, if any."""
    condition: Condition
    created_us: int = field(default=0, compare=False)
    note: str = field(default="", compare=False)
    """What it does not check; only known when it is saved."""

    def is_visible(self, cameras: Sequence[NamedCamera], permitted: frozenset[str]) -> bool:
        """Whether it names none of a tenant's `cameras` that are not `permitted`.

        Its text counts too: it may have been saved before a camera had its name.
        """
        if not permitted.issuperset(self.condition.cameras):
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
    detail: Mapping[str, str] = field(default_factory=dict)
    """As in `Match`."""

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
        number=row["number"],
        search=row["search"],
        at_us=row["at_us"],
        event_hash=row["event"],
        camera=row["region_camera"],
        region_number=row["region_number"],
    )

"""What the entities need to know of a tenant, besides its events."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Annotated, NamedTuple, Protocol

from pydantic import Field

from kilocam.alerts.outputs.interfaces import OutgoingEvent
from kilocam.core.types.api_model import ApiModel, Ids
from kilocam.core.types.camera_rules import Redactions
from kilocam.events.rules.stays import ZoneVisits
from kilocam.fleet.documents import Document


class HomeStateBox(NamedTuple):
    """A state box; `state` is empty while it is unknown."""

    name: str
    state: str
    states: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class HomeCamera:
    """A camera as it is now."""

    name: str
    zones: tuple[tuple[str, str], ...] = ()
    """Name and title of each."""
    faults: frozenset[str] = frozenset()
    is_muted: bool = False
    masks: Redactions = ()
    is_in_region: bool = False
    """Its events never come here, so its sensors would always say that nobody is there."""
    boxes: tuple[HomeStateBox, ...] = ()
    has_audio: bool = False
    last_parcel: str | None = None
    """`DELIVERED` or `TAKEN`; empty before the first parcel, and None without a parcel area."""
    names: Mapping[str, str] | None = None
    """Of the enrolled people, by id; None unless outputs get this camera's faces."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HomeState:
    """A tenant as it is now."""

    cameras: Mapping[str, HomeCamera]
    is_away: bool = False
    has_problems: bool | None = None
    """None: Health has not checked everything."""
    problems: str = ""
    """The list of Health, as a JSON object; empty before its first check."""


class EventMoments(NamedTuple):
    """The start of an event, and the time of its best picture."""

    start_us: int
    best_us: int


class Home(Protocol):
    """The tenant of an output. Methods raise `KilocamError`."""

    async def load_state(self) -> HomeState:
        """Read its cameras and its mode."""

    async def zone_visits(self, items: Sequence[OutgoingEvent]) -> ZoneVisits:
        """When these events were in which zones."""

    async def last_event(self, camera: str) -> EventMoments | None:
        """The newest stored event that is neither a fault nor OCR text."""

    async def picture(self, camera: str, at_us: int | None) -> bytes:
        """A JPEG with the camera's present masks. None: the live one, or no bytes without one."""

    async def set_away(self, *, away: bool) -> None:
        """Switch the mode, and note it in the audit log."""

    async def set_muted(self, camera: str, *, muted: bool, until_us: int | None = None) -> None:
        """Switch a camera's notifications, and note it in the audit log."""


_Name = Annotated[str, Field(max_length=100)]


class SiteBoxState(ApiModel):
    """A state box; `state` is empty while it is unknown."""

    camera: Ids
    name: _Name
    state: _Name
    states: Annotated[tuple[_Name, ...], Field(max_length=20)]


class ReportedStates(Document):
    """The last report of the site with this name, and its time at the central server."""

    KIND = "states of a site"
    MAX_COUNT = 10_000

    at_us: int = 0
    boxes: tuple[SiteBoxState, ...] = ()

"""Cameras, events and footage that a caller may see, as answers read them.

`reads/permitted_data.py` implements `CallerData` with the caller's permissions.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import date, tzinfo
from typing import Protocol

from kilocam.alerts.condition import Condition
from kilocam.alerts.types import Alert
from kilocam.ask.recognition_setup import RecognitionSetup
from kilocam.ask.types import Citation, ReportStep
from kilocam.core import Gap, Span
from kilocam.core.names import NamedCamera
from kilocam.core.types.plates import KnownPlates
from kilocam.core.types.reported_status import IMPORTED_STATE
from kilocam.events.backfill.requests import DisabledClassSpan
from kilocam.events.errors import EventsError
from kilocam.events.kinds.state_boxes import StateBox
from kilocam.events.reports.digest.daily_digest import Digest, EventCounts
from kilocam.events.reports.story.facts import ObjectPath
from kilocam.events.rules.hits import HitCount
from kilocam.events.rules.stays import ZoneVisits
from kilocam.events.rules.track_rules import RuleHit
from kilocam.events.types import (
    CameraWindowCounts,
    Event,
    EventFilter,
    SearchMatch,
    SimilarEvent,
)
from kilocam.events.visual_search.picture_checks.types import (
    ActionCaption,
    ActionRequest,
    PictureModels,
    PictureRequest,
    PictureResult,
    ReportProgress,
)
from kilocam.fleet.rules import CameraZone

MAX_READS = 120
"""Reads for one question, at most."""
PAGE_SIZE = 500


class ToolRefused(EventsError):
    """A read was refused; `status` is the HTTP status of its problem."""

    def __init__(self, status: int, kind: str, text: str) -> None:
        super().__init__(text)
        self.status, self.kind = status, kind


class TooManyCalls(EventsError):
    """The question needs more reads than allowed."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraState(NamedCamera):
    """A camera, and the last state that a recorder reported."""

    created_us: int
    state: str
    since_us: int | None = None
    reason: str = ""
    region: str = ""
    """Sentences name it like a group, so it is among `groups`."""
    imported: Span | None = None
    """From the first to the last moment of its footage from files."""

    @property
    def is_live(self) -> bool:
        """False without an address: footage is expected only where it was imported."""
        return self.state != IMPORTED_STATE


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordedFootage:
    """The recorded share of a time, and its gaps."""

    share: float
    gaps: tuple[Gap, ...]
    away: tuple[Gap, ...] = ()
    """Footage that cannot be read now."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AnalysisCoverage:
    """What was analysed of one camera."""

    windows: CameraWindowCounts
    disabled: tuple[DisabledClassSpan, ...] = ()
    """Classes that were switched off."""
    unanalysed_audio: tuple[Span, ...] = ()
    missing_windows: tuple[Span, ...] = ()
    """Times without a stored window; their footage waits for analysis, or was never offered."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraRule:
    """A zone, line or other rule of a camera."""

    camera: str
    name: str
    kind: str
    title: str = ""


class CallerData(Protocol):
    """Data with the permissions of one caller.

    All functions only read. They raise `ToolRefused` if the caller may not, or if the data cannot
    be read, and `TooManyCalls` at the limit of reads.
    """

    def focus(self, cameras: Sequence[str]) -> None:
        """Name the cameras of the question. Only their regions and their models then count."""
        ...

    def silent_regions(self) -> Sequence[str]:
        """The regions that have not answered so far; reads have left their data out."""
        ...

    async def cameras(self) -> Sequence[CameraState]:
        """All cameras."""
        ...

    async def known_plates(self) -> KnownPlates | None:
        """The plates on the tenant's lists; None if plates are switched off."""
        ...

    async def events(
        self, wanted: EventFilter, *, newest_only: bool = False
    ) -> tuple[Sequence[Event], bool]:
        """Matching events, newest first, and whether these are all.

        `newest_only`: one page is enough.
        """
        ...

    async def event(self, id_: str) -> Event:
        """One event."""
        ...

    async def similar_events(self, id_: str, limit: int) -> Sequence[SimilarEvent]:
        """Events whose objects look similar, the most similar first."""
        ...

    async def search(self, query: str, wanted: EventFilter, limit: int) -> Sequence[SearchMatch]:
        """The best matches of a search."""
        ...

    async def footage(self, camera: str, from_us: int, to_us: int) -> RecordedFootage:
        """What was recorded of a camera."""
        ...

    async def analysis(self, cameras: Sequence[str], from_us: int) -> Sequence[AnalysisCoverage]:
        """What was analysed of these cameras, from a time up to now."""
        ...

    async def rules(self, camera: str) -> Sequence[CameraRule]:
        """The rules of a camera."""
        ...

    async def drawn_rules(self) -> Sequence[CameraZone]:
        """The rules of all cameras that have hits, without zones."""
        ...

    async def preview(self, condition: Condition) -> tuple[int, bool] | None:
        """The messages that an alert would have sent last week, and whether these are all."""
        ...

    def sees_plate_lists(self) -> bool:
        """Whether the caller may know which names are on lists."""
        ...

    async def hit_counts(self, rule: CameraRule, from_us: int, to_us: int) -> Sequence[HitCount]:
        """Numbers of a rule's hits by direction and class."""
        ...

    async def hits(self, rule: CameraRule, from_us: int, to_us: int) -> Sequence[RuleHit]:
        """The newest hits of a rule."""
        ...

    async def zone_names(self) -> Sequence[str]:
        """The names of the zones of all cameras."""
        ...

    async def zone_visits(self, events: Sequence[Event]) -> ZoneVisits:
        """When some events, which the caller has read, were in which zones."""
        ...

    async def paths(self, events: Sequence[Event]) -> dict[str, ObjectPath]:
        """How the objects of some events, which the caller has read, have moved; by id."""
        ...

    async def counts(self, wanted: EventFilter, bounds: Sequence[int]) -> Sequence[EventCounts]:
        """Numbers of the events that began between these times, without OCR text."""
        ...

    async def digest(self, day: date, zone: tzinfo, cameras: Sequence[str]) -> Digest | None:
        """The digest of these cameras, or of all; None if nothing is stored of the day."""
        ...

    async def alerts(self, wanted: EventFilter) -> Sequence[Alert]:
        """The newest alerts of some cameras in a time."""
        ...

    async def route(self, id_: str) -> tuple[Sequence[Event], int]:
        """An event and its likely sightings in order of time, and how many are not compared yet."""
        ...

    async def picture_models(self) -> PictureModels:
        """The models that can judge pictures."""
        ...

    async def check_pictures(
        self, request: PictureRequest, report: ReportProgress
    ) -> PictureResult:
        """What these models say of some events."""
        ...

    async def caption_action(self, event: Event, request: ActionRequest) -> ActionCaption:
        """What the vision model says that the object of an event is doing."""
        ...

    async def recognition_setup(self) -> RecognitionSetup:
        """What the cameras recognise, as far as the caller may know it."""
        ...

    async def present_boxes(self, camera: str) -> Sequence[StateBox]:
        """The boxes of a camera; this waits for its site."""
        ...

    async def look_now(self, camera: str, question: str, limit_s: float) -> tuple[bool | None, int]:
        """A model's answer about the newest picture, None if it is unsure, and the time."""
        ...

    def cite(self, events: Sequence[Event]) -> tuple[Citation, ...]:
        """The citations of events."""
        ...


OpenData = Callable[[ReportStep, int], CallerData]
"""Opens the data of a caller; takes who gets the steps, and the largest number of reads."""

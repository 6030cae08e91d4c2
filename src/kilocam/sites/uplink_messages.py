"""What a site and its central server tell each other. Give each new field a default."""

from collections.abc import Sequence
from typing import Annotated, Any
from uuid import UUID

from pydantic import AfterValidator, Field

from kilocam.alerts.outputs.home_assistant.interfaces import SiteBoxState
from kilocam.core.settings.site import SiteAllowance, SiteEventMode
from kilocam.core.types.api_model import ApiModel, Ids, Micro
from kilocam.core.types.rotation import Rotation
from kilocam.events.public_event import SiteEventIn
from kilocam.events.state_boxes.store import MAX_BOXES
from kilocam.fleet.views.history import MAX_CHANGES, MOVING

MAX_USED_IDS = 10_000
Count = Annotated[int, Field(ge=0, le=2**53)]
Why = Annotated[str, AfterValidator(lambda text: text[:500])]
"""Cut, not refused: a long address in the text must not stop the reports of a site."""
_TimedViews = tuple[tuple[Micro, Annotated[int, Field(ge=MOVING, le=2**53)]], ...]


class SiteCameraIn(ApiModel):
    """One of a site's cameras."""

    id: Ids
    state: Annotated[
        str,
        Field(
            max_length=40,
            description="`removed`: the camera was removed, and its masks still apply. "
            "`unreported`: no recorder has it. `off`: it is switched off.",
        ),
    ] = "unknown"
    since_us: Micro = 0
    reason: Why = ""
    bitrate_bps: Count = 0
    fps: Annotated[float, Field(ge=0, le=1000)] = 0.0
    last_packet_us: Micro = 0
    hides: Annotated[
        list[dict[str, Any]] | None,
        Field(max_length=64, description="Masks and blurs. Null: unknown at the moment."),
    ] = None
    rotation: Annotated[Rotation, Field(description="Of the picture that `hides` is for.")] = 0


class OrderProgress(ApiModel):
    """Progress of a site with an order."""

    id: UUID
    come: Count
    size: Count
    ended: bool = False
    problem: Why = ""


class SiteMessage(ApiModel):
    """A message of a site."""

    run: Annotated[UUID | None, Field(description="Random id of this run of the site.")] = None
    turn: Annotated[Count, Field(description="Number that grows with each message of a run.")] = 0


class SiteReport(SiteMessage):
    """The state of a site."""

    machine: Annotated[UUID, Field(description="Random id of the machine.")]
    version: Annotated[str, Field(max_length=40, description="Its version of Kilocam.")] = ""
    cameras: Annotated[Sequence[SiteCameraIn], Field(max_length=2000)]
    orders: Annotated[tuple[OrderProgress, ...], Field(max_length=2000)] = ()
    allow: Annotated[SiteAllowance, Field(description="The site's `edge.allow`.")] = "none"
    events: Annotated[SiteEventMode, Field(description="The site's `edge.events`.")] = "send"


def _check_arrival(changes: _TimedViews) -> _TimedViews:
    if len(changes) == 1 or (changes and changes[-1][1] == MOVING):
        raise ValueError("each move must be followed by a view")
    return changes


class SiteViews(SiteMessage):
    """The views that a camera has had, as numbers. It begins with 0, and -1 is a move."""

    machine: Annotated[UUID, Field(description="Random id of the machine.")]
    camera: Ids
    changes: Annotated[
        _TimedViews,
        Field(max_length=2 * MAX_CHANGES, description="From when it has which view."),
        AfterValidator(_check_arrival),
    ]
    confirmed: Annotated[
        _TimedViews,
        Field(max_length=2 * MAX_CHANGES, description="When its masks were said to fit a view."),
    ] = ()
    masks_us: Annotated[
        tuple[Micro, ...], Field(max_length=64, description="When each of its masks was saved.")
    ] = ()


class SiteCameraIds(SiteMessage):
    """The ids that the database of a site has given to cameras."""

    machine: Annotated[UUID, Field(description="Random id of the machine.")]
    database: Annotated[
        str, Field(min_length=1, max_length=64, description="Random id of the database.")
    ]
    cameras: Annotated[
        dict[Ids, Annotated[str, Field(max_length=64)]],
        Field(
            max_length=MAX_USED_IDS,
            description="Also removed ones; for the settings file, with a hash of the address.",
        ),
    ]


class ReservedCameraIds(ApiModel):
    """The other ids that cameras of the site have had."""

    reserved: Annotated[list[str], Field(description="The site gives them to no new camera.")]


class SiteOrderOut(ApiModel):
    """Footage that a site has to send."""

    id: str
    camera: Annotated[str, Field(description="Id of the camera at the site.")]
    start_us: int
    end_us: int


class SiteAnswer(ApiModel):
    """Orders for a site."""

    orders: list[SiteOrderOut]


class HourIn(ApiModel):
    """Windows of one hour with the same outcome."""

    camera: Ids
    hour_us: Micro
    outcome: Annotated[str, Field(max_length=40)]
    windows: Count
    last_us: Micro


class SiteHours(SiteMessage):
    """Analysed windows of a site."""

    hours: Annotated[list[HourIn], Field(max_length=10_000)]


class SiteStates(SiteMessage):
    """All state boxes of a site."""

    boxes: Annotated[tuple[SiteBoxState, ...], Field(max_length=MAX_BOXES)]


class SiteEvents(SiteMessage):
    """Events of a site, in order of their changes."""

    events: Annotated[list[SiteEventIn], Field(max_length=500)]


class ImportedRangeIn(ApiModel):
    """Footage from files without a gap, within one UTC day."""

    camera: Ids
    start_us: Micro
    end_us: Micro
    imported_us: Micro


class SiteImports(SiteMessage):
    """Imported footage of a site, with events and analysed windows of it."""

    ranges: Annotated[tuple[ImportedRangeIn, ...], Field(max_length=500)] = ()
    events: Annotated[tuple[SiteEventIn, ...], Field(max_length=500)] = ()
    hours: Annotated[tuple[HourIn, ...], Field(max_length=10_000)] = ()

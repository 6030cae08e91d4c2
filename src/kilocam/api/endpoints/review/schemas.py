"""Input and output of the endpoints on incidents."""

from typing import Annotated
from uuid import UUID

from pydantic import AfterValidator, Field

from kilocam.api.catalogue import RegionalAnswer
from kilocam.api.endpoints.events.events import Restricted
from kilocam.api.endpoints.reports.digest import Day
from kilocam.api.endpoints.typed_times import check_zone_name
from kilocam.api.input_checks import REPEATABLE
from kilocam.core.types.api_model import ApiModel, PagedList, SpanOut
from kilocam.events.public_event import EventOut
from kilocam.events.reports.story.public_story import (
    DescriptionOut,
    ImportanceOut,
    StoryLanguage,
    StoryOut,
)
from kilocam.sites.regions.pages import positions_pattern

_PART = r"[a-z0-9_-]{1,63}\.[0-9]{1,17}\.[0-9]{1,10}"
_STATE = positions_pattern("[0-9]{0,18}")
_CURSOR = positions_pattern(r"(?:[0-9]{1,17}\.[a-z0-9_-]{1,63})?")
IncidentId = Annotated[str, Field(pattern=f"^{_PART}(~{_PART}){{0,3}}$")]


class IncidentFilter(Restricted):
    """The events that incidents are made of."""

    group: Annotated[str, Field(max_length=200, description="A group of cameras.")] = ""
    zone: Annotated[str, REPEATABLE, Field(description="Only events in one of these zones.")] = ""
    day: Annotated[
        Day | None, Field(description="The last day, such as 2026-12-18. Default: today.")
    ] = None
    days: Annotated[int, Field(ge=1, le=31, description="Number of days up to `day`.")] = 2
    timezone: Annotated[
        str,
        Field(max_length=64, description="Time zone of the days. Default: that of the cameras."),
        AfterValidator(check_zone_name),
    ] = ""
    as_of: Annotated[
        str,
        Field(
            pattern=_STATE, description="`as_of` of a list. Events that arrived later are left out."
        ),
    ] = ""


class IncidentView(IncidentFilter):
    """A list of incidents."""

    unseen: Annotated[bool, Field(description="Only what nobody has marked as seen.")] = False


class IncidentStories(IncidentView):
    """A list of incidents with their stories."""

    language: StoryLanguage = ""


class ListIncidents(IncidentStories):
    """A page of incidents."""

    limit: Annotated[int, Field(ge=1, le=200)] = 24
    cursor: Annotated[str | None, Field(pattern=_CURSOR)] = None


class CountIncidents(IncidentView):
    """Incidents to count."""

    since: Annotated[
        str, Field(pattern=_STATE, description="`as_of` of a list. Only events that arrived later.")
    ] = ""


class ListIncidentEvents(IncidentFilter):
    """An incident, with the filters of its list."""

    incident: Annotated[IncidentId, Field(description="Its `id`.")]
    seen: Annotated[bool, Field(description="Its `seen`.")] = False
    limit: Annotated[int, Field(ge=1, le=200)] = 24
    cursor: Annotated[str | None, Field(pattern="^[0-9]{1,6}$")] = None


class MarkSeen(IncidentFilter):
    """Incidents to mark, with the filters and `as_of` of their list."""

    incidents: Annotated[
        tuple[IncidentId, ...] | None,
        Field(max_length=200, description="Their ids. Default: all, also those of later pages."),
    ] = None
    seen: Annotated[bool, Field(description="False marks `incidents` as unseen.")] = True


class UndoMark(ApiModel):
    """A mark that you take back."""

    id: UUID


class SeenMark(RegionalAnswer):
    """A mark that you have made."""

    id: UUID


class ClassTallyOut(ApiModel):
    """The events of one class in an incident."""

    label: Annotated[str, Field(alias="class")]
    events: Annotated[int, Field(description="One object can make several events.")]
    at_once: Annotated[int, Field(description="The most events of one camera at one time.")]


class IncidentCardOut(SpanOut):
    """Events that belong together."""

    id: Annotated[str, Field(description="It changes when the incident gets further events.")]
    cameras: Annotated[list[str], Field(description="In order of time.")]
    classes: list[ClassTallyOut]
    zones: list[str]
    pictures: Annotated[
        list[EventOut],
        Field(
            description="The best event of each camera. A thing that was parked before or "
            "afterwards has the start and end of its move."
        ),
    ]
    seen: bool
    seen_by: Annotated[str, Field(description="A name; empty for tokens and removed users.")]
    unusual: Annotated[str, Field(description="Why it is unusual; only in `get_review_notes`.")]
    story: StoryOut = ()
    subjects: Annotated[
        tuple[str, ...],
        Field(description="Its classes, people first, without parked things and doubtful classes."),
    ] = ()
    recognised: Annotated[
        tuple[EventOut, ...],
        Field(description="The last event of each sound, state, parcel and face; five at most."),
    ] = ()
    importance: ImportanceOut = ImportanceOut()
    description: Annotated[
        DescriptionOut | None, Field(description="Null: there is none yet, or masks hide it.")
    ] = None


class ListEventIncidents(ApiModel):
    """Events to look up."""

    events: Annotated[str, REPEATABLE, Field(description="Up to 100 ids, separated by commas.")]
    language: StoryLanguage = ""


class DescribeIncident(ApiModel):
    """An event of the incident."""

    event: UUID
    language: StoryLanguage = ""


class EventIncidentsOut(RegionalAnswer):
    """Incidents by the ids of their events. Faults, signs and unknown things have none."""

    incidents: dict[str, IncidentCardOut]


class IncidentList(PagedList[IncidentCardOut], RegionalAnswer):
    """A page of incidents, newest first."""

    as_of: Annotated[str, Field(description="Send it with further pages and with marks.")]
    day: Annotated[str, Field(description="The last day. Send it, too: midnight may pass.")]


class IncidentCount(RegionalAnswer):
    """A number of incidents."""

    count: int
    more: Annotated[bool, Field(description="Counting has stopped at 99.")]


class IncidentDays(RegionalAnswer):
    """The days that have incidents."""

    days: list[str]


class BlindTimeOut(SpanOut):
    """A time in which incidents of a camera may be missing."""

    camera: str
    cause: Annotated[
        str,
        Field(
            description="`offline`, `frozen`, `black`, `covered` or `erased`. `no_windows`: it "
            "was not recorded, or not offered for analysis. `few_windows`: the same for a part of "
            "a site's hour. `skipped`: analysis has missed a part."
        ),
    ]
    share: Annotated[
        float, Field(description="For `skipped` and `few_windows`: the missed part.")
    ] = 1


class QuietTimeOut(ApiModel):
    """Fewer events than usual."""

    start: Annotated[str, Field(description="Start of the day.")]
    what: Annotated[str, Field(description="Description as a sentence.")]


class ReviewNotes(RegionalAnswer):
    """What stands above a list of incidents."""

    important: Annotated[
        tuple[IncidentCardOut, ...], Field(description="The first matters most.")
    ] = ()
    unusual: list[IncidentCardOut]
    quieter: list[QuietTimeOut]
    missing: Annotated[list[BlindTimeOut], Field(description="The 50 longest.")]
    missing_cameras: Annotated[int, Field(description="Number of all cameras with such times.")]
    analysed: Annotated[bool, Field(description="False: none of the footage was analysed.")]

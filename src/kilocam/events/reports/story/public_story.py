"""A story in the form of the API, and links to its moments."""

from collections.abc import Sequence
from typing import Annotated

from pydantic import AfterValidator, Field

from kilocam.core import format_time
from kilocam.core.languages import parse_language
from kilocam.core.types.api_model import ApiModel
from kilocam.events.public_event import EventOut, event_out
from kilocam.events.reports.story.importance import Importance
from kilocam.events.reports.story.sentences import StoryClause, split_description
from kilocam.events.types import Event

_LEAD_US = 4_000_000


class ClauseOut(ApiModel):
    """Some words of a story, and the moment that shows them."""

    text: Annotated[str, Field(description="Words in quotation marks are data from the camera.")]
    camera: str
    at: str
    event_id: str


StoryLanguage = Annotated[
    str,
    Field(max_length=35, description="Of the stories, such as `de`. Default: the site's."),
    AfterValidator(lambda text: text and parse_language(text)),
]
StoryOut = Annotated[
    tuple[ClauseOut, ...],
    Field(description="What happened, from stored facts. Join the texts with spaces."),
]


class ImportanceOut(ApiModel):
    """How much an incident matters."""

    is_important: bool = False
    points: Annotated[int, Field(description="For sorting: the sum of its reasons.")] = 0
    reasons: Annotated[tuple[str, ...], Field(description="Plain facts, in words.")] = ()


class DescriptionOut(ApiModel):
    """A vision model's reading of some pictures of an incident, in English. It can be wrong."""

    title: str
    text: str
    model: str


class IncidentLineOut(ApiModel):
    """An incident in a summary."""

    event: Annotated[EventOut, Field(description="The one that its story is about.")]
    story: StoryOut
    importance: ImportanceOut
    description: DescriptionOut | None


def importance_out(importance: Importance) -> ImportanceOut:
    """An importance in the form of the API, with its reasons in the current language."""
    reasons = tuple(importance.describe())
    return ImportanceOut(
        is_important=importance.is_important, points=importance.points, reasons=reasons
    )


def description_out(event: Event) -> DescriptionOut | None:
    """The caption of an incident's main event in the form of the API; None without one."""
    title, text = split_description(event.description)
    return DescriptionOut(title=title, text=text, model=event.described_by) if text else None


def line_out(event: Event, story: Sequence[StoryClause], importance: Importance) -> IncidentLineOut:
    """An incident as a line of a summary in the form of the API, in the current language."""
    return IncidentLineOut(
        event=event_out(event),
        story=story_out(story),
        importance=importance_out(importance),
        description=description_out(event),
    )


def story_out(clauses: Sequence[StoryClause]) -> StoryOut:
    """The clauses with their cameras and times."""
    return tuple(
        ClauseOut(text=e.text, camera=e.event.camera, at=format_time(e.at_us), event_id=e.event.id)
        for e in clauses
    )


def link_to_moment(camera: str, at_us: int, event_id: str) -> str:
    """The page that plays from shortly before a moment, relative to the server's address."""
    return f"/#/camera/{camera}?at={format_time(at_us - _LEAD_US)}&event={event_id}"

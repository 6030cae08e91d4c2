"""A story in the form of the API, and links to its moments."""

from collections.abc import Sequence
from typing import Annotated

from pydantic import AfterValidator, Field

from kilocam.core import format_time
from kilocam.core.languages import parse_language
from kilocam.core.types.api_model import ApiModel
from kilocam.events.reports.story.sentences import StoryClause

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


def story_out(clauses: Sequence[StoryClause]) -> StoryOut:
    """The clauses with their cameras and times."""
    return tuple(
        ClauseOut(text=e.text, camera=e.event.camera, at=format_time(e.at_us), event_id=e.event.id)
        for e in clauses
    )


def link_to_moment(camera: str, at_us: int, event_id: str) -> str:
    """The page that plays from shortly before a moment, relative to the server's address."""
    return f"/#/camera/{camera}?at={format_time(at_us - _LEAD_US)}&event={event_id}"

"""What searches that compare pictures say about the events that they could not compare."""

from typing import Annotated

from pydantic import Field

from kilocam.core.languages import translate, translate_count
from kilocam.core.types.api_model import ApiModel
from kilocam.events import SearchResult
from kilocam.events.types import EmbeddingProgress

DEFAULT_WAIT_S = 3.0
Wait = Annotated[
    float,
    Field(ge=0, le=30, description="Longest wait for events that are `unchecked`, in seconds."),
]


class ProgressOut(ApiModel):
    """Events that the model has not seen, so that they are no results."""

    unchecked: Annotated[
        int, Field(description="They are being checked, the newest first. Ask again.")
    ]
    whole: Annotated[bool, Field(description="False: not all were counted. Ask again.")]
    without_picture: Annotated[
        int, Field(description="Further events, whose footage cannot be read.")
    ]


def progress_out(progress: EmbeddingProgress) -> ProgressOut:
    """The public form."""
    return ProgressOut(
        unchecked=progress.unchecked,
        whole=progress.is_whole,
        without_picture=progress.without_picture,
    )


def describe_picture_matches(answer: SearchResult, *, is_partial: bool = False) -> str:
    """Say that no picture fits, and which were not compared; empty if texts have the answer."""
    pictures = answer.pictures
    if pictures is None or not (pictures.decides or pictures.problem):
        return ""
    progress, parts = pictures.progress, []
    if pictures.decides and not (answer.found or is_partial):
        is_final = progress.is_whole and not progress.unchecked
        parts.append(translate("No good match." if is_final else "No good match so far."))
    if progress.unchecked:
        text = translate_count(
            progress.unchecked,
            "1 event is not checked yet.",
            "{count:,} events are not checked yet.",
        )
        parts.append(text if progress.is_whole else translate("At least {amount}", amount=text))
    elif not progress.is_whole:
        parts.append(translate("Older events may not be checked yet."))
    if progress.without_picture:
        parts.append(
            translate_count(
                progress.without_picture,
                "1 event is without a picture to check.",
                "{count:,} events are without a picture to check.",
            )
        )
    if pictures.problem:
        parts.append(
            translate("Search by description does not work: {problem}.", problem=pictures.problem)
        )
    if answer.found and not parts:
        return translate("A model has chosen these by their pictures; it may be wrong.")
    return " ".join(parts)

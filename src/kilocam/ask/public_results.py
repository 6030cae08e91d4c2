"""What clients get of a conversation with a language model: statements, results and turns."""

from typing import Annotated, Literal
from uuid import UUID

from pydantic import Field

from kilocam.alerts.condition import Condition
from kilocam.core.types.api_model import ApiModel

MAX_TURNS = 6
MAX_TURN_LENGTH = 1500
MAX_TURN_EVENTS = 10
ToolName = Literal["find", "count", "look", "similar", "status", "propose"]
Grouping = Literal["", "day", "hour", "weekday", "camera", "class"]


class Turn(ApiModel):
    """An earlier question with its answer."""

    question: Annotated[str, Field(max_length=500)]
    answer: Annotated[str, Field(max_length=MAX_TURN_LENGTH)]
    event_ids: Annotated[tuple[UUID, ...], Field(max_length=MAX_TURN_EVENTS)] = ()
    used_tools: bool = False


class Statement(ApiModel):
    """Words of a language model, which Kilocam has checked against the results."""

    text: str
    handles: Annotated[tuple[str, ...], Field(description="Of results and of their `footage`.")]
    read_by: Annotated[
        str, Field(description="It rests on what this model saw in pictures, and may be wrong.")
    ] = ""


class Chip(ApiModel):
    """A time or a filter that a tool has used."""

    kind: Literal["time", "cameras", "subject"]
    text: str


class FootageRow(ApiModel):
    """An event, or another time of one camera."""

    handle: str
    text: str
    camera: str
    start: str
    end: str
    event_id: str = ""
    clip_url: str
    snapshot_url: str


class CountRow(ApiModel):
    """One bar of a chart."""

    label: str
    count: Annotated[int | None, Field(description="Null: too little was recorded for 0.")]


class ProposedClip(ApiModel):
    """Footage to save."""

    camera: str
    start: str
    end: str


class Proposal(ApiModel):
    """Nothing is done until the user saves `condition` as an alert, or `clips` as a case."""

    kind: Literal["alert", "clip", "case"]
    name: str
    condition: Condition | None = None
    clips: tuple[ProposedClip, ...] = ()


class ToolResult(ApiModel):
    """What one call of a tool has found. Only a reading is in the words of a model."""

    handle: str
    tool: ToolName
    text: str
    chips: tuple[Chip, ...] = ()
    footage: tuple[FootageRow, ...] = ()
    grouped_by: Grouping = ""
    counts: tuple[CountRow, ...] = ()
    read_by: Annotated[str, Field(description="`text` quotes what this model saw.")] = ""
    proposal: Proposal | None = None

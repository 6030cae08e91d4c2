"""The arguments of the tools. Models get these schemas with every request, so they are short."""

from collections.abc import Iterable, Mapping
from typing import Annotated, Any, Literal

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, model_validator

from kilocam.ask.public_results import Grouping

MAX_ROWS = 50
_SCHEMA_KEYWORDS = ("type", "description", "enum", "required")
"""Every server takes these; Gemini refuses several others."""


def _as_list(value: object) -> object:
    """Small models write one name, or several with commas, where a list belongs."""
    return [each.strip() for each in value.split(",")] if isinstance(value, str) else value


_Text = Annotated[str, Field(max_length=200)]
_Names = Annotated[tuple[_Text, ...], BeforeValidator(_as_list), Field(max_length=50)]


class Arguments(BaseModel):
    """An unknown field is refused: the model would believe that it was applied."""

    model_config = ConfigDict(extra="forbid", frozen=True, str_strip_whitespace=True)

    @classmethod
    def list_unknown(cls, names: Iterable[str]) -> list[str]:
        """Return the names that are no arguments of this tool."""
        return sorted({*names} - cls.model_fields.keys())

    @model_validator(mode="before")
    @classmethod
    def _check_names(cls, given: object) -> object:
        if not isinstance(given, Mapping):
            return given
        if unknown := cls.list_unknown(given):
            raise ValueError(f"{unknown[0]!r} is unknown; there are {', '.join(cls.model_fields)}")
        return {name: value for name, value in given.items() if value not in (None, "", [], {})}


class FurtherFilters(Arguments):
    """The fields of an alert's `Condition` that few questions need."""

    zones: _Names = ()
    colours: _Names = ()
    min_seconds: int = 0
    min_count: Annotated[int, Field(description="in view at once")] = 0
    with_classes: _Names = ()
    excluded_classes: _Names = ()
    rules: Annotated[_Names, Field(description="drawn lines")] = ()
    direction: Literal["", "left_to_right", "right_to_left"] = ""
    phrases: Annotated[_Names, Field(description="said or written")] = ()
    plate: _Text = ""
    names: _Names = ()
    faces: Annotated[_Names, Field(description="known, stranger")] = ()
    sounds: _Names = ()
    state_box: _Text = ""
    states: Annotated[_Names, Field(description="parcels: delivered, taken")] = ()


class Scope(Arguments):
    """A time and some cameras."""

    when: Annotated[
        _Text,
        Field(
            description="English words: 'last night', 'friday', 'this week', 'thursday 14:00 to "
            "16:00', '31 december', 'last 14 days weekdays 17:00 to 24:00'"
        ),
    ] = ""
    cameras: Annotated[_Names, Field(description="Leave out for all")] = ()


class Filter(Scope):
    """Which events are meant."""

    classes: Annotated[
        _Names, Field(description="person, vehicle, car, truck, cyclist, animal, speech… or any")
    ] = ()
    description: Annotated[
        _Text, Field(description="What the picture must show, in English. Slow and fallible")
    ] = ""
    more: Annotated[FurtherFilters, Field(description="Only if asked for")] = FurtherFilters()


class FindArguments(Filter):
    """List events, each with a handle. Without `when`: any time."""

    order: Literal["newest", "oldest", "longest", "important"] = "newest"
    limit: Annotated[int, Field(ge=1, description=f"up to {MAX_ROWS}; default 20")] = 20


class CountArguments(Filter):
    """Count events, with averages, shares, ranks and trend. Without `when`: the last 7 days."""

    by: Annotated[Grouping, Field(description="hour: of the day")] = ""


class LookArguments(Arguments):
    """Ask a vision model about the pictures of an event, or of a camera at a moment."""

    question: Annotated[str, Field(max_length=300, description="In English")]
    event: Annotated[_Text, Field(description="A handle")] = ""
    camera: _Text = ""
    when: Annotated[_Text, Field(description="With camera: 'now', 'friday 14:05'")] = ""


class SimilarArguments(Arguments):
    """List events whose person or vehicle looks like that of one event."""

    event: Annotated[_Text, Field(description="A handle")]
    when: Annotated[_Text, Field(description="One span, such as 'last 7 days'")] = ""


class StatusArguments(Scope):
    """State of the cameras, faults, the oldest footage, and gaps in the recording."""


class ProposeArguments(Filter):
    """Offer the user a button; nothing happens until it is clicked.

    alert: for future events; `when` has times of day. clip, case: keep the footage of `events`, or
    of cameras and a time.
    """

    kind: Literal["alert", "clip", "case"]
    name: Annotated[str, Field(max_length=60)] = ""
    important: Annotated[bool, Field(description="Alert only for such")] = False
    events: Annotated[_Names, Field(description="Handles")] = ()


def make_schema(arguments: type[Arguments]) -> dict[str, object]:
    """Return the JSON schema of some arguments, without references."""
    whole = arguments.model_json_schema()

    def shorten(schema: Mapping[str, Any]) -> dict[str, object]:  # Any: JSON
        schema = {**whole.get("$defs", {}).get(schema.get("$ref", "").split("/")[-1], {}), **schema}
        short = {name: schema[name] for name in _SCHEMA_KEYWORDS if name in schema}
        if "enum" in schema:
            short["enum"] = [each for each in schema["enum"] if each]
        if "items" in schema:
            short["items"] = shorten(schema["items"])
        if "properties" in schema:
            short["properties"] = {name: shorten(e) for name, e in schema["properties"].items()}
        return short

    schema = {name: value for name, value in shorten(whole).items() if name != "description"}
    if issubclass(arguments, FindArguments | CountArguments):  # small models would count everything
        schema["required"] = ["classes"]
    return schema

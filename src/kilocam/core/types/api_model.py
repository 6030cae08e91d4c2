"""The base of the JSON forms that other programs send and get."""

from typing import Annotated

from pydantic import AfterValidator, BaseModel, BeforeValidator, ConfigDict, Field, WithJsonSchema

from kilocam.core import ConfigError, parse_time
from kilocam.core.languages import language_codes

Ids = Annotated[str, Field(max_length=63)]
Micro = Annotated[
    int, Field(ge=0, lt=32_503_680_000_000_000, description="Microseconds since 1970 UTC.")
]
"""Before the year 3000: later times cannot be shown or stored."""


def _moment(value: object) -> object:
    """Microseconds of an RFC 3339 time."""
    if not isinstance(value, str):  # a Unix time: in seconds, milliseconds or microseconds?
        raise ValueError("write the time as text, such as 2026-11-23T21:40:14Z")  # noqa: TRY004 - pydantic
    try:
        return parse_time(value)
    except ConfigError as error:
        raise ValueError(str(error)) from None


Moment = Annotated[
    int, BeforeValidator(_moment), WithJsonSchema({"type": "string", "format": "date-time"})
]
CameraId = Annotated[str, Field(description="Id of the camera, unique in its tenant.")]
ChosenId = Annotated[str, Field(pattern="^[a-z0-9_-]{1,63}$", description="An id of your choice.")]


def _check_language(code: str) -> str:
    if code and code not in language_codes():
        raise ValueError(f"Kilocam lacks this language: choose from {', '.join(language_codes())}")
    return code


Language = Annotated[str, Field(max_length=8), AfterValidator(_check_language)]


class ApiModel(BaseModel):
    """Base of all inputs and outputs; unknown fields are refused."""

    model_config = ConfigDict(
        extra="forbid", frozen=True, validate_by_name=True, validate_by_alias=True
    )


class RangeIn(ApiModel):
    """A camera and a range of time."""

    id: CameraId
    start: Annotated[Moment, Field(alias="from", description="First moment (RFC 3339).")]
    end: Annotated[Moment, Field(alias="to", description="Last moment (RFC 3339).")]


class OneObject(ApiModel):
    """An object by its id."""

    id: str


class SpanOut(ApiModel):
    """A range of footage."""

    start: str
    end: str


class WholeList[Item](
    ApiModel,
):
    """The base of a list that has one page only."""

    items: list[Item]
    next_cursor: None = None


class PagedList[Item](
    ApiModel,
):
    """The base of one page of a list."""

    items: list[Item]
    next_cursor: str | None


class Nothing(ApiModel):
    """No input, or no output."""

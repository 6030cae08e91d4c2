"""Types and checks of values that several sections share."""

import re
from collections.abc import Callable
from typing import Annotated

from pydantic import AfterValidator, BaseModel, BeforeValidator, ConfigDict, Field, PlainSerializer

from kilocam.core.errors import ConfigError
from kilocam.core.ids import check_id
from kilocam.core.network.outgoing import normalise_proxy
from kilocam.core.types.retention_rule import check_margin
from kilocam.core.units import parse_duration, parse_size


def checked_by(parse: Callable[[str], object]) -> BeforeValidator:
    """Refuse text for which `parse` raises `ConfigError`; the value stays as it is."""

    def check(value: object) -> object:
        try:
            if isinstance(value, str):
                parse(value)
        except ConfigError as error:
            raise ValueError(str(error)) from None
        return value

    return BeforeValidator(check)


def checked_id(kind: str) -> BeforeValidator:
    """Refuse text that is no id of a `kind`, such as a tenant."""
    return checked_by(lambda text: check_id(kind, text))


def written_as(form: str, problem: str) -> BeforeValidator:
    """Refuse text that the regular expression `form` does not match; `problem` may show it."""
    pattern = re.compile(form)

    def check(value: object) -> object:
        if isinstance(value, str) and not pattern.fullmatch(value):
            raise ValueError(problem.format(value[:80]))
        return value

    return BeforeValidator(check)


def _from_text(parse: Callable[[str], int]) -> BeforeValidator:
    def check(value: object) -> object:
        if not isinstance(value, str):
            raise ValueError("write it as text in quotes, with a unit")  # noqa: TRY004 - pydantic
        try:
            return parse(value)
        except ConfigError as error:
            raise ValueError(str(error)) from None

    return BeforeValidator(check)


def _exact(us: int) -> str:
    """A duration for child processes, which might refuse a rounded one."""
    return f"{us // 1000}.{us % 1000:03d}ms"


DurationUs = Annotated[
    int, _from_text(parse_duration), PlainSerializer(_exact, when_used="json"), Field(gt=0)
]
MAX_RETENTION_US = parse_duration("36525d")
"""100 years. Settings, API and database share this limit: no footage is older."""
Retention = Annotated[DurationUs, AfterValidator(lambda us: min(us, MAX_RETENTION_US))]
"""Longer durations are cut, because users write `99999d` for "for ever"."""
_DurationOrZeroUs = Annotated[
    int, _from_text(parse_duration), PlainSerializer(_exact, when_used="json")
]
OptionalRetention = Annotated[
    _DurationOrZeroUs, AfterValidator(lambda us: min(us, MAX_RETENTION_US))
]
EventMargin = Annotated[_DurationOrZeroUs, AfterValidator(check_margin)]
SizeBytes = Annotated[
    int,
    _from_text(parse_size),
    PlainSerializer(lambda size: f"{size}B", when_used="json"),
    Field(gt=0),
]


class Section(BaseModel):
    """A section of the settings file; unknown keys are refused."""

    model_config = ConfigDict(extra="forbid", frozen=True)


TIME_OF_DAY = written_as(
    r"([01][0-9]|2[0-3]):[0-5][0-9]", "{!r} is no time of the day: write it as 07:00"
)
ProxyUrl = Annotated[str, AfterValidator(normalise_proxy), Field(repr=False)]
MIN_WEIGHT, MAX_WEIGHT = 0.1, 10.0
Weight = Annotated[float, Field(ge=MIN_WEIGHT, le=MAX_WEIGHT)]
KEY_FORM = written_as(r"[!-~]*", "it contains spaces or characters that no key has: copy it again")
HOST_FORM = r"[\w-]+(\.[\w-]+)*\.?|[0-9a-f]*:[0-9a-f:.]+"
"""A host name or an address, without its port."""

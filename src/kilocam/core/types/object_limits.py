"""Reads and checks the least scores and sizes that users give (`object_filters.py`)."""

from collections.abc import Mapping
from typing import Annotated

from pydantic import AfterValidator, BeforeValidator, Field, TypeAdapter

from kilocam.core.types.object_classes import OBJECT_GROUPS, UNKNOWN


def _parse_limits(value: object) -> object:
    """Commands, CSV files and URLs have the form `person=0.6, car=0.5`."""
    if not isinstance(value, str):
        return value
    pairs = [each.split("=") for each in value.split(",") if each.strip()]
    if any(len(each) != 2 for each in pairs):
        raise ValueError("write classes and numbers as person=0.6,car=0.5")
    return {name.strip().lower(): number.strip() for name, number in pairs}


def format_limits(limits: Mapping[str, float]) -> str:
    """The form of commands and CSV files."""
    return ", ".join(f"{name}={limit}" for name, limit in sorted(limits.items()))


def _check_classes(limits: dict[str, float]) -> dict[str, float]:
    for each in limits.keys() - OBJECT_GROUPS.keys():
        raise ValueError(f"{each!r} is not one of {', '.join(OBJECT_GROUPS)}")
    return limits


def _check_scored(limits: dict[str, float]) -> dict[str, float]:
    if UNKNOWN in limits:
        raise ValueError("no model gives unknown things a score: set a least size for them")
    return limits


AreaLimits = Annotated[
    dict[str, Annotated[float, Field(ge=0, le=1)]],
    BeforeValidator(_parse_limits),
    AfterValidator(_check_classes),
]
ScoreLimits = Annotated[AreaLimits, AfterValidator(_check_scored)]


def text_of(limits: type[dict[str, float]]) -> AfterValidator:
    """Checks a text that stands for `AreaLimits` or `ScoreLimits` in a URL."""
    return AfterValidator(lambda text: format_limits(TypeAdapter(limits).validate_python(text)))

"""Reads the rows of `saved_search` that have no `condition`, but a column for each part of it."""

import re
from dataclasses import dataclass

from kilocam.alerts.condition import ALL_HOURS, Condition
from kilocam.core.types.active_hours import ActiveHours
from kilocam.events.errors import InvalidEventRequest

_PATTERN_PARTS = {"[^[:alnum:]]+": " ", "[^[:alnum:]]*": "", "[o0]": "0", "[i1]": "1"}
_PLAIN_PATTERN = re.compile(r"\\m([\w ]+)\\M")


@dataclass(frozen=True, slots=True, kw_only=True)
class SearchColumns:
    """The columns of such a row."""

    cameras: tuple[str, ...]
    labels: tuple[str, ...]
    words: str
    patterns: tuple[str, ...] = ()
    """`Phrase.pattern` of the words in quotation marks."""
    plate_keys: tuple[str, ...] = ()
    """The key of the plate, and those near it."""
    zones: tuple[str, ...] = ()
    hours: ActiveHours | None = None
    timezone: str = ""
    min_seconds: int = 0
    description: str = ""


def condition_of_columns(old: SearchColumns) -> Condition:
    """The condition of such a row; raises `InvalidEventRequest` for a foreign pattern."""
    # Not validated: the row was stored under other limits.
    return Condition.model_construct(
        cameras=old.cameras,
        classes=old.labels,
        zones=old.zones,
        any_event=not (old.labels or old.words or old.patterns),
        words=(old.words,) if " or " in old.words else tuple(old.words.split()),
        phrases=tuple(map(_text_of_pattern, old.patterns)),
        plate=next(iter(old.plate_keys), ""),
        hours=old.hours or ALL_HOURS,
        timezone=old.timezone,
        min_seconds=old.min_seconds,
        description=old.description,
    )


def _text_of_pattern(pattern: str) -> str:
    for part, text in _PATTERN_PARTS.items():
        pattern = pattern.replace(part, text)
    if found := _PLAIN_PATTERN.fullmatch(pattern):
        return found[1]
    raise InvalidEventRequest("a phrase of this search is not plain text: save the search again")

"""Saved searches in the form of release 0.3.0 and earlier, and their conversion field by field.

Rows without a `condition` have this form, and so have the calls of servers of these releases.
"""

import re
from dataclasses import dataclass, field

from kilocam.alerts.condition import ALL_HOURS, ANY_PLATE, Condition
from kilocam.alerts.types import SavedSearch
from kilocam.core.types.active_hours import ActiveHours
from kilocam.core.types.plates import near_keys, plate_key
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.phrases import phrase_of
from kilocam.events.search.lexicon import CYCLIST
from kilocam.events.search.query_parser import labels_of_class

_RELEASED_FIELDS = frozenset({
    "cameras", "classes", "any_event", "zones", "colours", "words", "phrases", "plate", "hours",
    "timezone", "min_seconds", "description",
})  # fmt: skip
_PATTERN_PARTS = {"[^[:alnum:]]+": " ", "[^[:alnum:]]*": "", "[o0]": "0", "[i1]": "1"}
_PLAIN_PATTERN = re.compile(r"\\m([\w ]+)\\M")


@dataclass(frozen=True, slots=True, kw_only=True)
class ReleasedSearch:
    """Never change it: regions of these releases hash its `repr`."""

    name: str
    query: str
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
    created_us: int = field(default=0, compare=False)
    note: str = field(default="", compare=False)


def from_released(old: ReleasedSearch) -> SavedSearch:
    """The same search with a condition; raises `InvalidEventRequest` for a foreign pattern."""
    # Not validated: earlier releases had other limits.
    condition = Condition.model_construct(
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
    return SavedSearch(
        name=old.name,
        query=old.query,
        condition=condition,
        created_us=old.created_us,
        note=old.note,
    )


def _text_of_pattern(pattern: str) -> str:
    for part, text in _PATTERN_PARTS.items():
        pattern = pattern.replace(part, text)
    if found := _PLAIN_PATTERN.fullmatch(pattern):
        return found[1]
    raise InvalidEventRequest("a phrase of this search is not plain text: save the search again")


def to_released(search: SavedSearch) -> ReleasedSearch | None:
    """None if an earlier release would fire for other events than the condition asks for."""
    given = search.condition
    entries = released_words(given)
    is_same = (
        _RELEASED_FIELDS.issuperset(given.filled_fields())
        and (given.classes or given.any_event or entries or given.phrases)
        and (len(entries) < 2 or not any(" or " in each for each in entries))
        and (not given.plate or (given.is_plate_or_text and not given.colours))
        and (given.hours == ALL_HOURS or given.timezone)
    )
    return released_part(search) if is_same else None


def released_part(search: SavedSearch) -> ReleasedSearch:
    """Those fields of a search that earlier releases have."""
    given, key = search.condition, plate_key(search.condition.plate)
    keys = (key, *sorted(near_keys(key))) if key else ()
    return ReleasedSearch(
        name=search.name,
        query=search.query,
        cameras=given.cameras,
        zones=given.zones,
        labels=released_labels(given),
        words=" ".join(released_words(given)),
        patterns=tuple(each.pattern for each in map(phrase_of, given.phrases) if each),
        plate_keys=(ANY_PLATE,) if given.plate == ANY_PLATE else keys,
        hours=None if given.hours == ALL_HOURS else given.hours,
        timezone=given.timezone,
        min_seconds=given.min_seconds,
        description=given.description,
        created_us=search.created_us,
        note=search.note,
    )


def released_labels(condition: Condition) -> tuple[str, ...]:
    """The classes, with single labels in place of groups."""
    groups = ((e,) if e == CYCLIST else labels_of_class(e) for e in condition.wanted_classes)
    return tuple(dict.fromkeys(label for group in groups for label in group))


def released_words(condition: Condition) -> list[str]:
    """The words, with the colours as one of them."""
    return [*condition.words, *filter(None, [" or ".join(condition.colours)])]

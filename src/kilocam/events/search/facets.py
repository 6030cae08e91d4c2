"""Facets of a search: how many events match, by class, camera, colour and hour."""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from datetime import datetime, tzinfo
from typing import Self

from kilocam.core.database import Row, Transaction
from kilocam.events.columns import load_event_queries
from kilocam.events.phrases import Phrase
from kilocam.events.search.phrase_search import longest_phrase
from kilocam.events.search.query_parser import (
    asks_for_cyclists,
    earliest_event_start,
    filter_parameters,
)
from kilocam.events.transactions import use_custom_plans
from kilocam.events.types import Event, EventFilter, SearchResult

_SQL = load_event_queries("kilocam.events.search")

_MAX_EVENTS = 10_000
"""Facets count at most this number of matches, the newest."""
_MAX_VALUES = 20
"""Maximum number of values listed for one facet. The facet of hours is never cut."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MatchScope:
    """What an event needs to match as well as a search's best result; for paging and facets.

    It contains no event data, so it may be sent to any region.
    """

    wanted: EventFilter
    words: str
    phrases: tuple[Phrase, ...]

    @classmethod
    def of(cls, answer: SearchResult) -> Self | None:
        """The scope of a search's best result; None if nothing really matched."""
        if answer.wanted is None or not answer.found or answer.is_guess:
            return None
        words = " ".join(sorted(answer.matched_words))
        return cls(wanted=answer.wanted, words=words, phrases=answer.phrases)


@dataclass(frozen=True, slots=True, kw_only=True)
class Facets:
    """Numbers of events by value, the largest first; hours are in their own order."""

    events: int = 0
    whole: bool = True
    """Whether all matches were counted; otherwise there are more."""
    classes: tuple[tuple[str, int], ...] = ()
    cameras: tuple[tuple[str, int], ...] = ()
    colours: tuple[tuple[str, int], ...] = ()
    hours: tuple[tuple[str, int], ...] = ()


async def count_facets(
    transaction: Transaction,
    tenant: str,
    scope: MatchScope,
    zone: tzinfo,
    cameras_without_text: Sequence[str],
) -> Facets:
    """Count the events that match as well as the best result.

    OCR text of the cameras in `cameras_without_text` does not count.
    """
    if asks_for_cyclists(scope.wanted.labels):  # counts would include parked bicycles
        return Facets()
    words = scope.words or None
    await use_custom_plans(transaction)
    rows = await transaction.fetch(
        _SQL["facets"],
        tenant,
        *filter_parameters(scope.wanted),
        earliest_event_start(scope.wanted),
        words,
        longest_phrase(scope.phrases).spellings if scope.phrases else None,
        [each.pattern for each in scope.phrases],
        _MAX_EVENTS,
        str(zone),
        list(cameras_without_text),
        list(scope.wanted.zones) or None,
    )
    return Facets(
        events=_facet_values("all", rows)[0][1],
        whole=_facet_values("all", rows)[0][1] < _MAX_EVENTS,
        classes=_facet_values("class", rows)[:_MAX_VALUES],
        cameras=_facet_values("camera", rows)[:_MAX_VALUES],
        colours=_facet_values("colour", rows)[:_MAX_VALUES],
        hours=tuple(sorted(_facet_values("hour", rows))),
    )


def facets_of_events(events: Sequence[Event], zone: tzinfo, *, whole: bool) -> Facets:
    """Count some events; `whole` says that there are no other matches."""

    def count(values: Iterable[str]) -> tuple[tuple[str, int], ...]:
        return add_counts([Counter(values).items()])

    hours = (f"{datetime.fromtimestamp(each.start_us / 1e6, zone):%H}" for each in events)
    return Facets(
        events=len(events),
        whole=whole,
        classes=count(each.label for each in events)[:_MAX_VALUES],
        cameras=count(each.camera for each in events)[:_MAX_VALUES],
        colours=count(colour for each in events for colour in each.colours)[:_MAX_VALUES],
        hours=tuple(sorted(count(hours))),
    )


def merge_facets(parts: Collection[Facets]) -> Facets:
    """Add up the facets of several regions."""
    return Facets(
        events=sum(each.events for each in parts),
        whole=all(each.whole for each in parts),
        classes=add_counts(each.classes for each in parts)[:_MAX_VALUES],
        cameras=add_counts(each.cameras for each in parts)[:_MAX_VALUES],
        colours=add_counts(each.colours for each in parts)[:_MAX_VALUES],
        hours=tuple(sorted(add_counts(each.hours for each in parts))),
    )


def add_counts(parts: Iterable[Iterable[tuple[str, int]]]) -> tuple[tuple[str, int], ...]:
    """Add up numbers by value; the largest comes first."""
    total = sum((Counter(dict(each)) for each in parts), Counter[str]())
    return tuple(sorted(total.items(), key=lambda each: (-each[1], each[0])))


def _facet_values(facet: str, rows: Sequence[Row]) -> tuple[tuple[str, int], ...]:
    return tuple((row["value"], row["events"]) for row in rows if row["facet"] == facet)

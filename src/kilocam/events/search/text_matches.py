"""Finds texts and state boxes that contain the name of a class or of a camera.

"Suitcase near the fountain" asks for events of the class suitcase. A transcript with all of these
words is as good an answer, although its class is speech. "Gate open" asks for the camera "gate",
but another camera may have a box of that name.
"""

import re
from collections.abc import Sequence
from dataclasses import replace

from kilocam.core.ids import EventSource
from kilocam.events.kinds.event_attributes import STATE
from kilocam.events.search.lexicon import TEXT_AND_AUDIO_CLASSES
from kilocam.events.search.query_parser import QueryContext, SearchQuery
from kilocam.events.search.vocabulary import COLOURS
from kilocam.events.types import EventFilter, SearchMatch, SearchResult


def text_filter(
    query: SearchQuery, wanted: EventFilter, answer: SearchResult
) -> EventFilter | None:
    """Return the filter for texts with all words; None if the objects in `answer` are enough."""
    if not query.labels or TEXT_AND_AUDIO_CLASSES.intersection(query.labels):
        return None
    if answer.found and COLOURS.issuperset(query.words) and not answer.unmatched_words:
        return None
    narrowed = replace(query, labels=()).narrow(wanted)
    return narrowed and replace(narrowed, text=" ".join([*query.class_words, *query.words]))


def add_text_matches(
    answer: SearchResult,
    query: SearchQuery,
    wanted: EventFilter,
    matches: Sequence[SearchMatch],
    limit: int,
) -> SearchResult:
    """Add the events that passed `text_filter` by a text; they come before partial matches."""
    words = (*query.class_words, *query.words)
    known = {each.event.id for each in answer.found}
    added = [
        replace(each, score=query.score(each.event, len(words)), matched=frozenset(words))
        for each in matches
        if each.event.id not in known
        and (each.event.text or each.event.description or each.event.source is EventSource.EXTERNAL)
        and all(phrase.is_in(each.event.text) for phrase in query.phrases)
    ]
    if not added:
        return answer
    whole = [each for each in answer.found if each.matched.issuperset(query.words)]
    if whole:  # counts and pages stay those of the objects
        added = [replace(each, matched=frozenset(query.words)) for each in added]
    else:
        answer = replace(answer, words=words, wanted=replace(wanted, text=""))
    best = sorted([*whole, *added], key=lambda e: (-e.score, -e.event.start_us, e.event.id))
    partial = [each for each in answer.found if each not in whole]
    return replace(answer, found=(*best, *partial)[:limit])


def box_filter(
    text: str, query: SearchQuery, wanted: EventFilter, context: QueryContext
) -> EventFilter | None:
    """Return the filter for states with all words, also those that have named a camera."""
    names = " ".join(f"{e.id} {e.name}" for e in context.cameras if e.id in query.cameras)
    named = sorted(_words(text) & _words(names))
    if not named or query.labels or query.zones or query.phrases:
        return None
    narrowed = replace(query, cameras=(), labels=(STATE,)).narrow(wanted)
    return narrowed and replace(narrowed, text=" ".join([*named, *query.words]))


def use_box_matches(
    answer: SearchResult, wanted: EventFilter, matches: Sequence[SearchMatch], limit: int
) -> SearchResult:
    """Return the events that passed `box_filter` by the name of their box; else `answer`."""
    words = tuple(wanted.text.split())
    found = [
        replace(each, score=round(each.event.score, 4), matched=frozenset(words))
        for each in sorted(matches, key=lambda each: -each.event.start_us)
        if {*words} - {*answer.words} <= _words(each.event.state_box)
    ]
    if not found:
        return answer
    return replace(answer, found=tuple(found[:limit]), words=words, wanted=replace(wanted, text=""))


def _words(text: str) -> set[str]:
    return set(re.findall(r"[^\W_]+", text.lower()))

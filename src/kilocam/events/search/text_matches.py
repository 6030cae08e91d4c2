"""Finds signs, speech and captions that contain the name of a class.

"Suitcase near the fountain" asks for events of the class suitcase. A transcript with all of these
words is as good an answer, although its class is speech.
"""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.core.ids import EventSource
from kilocam.events.search.lexicon import TEXT_AND_AUDIO_CLASSES
from kilocam.events.search.query_parser import SearchQuery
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

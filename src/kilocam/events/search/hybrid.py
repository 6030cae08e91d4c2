"""Search by text and by pictures, with a model whose embeddings of both can be compared.

Full-text search and search by description each return a list, the best first. Their scores cannot
be compared, so the lists are merged by rank. The description is embedded while texts are searched.
"""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import dataclass, replace
from typing import Protocol

from kilocam.core.background import cancel_tasks
from kilocam.events.search.event_search import EventSearch
from kilocam.events.search.lexicon import TEXT_AND_AUDIO_CLASSES
from kilocam.events.search.query_parser import QueryContext, SearchQuery
from kilocam.events.search.vocabulary import COLOURS
from kilocam.events.types import (
    AccessFilter,
    EventFilter,
    PictureMatches,
    SearchMatch,
    SearchResult,
    SimilarEvent,
)

_NARROWER_THAN_CLASS = frozenset({
    "man", "men", "woman", "women", "child", "children", "boy", "girl", "lady", "ladies", "kid",
    "van", "taxi", "suv", "coach", "ship", "moped", "scooter", "puppy", "kitten",
})  # fmt: skip
"""Words that stand for a class, and say more than its name."""
_JOINING_WORDS = frozenset({"with", "on"})
"""Words that join two objects into one description, as in "person with a dog"."""

RankPictures = Callable[[int, float], Awaitable[PictureMatches | None]]
"""Takes the number of results, and the longest wait for missing embeddings in seconds. Returns
None if no region has a model."""


class PictureSearch(Protocol):
    """Search by description (`embeddings/description_search.py`)."""

    async def prepare(self, tenant: str, text: str, wanted: EventFilter, /) -> RankPictures | None:
        """Begin a search; None if there is no model for it."""


@dataclass(eq=False, repr=False)
class HybridSearch:
    """Searches like `EventSearch`, and by the pictures of events too."""

    event_queries: EventSearch
    pictures: PictureSearch

    async def search(
        self,
        tenant: str,
        text: str,
        wanted: EventFilter,
        *,
        limit: int = 20,
        access_filter: AccessFilter[SearchMatch] | None = None,
        picture_filter: AccessFilter[SimilarEvent] | None = None,
        context: QueryContext | None = None,
        wait_s: float = 0,
    ) -> SearchResult:
        """Return the events that match a question best, by their text and by their pictures.

        Pictures are not searched if the question names only classes, cameras and times, or has
        words in quotation marks. Only events that pass `picture_filter` are found by their picture.
        `wait_s` is the longest wait for missing embeddings, if only pictures can answer.

        Raises:
            InvalidEventRequest: the question has a time that cannot be read.
        """
        prepared: asyncio.Task[RankPictures | None] | None = None
        words: Sequence[str] = ()
        companions: frozenset[str] = frozenset()

        def prepare(query: SearchQuery, narrowed: EventFilter) -> None:
            nonlocal prepared, words, companions
            if prepared is None and _describes_object(query, narrowed):
                words, companions = query.words, _companions(query)
                prepared = asyncio.create_task(
                    self.pictures.prepare(tenant, query.description, narrowed)
                )

        try:
            answer = await self.event_queries.search(
                tenant,
                text,
                wanted,
                limit=limit,
                access_filter=access_filter,
                on_parsed=prepare,
                context=context or QueryContext(),
            )
        except BaseException:
            if prepared:
                await cancel_tasks([prepared])
            raise
        if prepared is None or (rank := await prepared) is None:
            return answer
        is_unanswered = not answer.matched_words.issuperset(words)
        needs_pictures = is_unanswered or bool(companions)
        pictures = await rank(limit, wait_s if needs_pictures else 0)
        if pictures is None:
            return answer
        if picture_filter:
            good, closest = [
                tuple(await picture_filter(e)) for e in (pictures.good, pictures.closest)
            ]
            pictures = replace(pictures, good=good, closest=closest)
        pictures = replace(pictures, decides=pictures.judges and needs_pictures)
        return add_picture_matches(answer, pictures, limit, () if is_unanswered else companions)


def _describes_object(query: SearchQuery, wanted: EventFilter) -> bool:
    if query.phrases or (wanted.labels and TEXT_AND_AUDIO_CLASSES.issuperset(wanted.labels)):
        return False  # OCR text and transcripts have no embedding
    names = {*query.class_words, *(word.removesuffix("s") for word in query.class_words)}
    return bool(query.words) or _joins(query) or not _NARROWER_THAN_CLASS.isdisjoint(names)


def _joins(query: SearchQuery) -> bool:
    return len(query.class_words) > 1 and not _JOINING_WORDS.isdisjoint(query.description.split())


def _companions(query: SearchQuery) -> frozenset[str]:
    """The labels beside a person in a search such as "person with a dog".

    Each dog is a result of that search, but not each person.
    """
    has_person = _joins(query) and "person" in query.labels
    return frozenset(query.labels if has_person else ()) - {"person"}


def add_picture_matches(
    answer: SearchResult, pictures: PictureMatches, limit: int, kept: Collection[str] = ()
) -> SearchResult:
    """Add the events whose pictures match well to the result of a text search.

    If pictures decide, drop the objects that only pass the filters, except the `kept` classes.
    """
    answer = replace(answer, pictures=pictures)
    if pictures.decides:
        with_words = (
            e
            for e in answer.found
            if e.event.text or e.event.label in kept or not COLOURS.issuperset(e.matched)
        )
        answer = replace(answer, found=tuple(with_words))
    return merge_by_rank(answer, pictures.good, limit) if pictures.good else answer


def merge_by_rank(
    answer: SearchResult, similar: Sequence[SimilarEvent], limit: int
) -> SearchResult:
    """Merge both lists; the n-th place in one of them counts half of 1/n.

    A text match without any word of the question matches only by class, camera or time, and gets
    nothing.
    """
    found = {
        each.event.id: replace(each, score=_rank_score(n) if each.matched else 0.0)
        for n, each in enumerate(answer.found)
    }
    for n, each in enumerate(similar):
        before = found.get(each.event.id) or SearchMatch(
            event=each.event, score=0, matched=frozenset()
        )
        found[each.event.id] = replace(before, score=before.score + _rank_score(n))
    order = sorted(found.values(), key=lambda f: (-f.score, -f.event.start_us, f.event.id))
    return replace(answer, found=tuple(order[:limit]))


def _rank_score(rank: int) -> float:
    return 0.5 / (1 + rank)

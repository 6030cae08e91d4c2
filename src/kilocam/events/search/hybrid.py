"""Search by text and by pictures, with a model whose embeddings of both can be compared.

Full-text search and similarity search each return a list, the best first. Their scores cannot be
compared, so the lists are merged by rank. Both searches run at the same time, each with a
connection of its own. Neither holds its connection while it waits for the other.
"""

import asyncio
from collections.abc import Sequence
from dataclasses import replace

from kilocam.events.search.event_queries import EventQueries
from kilocam.events.search.query_parser import TEXT_AND_AUDIO_CLASSES, QueryContext, SearchQuery
from kilocam.events.search.similarity import SimilarityIndex
from kilocam.events.types import (
    AccessFilter,
    EncodeText,
    EventFilter,
    SearchMatch,
    SearchResult,
    SimilarEvent,
)


class HybridSearch:
    """Searches like `EventQueries`, and by the pictures of events too."""

    def __init__(
        self,
        event_queries: EventQueries,
        similarity_index: SimilarityIndex,
        encode_text: EncodeText,
    ) -> None:
        self._event_queries = event_queries
        self._similarity_index = similarity_index
        self._encode_text = encode_text

    async def search(
        self,
        tenant: str,
        text: str,
        wanted: EventFilter,
        *,
        limit: int = 20,
        access_filter: AccessFilter[SearchMatch] | None = None,
        context: QueryContext | None = None,
    ) -> SearchResult:
        """Return the events that match a question best, by their text and by their pictures.

        Pictures are not searched if the question names only classes, cameras and times, or has
        words in quotation marks. If no embedding of the question can be made now, only text is
        searched.

        Raises:
            InvalidEventRequest: the question has a time that cannot be read.
        """
        by_pictures: asyncio.Task[Sequence[SimilarEvent] | None] | None = None

        def search_pictures(query: SearchQuery, narrowed: EventFilter) -> None:
            nonlocal by_pictures
            if _may_match_pictures(query, narrowed):
                by_pictures = asyncio.create_task(self._find_similar(tenant, text, narrowed, limit))

        try:
            answer = await self._event_queries.search(
                tenant, text, wanted, limit=limit, access_filter=access_filter,
                on_parsed=search_pictures, context=context or QueryContext(),
            )  # fmt: skip
        except BaseException:
            if by_pictures:
                by_pictures.cancel()
                await asyncio.gather(by_pictures, return_exceptions=True)
            raise
        similar = await by_pictures if by_pictures else None
        if similar is None:
            return answer
        merged = merge_by_rank(answer, similar, limit)
        return (
            replace(merged, found=tuple(await access_filter(merged.found)))
            if access_filter
            else merged
        )

    async def _find_similar(
        self, tenant: str, text: str, wanted: EventFilter, limit: int
    ) -> Sequence[SimilarEvent] | None:
        """Return the events whose pictures match; None if the text gets no embedding now."""
        embedding = await self._encode_text(text)
        if embedding is None:
            return None
        similar = await self._similarity_index.find_by_text_embedding(
            tenant, embedding, wanted, limit=limit
        )
        zones = set(wanted.zones)
        return [each for each in similar if not zones or zones.intersection(each.event.zones)]


def _may_match_pictures(query: SearchQuery, wanted: EventFilter) -> bool:
    if wanted.labels and TEXT_AND_AUDIO_CLASSES.issuperset(wanted.labels):
        return False  # OCR text and transcripts have no embedding
    return bool(query.words) and not query.phrases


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

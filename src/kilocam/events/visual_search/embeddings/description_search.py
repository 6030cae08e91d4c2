"""Search by description: finds the objects whose pictures fit a text."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Protocol

from kilocam.core import Clock
from kilocam.core.database import TenantDatabase
from kilocam.core.types.object_classes import SEEN_LABELS
from kilocam.events.errors import EventsUnavailable
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.search.hybrid import RankPictures
from kilocam.events.search.query_parser import stored_labels
from kilocam.events.search.similarity import MAX_RANGE_US
from kilocam.events.types import EventFilter, PictureMatches, SimilarEvent
from kilocam.events.visual_search.embeddings.description_scores import Description
from kilocam.events.visual_search.embeddings.nearest_vectors import NearestVectors
from kilocam.events.visual_search.embeddings.on_demand import OnDemandEmbeddings
from kilocam.events.visual_search.embeddings.stored_vectors import read_vectors

MAX_CLOSEST = 12
"""Bad matches that are returned beside the good ones."""
EXTRA_CANDIDATES = 60
"""The index ranks slightly differently, and the caller may not see all."""


class TextModel(Protocol):
    """The text side of the model that embeds objects and texts."""

    def logit_scale(self, model: str, /) -> float:
        """What turns the model's cosines into logits; 0 if its manifest does not say."""

    async def encode(self, model: str, text: str, /) -> Sequence[float]:
        """Embed a text.

        Raises:
            EventsUnavailable: the model does not work.
        """


@dataclass(eq=False, repr=False)
class DescriptionSearch:
    """A `PictureSearch`. It covers the last 31 days of the wanted time."""

    database: TenantDatabase
    texts: TextModel
    missing: OnDemandEmbeddings
    nearest: NearestVectors
    clock: Clock

    async def prepare(self, tenant: str, text: str, wanted: EventFilter) -> RankPictures | None:
        """Embed the text and request missing embeddings; None if there is no model for it."""
        model = self.missing.embedder.description_model()
        labels = [e for e in stored_labels(wanted.labels) or SEEN_LABELS if e in SEEN_LABELS]
        if not model or not labels:
            return None
        to_us = self.clock.wall_us() if wanted.to_us is None else wanted.to_us
        from_us = max(wanted.from_us or 0, to_us - MAX_RANGE_US)
        wanted = replace(wanted, labels=tuple(labels))
        earlier = await ImportedRanges(self.database).earlier_days(tenant, wanted, from_us)
        wanted = replace(wanted, from_us=from_us, to_us=to_us)
        scale = self.texts.logit_scale(model)
        empty = PictureMatches(model=model, from_us=from_us, judges=bool(scale))
        description, order = await asyncio.gather(
            Description.encode(text, labels, lambda each: self.texts.encode(model, each), scale),
            self.missing.order_missing(tenant, model, wanted, earlier=earlier),
            return_exceptions=True,
        )

        async def rank(limit: int, wait_s: float) -> PictureMatches:
            try:
                if isinstance(description, BaseException):
                    raise description
                if isinstance(order, BaseException):
                    raise order
                await order.wait(wait_s)
                # The progress is taken before the vectors are read, so it is never too hopeful.
                waited = replace(empty, progress=order.progress)
                return await self._rank(tenant, waited, description, [wanted, *earlier], limit)
            except EventsUnavailable as error:
                return replace(empty, problem=str(error), judges=False)

        return rank

    async def _rank(
        self,
        tenant: str,
        empty: PictureMatches,
        description: Description,
        parts: list[EventFilter],
        limit: int,
    ) -> PictureMatches:
        """The `parts` differ only in their times."""
        wanted, vector, most = parts[0], description.search_vector, limit + EXTRA_CANDIDATES
        async with read_vectors(self.database, tenant) as vectors:
            found = [
                each
                for part in parts
                for each in await self.nearest.find(vectors, empty.model, vector, part, most)
            ]
            found = sorted(found, key=lambda each: -float(each.vector @ vector))[:most]
            found = [each for each in found if each.label in description.neutral]
            ranks = {each.id: description.rank(each.vector, each.label) for each in found}
            good = {each.id for each in found if description.is_good_match(each.vector, each.label)}
            found.sort(key=lambda each: (each.id not in good, -ranks[each.id], each.id))
            found = found[: len(good) + MAX_CLOSEST]
            events = await vectors.events(found)
        matches = [
            SimilarEvent(event=event, likeness=ranks[id_])
            for id_ in dict.fromkeys(each.id for each in found)
            if (event := events.get(id_))
            and (not wanted.zones or set(wanted.zones).intersection(event.zones))
        ]
        return replace(
            empty,
            good=tuple(each for each in matches if each.event.id in good),
            closest=tuple(each for each in matches if each.event.id not in good),
            problem=self.missing.problem(empty.model),
        )

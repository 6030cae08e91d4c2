"""Wires the searches that compare pictures to their models and to the database."""

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager

from kilocam.analysis import models_directory
from kilocam.api.operations.searches.similarity import SimilarityOperations
from kilocam.core import SystemClock
from kilocam.events import HybridSearch, SimilarityIndex
from kilocam.events.embeddings.description_search import DescriptionSearch
from kilocam.events.embeddings.nearest_vectors import NearestVectors
from kilocam.events.embeddings.on_demand import OnDemandEmbeddings
from kilocam.events.embeddings.same_object import SameObjectSearch
from kilocam.installation.installation import Installation
from kilocam.roles.api.embedding_workers import embedding_workers
from kilocam.roles.api.stores import ApiStores

_MEMORY_DIVISOR = 16
"""Copies of embeddings take at most 1/16 of the memory in the first API process, and as much in all
further ones together."""


@asynccontextmanager
async def picture_searches(
    installation: Installation,
    stores: ApiStores,
    problem: Callable[[], Awaitable[str]],
    *,
    is_first: bool,
) -> AsyncIterator[tuple[HybridSearch, SimilarityOperations]]:
    """Search by description and similarity search; `problem` is that of the analyst's model."""
    database, clock = stores.database, SystemClock()
    limits = installation.limits
    copy_bytes = (
        limits.memory_bytes // _MEMORY_DIVISOR // (1 if is_first else limits.api_processes - 1)
    )
    async with embedding_workers(
        models_directory(), installation.settings.analysis.likeness, stores.footage, clock
    ) as workers:
        missing = OnDemandEmbeddings(database, workers, clock)
        nearest = NearestVectors(database, clock, copy_bytes)
        descriptions = DescriptionSearch(database, workers, missing, nearest, clock)
        hybrid = HybridSearch(stores.events, descriptions)
        similarity = SimilarityOperations(
            index=SimilarityIndex(database), same_objects=SameObjectSearch(database, missing),
            events=stores.events, cameras=stores.cameras, problem=problem,
            encode=workers.encode_picture, documents=stores.fleet.documents,
        )  # fmt: skip
        async with missing.serving(), nearest.copying():
            yield hybrid, similarity

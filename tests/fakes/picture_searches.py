"""Searches that compare pictures, over a real database and a model that the test controls."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field, fields

from tests.fakes.image_files import no_picture

from kilocam.ask.reads.caller_reads import CallerReads
from kilocam.ask.reads.local_reads import ReadSources
from kilocam.core import SystemClock
from kilocam.core.database import TenantDatabase
from kilocam.events import (
    EncodeImage,
    Event,
    EventQueries,
    EventsUnavailable,
    HybridSearch,
    SimilarityIndex,
)
from kilocam.events.kinds.analysis_results import EmbeddingOutcome
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.events.visibility.similar_objects import SimilarObjects
from kilocam.events.visual_search.embeddings.description_search import DescriptionSearch
from kilocam.events.visual_search.embeddings.nearest_vectors import NearestVectors
from kilocam.events.visual_search.embeddings.on_demand import OnDemandEmbeddings
from kilocam.events.visual_search.embeddings.same_object import SameObjectSearch
from kilocam.fleet import Fleet
from kilocam.fleet.documents import DocumentStore


@dataclass
class FakeEmbedder:
    """It knows texts by one of their words, and the pictures of events by id."""

    appearance: str = ""
    description: str = ""
    scale: float = 0.0
    words: dict[str, Sequence[float]] = field(default_factory=dict)
    neutral: Sequence[float] | None = None
    """For all other texts; None: they fail."""
    pictures: dict[str, Sequence[float]] = field(default_factory=dict)
    problem: str = ""
    texts: list[str] = field(default_factory=list)
    embedded: list[str] = field(default_factory=list)
    busy: asyncio.Lock = field(default_factory=asyncio.Lock)
    """While a test holds it, no picture is embedded."""

    def appearance_model(self) -> str:
        return self.appearance

    def description_model(self) -> str:
        return self.description

    def logit_scale(self, model: str) -> float:
        return self.scale

    async def encode(self, model: str, text: str) -> Sequence[float]:
        self.texts.append(text)
        vector = next((v for word, v in self.words.items() if word in text.split()), self.neutral)
        if vector is None:
            raise EventsUnavailable(f"model {model}: it is broken")
        return vector

    async def embed(self, tenant: str, event: Event, model: str) -> EmbeddingOutcome | None:
        async with self.busy:
            self.embedded.append(event.id)
        if self.problem:
            raise EventsUnavailable(self.problem)
        vector = self.pictures.get(event.id)
        return None if vector is None else EmbeddingOutcome(vector=vector, model=model, cost_us=1)


async def _no_problem() -> str:
    return ""


async def _no_sites(_tenant):
    return ()


class PictureSearches:
    """Missing embeddings are made only within `missing.serving`."""

    def __init__(self, database: TenantDatabase, embedder=None, clock=None) -> None:
        self.database, self.embedder = database, embedder or FakeEmbedder()
        clock = clock or SystemClock()
        self.events = EventQueries(database, clock)
        self.missing = OnDemandEmbeddings(database, self.embedder, clock)
        self.same_objects = SameObjectSearch(database, self.missing)
        self.nearest = NearestVectors(database, clock, 1 << 30)
        self.descriptions = DescriptionSearch(
            database, self.embedder, self.missing, self.nearest, clock
        )
        self.hybrid = HybridSearch(self.events, self.descriptions)

    def reads(
        self,
        fleet: Fleet,
        cameras: CameraLookup,
        problem: Callable[[], Awaitable[str]] = _no_problem,
        encode: EncodeImage = no_picture,
        **sources,
    ) -> CallerReads:
        """Those of an installation without sites; `sources` replace or complete the default."""
        database = self.database
        similarity = SimilarObjects(
            index=SimilarityIndex(database),
            same_objects=self.same_objects,
            cameras=cameras,
            problem=problem,
            encode=encode,
            documents=DocumentStore(database),
        )
        default = {
            **dict.fromkeys(each.name for each in fields(ReadSources)),
            "fleet": fleet,
            "cameras": cameras,
            "events": EventQueries(database),
            "descriptions": self.descriptions,
            "similarity": similarity,
        }
        return CallerReads(ReadSources(**default | sources), _no_sites, None)

"""Finds the events that show the same object as one event, on any camera.

Two models may have seen the objects: a small one that sees every event, and a large one that sees
those that somebody asks for. The small one's best candidates are shown to the large one first.
"""

import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

import numpy as np

from kilocam.core.database import TenantDatabase
from kilocam.events.errors import NoEmbedding
from kilocam.events.search.event_queries import check_limit
from kilocam.events.search.query_parser import similar_labels
from kilocam.events.search.similarity import DEFAULT_RANGE_US, check_time_range
from kilocam.events.types import EmbeddingProgress, Event, EventFilter, SimilarEvent
from kilocam.events.visual_search.embeddings.camera_means import (
    CameraMeans,
    CameraSample,
    combine_similarities,
    likely_threshold,
)
from kilocam.events.visual_search.embeddings.on_demand import OnDemandEmbeddings
from kilocam.events.visual_search.embeddings.stored_vectors import (
    StoredVector,
    VectorReader,
    read_vectors,
)

CANDIDATES_AROUND = 1_000
"""This number of objects before the event, and as many after it, are all compared with it."""
CANDIDATES_BY_INDEX = 200
"""Number of further objects that are compared. The vector index chooses them, without knowing the
cameras' means."""
EXAMPLE_WAIT_S = 30.0
"""For an embedding of the event itself; its model may have to be loaded first."""
_MAX_CONFIRMED = 50
"""Best candidates of the small model that the large one sees before all others."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SameObjects:
    """The events whose objects look most like that of one event."""

    found: tuple[SimilarEvent, ...]
    """The most similar first."""
    likely: float
    """From this similarity on, an event probably shows the same object."""
    progress: EmbeddingProgress = EmbeddingProgress()  # noqa: RUF009 - it is frozen
    problem: str = ""
    """Why the unchecked events stay so; empty while they are being checked."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Appearance:
    """The embedding of an object, for another region to compare with its own."""

    model: str
    start_us: int
    vector: Sequence[float]
    camera_mean: Sequence[float]
    sample_size: int
    """Number of embeddings in the mean."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _ForeignVector(StoredVector):
    """An example from another region, whose camera has no embeddings here."""

    sample: CameraSample


@dataclass(frozen=True, slots=True, kw_only=True)
class _Comparison:
    """The candidates of one model."""

    candidates: Mapping[str, StoredVector]
    similarities: Mapping[str, float]
    has_means: bool = False


_NO_COMPARISON = _Comparison(candidates={}, similarities={})


@dataclass(eq=False, repr=False)
class SameObjectSearch:
    """Compares stored embeddings, and has missing ones made."""

    database: TenantDatabase
    missing: OnDemandEmbeddings

    async def find(
        self, tenant: str, event: Event, wanted: EventFilter, *, limit: int = 20, wait_s: float = 0
    ) -> SameObjects:
        """Find events of the event's class, or of one that detectors confuse with it.

        Without a time, the week before and the week after the event are searched. `wait_s` is the
        longest wait for missing embeddings of the candidates.

        Raises:
            NoEmbedding: the event has no embedding, and cannot get one.
            InvalidEventRequest: the limit or the time is not valid.
            EventsUnavailable: the database cannot be reached, or cannot store vectors.
        """
        check_limit(limit)
        wanted = candidate_filter(wanted, event)
        return await self._find(tenant, await self._examples(tenant, event), wanted, limit, wait_s)

    async def appearances(self, tenant: str, event: Event) -> list[Appearance]:
        """The embeddings of an event, one for each model; raises like `find`."""
        examples, found = await self._examples(tenant, event), []
        labels = similar_labels(event.label)
        async with read_vectors(self.database, tenant) as vectors:
            for model, each in examples.items():
                samples = await vectors.camera_samples(model, each.start_us, [each.camera], labels)
                size, mean = samples.get(each.camera, CameraSample(1, each.vector))
                found.append(
                    Appearance(
                        model=model,
                        start_us=each.start_us,
                        vector=each.vector.tolist(),
                        camera_mean=mean.tolist(),
                        sample_size=size,
                    )
                )
        return found

    async def find_appearance(
        self,
        tenant: str,
        appearances: Sequence[Appearance],
        wanted: EventFilter,
        limit: int,
        wait_s: float,
    ) -> SameObjects:
        """Like `find`, for an object of another region and its `candidate_filter`."""
        check_time_range(wanted.from_us or 0, wanted.to_us or sys.maxsize)
        examples = {
            each.model: _ForeignVector(
                id="",
                camera="",
                label="",
                start_us=each.start_us,
                vector=np.array(each.vector, np.float32),
                sample=CameraSample(each.sample_size, np.array(each.camera_mean, np.float32)),
            )
            for each in appearances
        }
        same = await self._find(tenant, examples, wanted, check_limit(limit), wait_s)
        embedder = self.missing.embedder
        models = {embedder.description_model(), embedder.appearance_model()}
        if not same.found and models.isdisjoint(examples):
            raise NoEmbedding(f"its pictures are not compared: add the model {min(examples)}")
        return same

    async def _find(
        self,
        tenant: str,
        examples: Mapping[str, StoredVector],
        wanted: EventFilter,
        limit: int,
        wait_s: float,
    ) -> SameObjects:
        embedder = self.missing.embedder
        large, small = embedder.description_model(), embedder.appearance_model()
        if small not in examples or small == large:
            # Embeddings of a model that is no longer in use can still be compared.
            small = next((model for model in examples if model != large), "")
        best = large if large in examples else small
        found, unseen = await self._compare(tenant, examples, (large, small), wanted, limit)
        if best not in (embedder.description_model(), embedder.appearance_model()):
            return found
        order = await self.missing.order_missing(tenant, best, wanted, unseen[:_MAX_CONFIRMED])
        await order.wait(wait_s)
        progress = order.progress
        if order.has_progress:
            found, _ = await self._compare(tenant, examples, (large, small), wanted, limit)
        problem = self.missing.problem(best) if progress.unchecked else ""
        return replace(found, progress=progress, problem=problem)

    async def _examples(self, tenant: str, event: Event) -> dict[str, StoredVector]:
        """The embeddings of the event by model; missing ones are made now."""
        async with read_vectors(self.database, tenant) as vectors:
            examples = await vectors.of_event(event.id)
        embedder = self.missing.embedder
        large = embedder.description_model()
        small = "" if examples.keys() - {large} else embedder.appearance_model()
        models = {small, large} - {"", *examples}
        if models and event.shows_object:
            for model in models:
                await self.missing.order_one(tenant, model, event).wait(EXAMPLE_WAIT_S)
            async with read_vectors(self.database, tenant) as vectors:
                examples = await vectors.of_event(event.id)
        if not examples:
            problem = next(filter(None, map(self.missing.problem, sorted(models))), "")
            raise NoEmbedding(
                "Only people, animals and things can be compared."
                if not event.shows_object
                else f"There is nothing to compare: {problem or 'its picture was not analysed'}."
            )
        return examples

    async def _compare(
        self,
        tenant: str,
        examples: Mapping[str, StoredVector],
        models: tuple[str, str],
        wanted: EventFilter,
        limit: int,
    ) -> tuple[SameObjects, list[Event]]:
        """The best events, and those of them that the large model has not seen."""
        async with read_vectors(self.database, tenant) as vectors:
            large, small = [
                await _compare_by_model(vectors, model, examples[model], wanted)
                if model in examples
                else _NO_COMPARISON
                for model in models
            ]
            # Without means, all of the large model's similarities are near 1.
            used = large if large.has_means or not small.candidates else _NO_COMPARISON
            similarities = combine_similarities(used.similarities, small.similarities)
            ids = sorted(similarities, key=lambda id_: (-similarities[id_], id_))[:limit]
            candidates = {**small.candidates, **large.candidates}
            events = await vectors.events([candidates[id_] for id_ in ids])
        found = tuple(
            SimilarEvent(event=events[id_], likeness=similarities[id_])
            for id_ in ids
            if id_ in events
        )
        likely = likely_threshold(
            list(similarities.values()), has_means=large.has_means or small.has_means
        )
        unseen = [
            e.event for e in found if models[0] in examples and e.event.id not in large.candidates
        ]
        return SameObjects(found=found, likely=likely), unseen


async def _compare_by_model(
    vectors: VectorReader, model: str, example: StoredVector, wanted: EventFilter
) -> _Comparison:
    at_us = example.start_us
    foreign = {example.camera: example.sample} if isinstance(example, _ForeignVector) else {}

    async def load_means(cameras: set[str]) -> CameraMeans:
        samples = await vectors.camera_samples(model, at_us, cameras, wanted.labels)
        return CameraMeans(samples | foreign)

    found = await vectors.around(model, at_us, wanted, CANDIDATES_AROUND)
    before = sum(each.start_us < at_us for each in found)
    if CANDIDATES_AROUND in (before, len(found) - before):
        own = await load_means({example.camera})
        (centred,) = own.centre([example.vector], [example.camera])
        found += await vectors.nearest(model, centred, wanted, CANDIDATES_BY_INDEX)
    candidates = {each.id: each for each in found if each.id != example.id}
    compared: Sequence[StoredVector] = [example, *candidates.values()]
    cameras = [each.camera for each in compared]
    means = await load_means(set(cameras))
    rows = means.centre([each.vector for each in compared], cameras)
    similarities = dict(zip(candidates, (rows[1:] @ rows[0]).tolist(), strict=True))
    return _Comparison(candidates=candidates, similarities=similarities, has_means=means.is_known)


def candidate_filter(wanted: EventFilter, event: Event) -> EventFilter:
    """Add the times and classes in which to look for the object of an event."""
    from_us, to_us = wanted.from_us, wanted.to_us
    if to_us is None:
        to_us = max(event.start_us, from_us or 0) + DEFAULT_RANGE_US
    if from_us is None:
        from_us = min(event.start_us, to_us) - DEFAULT_RANGE_US
    check_time_range(from_us, to_us)
    return replace(wanted, from_us=from_us, to_us=to_us, labels=similar_labels(event.label))

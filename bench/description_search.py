"""Measures search by description over a million embeddings of one tenant.

    python -m bench.description_search [--vectors N] [--data FOLDER]

Each search is a new sentence, embedded by the real SigLIP2 in its worker process. The times run
from the typed text to the events, and include counting the events without an embedding. The events
are those of `kilocam bench search`. Their embeddings are generated: like real ones they share one
large part that no text has, and lean slightly towards one of the sentences. Storing and indexing a
million takes half an hour and 9 GB; `--data` keeps them for the next run. The first search has
the days copied into memory. Searches during that time are reported apart.

The exit status is 1 if p95 is above 300 ms.
"""

import asyncio
import itertools
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import AbstractAsyncContextManager, ExitStack
from functools import partial
from pathlib import Path
from typing import ClassVar, override
from uuid import UUID

import numpy as np
from testlib.large_models import large_models_directory
from testlib.report import Check, at_most, load_average, parse_options, print_checks

from kilocam.analysis import Contribution, WindowResult
from kilocam.analysis.on_demand.embedding_workers import EmbeddingWorkers, embedding_workers
from kilocam.cli.bench.search.database import BenchDatabase, open_bench_database
from kilocam.cli.bench.search.load import load_events, read_state
from kilocam.cli.bench.search.synthetic_events import NOW_US, SyntheticFleet, SyntheticTenant
from kilocam.core import SystemClock
from kilocam.core.types.object_classes import KIND_OF
from kilocam.events import EventFilter, EventQueries, HybridSearch, warm_up_search
from kilocam.events.kinds.analysis_results import ObjectEmbedding
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL
from kilocam.events.search.similarity import MAX_RANGE_US
from kilocam.events.visual_search.embeddings.description_scores import NEUTRAL_TEXTS, Description
from kilocam.events.visual_search.embeddings.description_search import (
    EXTRA_CANDIDATES,
    DescriptionSearch,
)
from kilocam.events.visual_search.embeddings.nearest_vectors import PAGE, NearestVectors
from kilocam.events.visual_search.embeddings.on_demand import OnDemandEmbeddings
from kilocam.events.visual_search.embeddings.stored_vectors import read_vectors

_LIMIT_MS = 300
_MEMORY_BYTES = 1 << 30
_EARLY_PAUSE_S = 3
_RECALL_AT = 20
_FROM_US = NOW_US - MAX_RANGE_US
_WHO = ("man", "woman", "child", "person", "girl")
_WHAT = (
    "with an umbrella", "with a stroller", "with a ladder", "with a guitar", "with a parcel",
    "with a beard", "wearing a helmet", "wearing a hat", "wearing a mask", "wearing a uniform",
    "in a raincoat", "in a suit", "in a dress", "in shorts", "in a wheelchair", "on a skateboard",
    "using a phone", "pushing a trolley", "carrying a box", "eating ice cream",
)  # fmt: skip
_OTHERS = (
    "van with a ladder", "police car", "car with a trailer", "garbage truck", "car with a roof box",
    "Lieferwagen", "Krankenwagen", "Müllwagen", "Feuerwehr", "Abschleppwagen", "Traktor",
    "furgoneta", "ambulancia", "camión de mudanzas", "救护车", "洒水车", "Frau mit Kinderwagen",
    "hombre con paraguas", "Mann mit Leiter", "Kind mit Luftballon",
)  # fmt: skip
_SENTENCES = (*map(" ".join, itertools.product(_WHO, _WHAT)), *_OTHERS)
_NARROWED = ("", "", "", " this week", " yesterday", " at gate-1")
"""Half of the searches cover all cameras and days."""
_COMMON, _OWN, _LEANING = 0.9, 0.43, 0.06
_LATENT = 64
_OBJECT_SHARE = 0.9


class _DescribedFleet(SyntheticFleet):
    """Every object has an embedding."""

    model: ClassVar[str]
    directions: ClassVar[np.ndarray]
    """Of each sentence, from the neutral texts."""

    @override
    def _embeddings(
        self,
        tenant: SyntheticTenant,
        day: int,
        results: Sequence[WindowResult],
        seen: dict[int, Contribution],
    ) -> list[ObjectEmbedding]:
        space, random = np.random.default_rng(1), np.random.default_rng([2, day])
        length, count = self.directions.shape[1], len(seen)
        common, basis = _unit(space.normal(size=length)), space.normal(size=(_LATENT, length))
        own = _unit(random.normal(size=(count, _LATENT)) @ basis)
        leaning = self.directions[random.integers(len(self.directions), size=count)]
        strength = _LEANING * random.uniform(0, 2, (count, 1))
        vectors = _unit(_COMMON * common + _OWN * own + strength * leaning)
        return [
            ObjectEmbedding(
                window=results[n].window,
                event_id=each.event_id,
                label=each.label,
                at_us=each.first_us,
                vector=vector.tolist(),
                model=self.model,
            )
            for (n, each), vector in zip(seen.items(), vectors, strict=True)
            if each.label in KIND_OF
        ]


class _Clock(SystemClock):
    def wall_us(self) -> int:
        return NOW_US


class _NoFootage:
    async def read(self, *_: object) -> tuple[()]:
        return ()


def _unit(vectors: np.ndarray) -> np.ndarray:
    return vectors / np.linalg.norm(vectors, axis=-1, keepdims=True)


async def _store(bench: BenchDatabase, folder: Path, fleet: _DescribedFleet) -> int:
    state = read_state(folder, fleet)
    async with _workers() as workers:
        model = _DescribedFleet.model = workers.description_model()
        neutral = np.mean([await workers.encode(model, e) for e in NEUTRAL_TEXTS["person"]], 0)
        texts = np.array([await workers.encode(model, each) for each in _SENTENCES])
    _DescribedFleet.directions = _unit(texts - neutral)
    await load_events(bench, folder, fleet, state, lambda line: print(line, file=sys.stderr))
    return state.vectors


def _workers() -> AbstractAsyncContextManager[EmbeddingWorkers]:
    return embedding_workers(large_models_directory(), DESCRIPTION_MODEL, _NoFootage(), _Clock())


async def _time_search(search: HybridSearch, tenant: str, text: str) -> tuple[float, int]:
    """Milliseconds, and the number of results."""
    begun = time.perf_counter()
    answer = await search.search(tenant, text, EventFilter(to_us=NOW_US))
    took_ms = 1000 * (time.perf_counter() - begun)
    assert answer.pictures and not answer.pictures.problem, answer.pictures  # noqa: PT018
    assert not answer.pictures.progress.unchecked, text
    return took_ms, len(answer.found)


async def _search(bench: BenchDatabase, workers: EmbeddingWorkers, tenant: str) -> list[Check]:
    clock = _Clock()
    missing = OnDemandEmbeddings(bench.database, workers, clock)
    nearest = NearestVectors(bench.database, clock, _MEMORY_BYTES)
    pictures = DescriptionSearch(bench.database, workers, missing, nearest, clock)
    search = HybridSearch(EventQueries(bench.database, clock), pictures)
    await warm_up_search(bench.database, NOW_US)
    async with nearest.copying():
        begun, early = time.perf_counter(), []
        while nearest.is_copying or not early:
            early.append((await _time_search(search, tenant, f"man with {len(early)} flags"))[0])
            await asyncio.sleep(_EARLY_PAUSE_S)
        copied_s = time.perf_counter() - begun
        order = np.random.default_rng(3).permutation(len(_SENTENCES))
        texts = [_SENTENCES[n] + _NARROWED[n % len(_NARROWED)] for n in order]
        times, hits = zip(*[await _time_search(search, tenant, e) for e in texts], strict=True)
        copies, index = await _recalls(bench, workers, nearest, tenant)
    return [
        Check("first search, with loading the model, ms", round(early[0])),
        Check("until all days are in memory, s", round(copied_s)),
        Check("searches until then: median, ms", round(float(np.median(early)))),
        Check("memory of the copies, MB", round(nearest.size / 1e6)),
        Check("searches", len(times)),
        Check("results, median", int(np.median(hits))),
        Check("median, ms", round(float(np.median(times)))),
        at_most("p95, ms", round(float(np.percentile(times, 95))), _LIMIT_MS),
        Check(f"share of the best {_RECALL_AT} that is found", round(copies, 2)),
        Check("the same by the database's index", round(index, 2)),
    ]


async def _recalls(
    bench: BenchDatabase, workers: EmbeddingWorkers, nearest: NearestVectors, tenant: str
) -> tuple[float, float]:
    """With copies and without, against a comparison with all stored vectors."""
    model, wanted = workers.description_model(), EventFilter(from_us=_FROM_US, to_us=NOW_US)
    encode = partial(workers.encode, model)
    texts = [await Description.encode(e, ["person"], encode, 1) for e in _SENTENCES[::6]]
    queried = np.array([each.search_vector for each in texts])
    ids, products, after = [], [], (_FROM_US, bytes(16))
    async with read_vectors(bench.database, tenant) as vectors:
        while page := await vectors.page(model, after, NOW_US, PAGE):
            ids += page.ids
            products.append(page.vectors() @ queried.T)
            after = page.starts_us[-1], page.ids[-1]
    shares = []
    for vector, column in zip(queried, np.concatenate(products).T, strict=True):
        best = {str(UUID(bytes=ids[n])) for n in np.argsort(-column)[:_RECALL_AT]}
        async with read_vectors(bench.database, tenant) as vectors:
            both = (
                await nearest.find(vectors, model, vector, wanted, _RECALL_AT + EXTRA_CANDIDATES),
                await vectors.nearest(model, vector, wanted, _RECALL_AT + EXTRA_CANDIDATES),
            )
        shares.append([len(best & {e.id for e in found}) / _RECALL_AT for found in both])
    copies, index = np.mean(shares, axis=0).tolist()
    return copies, index


async def _measure(folder: Path, vectors: int) -> list[Check]:
    events = round(vectors / _OBJECT_SHARE * 1.001)
    fleet = _DescribedFleet(events=events, vectors=vectors, cameras=1_000, tenants=1)
    async with open_bench_database(folder) as bench:
        stored = await _store(bench, folder, fleet)
        async with _workers() as workers:
            checks = await _search(bench, workers, fleet.members[0].id)
    return [Check("embeddings", stored), Check("load", load_average()), *checks]


def main() -> int:
    options = parse_options(__doc__, vectors=1_000_000, data="")
    with ExitStack() as stack:
        folder = options.data or stack.enter_context(tempfile.TemporaryDirectory())
        return print_checks(asyncio.run(_measure(Path(folder), options.vectors)))


if __name__ == "__main__":
    sys.exit(main())

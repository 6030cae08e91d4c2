"""Copies of embeddings in memory give what the database has."""

import asyncio
from dataclasses import replace

import numpy as np
import pytest
import pytest_asyncio
from testlib.clock import FakeClock
from testlib.sample_windows import NOW_US, T0, make_contribution, window_at
from tests.integration.events.conftest import EventsFixture

from kilocam.core import CameraKey
from kilocam.core.database import DatabaseError
from kilocam.core.failures import current_failures
from kilocam.core.units import DAY_US, HOUR_US, MINUTE_US
from kilocam.events import EventFilter, SimilarityIndex
from kilocam.events.kinds.analysis_results import ObjectEmbedding
from kilocam.events.retention.erasures import add_erasure
from kilocam.events.visual_search.embeddings import nearest_vectors
from kilocam.events.visual_search.embeddings.nearest_vectors import NearestVectors
from kilocam.events.visual_search.embeddings.stored_vectors import VectorReader, read_vectors
from kilocam.recording.types.erasures import Erasure

pytestmark = pytest.mark.asyncio
WANTED = EventFilter(from_us=T0 - DAY_US, to_us=T0 + DAY_US)
VECTORS = np.random.default_rng(1).normal(size=(61, 128)).astype("f")
VECTORS /= np.linalg.norm(VECTORS, axis=1, keepdims=True)
TEXT = VECTORS[60]


class Copies:
    def __init__(self, env: EventsFixture, max_bytes: int = 1 << 20) -> None:
        self.database, self.clock, self.stored = env.database, FakeClock(NOW_US), {}
        self.nearest = NearestVectors(env.database, self.clock, max_bytes)

    async def store(self, vectors: dict, model: str = "large@1") -> None:
        """Two embeddings share each start."""
        for number, vector in vectors.items():
            key = CameraKey("default", ("gate", "yard")[number % 2])
            self.stored[number] = ObjectEmbedding(
                window=window_at(number // 2, key),
                at_us=T0,
                model=model,
                vector=vector.tolist(),
                event_id=make_contribution(number, number // 2, key=key).event_id,
                label="car" if number % 3 else "person",
            )
        await SimilarityIndex(self.database).save_all("default", [self.stored[n] for n in vectors])

    async def find(self, limit: int = 4, model: str = "large@1", **wanted) -> list[int]:
        async with read_vectors(self.database, "default") as vectors:
            found = await self.nearest.find(vectors, model, TEXT, replace(WANTED, **wanted), limit)
        while self.nearest.is_copying:
            await asyncio.sleep(0.01)
        numbers = {each.event_id: number for number, each in self.stored.items()}
        return [numbers[each.id] for each in found]


def best(numbers, limit: int = 4) -> list[int]:
    return sorted(numbers, key=lambda number: -VECTORS[number] @ TEXT)[:limit]


@pytest_asyncio.fixture
async def copies(env: EventsFixture, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(nearest_vectors, "PAGE", 25)
    monkeypatch.setattr(nearest_vectors, "COMMIT_US", 0)
    made = Copies(env)
    await made.store(dict(enumerate(VECTORS[:60])))
    async with made.nearest.copying():
        assert await made.find() == best(range(60))
        yield made


async def test_copies_obey_the_filter(copies: Copies, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(VectorReader, "nearest")
    assert await copies.find() == best(range(60))
    assert sorted(await copies.find(100)) == list(range(60))
    assert await copies.find(cameras=("yard", "shed")) == best(range(1, 60, 2))
    assert await copies.find(labels=("person",)) == best(range(0, 60, 3))
    assert await copies.find(labels=("dog",)) == []
    within = {"from_us": window_at(5).start_us, "to_us": window_at(9).start_us}
    assert await copies.find(**within) == best(range(10, 18))


async def test_later_embeddings_are_found_and_then_copied(
    copies: Copies, monkeypatch: pytest.MonkeyPatch
) -> None:
    first, *others = best(range(60))
    await copies.store({60: TEXT, first: -TEXT})
    size = copies.nearest.size
    assert await copies.find() == [60, *others]
    assert 60 not in await copies.find(cameras=("yard",))
    assert copies.nearest.size == size
    monkeypatch.setattr(nearest_vectors, "MAX_NEW", 2)
    for _ in range(2):
        assert await copies.find() == [60, *others]
    assert copies.nearest.size > size


async def test_deleted_embeddings_do_not_hide_the_others(copies: Copies) -> None:
    gone, size = best(range(60), 30), copies.nearest.size
    async with copies.database.for_tenant("default") as transaction:
        ids = [copies.stored[number].event_id for number in gone]
        await transaction.execute("delete from likeness where event::text = any($1)", ids)
    assert await copies.find() == best(set(range(60)).difference(gone))
    assert copies.nearest.size < size


async def test_full_memory_is_given_up_only_by_unused_copies(copies: Copies, env) -> None:
    limited = Copies(env, copies.nearest.size + 3_000)
    await limited.store(dict(enumerate(VECTORS[:30])), "other@1")
    limited.stored |= copies.stored
    async with limited.nearest.copying():
        await limited.find()
        assert await limited.find(model="other@1") == best(range(30))
        assert limited.nearest.size >= copies.nearest.size
        limited.clock.advance(HOUR_US)
        assert await limited.find(model="other@1") == best(range(30))
        assert 0 < limited.nearest.size < copies.nearest.size


async def test_copies_that_keep_failing_show_in_health(
    copies: Copies, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: object) -> None:
        raise DatabaseError("a page is damaged")

    with monkeypatch.context() as patch:
        patch.setattr(nearest_vectors, "read_vectors", fail)
        for _ in range(2):
            await copies.find(model="other@1")
            copies.clock.advance(MINUTE_US)
    assert [e.tenant for e in current_failures() if "page is damaged" in e.detail] == ["default"]
    await copies.find(model="other@1")
    assert not [each for each in current_failures() if "page is damaged" in each.detail]


async def test_copies_leave_the_memory_after_an_erasure(env, monkeypatch):
    monkeypatch.setattr(
        "kilocam.events.visual_search.embeddings.nearest_vectors.ERASURE_CHECK_S", 0.01
    )
    copies = Copies(env)
    erasure = Erasure(id="1", tenant="default", camera="gate", start_us=T0, end_us=T0 + 1)
    async with copies.nearest.copying(), asyncio.timeout(60):
        await copies.store({0: VECTORS[0]})
        await copies.find()
        assert copies.nearest.size
        async with env.database.for_tenant("default") as transaction:
            await add_erasure(transaction, erasure)
        while copies.nearest.size:
            await asyncio.sleep(0.01)

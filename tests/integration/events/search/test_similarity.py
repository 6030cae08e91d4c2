"""Storing embeddings and finding similar events, within a tenant and a time range."""

import re
from dataclasses import dataclass
from pathlib import Path

import pytest
from testlib.postgres import SECRETS, Installation, PostgresServer
from testlib.sample_windows import (
    GATE,
    NOW_US,
    T0,
    VERSION,
    S,
    make_contribution,
    make_result,
    window_at,
)
from tests.fakes.picture_searches import FakeEmbedder, PictureSearches
from tests.fakes.sql_injection import run_as_admin
from tests.integration.events.conftest import MIGRATIONS, EventsFixture

from kilocam.analysis import Contribution
from kilocam.core import CameraKey
from kilocam.core.database import ADMIN, bootstrap
from kilocam.events import (
    EventFilter,
    EventsNotFound,
    EventsUnavailable,
    InvalidEventRequest,
    SimilarityIndex,
    WindowWriter,
    continue_change_numbers,
    create_partitions,
)
from kilocam.events.kinds.analysis_results import (
    EmbeddingOutcome,
    ObjectEmbedding,
    ResultDeferred,
    ResultRejected,
)

pytestmark = pytest.mark.asyncio
YARD = CameraKey("default", "yard")
FOREIGN = CameraKey("other", "gate")
DAY = 86_400 * S
X, Y = (1.0, 0.0), (0.0, 1.0)
NEAR_X, NEARER_X = (0.8, 0.6), (0.96, 0.28)
ALTER_TABLE = re.compile(r"`(alter table kilocam\.likeness [^`]+)`")


@dataclass(frozen=True)
class FakeEmbedding(EmbeddingOutcome):
    """The embedding of a text or a picture."""

    model: str = "eye@1"
    vector: tuple[float, ...] = X
    cost_us: int = 0


@pytest.fixture
def likeness(env: EventsFixture) -> SimilarityIndex:
    return SimilarityIndex(env.database)


def portrait(
    of: Contribution,
    vector: tuple[float, ...],
    at: int = 0,
    *,
    key: CameraKey = GATE,
    model: str = "eye@1",
) -> ObjectEmbedding:
    return ObjectEmbedding(
        window=window_at(at, key),
        event_id=of.event_id,
        label=of.label,
        at_us=window_at(at, key).start_us,
        model=model,
        vector=vector,
    )


async def show(
    env: EventsFixture,
    likeness: SimilarityIndex,
    number: int,
    vector: tuple[float, ...],
    *,
    key: CameraKey = GATE,
    label: str = "person",
    model: str = "eye@1",
) -> str:
    """Store an event with this embedding in window `number`, and return its id."""
    one = make_contribution(number, number, key=key, label=label)
    await env.windows.write(make_result(number, one, key=key))
    await likeness.save(portrait(one, vector, number, key=key, model=model))
    return one.event_id


async def alike(
    likeness: SimilarityIndex, id_: str, tenant: str = "default", limit: int = 20, **more
) -> list[tuple[str, float]]:
    searches = PictureSearches(likeness._database)
    event = await searches.events.event(tenant, id_)
    same = await searches.same_objects.find(tenant, event, EventFilter(**more), limit=limit)
    return [(each.event.id, round(each.likeness, 2)) for each in same.found]


async def test_most_similar_events_come_first_without_the_event_itself(
    env: EventsFixture, likeness: SimilarityIndex
) -> None:
    one = await show(env, likeness, 0, X)
    far = await show(env, likeness, 1, Y)
    near = await show(env, likeness, 2, NEAR_X)
    nearer = await show(env, likeness, 3, NEARER_X, key=YARD)
    assert await alike(likeness, one) == [(nearer, 0.96), (near, 0.8), (far, 0.0)]
    assert await alike(likeness, one, limit=1) == [(nearer, 0.96)]
    assert await alike(likeness, one, cameras=["yard"]) == [(nearer, 0.96)]
    assert await alike(likeness, far) == [(near, 0.6), (nearer, 0.28), (one, 0.0)]


async def test_only_classes_that_are_confused_are_compared(
    env: EventsFixture, likeness: SimilarityIndex
) -> None:
    car = await show(env, likeness, 0, X, label="car")
    await show(env, likeness, 1, X, label="person")
    truck = await show(env, likeness, 2, NEAR_X, label="truck")
    assert await alike(likeness, car) == [(truck, 0.8)]


async def test_embeddings_of_two_models_are_never_compared(
    env: EventsFixture, likeness: SimilarityIndex
) -> None:
    one = await show(env, likeness, 0, X)
    near = await show(env, likeness, 1, NEAR_X)
    theirs = await show(env, likeness, 2, (1.0, 0.0, 0.0), model="mine@7")
    assert await alike(likeness, one) == [(near, 0.8)]
    assert await alike(likeness, theirs) == []


async def test_embeddings_of_other_tenants_are_invisible(
    env: EventsFixture, likeness: SimilarityIndex
) -> None:
    one = await show(env, likeness, 0, X)
    theirs = await show(env, likeness, 0, X, key=FOREIGN)
    assert await alike(likeness, one) == []
    assert await alike(likeness, theirs, "other") == []
    with pytest.raises(EventsNotFound):
        await alike(likeness, theirs)


async def test_new_embedding_replaces_the_old_one(
    env: EventsFixture, likeness: SimilarityIndex
) -> None:
    one = await show(env, likeness, 0, X)
    other = make_contribution(1, 1)
    await env.windows.write(make_result(1, other))
    await env.windows.write(make_result(2, make_contribution(1, 2)))
    for at, vector in ((1, Y), (2, NEAR_X), (2, NEARER_X)):
        await likeness.save(portrait(other, vector, at))
        assert await alike(likeness, one) == [(other.event_id, round(vector[0], 2))]


async def test_withdrawn_event_has_no_embedding(
    env: EventsFixture, likeness: SimilarityIndex
) -> None:
    one = await show(env, likeness, 0, X)
    await show(env, likeness, 1, NEARER_X)
    near = await show(env, likeness, 2, NEAR_X)
    await env.windows.write(make_result(1))
    assert await alike(likeness, one, limit=1) == [(near, 0.8)]


async def test_rewritten_window_keeps_embeddings(
    env: EventsFixture, likeness: SimilarityIndex
) -> None:
    one = await show(env, likeness, 0, X)
    near = await show(env, likeness, 1, NEAR_X)
    await env.windows.write(make_result(1, make_contribution(1, 1, score=0.9)))
    assert await alike(likeness, one) == [(near, 0.8)]


async def test_similarity_search_has_a_time_range_with_a_maximum(
    env: EventsFixture, likeness: SimilarityIndex
) -> None:
    one = await show(env, likeness, 0, X)
    near = await show(env, likeness, 5, NEAR_X)
    later = window_at(5).start_us
    assert await alike(likeness, one, from_us=later) == [(near, 0.8)]
    assert await alike(likeness, one, from_us=later + 1) == []
    assert await alike(likeness, one, to_us=later) == []
    assert await alike(likeness, one, from_us=later - 24 * DAY) == [(near, 0.8)]
    with pytest.raises(InvalidEventRequest, match="31d"):
        await alike(likeness, one, from_us=T0 - 40 * DAY, to_us=T0)


async def test_missing_embedding_is_explained(
    env: EventsFixture, likeness: SimilarityIndex
) -> None:
    unlooked = make_contribution(0, 0)
    await env.windows.write(make_result(0, unlooked))
    with pytest.raises(EventsNotFound, match="compare"):
        await alike(likeness, unlooked.event_id)
    with pytest.raises(EventsNotFound, match="does not exist"):
        await alike(likeness, make_contribution(9, 9).event_id)
    with pytest.raises(InvalidEventRequest, match="limit 0"):
        await alike(likeness, unlooked.event_id, limit=0)


async def test_missing_partition_and_unknown_tenant_are_refused(
    likeness: SimilarityIndex,
) -> None:
    for key, at in ((GATE, 40 * DAY // (2 * S)), (CameraKey("nobody", "gate"), 0)):
        with pytest.raises(ResultRejected):
            await likeness.save(portrait(make_contribution(0, 0), X, at, key=key))


async def test_database_without_pgvector_works_except_for_similarity(
    postgres: PostgresServer,
) -> None:
    installation = Installation(postgres, MIGRATIONS)
    await bootstrap(installation.url(ADMIN), SECRETS)
    await run_as_admin(installation, "drop extension vector")
    async with installation.database() as database, installation.control() as control:
        await control.migrate()
        await database.place_tenant("default")
        await create_partitions(control, NOW_US)
        await continue_change_numbers(control)
        windows, likeness = WindowWriter(database, VERSION), SimilarityIndex(database)
        one, other = make_contribution(0, 0), make_contribution(1, 1)
        for number, each in enumerate((one, other)):
            await windows.write(make_result(number, each))
        assert await windows.is_database_ready()
        with pytest.raises(ResultDeferred, match="pgvector"):
            await likeness.save(portrait(one, X))
        with pytest.raises(EventsUnavailable, match="pgvector"):
            await alike(likeness, one.event_id)
        with pytest.raises(EventsUnavailable, match="pgvector"):
            await likeness.find_by_image_embedding("default", FakeEmbedding(), EventFilter())
        model = FakeEmbedder(description="eye@1", scale=100, neutral=X)
        search = PictureSearches(database, model).hybrid.search
        answer = await search("default", "person with a hat", EventFilter())
        assert len(answer.found) == 2  # search by text still works
        assert "pgvector" in answer.pictures.problem
        await windows.write(make_result(1))  # an event is withdrawn

        [line] = ALTER_TABLE.findall(Path("docs/design/events.md").read_text())
        await run_as_admin(installation, "create extension vector schema public", line)
        await windows.write(make_result(1, other))
        await likeness.save(portrait(one, X))
        await likeness.save(portrait(other, NEAR_X, 1))
        assert await alike(likeness, one.event_id) == [(other.event_id, 0.8)]

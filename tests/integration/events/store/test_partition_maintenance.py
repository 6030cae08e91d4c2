"""Past days are vacuumed, and tenants with many vectors get an index."""

import math
import random
from dataclasses import replace

import numpy as np
import pytest
from testlib.sample_windows import (
    GATE,
    NOW_US,
    T0,
    S,
    make_contribution,
    make_result,
    window_at,
)
from tests.fakes.picture_searches import PictureSearches
from tests.fakes.sql_injection import run_as_admin
from tests.integration.events.conftest import EventsFixture

from kilocam.analysis import EmbeddingOutcome, event_id
from kilocam.core import CameraKey
from kilocam.core.failures import current_failures
from kilocam.events import EventFilter, PartitionMaintenance, SimilarEvent, SimilarityIndex
from kilocam.events.kinds.analysis_results import ObjectEmbedding
from kilocam.events.partitions import day_of
from kilocam.events.store import partition_maintenance
from kilocam.events.store.partition_maintenance import MIN_INDEXED_VECTORS, index_name
from kilocam.events.visual_search.embeddings.stored_vectors import read_vectors

pytestmark = pytest.mark.asyncio
DAY = 86_400 * S
OTHER = CameraKey("other", "gate")
TODAY = day_of(T0).date()
LATER_US = NOW_US + DAY + 3 * 3_600 * S


def portraits(count: int, key: CameraKey = GATE, model: str = "eye@1") -> list[ObjectEmbedding]:
    """Embeddings on the day of T0, spread in all directions."""
    start_us = min(T0, NOW_US) // DAY * DAY
    return [
        ObjectEmbedding(
            window=window_at(0, key),
            event_id=event_id(key, start_us + n, 0),
            label="person",
            at_us=T0,
            model=model,
            vector=(math.cos(n), math.sin(n)),
        )
        for n in range(count)
    ]


async def indexes(env: EventsFixture, pattern: str = "%_near_%") -> dict[str, bool]:
    async with env.control.all_tenants() as transaction:
        rows = await transaction.fetch(
            "select indexrelid::regclass::text as name, indisvalid from pg_index"
            " where indexrelid::regclass::text like $1",
            pattern,
        )
    return {row["name"]: row["indisvalid"] for row in rows}


async def close(env: EventsFixture, at_us: int = LATER_US) -> int:
    return await PartitionMaintenance(env.control, pausing=False).run(at_us, T0)


async def _similar_to_first(env: EventsFixture) -> tuple[SimilarEvent, ...]:
    first = EmbeddingOutcome(vector=(1.0, 0.0), model="eye@1", cost_us=0)
    index = SimilarityIndex(env.database)
    return await index.find_by_image_embedding("default", first, EventFilter())


async def test_tenant_with_many_vectors_gets_an_index_for_a_past_day(
    env: EventsFixture,
) -> None:
    likeness = SimilarityIndex(env.database)
    await likeness.save_all("default", portraits(MIN_INDEXED_VECTORS))
    await likeness.save_all("other", portraits(MIN_INDEXED_VECTORS - 1, OTHER))
    assert await close(env, T0 + S) == 0
    assert await close(env) == 1
    assert await indexes(env) == {index_name(TODAY, "default", "eye@1"): True}
    assert await close(env) == 0


async def test_vector_index_finds_the_same_events(env: EventsFixture) -> None:
    likeness = SimilarityIndex(env.database)
    for number, near in enumerate((1.0, 0.999, 0.99)):
        one = make_contribution(number, number)
        await env.windows.write(make_result(number, one))
        await likeness.save(
            ObjectEmbedding(
                window=window_at(number),
                event_id=one.event_id,
                label="person",
                model="eye@1",
                at_us=T0,
                vector=(near, math.sqrt(1 - near * near)),
            )
        )
    before = await _similar_to_first(env)
    assert [round(each.likeness, 3) for each in before] == [1.0, 0.999, 0.99]
    crowd = [p for p in portraits(2 * MIN_INDEXED_VECTORS) if p.vector[0] < 0.98]
    await likeness.save_all("default", crowd + portraits(MIN_INDEXED_VECTORS, model="other@1"))
    assert await close(env) >= 1
    assert await _similar_to_first(env) == before


async def test_vectors_far_from_all_others_are_found(env: EventsFixture) -> None:
    rng, likeness = random.Random(1), SimilarityIndex(env.database)

    def around(centre: list[float], spread: float) -> list[float]:
        return [each + rng.gauss(0, spread) for each in centre]

    usual, crowd = around([0] * 64, 1), portraits(MIN_INDEXED_VECTORS)
    objects = [make_contribution(0, 0, ordinal=number) for number in range(30)]
    await env.windows.write(make_result(0, *objects))
    unusual = [replace(crowd[0], event_id=e.event_id, vector=around(usual, 1.5)) for e in objects]
    crowd = [replace(each, vector=around(usual, 0.3)) for each in crowd[1:]]
    await likeness.save_all("default", unusual + crowd)
    assert await close(env) == 1
    wanted = EventFilter(from_us=T0 - 7 * DAY, to_us=T0 + DAY)  # less is compared exactly
    for each in unusual:
        picture = EmbeddingOutcome(vector=around(each.vector, 0.1), model="eye@1", cost_us=0)
        found = await likeness.find_by_image_embedding("default", picture, wanted, limit=1)
        assert [e.event.id for e in found] == [each.event_id]
        async with read_vectors(env.database, "default") as reader:
            near = await reader.nearest("eye@1", np.array(picture.vector), wanted, 2)
        assert near[0].id == each.event_id != near[1].id


async def test_busy_past_day_gets_indexes_by_class(
    env: EventsFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    likeness = SimilarityIndex(env.database)

    async def save(number: int, model: str, vector: tuple[float, ...]) -> None:
        one = make_contribution(number, number)
        await env.windows.write(make_result(number, one))
        await likeness.save(
            ObjectEmbedding(
                window=window_at(number),
                event_id=one.event_id,
                label="person",
                model=model,
                at_us=T0,
                vector=vector,
            )
        )

    for number in range(4):  # the second model's vectors are too long for an index entry
        length = 1_024 if number < 2 else 1_500
        await save(number, f"eye's@{length}", tuple(math.cos(n + number) for n in range(length)))
    await close(env)
    assert await indexes(env, "%_camera_class") == await indexes(env, "likeness%_label_%") == {}
    monkeypatch.setattr(partition_maintenance, "MIN_INDEXED_EVENTS", 4)
    monkeypatch.setattr(partition_maintenance, "MIN_COPIED_VECTORS", 2)
    await close(env)
    assert await indexes(env, "%_camera_class") == {f"event_{TODAY:%Y%m%d}_camera_class": True}
    assert list((await indexes(env, "likeness%_label_%")).values()) == [True]

    await save(4, "eye's@1024", tuple(math.cos(n) for n in range(1_024)))  # a late window
    first = await env.queries.event("default", make_contribution(0, 0).event_id)
    search = PictureSearches(env.database).same_objects
    similar = (await search.find("default", first, EventFilter())).found
    assert [each.event.start_us for each in similar] == [window_at(n).start_us for n in (4, 1)]
    answer = await env.queries.search("default", "person at the gate", EventFilter())
    assert len(answer.found) == 5


async def test_incomplete_index_is_rebuilt(env: EventsFixture) -> None:
    await SimilarityIndex(env.database).save_all("default", portraits(MIN_INDEXED_VECTORS))
    await close(env)
    name = index_name(TODAY, "default", "eye@1")
    await run_as_admin(
        env.installation,
        f"update pg_index set indisvalid = false where indexrelid = 'kilocam.{name}'::regclass",
    )
    assert await close(env) == 1
    assert await indexes(env) == {name: True}


async def test_too_long_vectors_do_not_stop_maintenance(env: EventsFixture) -> None:
    likeness = SimilarityIndex(env.database)
    broken = portraits(MIN_INDEXED_VECTORS)
    broken[-1] = ObjectEmbedding(
        window=window_at(0),
        event_id=broken[-1].event_id,
        label="person",
        at_us=T0,
        model="eye@1",
        vector=(1.0, 0.0, 0.0),
    )
    await likeness.save_all("default", broken)
    await likeness.save_all("other", portraits(MIN_INDEXED_VECTORS, OTHER))
    assert await close(env) == 1
    assert await indexes(env) == {index_name(TODAY, "other", "eye@1"): True}


async def test_tables_of_a_past_day_are_vacuumed_once(env: EventsFixture) -> None:
    async def tidied() -> dict[str, int]:
        async with env.control.all_tenants() as transaction:
            rows = await transaction.fetch(
                "select relname::text as name, vacuum_count from pg_stat_user_tables"
                " where relname = $1",
                f"event_{TODAY:%Y%m%d}",
            )
        return {row["name"]: row["vacuum_count"] for row in rows}

    await env.windows.write(make_result(0, make_contribution(0, 0)))
    await close(env)
    assert await tidied() == {f"event_{TODAY:%Y%m%d}": 1}


async def test_failed_build_shows_in_health_until_it_is_repeated(
    env: EventsFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    monkeypatch.setattr(partition_maintenance, "MIN_INDEXED_EVENTS", 1)
    maintenance = PartitionMaintenance(env.control, pausing=False)
    failing = {"camera_class_index": "select 'select 1 / 0' where $1::text <> $2::text"}
    with monkeypatch.context() as patch:
        patch.setattr(partition_maintenance, "_SQL", {**partition_maintenance._SQL, **failing})
        await maintenance.run(LATER_US, T0)
    await maintenance.run(LATER_US + 600 * S, T0)
    assert [each.area for each in current_failures() if "by zero" in each.detail] == ["database"]
    await maintenance.run(LATER_US + partition_maintenance.REBUILD_AFTER_US, T0)
    assert not [each for each in current_failures() if "by zero" in each.detail]
    assert list((await indexes(env, "%_camera_class")).values()) == [True]


async def test_days_without_partitions_cost_nothing(env: EventsFixture, monkeypatch) -> None:
    days = []

    async def note(_maintenance, _place, _session, day) -> int:
        days.append(day)
        return 0

    monkeypatch.setattr(PartitionMaintenance, "_maintain_day", note)
    await PartitionMaintenance(env.control, pausing=False).run(LATER_US, 0)
    assert TODAY in days
    assert len(days) < 10

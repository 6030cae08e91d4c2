"""The same object on other cameras, and the embeddings that a search misses."""

from dataclasses import replace

import numpy as np
import pytest
from testlib.clock import FakeClock
from testlib.sample_windows import NOW_US, T0, make_contribution, make_result, window_at
from tests.fakes.picture_searches import FakeEmbedder, PictureSearches
from tests.integration.events.conftest import EventsFixture

from kilocam.core import CameraKey
from kilocam.core.units import DAY_US
from kilocam.events import EventFilter, SimilarityIndex
from kilocam.events.kinds.analysis_results import ObjectEmbedding
from kilocam.events.visual_search.embeddings import missing, same_object
from kilocam.events.visual_search.embeddings.on_demand import PAUSE_US, UNREADABLE_US

pytestmark = pytest.mark.asyncio
CAMERAS = [CameraKey("default", name) for name in ("gate", "yard")]
PEOPLE = 10
X = (1.0, 0.0)


def _vector(camera: int, person: int) -> list[float]:
    """The camera matters twice as much as the person."""
    vector = np.zeros(len(CAMERAS) + PEOPLE)
    vector[[camera, len(CAMERAS) + person]] = 2, 1
    return (vector / np.linalg.norm(vector)).tolist()


async def _store(env: EventsFixture, key: CameraKey, number: int, vector=None, **more) -> str:
    one = make_contribution(number, number, key=key, **more)
    await env.windows.write(make_result(number, one, key=key))
    if vector is not None:
        embedding = ObjectEmbedding(
            window=window_at(number, key),
            event_id=one.event_id,
            label=one.label,
            at_us=one.first_us,
            model="small@1",
            vector=vector,
        )
        await SimilarityIndex(env.database).save(embedding)
    return one.event_id


async def _walk_past_both(env: EventsFixture) -> list[list[str]]:
    return [
        [await _store(env, key, 20 * n + who, _vector(n, who)) for who in range(PEOPLE)]
        for n, key in enumerate(CAMERAS)
    ]


@pytest.mark.parametrize("around", [1000, 2])
async def test_same_person_comes_before_the_same_camera(
    env: EventsFixture, around: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(same_object, "CANDIDATES_AROUND", around)
    at_gate, in_yard = await _walk_past_both(env)
    event = await env.queries.event("default", at_gate[3])
    same = await PictureSearches(env.database).same_objects.find("default", event, EventFilter())
    assert [e.event.id for e in same.found if e.likeness >= same.likely] == [in_yard[3]]
    assert len(same.found) == 2 * PEOPLE - 1


async def test_large_model_sees_the_best_candidates_first(env: EventsFixture) -> None:
    at_gate, in_yard = await _walk_past_both(env)
    pictures = {
        id_: _vector(n, (who + n) % PEOPLE)  # it has another opinion
        for n, ids in enumerate((at_gate, in_yard))
        for who, id_ in enumerate(ids)
    }
    model = FakeEmbedder(appearance="small@1", description="large@1", pictures=pictures)
    searches = PictureSearches(env.database, model)
    event = await env.queries.event("default", at_gate[3])
    async with searches.missing.serving():
        same = await searches.same_objects.find("default", event, EventFilter(), wait_s=60)
    assert model.embedded[:2] == [at_gate[3], in_yard[3]]
    assert sorted(model.embedded) == sorted(pictures)
    assert [each.event.id for each in same.found[:2]] == [in_yard[2], in_yard[3]]
    assert same.progress.unchecked == 0


@pytest.mark.parametrize("later_us", [0, 3 * DAY_US], ids=["today", "past day"])
async def test_missing_embeddings_are_counted_within_the_filter(
    env: EventsFixture, later_us: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    gate, yard = CAMERAS
    await _store(env, gate, 0, X)
    people = [await _store(env, key, n) for n, key in enumerate((gate, yard, gate), 1)]
    await _store(env, gate, 4, label="car")
    await _store(env, gate, 5, label="text")
    model, clock = FakeEmbedder(pictures={people[0]: X, people[2]: X}), FakeClock(NOW_US + later_us)
    on_demand = PictureSearches(env.database, model, clock).missing
    everything = EventFilter(from_us=T0 - 5 * DAY_US, to_us=clock.now)

    async def order(**wanted):
        return await on_demand.order_missing("default", "small@1", replace(everything, **wanted))

    async def count(**wanted) -> tuple[int, int]:
        progress = (await order(**wanted)).progress
        return progress.unchecked, progress.without_picture

    assert await count() == (4, 0)
    assert await count(labels=("vehicle",)) == await count(cameras=("yard",)) == (1, 0)
    assert await count(to_us=window_at(3).start_us) == (2, 0)
    assert await count(zones=("lawn",)) == (0, 0)
    async with on_demand.serving():
        await (await order()).wait(60)
    assert (await count(), await count(cameras=("yard",))) == ((0, 2), (0, 1))
    clock.advance(UNREADABLE_US)
    assert await count() == (2, 0)
    monkeypatch.setattr(missing, "MAX_COUNTED", 1)
    assert await count() == (1, 0)
    assert not (await order()).progress.is_whole


async def test_route_names_the_problem_that_leaves_events_unchecked(env: EventsFixture) -> None:
    event = await env.queries.event("default", await _store(env, CAMERAS[0], 0, X))
    await _store(env, CAMERAS[1], 1)
    model = FakeEmbedder(appearance="small@1", problem="model small: damaged")
    searches = PictureSearches(env.database, model, FakeClock(NOW_US))
    async with searches.missing.serving():
        same = await searches.same_objects.find("default", event, EventFilter(), wait_s=60)
    assert (same.progress.unchecked, same.problem) == (1, model.problem)


async def test_broken_model_is_reported_and_tried_again_later(env: EventsFixture) -> None:
    id_ = await _store(env, CAMERAS[0], 0)
    model = FakeEmbedder(description="large@1", scale=10, words={"hat": X}, neutral=(0.0, 1.0))
    model.pictures[id_], model.problem, clock = X, "model large: damaged", FakeClock(NOW_US)
    searches = PictureSearches(env.database, model, clock)

    async def search():
        return await searches.hybrid.search("default", "man in a hat", EventFilter(), wait_s=60)

    async with searches.missing.serving():
        for _ in range(2):
            answer = await search()
            assert (answer.pictures.problem, len(model.embedded)) == ("model large: damaged", 1)
        model.problem = ""
        clock.advance(PAUSE_US)
        assert [each.event.id for each in (await search()).pictures.good] == [id_]


async def test_person_with_a_dog_is_not_every_person(env: EventsFixture) -> None:
    walker, owner = [await _store(env, CAMERAS[0], number) for number in (0, 1)]
    dog = await _store(env, CAMERAS[0], 2, label="dog")
    neutral = (0.0, 1.0)
    model = FakeEmbedder(description="large@1", scale=10, words={"dog": X}, neutral=neutral)
    model.pictures = {walker: neutral, owner: X, dog: neutral}
    searches = PictureSearches(env.database, model, FakeClock(NOW_US))

    async def search(text: str) -> list[str]:
        answer = await searches.hybrid.search("default", text, EventFilter(), wait_s=60)
        return [each.event.id for each in answer.found]

    async with searches.missing.serving():
        assert await search("man with a dog") == [owner, dog]
        assert await search("man with a dog and a ladder") == [owner]
        assert sorted(await search("people and dogs")) == sorted([walker, owner, dog])


async def test_embedding_made_during_a_count_is_not_made_again(
    env: EventsFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    id_ = await _store(env, CAMERAS[0], 0)
    model, find = FakeEmbedder(pictures={id_: X}), missing.MissingEmbeddingFinder.find
    on_demand = PictureSearches(env.database, model, FakeClock(NOW_US)).missing
    arguments = "default", "small@1", EventFilter(from_us=T0 - DAY_US, to_us=NOW_US)
    first = await on_demand.order_missing(*arguments)

    async def find_slowly(*given):
        found = await find(*given)
        async with on_demand.serving():
            await first.wait(60)
        return found

    monkeypatch.setattr(missing.MissingEmbeddingFinder, "find", find_slowly)
    second = await on_demand.order_missing(*arguments)
    async with on_demand.serving():
        await second.wait(60)
    assert (model.embedded, second.progress.unchecked) == ([id_], 0)

"""Questions and searches about the sounds, states, parcels and faces of a region."""

import pytest
import pytest_asyncio
from testlib.sample_windows import T0, S
from tests.fakes.whole_api import ok
from tests.integration.alerts.notifications.recognised_scenes import missing_models
from tests.integration.alerts.notifications.test_region_recognised import ida, let_all_happen
from tests.integration.alerts.notifications.test_regions import linked

from kilocam.core import format_time
from kilocam.events.kinds.state_boxes import StateExample

__all__ = ["ida", "linked", "missing_models"]
pytestmark = pytest.mark.asyncio
_FIELDS = ("sound", "state", "plate", "name", "face")


@pytest_asyncio.fixture
async def north(linked, ida):
    api = linked.sites["north"].api
    store = api.stores.state_boxes.store
    [box] = await store.boxes("default")
    for at, state in enumerate(box.states):
        example = StateExample(at_us=T0 + at, state=state.name, model="m", appearance=b"x")
        await store.put_example("default", box.id, example, b"x")
    await let_all_happen(linked, 0)
    return api


async def ask(client, question):
    """The answer for the time of the events."""
    plan = ok(await client.post("/v1/ask", json={"question": question}))["plan"]
    plan |= {"from": format_time(T0), "to": format_time(T0 + 60 * S)}
    return ok(await client.post("/v1/ask", json={"plan": plan}))


def subjects(events):
    return sorted(next(filter(None, map(each.get, _FIELDS)), "") for each in events)


async def cited(client, question):
    ids = [each["event_id"] for each in (await ask(client, question))["citations"]]
    return subjects([ok(await client.get(f"/v1/events/{each}")) for each in ids])


async def test_questions_and_searches_find_each_kind(north, ida):
    for question, expected in {
        "did glass break?": ["breaking glass"],
        "when was the garage opened?": ["Open"],
        "has the parcel come?": ["delivered"],
        "when did anna come?": ["AB 1234", "Anna Berg"],
        "any strangers?": ["stranger"],
        "when was anna's car here?": ["AB 1234"],
    }.items():
        assert await cited(ida, question) == expected, question
    assert "Anna Berg, Bob, 1 stranger" in (await ask(ida, "who was there?"))["headline"]
    assert "state" not in (await ask(ida, "what happened?"))["answer"].lower()
    assert "no sound track" in (await ask(ida, "any sirens at north?"))["doubt"]
    async with north.stores.database.for_tenant("default") as transaction:
        await transaction.execute(
            "insert into sound_progress values ('default', 'gate', $1, now())", T0
        )
    answer = (await ask(ida, "any sirens at north-gate?"))["answer"]
    assert 'No sound "siren" was heard' in answer
    assert "yamnet" not in answer
    for query, expected in {
        "glass": "breaking glass",
        "parcel": "delivered",
        "parcel taken": "taken",
        "garage open": "Open",
        "north-gate open": "Open",
        "dog barking": "barking",
    }.items():
        found = ok(await ida.post("/v1/search", json={"query": query}))["items"]
        assert subjects(found[:1]) == [expected], query


async def test_viewer_learns_neither_names_nor_who_is_enrolled(linked, north):
    viewer = await linked.centre.user("Vic", role="viewer")
    for question in ("did {} come?", "tell me when {} comes"):
        bob, tom = [await ask(viewer, question.format(each)) for each in ("Bob", "Tom")]
        assert (bob["answer"], bob["citations"]) == (tom["answer"], tom["citations"])
        assert [e["did"] for e in bob["steps"]] == [e["did"] for e in tom["steps"]]
        assert "may not see names" in bob["answer"]
    answer = str(await ask(viewer, "who was there?"))
    assert "Bob" not in answer
    assert "stranger" not in answer

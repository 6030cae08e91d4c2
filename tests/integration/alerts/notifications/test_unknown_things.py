"""Unknown things notify those who ask for them; the API shows them to everybody."""

import asyncio

import pytest
from testlib.sample_windows import VERSION, make_contribution, make_result
from tests.fakes.twin_regions import twin_regions
from tests.fakes.whole_api import GATE, T0, S, ok
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.core import now_us
from kilocam.events import WindowWriter

pytestmark = pytest.mark.asyncio


async def see(api, opened_in, window, label):
    before = await api.stores.events.latest_cursor("default")
    seen = make_contribution(opened_in, window, key=GATE, label=label, score=0.4)
    await WindowWriter(api.stores.database, VERSION).write(make_result(window, seen, key=GATE))
    async with asyncio.timeout(60):  # changes wait until older transactions have ended
        while not await api.stores.events.changes("default", before):
            await asyncio.sleep(0.01)
    return seen.event_id


async def test_other_rules_and_searches_notify_once_when_it_gets_a_class(api):
    ann = await api.user("Ann", role="admin")
    for name, classes in {"all": [], "people": ["person"], "things": ["unknown"]}.items():
        ok(await put_rule(ann, name, classes=classes, quiet_s=0))
    for name, query in {"gate": "at gate", "moves": "tell me when something moves"}.items():
        ok(await ann.post("/v1/searches", json={"name": name, "query": query}))
        ok(await put_rule(ann, name, trigger="search", search=name, quiet_s=0))
    now = (now_us() - T0) // (2 * S) + 1  # a window after the searches were saved
    await see(api, now, now, "unknown")
    asked = [("moves", "unknown"), ("things", "unknown")]
    assert await inbox(api, ann, "rule_name", "label") == asked
    for window, label in enumerate(("person", "unknown", "person"), now + 1):
        await see(api, now, window, label)
        others = [("all", "person"), ("gate", "person"), ("people", "person")]
        assert await inbox(api, ann, "rule_name", "label") == sorted([*asked, *others])


async def test_it_is_found_and_cited_but_is_no_person(api):
    ann = await api.user("Ann", role="admin")
    id_ = await see(api, 0, 0, "unknown")
    [event] = ok(await ann.get("/v1/events?class=unknown"))["items"]
    assert event["id"] == id_
    assert not ok(await ann.get("/v1/events?class=person,vehicle,animal"))["items"]
    [found] = ok(await ann.post("/v1/search", json={"query": "something moved"}))["items"]
    assert found["event_id"] == id_
    question = {"question": "was anybody at gate in the last hour?"}
    answer = ok(await ann.post("/v1/ask", json=question))
    assert answer["answer"].startswith("Something moved")
    assert answer["unknown_things"] == [each["event_id"] for each in answer["citations"]] == [id_]


async def test_review_shows_it_on_request_and_as_unseen_when_it_gets_a_class(api):
    ann = await api.user("Ann", role="admin")

    async def unseen(label=""):
        cards = ok(await ann.get(f"/v1/incidents?unseen=true&days=2&class={label}"))["items"]
        return [each["class"] for card in cards for each in card["classes"]]

    id_ = await see(api, 0, 0, "unknown")
    assert (await unseen(), await unseen("unknown")) == ([], ["unknown"])
    ok(await ann.post("/v1/seen", json={"events": [id_]}))
    await see(api, 0, 1, "unknown")
    assert await unseen("unknown") == []
    await see(api, 0, 2, "person")
    assert await unseen() == ["person"]


async def test_answer_names_the_things_of_regions(postgres, tmp_path, ten_seconds):
    async with twin_regions(postgres, tmp_path, ten_seconds) as twins:
        await twins.see("north-yard", "unknown")
        for answer in await twins.both("/v1/ask", {"question": "when was the last dog here?"}):
            assert answer["answer"].startswith("Something moved")
            assert [each["camera"] for each in answer["citations"]] == ["north-yard"]
            assert len(answer["unknown_things"]) == 1

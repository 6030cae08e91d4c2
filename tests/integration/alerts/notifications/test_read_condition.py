"""One sentence gives one condition, by whichever operation it comes."""

import json

import pytest
from tests.fakes.whole_api import ok
from tests.integration.alerts.notifications.test_alerts_in_words import LEFT_HALF, see
from tests.unit.ask.test_alert_sentences import spell

from kilocam.alerts.condition import Condition

pytestmark = pytest.mark.asyncio
LINE = {"kind": "line", "line": [[0.5, 0.9], [0.5, 0.1]], "title": "Shop door"}
SENTENCES = {
    "silver car at gate": "cameras=gate classes=car colours=grey",
    "person on the porch": "cameras=yard classes=person",
    "pickup at gate": "cameras=gate classes=truck",
    "person with a dog at gate": "cameras=gate classes=person with_classes=dog",
    "person at gate for more than 2 minutes": "cameras=gate classes=person min_seconds=120",
    "person crossing the shop door inward after 8 pm":
        "classes=person rules=line-1 direction=left_to_right start=20:00 end=06:00",
    "person loitering in the bay": "classes=person rules=waiting",
    "animal except birds in the Harbour": "classes=animal excluded_classes=bird groups=Harbour",
    "group of people": "classes=person min_count=3",
    "car on the family list": "classes=car plates=listed plate_lists=family",
}  # fmt: skip


async def prepare(api):
    admin = api.admin()
    ok(await admin.patch("/v1/cameras/yard", json={"name": "Front door", "groups": ["Harbour"]}))
    for name, rule in {
        "line-1": LINE,
        "bay": {"kind": "zone", "polygon": LEFT_HALF},
        "waiting": {"kind": "loitering", "zone": "bay", "seconds": 30},
    }.items():
        ok(await admin.put(f"/v1/cameras/gate/rules/{name}", json=rule))
    family = {"name": "Family", "entries": [{"plate": "M AB 1230", "name": "Anna"}]}
    ok(await admin.put("/v1/plate-lists/family", json=family))
    return await api.user("Ann", role="operator")


async def read(client, text, **more):
    return await client.post("/v1/conditions/read", json={"text": text, **more})


async def test_all_operations_give_the_same_condition(api):
    ann = await prepare(api)
    for text, fields in SENTENCES.items():
        first = ok(await read(ann, text))
        assert spell(Condition(**first["condition"])) == set(fields.split()), text
        saved = ok(await ann.post("/v1/searches", json={"name": text, "query": text}))
        asked = ok(await ann.post("/v1/ask", json={"question": f"Tell me when there is a {text}"}))
        assert not asked["refused"], asked["answer"]
        made = ok(await ann.post("/v1/alerts", json={"name": f"{text}!", "plan": asked["plan"]}))
        assert [each["condition"] for each in (saved, asked, made)] == [first["condition"]] * 3
        assert saved["note"] == made["note"] == first["note"]
        assert first["note"] in asked["answer"]
        assert ("models add" in first["note"]) == text.startswith("pickup")


async def test_refusal_is_the_same_and_in_the_callers_language(api):
    ann, text = await api.user("Ann", role="operator"), "Tell me when a crowd forms"
    refused = await read(ann, text)
    saved = await ann.post("/v1/searches", json={"name": "x", "query": text})
    asked = ok(await ann.post("/v1/ask", json={"question": text}))
    assert (refused.status_code, saved.status_code, asked["condition"]) == (422, 422, None)
    assert refused.json()["detail"] == saved.json()["detail"] == asked["answer"]
    assert "Regel hinzufügen" in (await read(ann, "Menschenmenge", language="de")).text


async def test_name_and_time_zone(api):
    text = "Please tell me when a car comes after 10 pm."
    found = ok(await read(api.admin(), text, timezone="Asia/Tokyo"))
    assert found["name"] == "A car comes after 10 pm"
    assert found["condition"]["timezone"] == "Asia/Tokyo"


async def test_rules_of_hidden_cameras_look_like_none(api):
    ben = await api.user("Ben", grants=[{"cameras": ["yard"]}])
    texts = ("someone crosses a line", "someone crosses the shop door", "the waiting rule fires")
    before = [(await read(ben, each)).text for each in texts]
    for name in ("line-1", "waiting"):
        ok(await api.admin().put(f"/v1/cameras/gate/rules/{name}", json=LINE))
    assert [(await read(ben, each)).text for each in texts] == before
    assert ok(await read(api.admin(), texts[0]))["condition"]["rules"] == ["line-1", "waiting"]


@pytest.mark.parametrize(
    ("text", "trigger"),
    [("nobody has come to the gate by 9", "event"), ("the object store stops copying", "health")],
)
async def test_what_is_no_event_becomes_a_rule_without_a_search(api, text, trigger):
    ann = await api.user("Ann", role="operator")
    asked = ok(await ann.post("/v1/ask", json={"question": f"Tell me when {text}"}))
    given = {"name": "mine", "plan": asked["plan"]}
    made = [ok(await ann.post("/v1/alerts", json=given))["rule"] for _ in range(2)]
    [rule] = ok(await ann.get("/v1/notification-rules"))["items"]
    assert (made, rule["trigger"]) == ([rule["id"]] * 2, trigger)
    assert {name: rule[name] for name in asked["condition"]} == asked["condition"]
    assert ok(await ann.get("/v1/searches"))["items"] == []

    other = {"name": "mine", "plan": {**asked["plan"], "cameras": ["yard"]}}
    assert "already" in (await ann.post("/v1/alerts", json=other)).text
    assert "Nobody is notified" in (await api.admin().post("/v1/alerts", json=given)).text
    saved = await ann.post("/v1/searches", json={"name": "x", "query": text})
    assert "notification rule" in saved.json()["detail"]


async def test_proposal_counts_with_the_matcher(api):
    await api.see(label="cat")
    await see(api, 5, label="dog")
    asked = {"question": "Tell me when anything but cats comes"}
    assert "sent 1 message." in ok(await api.admin().post("/v1/ask", json=asked))["answer"]


async def test_search_says_what_it_does_not_check(api):
    found = ok(await api.admin().post("/v1/search", json={"query": "person with a dog"}))
    assert "single objects" in found["note"]


async def test_mcp_reads_a_condition(api):
    call = {"name": "read_condition", "arguments": {"text": "two dogs"}}
    message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call}
    answer = await api.admin().post("/mcp", json=message, headers={"Accept": "application/json"})
    assert json.loads(ok(answer)["result"]["content"][0]["text"])["condition"]["min_count"] == 2

"""Names and groups of cameras in searches, questions, saved searches and the audit log."""

import pytest
from tests.fakes.whole_api import GATE, SPAN, YARD, ok, refused_field

pytestmark = pytest.mark.asyncio


async def test_audit_log_finds_a_camera_by_name_and_group(api):
    ok(await api.admin().patch("/v1/cameras/yard", json={"name": "Café bay", "groups": ["Quay"]}))
    for camera in ("gate", "yard"):
        await api.admin().get(f"/v1/cameras/{camera}/clip.mp4", params=SPAN)
    by_id = await api.audit("yard")
    assert {each["camera"] for each in by_id} == {"", "yard"}  # its changes, and the clip
    for text in ("Café bay", "cafe b", "quay"):
        assert await api.audit(text) == by_id
    assert await api.audit("harbour") == []


async def name_cameras(api):
    for camera, name in (("gate", "Till"), ("yard", "Trésor")):
        change = {"name": name, "groups": ["Harbour", f"Only {camera}s"]}
        ok(await api.admin().patch(f"/v1/cameras/{camera}", json=change))


async def search(client, query, **more):
    return ok(await client.post("/v1/search", json={"query": query, **more}))


async def test_searches_questions_and_alerts_know_names_and_groups(api):
    admin = api.admin()
    await name_cameras(api)
    for name, query in (("one", "Tell me when a person is at the tresor"), ("all", "harbour")):
        ok(await admin.post("/v1/searches", json={"name": name, "query": query}))
    gate, yard = await api.see(GATE), await api.see(YARD)
    [found] = (await search(admin, "person at till"))["items"]
    assert (found["event_id"], found["camera"], found["title"]) == (gate, "gate", "person at Till")
    assert len((await search(admin, "person at harbour"))["items"]) == 2
    answer = ok(await admin.post("/v1/ask", json={"question": "find people at the Tresor"}))
    assert answer["answer"].startswith("1 person at Trésor")
    assert [each["camera"] for each in answer["citations"]] == ["yard"]
    alerts = ok(await admin.get("/v1/alerts"))["items"]
    assert {(each["search"], each["event"]["id"]) for each in alerts} == {
        ("one", yard),
        ("all", gate),
        ("all", yard),
    }


async def test_hidden_cameras_and_searches_look_like_unknown_ones(api):
    admin = api.admin()
    early = {"name": "early", "query": "treasury"}  # saved before a camera has this name
    for body in (early, {"name": "both", "query": "person at gate or yard"}):
        ok(await admin.post("/v1/searches", json=body))
    await name_cameras(api)
    ok(await admin.patch("/v1/cameras/yard", json={"name": "Treasury", "groups": ["Cellar"]}))
    await api.see(GATE), await api.see(YARD)
    ben = await api.user("Ben", grants=[{"cameras": ["gate"]}])

    async def answers(word):
        rule = {"name": "r", "trigger": "search", "search": word}
        replies = [
            await ben.post("/v1/search", json={"query": f"person at {word}", "facets": True}),
            await ben.post("/v1/search", json={"query": word}),
            await ben.put("/v1/notification-rules/r", json=rule),
        ]
        asked = ok(await ben.post("/v1/ask", json={"question": f"people at camera {word}"}))
        return [each.replace(word, "") for each in (asked["answer"], *(r.text for r in replies))]

    unknown = await answers("nosuch")
    for word in ("yard", "treasury", "cellar"):
        assert await answers(word) == unknown
    for name in ("both", "early"):
        rule = {"name": "r", "trigger": "search", "search": name}
        assert refused_field(await ben.put("/v1/notification-rules/r", json=rule)) == "search"
    assert ok(await ben.get("/v1/searches"))["items"] == []
    assert ok(await ben.get("/v1/alerts"))["items"] == []


async def test_typed_times_are_read_in_the_zone_of_the_request_or_tenant(api):
    admin = api.admin()
    ok(await admin.put("/v1/timezone", json={"timezone": "Asia/Tokyo"}))
    for given, used, start in (("", "Asia/Tokyo", "22"), ("America/Lima", "America/Lima", "12")):
        text = "person on 2024-03-05 between 7 and 8"
        assert f"T{start}:00:00" in (await search(admin, text, timezone=given))["from"]
        answer = ok(await admin.post("/v1/ask", json={"question": text, "timezone": given}))
        [read] = [step["given"] for step in answer["steps"] if step["did"] == "read"]
        assert (answer["timezone"], read["from"][11:13]) == (used, start)
    for path, body in (("ask", {"question": "dog"}), ("search", {"query": "dog"})):
        wrong = await admin.post(f"/v1/{path}", json={**body, "timezone": "../Mars"})
        assert refused_field(wrong) == "timezone"
        ok(await admin.post(f"/v1/{path}", json={**body, "timezone": "UTC"}))

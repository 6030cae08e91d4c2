"""The tags of enrichment plug-ins over HTTP: search, alerts and masks."""

import asyncio

import pytest
from tests.fakes.whole_api import GATE, ok
from tests.integration.api.test_plates import notified, put_rule

from kilocam.events import EnrichmentStore

pytestmark = pytest.mark.asyncio


async def tag(api, event, *tags):
    before = await api.stores.events.latest_cursor(GATE.tenant)
    await EnrichmentStore(api.stores.database).add_tags(GATE, event, tags)
    async with asyncio.timeout(60):
        while not await api.stores.events.changes(GATE.tenant, before):
            await asyncio.sleep(0.01)


async def search(client, query):
    return [e["tags"] for e in ok(await client.post("/v1/search", json={"query": query}))["items"]]


async def test_tag_is_shown_found_and_notifies_once(api):
    ann = await api.user("Ann", role="admin")
    ok(await put_rule(ann, "vests", classes=["person"], words=["vest"]))
    event = await api.see()
    await api.see(window=5)
    assert await notified(api, ann) == []
    await tag(api, event, "vest")
    assert await notified(api, ann) == ["vests"]
    await tag(api, event, "vest", "helmet")
    assert await notified(api, ann) == ["vests"]
    assert ok(await ann.get(f"/v1/events/{event}"))["tags"] == ["vest", "helmet"]
    assert (await search(ann, "person with a vest"))[0] == ["vest", "helmet"]


async def test_later_mask_hides_tags_from_viewers(api):
    admin, ben = api.admin(), await api.user("Ben", role="viewer")
    await tag(api, await api.see(), "vest")
    assert await search(ben, "vest") == [["vest"]]
    mask = {"kind": "mask", "polygon": [[0, 0], [0.2, 0], [0.2, 1], [0, 1]]}
    ok(await admin.put("/v1/cameras/gate/rules/private", json=mask))
    assert [each["tags"] for each in ok(await ben.get("/v1/events"))["items"]] == [[]]
    assert (await search(ben, "vest"), await search(ben, "person")) == ([], [[]])
    assert await search(admin, "vest") == [["vest"]]

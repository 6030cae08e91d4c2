"""Names of zones in searches and saved searches."""

import pytest
from tests.fakes.whole_api import GATE, YARD, ok

from kilocam.core import now_us
from kilocam.events.search.query_parser import parse_query


@pytest.mark.asyncio
async def test_search_and_alerts_find_only_events_in_the_named_zone(api):
    admin, zone = api.admin(), {"kind": "zone", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]}
    ok(await admin.put("/v1/cameras/gate/rules/front-lawn", json=zone))
    ok(await admin.post("/v1/searches", json={"name": "lawn", "query": "person on the front lawn"}))
    inside, _ = await api.see(GATE), await api.see(YARD)
    for query in ("person on the Front Lawn", "in zone front-lawn in the last 2 hours"):
        found = ok(await admin.post("/v1/search", json={"query": query, "facets": True}))
        assert [each["event_id"] for each in found["items"]] == [inside]
        assert (found["facets"]["events"], found["unmatched"]) == (1, [])
    assert ok(await admin.post("/v1/search", json={"query": "person at yard on the front lawn"}))[
        "items"
    ]
    assert [each["event"]["id"] for each in ok(await admin.get("/v1/alerts"))["items"]] == [inside]


@pytest.mark.parametrize("name", ["gate", "red", "night", "bus", "8"])
def test_name_with_another_meaning_needs_the_word_zone(name):
    known = {"cameras": ["gate"], "zone_names": [name], "now_us": now_us()}
    assert parse_query(f"person at {name}", **known).zones == ()
    assert parse_query(f"person in zone {name}", **known).zones == (name,)


@pytest.mark.asyncio
async def test_title_means_only_its_own_zones_of_a_shared_name(api):
    admin, zone = api.admin(), {"kind": "zone", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]}
    for camera, title in (("gate", "Rose Bed"), ("yard", "Sand Pit")):
        ok(await admin.put(f"/v1/cameras/{camera}/rules/plot", json=zone | {"title": title}))
    roses, sand = await api.see(GATE), await api.see(YARD)
    for place, events in (("rose bed", {roses}), ("sand pit", {sand}), ("plot", {roses, sand})):
        found = ok(await admin.post("/v1/search", json={"query": f"person in the {place}"}))
        assert ({each["event_id"] for each in found["items"]}, found["unmatched"]) == (events, [])
    found = ok(await admin.post("/v1/search", json={"query": "person at yard in the rose bed"}))
    assert "rose" in found["unmatched"]
    asked = ok(await admin.post("/v1/ask", json={"question": "was anyone in the sand pit?"}))
    assert (asked["plan"]["cameras"], asked["plan"]["zones"]) == (["yard"], ["plot"])
    assert "Sand Pit" in asked["answer"]

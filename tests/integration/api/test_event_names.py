"""Zones and removed cameras in lists and searches."""

import pytest
from testlib.many_events import EventSeed, seed_events
from testlib.sample_windows import T0, S
from tests.fakes.erasing import all_rows
from tests.fakes.whole_api import GATE, YARD, ok
from tests.integration.api.test_incidents import DAY

pytestmark = pytest.mark.asyncio
ZONE = {"kind": "zone", "polygon": [[0, 0], [1, 0], [1, 1]]}


async def test_zone_must_be_drawn_or_have_events(api):
    admin, ben = api.admin(), await api.user("Ben", grants=[{"cameras": ["gate"]}])
    ok(await admin.put("/v1/cameras/yard/rules/lawn", json=ZONE))
    seed = EventSeed(cameras=["yard"], count=1, from_us=T0, to_us=T0 + S, zones=["removed"])
    await seed_events(api.stores.database, seed)
    for path, more in (("/v1/events", {}), ("/v1/incidents", DAY)):
        for zone, count in (("lawn", 0), ("removed,lawn", 1)):
            assert len(ok(await admin.get(path, params={"zone": zone, **more}))["items"]) == count
        for client, zone in (
            (admin, "lwan"),
            (admin, "removed,lwan"),
            (ben, "lawn"),
            (ben, "removed"),
        ):
            refused = await client.get(path, params={"zone": zone, **more})
            assert refused.status_code == 404, (path, zone)
            assert zone.split(",")[-1] in refused.json()["detail"]


async def test_removed_camera_is_searched_by_its_name(api):
    admin, ben = api.admin(), await api.user("Ben", grants=[{"cameras": ["gate"]}])
    ok(await admin.patch("/v1/cameras/yard", json={"name": "Loading dock"}))
    for key in (GATE, YARD):
        await api.see(key)
    ok(await admin.delete("/v1/cameras/yard"))
    async with all_rows(api) as transaction:
        await transaction.execute("update offered_camera set last = last - interval '90 days'")
    for words in ("person at loading dock", "person at yard"):
        found = ok(await admin.post("/v1/search", json={"query": words}))
        assert ([each["camera"] for each in found["items"]], found["unmatched"]) == (["yard"], [])
        assert ok(await ben.post("/v1/search", json={"query": words}))["unmatched"]

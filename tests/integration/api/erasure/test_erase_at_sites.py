"""Erasures between a site and its central server."""

import asyncio
from contextlib import asynccontextmanager
from functools import partial
from uuid import uuid4

import pytest
from tests.fakes.erasing import erase, plant, span, tables_with
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import ok

from kilocam.core import CameraKey, SystemClock
from kilocam.core.background import in_background
from kilocam.sites.central_client import CentralClient
from kilocam.sites.erasure_deliveries import ErasureDelivery, deliver_erasures, report_erasures

pytestmark = pytest.mark.asyncio


@pytest.fixture
def link(postgres, tmp_path, ten_seconds, monkeypatch):
    monkeypatch.setattr("kilocam.sites.erasure_deliveries.DELIVER_EVERY_S", 0.05)
    monkeypatch.setattr("kilocam.sites.erasure.site_erasures.DELIVER_EVERY_S", 0.02)

    @asynccontextmanager
    async def open_link(**edge):
        async with (
            linked_sites(postgres, tmp_path, ten_seconds, north=edge) as linked,
            in_background(linked.centre.stores.operations.worker.run()),
            in_background(linked.sites["north"].api.stores.operations.worker.run()),
        ):
            yield linked.centre, linked.sites["north"]

    return open_link


async def until_delivered(api):
    load = partial(api.stores.fleet.documents.list, "default", ErasureDelivery)
    async with asyncio.timeout(60):
        while not all(each.receipt.is_done for each in await load()):
            await asyncio.sleep(0.05)


async def test_central_server_erases_at_a_region_also_after_its_return(link):
    async with link(events="stay") as (centre, north):
        admin, sites = centre.admin(), centre.application.site_erasures
        path = f"/v1/events/{await plant(north.api, 4)}"
        assert ok(await admin.get(f"{path}/erasure"))["events"]["car"] == 1
        assert ok(await admin.delete(path, params={"reason": "Her wish"}))["pending"] == []
        assert await tables_with(north.api) == set()
        assert len(await north.api.audit("Her wish")) == 1

        await plant(north.api)
        given = {"cameras": ["north-gate"], "name": "Theft", **span()}
        case = ok(await admin.post("/v1/cases", json=given))["id"]
        refusal = (await erase(centre, camera="north-gate")).json()
        assert refusal["cases"] == [{"id": case, "name": "Theft"}]
        await north.disconnect()
        [pending] = ok(await erase(centre, camera="north-gate"))["pending"]
        assert (pending["kind"], pending["name"]) == ("site", "north")
        await north.connect()
        send = partial(sites.send, "default")
        await deliver_erasures(centre.stores.fleet.documents, "default", "sites", send)
        assert await tables_with(centre, "a case there") == {"document"}
        assert await tables_with(centre, "Theft") == set()
        assert await tables_with(north.api)
        ok(await admin.delete(f"/v1/cases/{case}"))
        async with in_background(sites.run(centre.stores.fleet.tenant_ids)):
            await until_delivered(centre)
        assert await tables_with(north.api) == set()

        north.api.stores.regions.calls.clear()  # as an earlier release
        [pending] = ok(await erase(centre, camera="north-yard"))["pending"]
        assert "too old" in pending["text"]


async def test_site_erases_the_central_copies_but_need_not_obey(link):
    async with (
        link(allow="operate") as (centre, north),
        CentralClient(north.settings, SystemClock()) as central,
    ):
        await plant(north.api, 4, word="sitesown")
        result = ok(await erase(centre, 7, 10, camera="north-gate"))
        assert "edge.allow" in result["unreachable"][-1]["text"]
        await north.report(allow="admin")  # the site checks this itself
        assert ok(await erase(centre, 7, 10, camera="north-gate"))["pending"]
        assert await tables_with(north.api, "sitesown")

        await plant(centre, key=CameraKey("default", "north-gate"))
        router = centre.application.app.router
        routes, router.routes = router.routes, []  # an earlier release answers 404
        async with in_background(
            report_erasures(north.api.stores.fleet.documents, "default", central)
        ):
            [pending] = ok(await erase(north.api))["pending"]
            assert pending["kind"] == "central_server"
            router.routes = routes
            await until_delivered(north.api)
            assert ok(await erase(north.api, camera="yard"))["pending"] == []
        assert await tables_with(centre) == set()

        own = {"id": "north-hall", "url": "rtsp://127.0.0.1:9/hall"}
        ok(await centre.admin().post("/v1/cameras", json=own))
        erasure = {"id": str(uuid4()), "camera": "hall", "start_us": 0, "end_us": 1}
        headers = {"Authorization": f"Bearer {north.settings.token}"}
        answer = await centre.client().post(
            "/v1/site/erasures", json={"erasure": erasure}, headers=headers
        )
        assert answer.status_code == 409

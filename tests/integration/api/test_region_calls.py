"""Shared functions over a real tunnel, the list of sites, and the choice of a region."""

import asyncio
from dataclasses import dataclass

import pytest
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import T0, ok, refused_field

from kilocam.core import format_time
from kilocam.core.units import DAY_US
from kilocam.fleet import Principal, Role
from kilocam.fleet.access import Caller, Problem
from kilocam.sites.calls.region_calls import CENTRAL, SILENT_S

pytestmark = pytest.mark.asyncio


@dataclass
class Echo:
    cameras: tuple[str, ...] = ()
    text: str = ""
    clip_url: str = ""


def viewer(cameras=None):
    principal = Principal(tenant="default", role=Role.VIEWER, subject="token/1", cameras=cameras)
    return Caller(tenant="default", principal=principal)


async def answer_at_region(_caller, given):
    if given.text == "refuse":
        raise Problem(404, "not-found", "no such thing")
    if given.text == "slow":
        await asyncio.sleep(2 * SILENT_S)
    return Echo(given.cameras, " ".join(given.cameras), "javascript:alert(1)")


async def answer_here(_caller, given):
    return given


async def site_problems(client):
    problems = ok(await client.get("/v1/health"))["problems"]
    return [(each["kind"], each["subject"]) for each in problems if each["area"] == "sites"]


async def test_regions_answer_or_are_named(postgres, tmp_path, ten_seconds, monkeypatch):
    monkeypatch.setattr(
        "kilocam.sites.calls.region_calls.SILENT_S", 60
    )  # the machine may be loaded
    async with linked_sites(postgres, tmp_path, ten_seconds, north={"events": "stay"}) as linked:
        north, regions = linked.sites["north"], linked.centre.stores.regions
        north.api.stores.regions.share("echo", Echo, Echo, answer_at_region)
        call = regions.share("echo", Echo, Echo, answer_here, longest_s=60)

        sent = Echo(("north-gate",))
        assert await call.gather(viewer(), sent) == {
            CENTRAL: sent,
            "north": Echo(("north-gate",), "gate", clip_url=""),
        }
        assert list(await call.gather(viewer(frozenset({"gate"})), Echo())) == [CENTRAL]
        with pytest.raises(Problem, match="north: no such thing"):
            await call.at(viewer(), await north.linked(), Echo(text="refuse"))

        unknown_there, caller = regions.share("newer", Echo, Echo, answer_here), viewer()
        assert list(await unknown_there.gather(caller, Echo())) == [CENTRAL]
        assert caller.silent_regions == {"north"}

        assert (await north.api.owner().post("/v1/site/calls/echo", json={})).status_code == 403

        admin = linked.centre.admin()
        [site] = ok(await admin.get("/v1/sites"))["items"]
        assert (site["connected"], site["cameras"]) == (True, ["north-gate", "north-yard"])
        outsider = await linked.centre.user("anna", grants=[{"cameras": ["gate"]}])
        assert ok(await outsider.get("/v1/sites"))["items"] == []
        assert refused_field(await outsider.get("/v1/events?region=north")) == "region"
        assert refused_field(await admin.get("/v1/events?region=south")) == "region"
        assert refused_field(await admin.get("/v1/events/stream?region=south")) == "region"
        here, there = await linked.centre.see(), await north.api.see(window=1)
        for region, event in (("_central", here), ("north", there)):
            listed = ok(await admin.get("/v1/events", params={"region": region}))
            assert [each["id"] for each in listed["items"]] == [event]

        assert ok(await admin.get("/v1/cameras/north-gate"))["groups"] == ["north"]

        ok(await north.api.admin().put("/v1/privacy", json={"plates": False}))
        listed = ok(await admin.get("/v1/events?plate=MAB1234"))
        assert (listed["silent_regions"], listed["regions_without_plates"]) == ([], ["north"])

        async def counted():
            day = {"day": format_time(T0)[:10], "timezone": "UTC"}
            hours = ok(await admin.get("/v1/charts/hours", params=day))["hours"]
            cards = ok(await admin.get("/v1/incidents", params=day))["items"]
            return sum(each["count"] or 0 for each in hours), len(cards)

        assert await counted() == (2, 2)
        ok(await admin.delete("/v1/cameras/north-gate"))
        ok(await admin.delete("/v1/cameras/gate"))
        assert await counted() == (2, 2)
        assert there in (await admin.get("/v1/events")).text
        picture = ok(await admin.get(f"/v1/events/{there}"))["snapshot_url"]
        assert (await admin.get(picture)).status_code == 200
        moved = {"id": "north-gate", "url": "rtsp://127.0.0.1:9/", "same_camera": True}
        ok(await admin.post("/v1/cameras", json=moved))
        await regions.links.directory.reload("default")
        found = str(ok(await admin.post("/v1/search", json={"query": "person"}))["items"])
        assert (here in found, there in found) == (True, False)

        await north.disconnect()
        assert ok(await admin.get("/v1/alerts"))["silent_regions"] == ["north"]
        assert await site_problems(admin) == [("site_silent", "north")]
        assert await site_problems(outsider) == []


async def test_masks_and_retention_of_a_site_need_admin(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={}) as linked:
        north, admin, path = linked.sites["north"], linked.centre.admin(), "/v1/cameras/north-gate"
        ok(await admin.patch(path, json={"keep": "2d"}))
        for api, camera in ((linked.centre, "north-gate"), (north.api, "gate")):
            assert (await api.stores.fleet.camera("default", camera)).keep_us == 2 * DAY_US
        mask = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}
        ok(await north.api.admin().put("/v1/cameras/gate/rules/window", json=mask))
        await north.report(allow="view")
        assert (await admin.delete(f"{path}/rules/site-0")).status_code == 403
        await north.report(allow="view", events="stay")
        assert (await admin.patch(path, json={"keep": "1d"})).status_code == 403


@pytest.mark.full
async def test_slow_region_is_not_silent(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={"events": "stay"}) as linked:
        linked.sites["north"].api.stores.regions.share("echo", Echo, Echo, answer_at_region)
        call = linked.centre.stores.regions.share("echo", Echo, Echo, answer_here, longest_s=60)
        assert list(await call.gather(viewer(), Echo(text="slow"))) == [CENTRAL, "north"]
        assert await site_problems(linked.centre.admin()) == []

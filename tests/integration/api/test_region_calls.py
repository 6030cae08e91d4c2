"""Shared functions over a real tunnel, the list of sites, and the choice of a region."""

import asyncio
from dataclasses import dataclass

import pytest
from tests.fakes.linked_sites import linked_sites
from tests.fakes.whole_api import ok, refused_field

from kilocam.api.catalogue import Caller
from kilocam.api.problems import Problem
from kilocam.api.sites.regions import CENTRAL, SILENT_S
from kilocam.fleet import Principal, Role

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
    monkeypatch.setattr("kilocam.api.sites.regions.SILENT_S", 60)  # the machine may be loaded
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

        await north.disconnect()
        assert await site_problems(admin) == [("site_silent", "north")]
        assert await site_problems(outsider) == []


@pytest.mark.full
async def test_slow_region_is_not_silent(postgres, tmp_path, ten_seconds):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={"events": "stay"}) as linked:
        linked.sites["north"].api.stores.regions.share("echo", Echo, Echo, answer_at_region)
        call = linked.centre.stores.regions.share("echo", Echo, Echo, answer_here, longest_s=60)
        assert list(await call.gather(viewer(), Echo(text="slow"))) == [CENTRAL, "north"]
        assert await site_problems(linked.centre.admin()) == []

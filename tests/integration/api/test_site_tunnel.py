"""Requests of a central server to the API of a site, through a real tunnel."""

import asyncio
import json
from contextlib import AsyncExitStack
from dataclasses import replace

import pytest
from fastapi import FastAPI
from testlib.load_balancer import load_balancer
from tests.fakes.linked_sites import linked_sites, serving, until
from tests.fakes.mounted_routes import mount
from tests.fakes.whole_api import SPAN, ok

from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.draining import Drain
from kilocam.api.middleware import DrainMiddleware
from kilocam.api.routes.tunnel_route import TunnelRoute
from kilocam.fleet import SYSTEM, Principal, Role
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.sites.calls.admission import CentralCaller
from kilocam.sites.calls.links import SiteLinks, SiteSilent
from kilocam.sites.tunnel_dialler import TunnelDialler

pytestmark = pytest.mark.asyncio

OWNER = Principal(tenant=SYSTEM, role=Role.ADMIN, subject="user/ann", name="Ann Ö")
VIEWER = Principal(tenant="default", role=Role.VIEWER, subject="link/viewer")
LEFT = {"kind": "mask", "polygon": [[0, 0], [0.4, 0], [0.4, 1], [0, 1]]}
PICTURE = f"/v1/cameras/gate/snapshot.jpg?at={SPAN['from']}"
CLOSED = (
    "tokens", "users", "session", "account", "machines", "outputs", "https", "api-servers",
    "audit", "model-catalogue", "cases", "notification-rules", "push", "streams",
)  # fmt: skip


async def ask(linked, path, principal=OWNER, method="GET", **options):
    caller = Caller(tenant="default", principal=principal, address="192.0.2.7")
    links, site = linked.centre.stores.site_links, await linked.sites["north"].linked()
    async with links.request(caller, site, method, path, **options) as answer:
        await answer.aread()
        return answer


async def test_site_answers_within_its_tenant_and_gives_no_lasting_access(
    postgres, tmp_path, ten_seconds
):
    async with linked_sites(postgres, tmp_path, ten_seconds, north={}) as linked:
        api = linked.sites["north"].api
        part = {"params": SPAN, "headers": {"Range": "bytes=1000-"}}
        clip = await ask(linked, "/v1/cameras/gate/clip.mp4", **part)
        direct = await api.admin().get("/v1/cameras/gate/clip.mp4", **part)
        assert (clip.status_code, clip.content) == (206, direct.content)
        assert (await ask(linked, PICTURE, method="HEAD")).status_code == 200
        assert "centre/user/ann" in {each["actor"] for each in await api.audit("Ann Ö")}

        one = replace(VIEWER, cameras=frozenset({"north-yard", "gate"}))
        for answer in await asyncio.gather(*(ask(linked, "/v1/cameras", one) for _ in range(20))):
            assert [each["id"] for each in ok(answer)["items"]] == ["yard"]
        assert (await ask(linked, PICTURE, one)).status_code == 404
        assert (await ask(linked, "/v1/cameras?tenant=other")).status_code == 403
        for each in api.application.catalogue:
            if each.path.split("/")[2] in CLOSED:
                assert (await ask(linked, each.path, method=each.method)).status_code == 403
        assert (await ask(linked, "/mcp", method="POST")).status_code == 403
        body = {"content": json.dumps(LEFT), "headers": {"Content-Type": "application/json"}}
        ok(await ask(linked, "/v1/cameras/gate/rules/left", method="PUT", **body))

        similar = f"/v1/events/{await api.see()}/similar"
        before = (await ask(linked, similar)).text
        ok(await linked.centre.admin().put("/v1/privacy", json={"routes": False}))
        refusal = (await ask(linked, similar)).text
        assert (await api.admin().get(similar)).text == before != refusal

        header = CentralCaller(role=Role.ADMIN, subject="user/ann").headers()
        assert (await api.client().get("/v1/cameras", headers=header)).status_code == 401

        caller, site = Caller(tenant="default", principal=one), await linked.sites["north"].linked()
        links = linked.centre.stores.site_links
        async with links.websocket(caller, site, "/v1/cameras/gate/live") as socket:
            assert "does not exist" in await socket.recv()


async def test_view_applies_the_masks_of_both_sides_until_the_site_retires(
    postgres, tmp_path, ten_seconds
):
    edge = {"allow": "view", "events": "stay"}
    async with linked_sites(postgres, tmp_path, ten_seconds, north=edge) as linked:
        north, centre = linked.sites["north"], linked.centre
        plain = (await ask(linked, PICTURE)).content
        await centre.stores.fleet.rules.put("default", "north-gate", "left", LEFT, actor="test")
        await centre.stores.cameras.refresh_masks("default", "north-gate")
        masked = (await ask(linked, PICTURE, VIEWER)).content
        playlist = await ask(linked, "/v1/cameras/gate/hls/index.m3u8", VIEWER, params=SPAN)
        segment = next(line for line in playlist.text.splitlines() if line.startswith("/v1/"))
        assert (await ask(linked, segment, VIEWER)).status_code == 200
        assert (await north.api.client(VIEWER).get(PICTURE)).content == plain != masked

        await centre.stores.fleet.rules.remove("default", "north-gate", "left", actor="test")
        await centre.stores.cameras.refresh_masks("default", "north-gate")
        ok(await north.api.admin().put("/v1/cameras/gate/rules/left", json=LEFT))
        for principal in (OWNER, replace(VIEWER, operated=frozenset({"north-gate"}))):
            assert (await ask(linked, PICTURE, principal)).content == masked
        removal = await ask(linked, "/v1/cameras/gate/rules/left", method="DELETE")
        assert (removal.status_code, "edge.allow" in removal.text) == (403, True)

        await north.report(allow="none", events="send")
        with pytest.raises(Problem, match=r"edge\.allow"):
            await ask(linked, PICTURE)
        await north.report()
        assert (await north.linked()).events == "stay"

        links = centre.stores.site_links
        with north.frozen():
            waiting = asyncio.create_task(ask(linked, PICTURE))
            await until(lambda: not links.idle_count)
            ok(await centre.admin().delete(f"/v1/tokens/{north.settings.token.split('.')[2]}"))
            with pytest.raises(SiteSilent):
                await waiting
        await until(lambda: "403" in north.dialler.problem)
        await links.directory.reload("default")
        assert ok(await centre.admin().get("/v1/events"))["silent_regions"] == ["north"]
        for camera in ("north-gate", "north-yard"):
            ok(await centre.admin().delete(f"/v1/cameras/{camera}"))
        await links.directory.reload("default")
        assert await links.directory.sites("default") == ()


@pytest.mark.full
@pytest.mark.parametrize(("kind", "balance"), [("haproxy", "balance source"), ("nginx", "hash")])
async def test_site_reaches_both_servers_behind_a_sticky_balancer_and_after_a_drain(
    postgres, tmp_path, ten_seconds, kind, balance
):
    async with AsyncExitStack() as stack:
        enter = stack.enter_async_context
        linked = await enter(linked_sites(postgres, tmp_path, ten_seconds, north={}))
        north, stores, drain = linked.sites["north"], linked.centre.stores, Drain(0)
        identity = CallerAuthenticator(stores.fleet.tokens, stores.sessions, RateLimit())
        servers = [SiteLinks(stores.site_links.directory, stores.masks) for _ in range(2)]
        addresses = []
        for links in servers:
            app = FastAPI()
            app.add_api_route("/servingz", lambda: "ok")
            mount(app, TunnelRoute(links, identity, lambda: 2))
            url = await enter(serving(DrainMiddleware(app, drain)))
            addresses.append(url.removeprefix("http://"))
        url = stack.enter_context(load_balancer(kind, tmp_path, addresses, balance))
        dialler = TunnelDialler(
            north.settings.model_copy(update={"centre": url}),
            north.api.installation.data.tunnel_socket,
            north.limiter,
            north.limiter.thawed.wait,
        )
        stack.callback(asyncio.create_task(dialler.run()).cancel)
        await until(lambda: all(each.idle_count for each in servers))
        with north.frozen():
            await drain.close()
            await until(lambda: not any(each.idle_count for each in servers))
        await until(lambda: all(each.idle_count for each in servers))
        caller, site = Caller(tenant="default", principal=VIEWER), await north.linked()
        for links in servers:
            async with links.request(caller, site, "GET", PICTURE) as answer:
                assert answer.status_code == 200

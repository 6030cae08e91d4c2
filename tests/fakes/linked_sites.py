"""A central server and its sites in the test's process, with real tunnels.

    async with linked_sites(postgres, tmp_path, footage, north={"events": "stay"}) as linked:
        await linked.sites["north"].api.see()
        await linked.centre.admin().get("/v1/cameras/north-gate/snapshot.jpg")

Each is a `whole_api`. A keyword has a site's `[edge]` settings; `allow` is "admin" unless given.
Sites report when the test calls `report`, and send no events.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager
from dataclasses import dataclass
from uuid import uuid4

import uvicorn
from tests.fakes.whole_api import WholeApi, ok, whole_api
from uvicorn.protocols.http.h11_impl import H11Protocol
from uvicorn.server import ServerState

from kilocam.api.routes.tunnel_socket import serve_tunnel_socket
from kilocam.core import SystemClock
from kilocam.fleet import Role
from kilocam.sites.bandwidth import BandwidthLimiter
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.tunnel_dialler import TunnelDialler


async def until(condition) -> None:
    async with asyncio.timeout(60):
        while not condition():
            await asyncio.sleep(0.01)


class _FreezingLimiter(BandwidthLimiter):
    def __init__(self, rate_bps: int) -> None:
        super().__init__(rate_bps, SystemClock())
        self.thawed = asyncio.Event()
        self.thawed.set()

    async def wait_for_frame(self, size: int) -> None:
        await self.thawed.wait()
        await super().wait_for_frame(size)


class FakeSite:
    def __init__(self, name: str, api: WholeApi, centre: WholeApi) -> None:
        self.name, self.api, self._centre = name, api, centre
        self.settings = api.installation.settings.edge
        self.limiter = _FreezingLimiter(self.settings.rate * 1000)
        self.machine = str(uuid4())
        self._dialling = None

    async def linked(self) -> LinkedSite:
        """The site as the central server knows it."""
        sites = await self._centre.stores.site_links.directory.sites("default")
        return next(each for each in sites if each.name == self.name)

    async def report(self, **changes) -> None:
        """Tell the central server of the present cameras and masks."""
        fleet, edge = self.api.stores.fleet, self.settings
        masks = await fleet.rules.mask_rules_by_camera(edge.tenant)
        cameras = [
            {"id": each.id, "state": "recording", "hides": masks.get(each.id, [])}
            for each in await fleet.camera_names(edge.tenant)
        ]
        body = {"machine": self.machine, "cameras": cameras}
        body |= {"allow": edge.allow, "events": edge.events, **changes}
        headers = {"Authorization": f"Bearer {edge.token}"}
        ok(await self._centre.client().post("/v1/site/report", json=body, headers=headers))

    async def connect(self) -> None:
        path = self.api.installation.data.tunnel_socket
        self.dialler = TunnelDialler(self.settings, path, self.limiter, self.limiter.thawed.wait)
        self._dialling = asyncio.create_task(self.dialler.run())
        await until(self.is_connected)

    async def disconnect(self) -> None:
        if self._dialling:
            self._dialling.cancel()
            await asyncio.wait({self._dialling})
            await until(lambda: not self.is_connected())

    def is_connected(self) -> bool:
        site = LinkedSite(tenant="default", name=self.name)
        return self._centre.stores.site_links.is_connected(site)

    @contextmanager
    def frozen(self):
        """The tunnel stays open, but the site sends nothing."""
        self.limiter.thawed.clear()
        try:
            yield
        finally:
            self.limiter.thawed.set()


@dataclass
class LinkedSites:
    centre: WholeApi
    url: str
    """Of the central server, for streams and WebSockets."""
    sites: dict[str, FakeSite]


@asynccontextmanager
async def serving(app) -> AsyncIterator[str]:
    """Serve an application on a free port; yields its URL."""
    config = uvicorn.Config(app, log_config=None, access_log=False, ws="websockets-sansio")
    config.load()
    state = ServerState()
    server = await asyncio.get_running_loop().create_server(
        lambda: H11Protocol(config, state, {}), "127.0.0.1", 0
    )
    try:
        yield f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
    finally:
        server.close()
        for connection in list(state.connections):
            connection.transport.abort()
        if state.tasks:
            await asyncio.wait(state.tasks, timeout=2)


@asynccontextmanager
async def linked_sites(postgres, folder, footage, **edges) -> AsyncIterator[LinkedSites]:
    async with AsyncExitStack() as stack:
        enter = stack.enter_async_context
        centre = await enter(whole_api(postgres, folder / "centre", footage))
        linked = LinkedSites(centre, await enter(serving(centre.application.app)), {})
        for name, given in edges.items():
            token = await centre.stores.fleet.tokens.create(
                "default", Role.SITE, actor="test", name=name
            )
            edge = {"centre": linked.url, "token": token.secret, "allow": "admin", **given}
            api = await enter(whole_api(postgres, folder / name, footage, edge=edge))
            site = linked.sites[name] = FakeSite(name, api, centre)
            path = api.installation.data.tunnel_socket
            await enter(serve_tunnel_socket(api.application.app, site.settings, path))
            await site.report()
            stack.push_async_callback(site.disconnect)
            if site.settings.has_tunnel:
                await site.connect()
        yield linked

"""At the central server: the sites, and requests to their APIs through their tunnels."""

import asyncio
import re
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import asynccontextmanager, closing, suppress
from urllib.parse import unquote

import httpx2
from websockets.asyncio.client import ClientConnection

from kilocam.core import CameraKey
from kilocam.core.types.turned_away import drawn_masks
from kilocam.events.visibility.mask_access import MaskAccess
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.access.outside import is_for_outside
from kilocam.fleet.linked_sites import LinkedSite, SiteDirectory
from kilocam.fleet.privacy import SWITCH_NAMES, load_privacy_switches
from kilocam.recording.types.sub_streams import camera_of
from kilocam.sites.calls.admission import CALLER_HEADER, CentralCaller
from kilocam.sites.calls.tunnel_http import HttpExchange, SiteSilent, open_websocket
from kilocam.sites.tunnel import HEARTBEAT_S, MAX_STREAMS, Tunnel, TunnelStream

__all__ = ["LinkedSite", "SiteLinks", "SiteSilent"]

_CHECK_S = 0.5
_REDIAL_S = 2.0
"""A request waits this long for a tunnel that is expected."""
_EXPECTED_S = 10.0
"""A tunnel is expected for this time after its end, and after the start of this process."""
_CAMERA_PATH = re.compile(r"/v1/(?:cameras|media/[^/]+/[^/]+)/([^/?]+)/")
_WITHOUT_EVENTS = re.compile(
    r"/v1/media/|/v1/cameras/[^/]+/"
    r"(live|talk|ptz|hls|footage|streams|controls|presets|\w+\.(jpg|mp4))"
)
"""These need no privacy switches, so they work while the database is away."""
_DROPPED_HEADERS = frozenset(
    {CALLER_HEADER, "authorization", "cookie", "content-length", "transfer-encoding", "expect"}
)


class SiteLinks:
    """The sites of all tenants, and the tunnels that end in this process."""

    def __init__(self, directory: SiteDirectory, masks: MaskAccess) -> None:
        self.directory = directory
        self._masks = masks
        self._tunnels: dict[tuple[str, str], Tunnel] = {}
        self._ended_s: dict[tuple[str, str], float] = {}
        self._started_s = time.monotonic()
        self._attached = asyncio.Event()

    @property
    def idle_count(self) -> int:
        """Tunnels without a request."""
        return sum(not tunnel.stream_count for tunnel in self._tunnels.values())

    def is_connected(self, site: LinkedSite) -> bool:
        """Whether the site has a tunnel to this process."""
        tunnel = self._tunnels.get((site.tenant, site.name))
        return tunnel is not None and not tunnel.is_closed

    async def carry(
        self,
        site: Caller,
        tunnel: Tunnel,
        server_count: Callable[[], int],
        check_token: Callable[[], Awaitable[None]],
    ) -> None:
        """Use a site's tunnel until it fails, a newer one replaces it, or `check_token` raises."""
        key = site.tenant, site.principal.name

        async def ping() -> None:
            told, due_s = 0, 0.0
            while self._tunnels.get(key) is tunnel:
                count = server_count()
                if count != told or time.monotonic() >= due_s:
                    tunnel.ping(count)
                    told, due_s = count, time.monotonic() + HEARTBEAT_S
                await asyncio.sleep(_CHECK_S)

        async def watch_token() -> None:
            while True:
                await asyncio.sleep(_CHECK_S)
                await check_token()

        self._tunnels[key] = tunnel
        self._attached.set()
        try:
            await tunnel.run(ping(), watch_token())
        finally:
            if self._tunnels.get(key) is tunnel:
                del self._tunnels[key]
                self._ended_s[key] = time.monotonic()

    @asynccontextmanager
    async def request(
        self,
        caller: Caller,
        site: LinkedSite,
        method: str,
        path: str,
        *,
        params: Mapping[str, str] | Sequence[tuple[str, str]] | None = None,
        headers: Mapping[str, str] | None = None,
        content: bytes | str | None = None,
    ) -> AsyncIterator[httpx2.Response]:
        """The streamed answer of the site's API to `caller`; ids are those of the site.

        Raises:
            SiteSilent: also while the body is read.
            Problem: 403, the site allows nothing; 503, it has too many requests.
        """
        passed = [e for e in (headers or {}).items() if e[0].lower() not in _DROPPED_HEADERS]
        passed += (await self._introduce(caller, site, path)).headers()
        query = tuple(params.items() if isinstance(params, Mapping) else params or ())
        request = httpx2.Request(
            method,
            f"http://site{path}",
            params=query or None,
            content=content,
            headers=[(name.encode(), value.encode("latin-1", "replace")) for name, value in passed],
        )
        with closing(await self._open(site, is_live=False)) as stream:
            yield await HttpExchange(site.name, stream).send(request)

    @asynccontextmanager
    async def websocket(
        self, caller: Caller, site: LinkedSite, path: str
    ) -> AsyncIterator[ClientConnection]:
        """The same for a WebSocket; `path` may have a query."""
        headers = (await self._introduce(caller, site, path)).headers()
        with closing(await self._open(site, is_live=True)) as stream:
            async with open_websocket(site.name, stream, path, headers) as socket:
                yield socket

    async def _introduce(self, caller: Caller, site: LinkedSite, path: str) -> CentralCaller:
        """The caller for a site, without its permissions for other cameras."""
        if site.allow == "none" or caller.tenant != site.tenant or caller.is_forwarded:
            detail = f"site {site.name!r} allows no access from here: set edge.allow there"
            raise Problem(403, "forbidden", detail)
        principal, prefix, cameras = caller.principal, f"{site.name}-", site.cameras
        if named := _CAMERA_PATH.match(path):
            key = camera_of(CameraKey(site.tenant, prefix + unquote(named[1])))
            cameras &= {key.camera}
            masks = {key.camera: await self._masks.masks(key)}
        else:
            masks = self._masks.known_masks(site.tenant, cameras)

        def at_site(ids: Collection[str]) -> frozenset[str]:
            return frozenset(id_.removeprefix(prefix) for id_ in cameras.intersection(ids))

        return CentralCaller(
            role=principal.role,
            subject=principal.subject,
            name=" ".join(principal.name.split()),
            address=caller.address,
            live_only=principal.live_only,
            cameras=None if principal.cameras is None else at_site(principal.cameras),
            operated=at_site(principal.operated),
            masks={e.removeprefix(prefix): drawn_masks(masks[e]) for e in masks if masks[e]},
            masks_us={
                id_.removeprefix(prefix): tuple(site.masks_us[id_])
                for id_ in masks
                if masks[id_] and id_ in site.masks_us
            },
            is_for_outside=is_for_outside(),
            switched_off=await self._switched_off(site.tenant, path),
        )

    async def _switched_off(self, tenant: str, path: str) -> frozenset[str]:
        if _WITHOUT_EVENTS.match(path):
            return SWITCH_NAMES
        switches = await load_privacy_switches(self.directory.documents, tenant)
        return frozenset(name for name in SWITCH_NAMES if not getattr(switches, name))

    async def _open(self, site: LinkedSite, *, is_live: bool) -> TunnelStream:
        key = site.tenant, site.name
        if time.monotonic() < self._ended_s.get(key, self._started_s) + _EXPECTED_S:
            with suppress(TimeoutError):
                async with asyncio.timeout(_REDIAL_S):
                    while not self.is_connected(site):
                        self._attached.clear()
                        await self._attached.wait()
        if not self.is_connected(site):
            raise SiteSilent(site.name)
        if self._tunnels[key].stream_count >= MAX_STREAMS:
            detail = f"site {site.name!r} is answering {MAX_STREAMS} requests: try again later"
            raise Problem(503, "busy", detail)
        return self._tunnels[key].open(is_live=is_live)

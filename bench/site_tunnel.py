"""Measures live view and events through the tunnels of two sites. It needs root.

    python -m bench.site_tunnel [--seconds 20]

The sites drop inbound connections, and have a round trip of 100 ms (`testlib/site_network.py`).
North sends its events and has no `edge.rate`. South is a region with `edge.rate = 1000`. The
central server is one machine at first. Then a second one with two API processes joins. HAProxy has
`balance source`. A picture's delay is counted from its arrival at the site's recorder.
"""

import asyncio
import io
import socket
import ssl
import sys
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import Any

import av
import httpx
from testlib.cluster import Machine, running_cluster
from testlib.frame_numbers import read_frame_number
from testlib.report import (
    Check,
    at_least,
    at_most,
    load_average,
    parse_options,
    print_result,
    within,
)
from testlib.running_kilocam import between
from testlib.site_network import RemoteSite, SiteNetwork, site_network
from websockets.asyncio.client import connect
from websockets.exceptions import WebSocketException

from kilocam.cameras.simulate import CameraGroup
from kilocam.core import format_time, now_us
from kilocam.fleet import Role
from kilocam.media.codecs import PatternSpec
from kilocam.sites.calls.admission import CentralCaller

STREAM = PatternSpec(bitrate_kbps=1000, strict_cbr=True, seconds=20)
RATE_KBPS, SLOW_KBPS = 1000, 512
EDGES = {
    "north": {"allow": "operate"},
    "south": {"allow": "view", "events": "stay", "rate": RATE_KBPS},
}


class Centre:
    """A client of the central server's public address."""

    def __init__(self, network: SiteNetwork, headers: dict[str, str]) -> None:
        self._network, self._headers = network, headers
        self._tls = ssl.create_default_context(cafile=network.certificate)
        self.http = httpx.AsyncClient(
            base_url=network.url, headers=headers, verify=self._tls, timeout=60, trust_env=False
        )

    def socket(self, path: str) -> connect:
        url = self._network.url.replace("http", "ws", 1) + path
        return connect(url, additional_headers=self._headers, ssl=self._tls, proxy=None)

    async def add_viewer(self, name: str) -> Centre:
        made = await self.http.post("/v1/users", json={"name": name, "role": "viewer"})
        body = {"invitation": made.json()["link"].rpartition("/")[2], "password": "correct horse"}
        async with Centre(self._network, {}).http as guest:
            answer = await guest.put("/v1/session/invitation", json=body)
        return Centre(self._network, {"Cookie": answer.headers["set-cookie"].partition(";")[0]})


class Viewer:
    """Watches the camera of north; `parts` has the init segment and the fragments, with times."""

    def __init__(self, centre: Centre) -> None:
        self.parts: list[tuple[int, bytes]] = []
        self.task = asyncio.create_task(self._watch(centre))

    async def _watch(self, centre: Centre) -> None:
        with suppress(WebSocketException, OSError):
            async with centre.socket("/v1/cameras/north-cam0/live") as live:
                async for message in live:
                    if isinstance(message, bytes):
                        self.parts.append((now_us(), message))

    async def sees_more(self) -> bool:
        """Wait for the next picture; false if the view ends."""
        count = max(1, len(self.parts))
        while len(self.parts) <= count and not self.task.done():
            await asyncio.sleep(0.01)
        return not self.task.done()


def seconds_since(begun_s: float) -> float:
    return round(time.monotonic() - begun_s, 2)


async def at_site(site: RemoteSite, method: str, *arguments: object) -> Any:
    def call() -> Any:
        with site.entered() as kilocam:
            return getattr(kilocam, method)(*arguments)

    return await asyncio.to_thread(call)


async def link_kbps(site: RemoteSite, seconds: float) -> float:
    before, begun_s = site.link.sent_bytes, time.monotonic()
    await asyncio.sleep(seconds)
    return round((site.link.sent_bytes - before) * 8 / 1000 / seconds_since(begun_s))


def last_number(video: bytes) -> int:
    with av.open(io.BytesIO(video)) as container:
        *_, frame = container.decode(video=0)
        return read_frame_number(frame.to_ndarray(format="gray"))


async def picture_delay_s(site: RemoteSite, parts: list[tuple[int, bytes]]) -> float:
    """The age of the viewer's newest picture just before the last part arrived."""
    shown = await asyncio.to_thread(last_number, b"".join(data for _, data in parts[:-1]))
    path = f"/v1/cameras/cam0/snapshot.jpg?at={format_time(parts[-1][0])}"
    recorded = last_number(await at_site(site, "get", path))
    return round((recorded - shown) % (STREAM.fps * STREAM.seconds) / STREAM.fps, 2)


async def check_live(centre: Centre, north: RemoteSite, seconds: float) -> list[Check]:
    users = [await centre.add_viewer(f"viewer{number}") for number in range(10)]
    begun_s, first = time.monotonic(), Viewer(users[0])
    assert await first.sees_more(), "no live view"
    first_s = seconds_since(begun_s)
    await asyncio.sleep(3)  # until the rate is steady
    settled = len(first.parts)
    one_kbps = await link_kbps(north, seconds)
    others = [Viewer(user) for user in users[1:]]
    ten_kbps = await link_kbps(north, seconds)

    user = (await users[0].http.get("/v1/session")).json()["user"]
    begun_s = time.monotonic()
    (await centre.http.delete(f"/v1/users/{user}")).raise_for_status()
    await asyncio.wait({first.task}, timeout=30)
    ended_s = seconds_since(begun_s)
    watching = sum([await each.sees_more() for each in others])
    for each in (first, *others):
        each.task.cancel()
    ends = range(settled, len(first.parts), (len(first.parts) - settled) // 10)
    delays_s = [await picture_delay_s(north, first.parts[:end]) for end in ends]
    return [
        within("first live picture, s", first_s, 3),
        within("longest delay of a picture, s", max(delays_s), 1.5),
        Check("link with one viewer, kbit/s", one_kbps),
        at_most("link with ten viewers, streams", round(ten_kbps / one_kbps, 2), 1.2),
        within("a removed user's view ends, s", ended_s, 5),
        at_least("other viewers that go on", watching, 9),
    ]


async def check_permissions(centre: Centre, network: SiteNetwork) -> list[Check]:
    north, viewer = network.sites["north"], await centre.add_viewer("probe")
    header = CentralCaller(role=Role.ADMIN, subject="user/ann").headers()
    with north.entered() as kilocam, httpx.Client(headers=header, trust_env=False) as client:
        public = client.get(f"{kilocam.url}/v1/cameras")
    with north.entered():
        listener = socket.create_server((north.address, 0))
    with listener, socket.socket() as probe:
        probe.settimeout(1)
        is_closed = probe.connect_ex(listener.getsockname()) != 0
    anonymous, admin, cameras = Centre(network, dict(header)).http, centre.http, "/v1/cameras"
    answers = [
        ("identity header at the site's port", public, 401),
        ("identity header at the centre", await anonymous.get(f"{cameras}/north-cam0"), 401),
        ("picture with view", await viewer.http.get(f"{cameras}/south-cam0/snapshot.jpg"), 200),
        ("PTZ with view", await admin.post(f"{cameras}/south-cam0/ptz/stop", json={}), 403),
        ("PTZ by a viewer", await viewer.http.post(f"{cameras}/north-cam0/ptz/stop", json={}), 403),
    ]
    return [
        Check("the site drops inbound connections", is_closed, "True", is_closed),
        *(Check(name, e.status_code, str(due), e.status_code == due) for name, e, due in answers),
    ]


@asynccontextmanager
async def downloading(centre: Centre, site: RemoteSite) -> AsyncIterator[None]:
    async def download() -> None:
        while True:
            path = f"/v1/cameras/{site.name}-cam0/clip.mp4?{between(120, 3)}"
            (await centre.http.get(path)).raise_for_status()

    async with asyncio.TaskGroup() as group:
        task = group.create_task(download())
        await asyncio.sleep(2)
        yield
        task.cancel()


async def check_slow_link(centre: Centre, site: RemoteSite, seconds: float) -> list[Check]:
    site.link.kbps, delays_s = SLOW_KBPS, list[float]()
    path = f"/v1/events/ws?camera={site.name}-cam0"
    async with centre.socket(path) as events, downloading(centre, site):
        rate = asyncio.create_task(link_kbps(site, seconds))
        while not rate.done():
            begun_s, text = time.monotonic(), f"ring number {len(delays_s)}"
            event = {"camera": "cam0", "class": "doorbell", "text": text}
            await at_site(site, "post_json", "/v1/events", event)
            with suppress(TimeoutError):
                async with asyncio.timeout(15):
                    while text not in await events.recv():
                        pass
            delays_s.append(seconds_since(begun_s))
    site.link.kbps = 0
    return [
        at_least(f"{site.name}: a download fills the link, kbit/s", await rate, 0.9 * SLOW_KBPS),
        within(f"{site.name}: slowest of {len(delays_s)} events, s", max(delays_s), 3),
    ]


async def check_rates(centre: Centre, north: RemoteSite, south: RemoteSite) -> list[Check]:
    async with downloading(centre, north), downloading(centre, south):
        free, limited = await asyncio.gather(link_kbps(north, 10), link_kbps(south, 10))
    return [
        Check("downloads without edge.rate, kbit/s", free),
        at_most("downloads with edge.rate, kbit/s", limited, RATE_KBPS),
    ]


async def check_failover(centre: Centre, north: RemoteSite, second: Machine) -> list[Check]:
    second.start()
    await asyncio.to_thread(second.wait_ready)
    await asyncio.to_thread(north.wait_tunnels, 3)
    viewers = [Viewer(centre) for _ in range(6)]
    watching = sum([await each.sees_more() for each in viewers])
    begun_s = time.monotonic()
    await asyncio.to_thread(second.kill)
    cut, _ = await asyncio.wait(
        [e.task for e in viewers], timeout=30, return_when="FIRST_COMPLETED"
    )
    for each in viewers:
        each.task.cancel()
    while not await (again := Viewer(centre)).sees_more() and seconds_since(begun_s) < 30:
        await asyncio.sleep(0.5)
    again.task.cancel()
    return [
        at_least("viewers on two API servers", watching, len(viewers)),
        at_least("views that the kill has cut", len(cut), 1),
        within("live again after the kill, s", seconds_since(begun_s), 5),
    ]


async def measure(network: SiteNetwork, token: str, second: Machine, seconds: float) -> list[Check]:
    centre = Centre(network, {"Authorization": f"Bearer {token}"})
    north, south = network.sites.values()
    checks = await check_live(centre, north, seconds)
    checks += await check_permissions(centre, network)
    for found in await asyncio.gather(
        *(check_slow_link(centre, e, seconds) for e in (north, south))
    ):
        checks += found
    checks += await check_rates(centre, north, south)
    return checks + await check_failover(centre, north, second)


def main() -> int:
    options, load = parse_options(__doc__, seconds=(20.0, "of each measurement")), load_average()
    with site_network() as network, running_cluster(namespaces=False) as cluster:
        first = cluster.add("a", roles="recorder,control,api", settings="[http]\nprocesses = 1\n")
        second = cluster.add("b", roles="api", settings="[http]\nprocesses = 2\n", start=False)
        first.wait_ready()
        network.publish([first.url, second.url], "balance source")
        for name, edge in EDGES.items():
            token = first.call("POST", "/v1/tokens", body={"role": "site", "name": name})["token"]
            network.add(name, {"token": token, **edge}, groups=[CameraGroup(source=STREAM)])
        for site in network.sites.values():
            with site.entered() as kilocam:
                kilocam.wait_ready()
                kilocam.wait_footage(6)
            site.wait_tunnels()
        checks = asyncio.run(measure(network, cluster.token, second, options.seconds))
        logs = [first, second, *(site.kilocam for site in network.sites.values())]
        errors = [line for each in logs for line in each.lines(" ERROR ")]
    checks.append(at_most("errors in the logs", len(errors), 0))
    return print_result({"load_before": load, "errors": errors}, checks)


if __name__ == "__main__":
    sys.exit(main())

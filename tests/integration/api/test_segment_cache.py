"""The cache of deploy/nginx.conf in a real nginx, before the whole API."""

import asyncio
import re
import shutil
import time
from collections import Counter
from contextlib import AsyncExitStack, asynccontextmanager
from email.utils import parsedate_to_datetime

import httpx
import pytest
from testlib.clock import FakeClock
from testlib.footage import GATE, T0, FootageSpec, store_footage
from testlib.load_balancer import load_balancer
from testlib.sample_windows import S
from tests.fakes.whole_api import ok, whole_api
from tests.integration.api.conftest import open_gateway
from tests.integration.api.test_load_balancers import Backend, balanced
from tests.integration.api.test_masks import check, masked, pictures, played

from kilocam.api.authentication import SESSION_COOKIE
from kilocam.core import format_time, now_us
from kilocam.fleet import Role
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.recording.playback import signed_urls

pytestmark = pytest.mark.asyncio
CACHE = "proxy_cache"


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    """The clock of links stands still, because they change every six hours."""
    still = FakeClock(now_us())
    monkeypatch.setattr("kilocam.recording.playback.service.SystemClock", lambda: still)
    return still


@asynccontextmanager
async def signed_in_viewer(api, url, name):
    made = ok(await api.admin().post("/v1/tokens", json={"name": name, "role": "viewer"}))
    async with httpx.AsyncClient(base_url=url, timeout=200, verify=False) as client:
        ok(await client.post("/v1/session", json={"token": made["token"]}))
        yield client


async def watch(client, seconds) -> tuple[int, ...]:
    span = {"from": format_time(T0), "to": format_time(T0 + seconds * S)}
    playlist = await client.get("/v1/cameras/gate/hls/index.m3u8", params=span)
    links = re.findall(r'/v1/media/[^"\n]+', playlist.raise_for_status().text)
    return tuple([hash((await client.get(link)).raise_for_status().content) for link in links])


@pytest.mark.parametrize(
    ("viewers", "seconds"), [(10, 12), pytest.param(100, 600, marks=pytest.mark.full)]
)
async def test_many_viewers_cause_one_read_of_each_segment(postgres, tmp_path, viewers, seconds):
    store_footage(tmp_path / "log", FootageSpec(key=GATE, start_us=T0, seconds=seconds))
    async with AsyncExitStack() as stack:
        enter = stack.enter_async_context
        api = await enter(whole_api(postgres, tmp_path / "data", tmp_path / "log"))
        servers = [Backend(api.application), Backend(api.application)]
        addresses = [await enter(each.serving()) for each in servers]
        url = stack.enter_context(load_balancer("nginx", tmp_path, addresses, CACHE))
        clients = [await enter(signed_in_viewer(api, url, f"v{n}")) for n in range(viewers)]
        watched = await asyncio.gather(*(watch(client, seconds) for client in clients))
    paths = (servers[0].seen + servers[1].seen).elements()
    reads = Counter(path.rpartition("/")[2] for path in paths if path.endswith(".m4s"))
    print(f"{viewers} viewers, {len(reads)} segments: {reads.total() / len(reads):.2f} reads each")
    assert len(set(watched)) == 1
    assert len(reads) >= seconds // 4
    assert reads.total() <= 1.2 * len(reads)


async def test_nothing_is_served_after_its_link_has_ended(gateway, tmp_path, monkeypatch, clock):
    async with balanced(gateway, tmp_path, "nginx", CACHE) as (client, servers):
        for period_s in (1, 5, 30):  # a busy machine needs longer links
            monkeypatch.setattr(signed_urls, "PERIOD_US", period_s * S)
            clock.now = now_us()
            link = (await played(client))[1][-1]
            if (hit := await client.get(link)).headers["x-cache"] == "HIT":
                break
        end_s = signed_urls.media_url_end_us(link.split("/")[3]) / S
        assert hit.headers["x-cache"] == "HIT"
        assert hit.headers["cache-control"] == "public, immutable, must-revalidate"
        assert parsedate_to_datetime(hit.headers["expires"]).timestamp() < end_s
        while time.time() < end_s:
            await asyncio.sleep(0.005)
        clock.now = now_us()
        for headers in ({}, {"Range": "bytes=0-9"}, {"Cache-Control": "max-stale"}):
            assert (await client.get(link, headers=headers)).status_code == 403
        for each in servers:
            each.server.should_exit = True
        while (status := (await client.get(link)).status_code) == 403:
            await asyncio.sleep(0.02)
        assert status == 502
    assert link.split("/")[3] not in (tmp_path / "nginx.log").read_text()


async def test_cached_segment_needs_its_own_link(gateway, tmp_path):
    async with (
        masked(gateway, Role.VIEWER),
        balanced(gateway, tmp_path, "nginx", CACHE) as (client, _),
    ):
        links = {}
        for role in (Role.OPERATOR, Role.VIEWER):
            client.cookies = {SESSION_COOKIE: gateway.cookie(role=role)}
            video, (*_, links[role]) = await played(client)
            check(pictures(video), hidden=role is Role.VIEWER)
        link = links[Role.OPERATOR]
        with_viewers_token = link.replace(link.split("/")[3], links[Role.VIEWER].split("/")[3])
        for wrong in (with_viewers_token, link.replace("/default/", "/other/")):
            assert (await client.get(wrong)).status_code == 403
        shutil.rmtree(tmp_path / "cache")
        (tmp_path / "cache").mkdir()
        part = await client.get(link, headers={"Range": "bytes=10-19"})
        whole = await client.get(link + "&again")
    assert (part.status_code, part.headers["x-cache"]) == (206, "MISS")
    assert (whole.headers["x-cache"], whole.content[10:20]) == ("HIT", part.content)


async def test_cached_segment_ends_with_the_permission_of_its_viewer(gateway, tmp_path):
    async with balanced(gateway, tmp_path, "nginx", CACHE) as (client, _):
        first = (await played(client))[1][-1]
        ok(await client.delete("/v1/session"))
        client.cookies = {SESSION_COOKIE: gateway.cookie()}
        second = (await played(client))[1][-1]
        assert (await client.get(second)).headers["x-cache"] == "HIT"
        for ended in (first, second.partition("?")[0]):
            refused = await client.get(ended)
            assert refused.json()["type"] == "urn:kilocam:problem:forbidden"
            assert refused.headers["cache-control"] == "private, no-store"


async def test_valid_links_pass_when_their_address_is_over_its_limit(
    stored, tmp_path, dead_database
):
    limit = RateLimit(burst=10, clock=FakeClock())
    async with open_gateway(stored, tmp_path, dead_database, limit) as gateway:
        client = gateway.signed_in()
        refused = [(await client.get("/v1/media/a/default/gate/d")).status_code for _ in range(11)]
        _, links = await played(client)
        repeated = [(await client.get(links[0])).status_code for _ in range(10)]
    assert refused == [403] * 10 + [429]
    assert (repeated[0], repeated[-1]) == (200, 429)

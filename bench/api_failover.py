"""Takes one of two API servers away under load, behind the shipped deploy/haproxy.cfg.

    python -m bench.api_failover
    python -m bench.api_failover --proxy nginx --faults kill,stop

Needs root, for network namespaces. One machine records, and two others serve the API. Clients ask
for cameras, timelines, events and pictures, while Chromium shows the wall and another one a single
camera by WebRTC. Faults: `kill` is `kill -9` of all processes of a server, `cut` makes it silent
like a machine without power, `stop` is SIGTERM. The other server takes its turn each time.

No GET may fail. With `stop` no POST may fail either. The longest freeze of a live picture is taken
in the page, from the moment of the fault.
"""

import asyncio
import sys
import time
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from itertools import count

import httpx
from testlib.browsers import Browser, open_browser
from testlib.cluster import Cluster, Machine, running_cluster
from testlib.live_view import PLAYING, open_wall
from testlib.load_balancer import load_balancer
from testlib.recorder_harness import wait_until
from testlib.report import Check, at_least, at_most, parse_options, print_result, within
from testlib.running_kilocam import between

from kilocam.media.codecs import PatternSpec

LIVE_BACK_S = 2.0
_STREAM = PatternSpec(width=320, height=180, fps=15, bitrate_kbps=100, seconds=20)
_CLIENTS = 8
_AFTER_S = 6.0
_WATCH = """
    window.freeze = 0;
    window.last ??= new Map();
    for (const video of document.querySelectorAll("video[data-testid]")) {
        if (window.last.has(video)) continue;
        window.last.set(video, performance.now());
        let frozen = 0;
        const next = () => {
            const now = performance.now();
            const pause = now - window.last.get(video);
            // A single picture between two pauses does not end a freeze.
            frozen = pause > 150 ? frozen + pause : 0;
            window.freeze = Math.max(window.freeze, pause, frozen);
            window.last.set(video, now);
            video.requestVideoFrameCallback(next);
        };
        video.requestVideoFrameCallback(next);
    }
"""
_FREEZE = """
    const standing = [...window.last.values()].map((at) => performance.now() - at);
    return Math.max(window.freeze, ...standing) / 1000;
"""
_IS_WEBRTC = 'return [...document.querySelectorAll("video")].some((video) => video.srcObject)'


@dataclass
class Round:
    """One fault."""

    fault: str
    requests: int = 0
    failed: dict[str, int] = field(default_factory=dict)
    slowest_s: float = 0
    wall_freeze_s: float = 0
    camera_freeze_s: float = 0
    by_webrtc: bool = False


class Load:
    """Clients with tokens of their own, which keep their connections and never repeat a request."""

    def __init__(self, url: str, tokens: list[str], rate: float, result: Round) -> None:
        self._url, self._tokens, self._result = url, tokens, result
        self._pause_s = len(tokens) / rate
        self._failed: Counter[str] = Counter()
        self.is_over = False

    async def run(self) -> None:
        await asyncio.gather(*(self._client(token) for token in self._tokens))
        self._result.failed = dict(self._failed)

    async def _client(self, token: str) -> None:
        headers = {"Authorization": f"Bearer {token}"}
        # There is no TLS, and loading certificates would hold up the other clients.
        async with httpx.AsyncClient(
            base_url=self._url, headers=headers, timeout=20, verify=False
        ) as client:
            for number in count():
                if self.is_over:
                    return
                began = time.monotonic()
                await self._request(client, number, token)
                took_s = time.monotonic() - began
                self._result.requests += 1
                self._result.slowest_s = max(self._result.slowest_s, round(took_s, 2))
                await asyncio.sleep(self._pause_s - took_s)

    async def _request(self, client: httpx.AsyncClient, number: int, token: str) -> None:
        paths = [
            "/v1/cameras",
            f"/v1/cameras/cam0/footage?{between(10, 0)}",
            "/v1/events",
            "/v1/cameras/cam1/snapshot.jpg",
            "/v1/session",
        ]
        path = paths[number % len(paths)]
        posts = self._result.fault == "stop" and path == "/v1/session"
        try:
            answer = await (client.post(path, json={"token": token}) if posts else client.get(path))
            problem = "" if answer.is_success else f"{answer.status_code} {answer.text[:150]}"
        except httpx.HTTPError as error:
            problem = repr(error)
        if problem:
            self._failed[f"{path.partition('?')[0]}: {problem}"] += 1


def _is_serving(machine: Machine) -> bool:
    with suppress(httpx.HTTPError):
        return httpx.get(f"{machine.url}/servingz", timeout=1).is_success
    return False


@contextmanager
def _browsers(url: str, token: str, cameras: int) -> Iterator[tuple[Browser, Browser]]:
    with open_browser("chromium") as wall, open_browser("chromium", (640, 480)) as single:
        open_wall(single, url, token, 1)
        open_wall(wall, url, token, cameras)
        yield wall, single


def _watch_on(victim: Machine, url: str, browsers: tuple[Browser, Browser], cameras: int) -> bool:
    """Open the pages until both watch through `victim`; whether the single camera uses WebRTC."""
    wall, single = browsers

    def open_on_victim(browser: Browser, page: str, videos: int, log_line: str) -> None:
        for _ in range(10):
            before = len(victim.lines(log_line))
            browser.open(page)
            wait_until(lambda: browser.run(PLAYING) >= videos, 60, f"{page} plays")
            if len(victim.lines(log_line)) > before:
                return
        raise RuntimeError(f"{page} never watched through {victim.name}")

    open_on_victim(single, f"{url}/#/camera/cam0", 1, "/whep 201")
    open_on_victim(wall, url, cameras, "[accepted]")
    return bool(single.run(_IS_WEBRTC))


def _run_round(
    result: Round, victim: Machine, load: Load, browsers: tuple[Browser, Browser]
) -> None:
    with ThreadPoolExecutor(1) as thread:
        running = thread.submit(asyncio.run, load.run())
        try:
            time.sleep(3)
            for browser in browsers:
                browser.run(_WATCH)
            {"kill": victim.kill, "cut": victim.cut, "stop": victim.stop}[result.fault]()
            time.sleep(_AFTER_S)
            freezes = [round(browser.run(_FREEZE), 2) for browser in browsers]
            result.wall_freeze_s, result.camera_freeze_s = freezes
        finally:
            load.is_over = True
        running.result()


def _start(cluster: Cluster, cameras: int) -> list[Machine]:
    declared = cluster.simulate(cameras, _STREAM).declared()
    cluster.add("recorder", roles="recorder,control", settings=declared)
    settings = f'[http]\ntrusted_proxies = ["{cluster.engine_address}"]\n'
    servers = [cluster.add(name, roles="api", settings=settings) for name in ("api-1", "api-2")]
    cluster.wait_settled(cameras, machines=1)
    return servers


def prove(proxy: str, faults: list[str], cameras: int, rate: float) -> list[Round]:
    """Run each fault once."""
    rounds = [Round(fault) for fault in faults]
    with running_cluster() as cluster, ExitStack() as stack:
        servers = _start(cluster, cameras)
        wait_until(lambda: all(map(_is_serving, servers)), 120, "both API servers")
        made = [
            servers[0].call("POST", "/v1/tokens", body={"role": "viewer"}) for _ in "x" * _CLIENTS
        ]
        tokens = [each["token"] for each in made]
        addresses = [each.url.removeprefix("http://") for each in servers]
        url = stack.enter_context(load_balancer(proxy, cluster.folder, addresses))
        browsers = stack.enter_context(_browsers(url, cluster.token, cameras))
        for number, result in enumerate(rounds):
            victim = servers[number % 2]
            result.by_webrtc = _watch_on(victim, url, browsers, cameras)
            _run_round(result, victim, Load(url, tokens, rate, result), browsers)
            if result is not rounds[-1]:
                (victim.reconnect if result.fault == "cut" else victim.start)()
                wait_until(lambda: all(map(_is_serving, servers)), 120, "both API servers")
                time.sleep(5)  # until the load balancer and the other machines trust it again
    return rounds


def main() -> int:
    options = parse_options(
        __doc__,
        proxy=("haproxy", "or nginx"),
        faults="kill,cut,stop",
        cameras=4,
        rate=(40.0, "requests a second"),
    )
    rounds = prove(options.proxy, options.faults.split(","), options.cameras, options.rate)
    checks: list[Check] = []
    for each in rounds:
        checks += [
            at_least(f"{each.fault}: requests", each.requests, 100),
            at_most(f"{each.fault}: failed requests", sum(each.failed.values()), 0),
            within(f"{each.fault}: wall back after, s", each.wall_freeze_s, LIVE_BACK_S),
            within(f"{each.fault}: single camera back after, s", each.camera_freeze_s, LIVE_BACK_S),
        ]
    return print_result({"rounds": [vars(each) for each in rounds]}, checks)


if __name__ == "__main__":
    sys.exit(main())

"""Tests a site behind a slow and interrupted connection.

    python -m bench.slow_site_link --cameras 4 --outage 300 --poor 180

The test runs a central server and a site on this machine, with a relay between them
(`testlib/tcp_relay.py`). The site may send 256 kbit/s. First the link is down for `--outage`
seconds. Then it has no limit, while the site's data rate is measured. Finally it carries 128 kbit/s
for `--poor` seconds, and stalls for 5 s or disconnects in turn. With `--kill 20`, 20 random
processes of both installations are killed after that.

At the end the central server must have all events of the site, with equal content. Footage of the
outage that it fetches must equal the site's, byte for byte, and play.
"""

import random
import sys
import time
import urllib.parse
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

import av
from testlib.people_scenes import CameraMix
from testlib.recorder_harness import wait_until
from testlib.report import at_least, at_most, parse_options, print_result
from testlib.running_kilocam import POLL_S, RunningKilocam, running_kilocam
from testlib.tcp_relay import TcpRelay, tcp_relay

from kilocam.cameras.simulate import CameraGroup
from kilocam.core import CameraKey, format_time, parse_time
from kilocam.recording.log import Archive

RATE = 256
"""Data rate limit in kbit/s."""
_PERIOD_S = 10
_SITE = "north"
_COMPARED = ("class", "colours", "still", "start", "end", "best", "box", "text")


@dataclass(kw_only=True)
class Result:
    """Result of a run."""

    events: int = 0
    """Number of events at the site."""
    missing: int = 0
    """Number of events missing at the central server at the end."""
    differing: list[str] = field(default_factory=list)
    surplus: int = 0
    caught_up_s: float = 0.0
    """Time from the end of the outage until the central server has all events of the outage."""
    max_kbps: float = 0.0
    """Highest data rate of the site over ten seconds."""
    fetched_s: float = 0.0
    """Time from the fetch request until the footage arrived."""
    fetched_bytes: int = 0
    same_footage: bool = False
    pictures: int = 0
    """Number of decodable pictures in the fetched clip."""


@dataclass(frozen=True, slots=True)
class LinkedSite:
    """A site, its central server and the link between them."""

    site: RunningKilocam
    centre: RunningKilocam
    link: TcpRelay

    def wait_caught_up(self) -> None:
        """Wait until the central server has the events that the first camera has now."""
        expected = list_events(self.site, "cam0")
        wait_until(
            lambda: expected.keys() <= list_events(self.centre, f"{_SITE}-cam0").keys(),
            300,
            "the site's events at the central server",
            every_s=POLL_S,
        )

    def max_kbps(self) -> float:
        """The highest data rate of the site so far, over ten seconds."""
        passed = self.link.passed.copy()
        most = max(sum(passed[first + s] for s in range(_PERIOD_S)) for first in passed)
        return round(most * 8 / _PERIOD_S / 1000, 1)


@contextmanager
def linked_site(groups: Sequence[CameraGroup], *, effort: str = "full") -> Iterator[LinkedSite]:
    """Run both installations; yields when the central server has the first event."""
    with running_kilocam(cameras=1, roles="recorder,control,api") as centre:
        centre.wait_ready()
        token = centre.post_json("/v1/tokens", {"role": "site", "name": _SITE})["token"]
        with tcp_relay(urllib.parse.urlsplit(centre.url).port or 0) as link:
            extra = (
                f'[edge]\ncentre = "http://127.0.0.1:{link.port}"\ntoken = "{token}"\n'
                f'rate = {RATE}\n[analysis]\neffort = "{effort}"\n'
            )
            with running_kilocam(
                groups=groups,
                extra=extra,
                roles="edge,api",
                own_cpu_share=True,
            ) as site:
                site.wait_ready()
                site.wait_recording()
                camera = f"{_SITE}-cam0"
                wait_until(
                    lambda: centre.answers(f"/v1/cameras/{camera}"),
                    120,
                    "a first report",
                    every_s=POLL_S,
                )
                wait_until(
                    lambda: list_events(centre, camera), 120, "a first event", every_s=POLL_S
                )
                yield LinkedSite(site, centre, link)


def prove(cameras: int = 2, outage_s: float = 20, poor_s: float = 20, kills: int = 0) -> Result:
    """Run the test once."""
    result = Result()
    with linked_site(CameraMix(appearing=cameras, always=0, still=0).groups()) as it:
        it.link.down = True
        begun = time.time()
        time.sleep(outage_s)
        it.link.down = False
        ended = time.time()
        it.wait_caught_up()
        result.caught_up_s = round(time.time() - ended, 1)
        time.sleep(2 * _PERIOD_S)  # pictures of the events are still being sent
        result.max_kbps = it.max_kbps()
        _slow_down_link(it.link, poor_s)
        _kill((it.site, it.centre), kills)
        fetch_footage(result, it.site, it.centre, begun + min(5.0, outage_s / 4))
        it.site.end_cameras()
        compare_events(result, it.site, it.centre)
    return result


def _slow_down_link(link: TcpRelay, seconds: float) -> None:
    link.bytes_per_s = RATE * 1000 // 16
    turns = max(1, int(seconds // 10))
    for turn in range(turns):
        time.sleep(5)
        if turn % 2:
            link.down = True
            time.sleep(0.2)
            link.down = False
        else:
            link.stalled = True
        time.sleep(5)
        link.stalled = False
    link.bytes_per_s = 0


def _kill(installations: Sequence[RunningKilocam], kills: int) -> None:
    """Kill random processes while events and pictures are sent."""
    for _ in range(kills):
        time.sleep(random.uniform(0, 5))
        it = random.choice(installations)
        name = random.choice(it.children())
        it.wait_replaced(name, it.kill(name), seconds=120)
    for it in installations:
        it.wait_ready()


def fetch_footage(result: Result, site: RunningKilocam, centre: RunningKilocam, at: float) -> None:
    """Fetch ten seconds of the first camera, and compare them with the footage at the site."""
    from_us, to_us = round(at * 1e6), round((at + 10) * 1e6)
    period = {"from": format_time(from_us), "to": format_time(to_us)}
    path, begun = f"/v1/cameras/{_SITE}-cam0", time.time()
    order = centre.post_json(f"{path}/fetch", period)

    def has_arrived() -> bool:
        now: dict[str, Any] = centre.get_json(f"/v1/fetches/{order['id']}")
        if now["state"] == "failed":
            raise AssertionError(now["problem"])
        result.fetched_bytes = now["size"]
        return bool(now["state"] == "here")

    wait_until(has_arrived, 300, "the fetched footage", every_s=POLL_S)
    result.fetched_s = round(time.time() - begun, 1)
    there, came = (
        [piece.payload for _, piece in Archive([each.data / "footage"]).pieces(key, from_us, to_us)]
        for each, key in (
            (site, CameraKey("default", "cam0")),
            (centre, CameraKey("default", f"{_SITE}-cam0")),
        )
    )
    result.same_footage = there == came != []
    clip = centre.folder / "clip.mp4"
    clip.write_bytes(centre.get(f"{path}/clip.mp4?{urllib.parse.urlencode(period)}"))
    with av.open(str(clip)) as film:
        result.pictures = sum(1 for _ in film.decode(video=0))


def compare_events(result: Result, site: RunningKilocam, centre: RunningKilocam) -> None:
    """Compare all events, and repeat until they are equal or the time is over."""

    def are_equal() -> bool:
        result.missing, result.surplus, result.differing = 0, 0, []
        result.events = 0
        for camera in range(len(site.names)):
            there = list_events(site, f"cam{camera}")
            came = list_events(centre, f"{_SITE}-cam{camera}")
            result.events += len(there)
            result.missing += len(there.keys() - came.keys())
            result.surplus += len(came.keys() - there.keys())
            result.differing += [
                f"{id_}: {name}: {each[name]} is {came[id_][name]}"
                for id_, each in there.items()
                if id_ in came
                for name in _COMPARED
                if not _same(each[name], came[id_][name])
            ]
        return not (result.missing or result.surplus or result.differing)

    try:
        wait_until(are_equal, 120, "equal events at both ends", every_s=POLL_S)
    except TimeoutError:
        return


def _same(one: Any, other: Any) -> bool:
    if isinstance(one, list) and one and isinstance(one[0], float):
        return all(abs(a - b) < 1e-3 for a, b in zip(one, other, strict=True))
    if isinstance(one, str) and one.endswith("Z"):
        return parse_time(one) == parse_time(other)
    return bool(one == other)


def list_events(it: RunningKilocam, camera: str) -> dict[str, dict[str, Any]]:
    """All events of a camera, by their id."""
    found: dict[str, dict[str, Any]] = {}
    cursor = ""
    while True:
        page = it.get_json(f"/v1/events?limit=500&camera={camera}{cursor}")
        found |= {each["id"]: each for each in page["items"]}
        if page["next_cursor"] is None:
            return found
        cursor = f"&cursor={urllib.parse.quote(page['next_cursor'])}"


def main() -> int:
    options = parse_options(
        __doc__,
        cameras=4,
        outage=(300.0, "seconds without a connection"),
        poor=(180.0, "seconds with a slow connection"),
        kill=(0, "number of processes to kill"),
    )
    result = prove(options.cameras, options.outage, options.poor, options.kill)
    checks = [
        at_least("events of the site", result.events, 1),
        at_most("events missing at the central server", result.missing, 0),
        at_most("events that differ there", len(result.differing), 0),
        at_most("events that the site does not have", result.surplus, 0),
        at_most("highest data rate, kbit/s", result.max_kbps, RATE),
        at_least("fetched footage equals the site's", result.same_footage, 1),
        at_least("pictures in the fetched clip", result.pictures, 1),
    ]
    return print_result(result, checks)


if __name__ == "__main__":
    sys.exit(main())

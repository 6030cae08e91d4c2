"""Measures what a viewer and a higher bit rate cost; `kilocam plan` uses the figures.

    python -m bench.sizing

A recorder and an API server run as two machines. For a small and a large bit rate there are three
cases: each viewer watches another camera live; eight more viewers join each camera; each viewer
plays stored footage of another camera. The figures are % of a core for one viewer, above what the
processes use without viewers. Then 25 times as many cameras are recorded at the large bit rate.
`cli/planning/costs.py` explains the names. The exit status is 1 if a cost there is far too low.
"""

import asyncio
import sys
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator, Sequence
from contextlib import AsyncExitStack

from testlib.cluster import Machine, running_cluster
from testlib.recorder_harness import camera_id, simulated_cameras
from testlib.report import parse_options
from testlib.running_kilocam import between, running_kilocam
from websockets.asyncio.client import ClientConnection, connect

from kilocam.cameras.simulate import CameraGroup
from kilocam.cli.bench.cpu_usage import UsageMeter
from kilocam.cli.planning import costs
from kilocam.media.codecs import StillSpec

STREAMS = {kbps: StillSpec(sigma=12, bitrate_kbps=kbps, seconds=10) for kbps in (256, 4000)}
SHARING = 8
TOLERANCE = 1.5
"""A plan leaves this much room."""
SETTLING_S = 5
"""The recorder reads a camera more often for some seconds after its last viewer left."""


class Viewers:
    """Clients of the API on one machine, for cameras on another."""

    def __init__(self, api: Machine, recorder: Machine, token: str) -> None:
        self._url, self._headers = api.url, {"Authorization": f"Bearer {token}"}
        self._pids = [api.pid("api-0"), recorder.pid("footage-0"), recorder.pid("recorder-0")]

    async def watch(self, cameras: Sequence[int], seconds: float) -> tuple[list[float], float]:
        """% of a core of each process with one viewer for each entry, and a viewer's Mbit/s."""
        received = 0

        async def read(socket: ClientConnection) -> None:
            nonlocal received
            async for message in socket:
                received += len(message)

        async with AsyncExitStack() as stack:
            readers = []
            for camera in cameras:
                url = self._url.replace("http", "ws", 1) + f"/v1/cameras/{camera_id(camera)}/live"
                socket = await stack.enter_async_context(
                    connect(url, additional_headers=self._headers, compression=None, max_size=None)
                )
                readers.append(asyncio.create_task(read(socket)))
            await asyncio.sleep(SETTLING_S)
            received, meters = 0, [UsageMeter([pid]) for pid in self._pids]
            await asyncio.sleep(seconds)
            used = [meter.stop().cpu_percent_of_core for meter in meters]
            if any(reader.done() for reader in readers):
                sys.exit("a live view ended early")
            mbits = received * 8 / 1e6 / seconds / max(1, len(cameras))
        await asyncio.gather(*readers, return_exceptions=True)
        return used, mbits

    def play(
        self, cameras: Sequence[int], footage_s: float, idle: Sequence[float]
    ) -> tuple[list[float], float]:
        """The same for stored footage: it is fetched at once, and counted as if it were played."""
        meters = [UsageMeter([pid]) for pid in self._pids]
        received, played_s = 0, 0.0
        for camera in cameras:
            url = f"{self._url}/v1/cameras/{camera_id(camera)}/hls/index.m3u8"
            for line in self._get(f"{url}?{between(footage_s + 4, 4)}").decode().splitlines():
                if line.startswith("#EXTINF:"):
                    played_s += float(line.removeprefix("#EXTINF:").partition(",")[0])
                elif line and not line.startswith("#"):
                    received += len(self._get(urllib.parse.urljoin(url, line)))
        usages = [meter.stop() for meter in meters]
        used = [
            percent + (100 * usage.cpu_s - percent * usage.wall_s) * len(cameras) / played_s
            for usage, percent in zip(usages, idle, strict=True)
        ]
        return used, received * 8 / 1e6 / played_s

    def _get(self, url: str) -> bytes:
        with urllib.request.urlopen(urllib.request.Request(url, headers=self._headers)) as answer:
            return answer.read()


def show(name: str, rate: int, percent: float) -> bool:
    """Print a measured cost beside the one that the plan uses; whether that one is high enough."""
    cost: costs.Cost = getattr(costs, name)
    planned = 100 * cost.at(rate / 1000)
    is_enough = percent <= TOLERANCE * planned
    print(f"{name:18}{rate:8}{percent:10.3f} %{planned:8.3f} %  {'ok' if is_enough else 'FAILED'}")
    return is_enough


def per_viewer(
    measured: tuple[list[float], float], before: Sequence[float], viewers: int, rate: int
) -> list[float]:
    used, mbits = measured
    if mbits < 0.8 * rate / 1000:
        sys.exit(f"a viewer got {mbits:.2f} of {rate / 1000} Mbit/s: the machine is too busy")
    return [max(0, a - b) / viewers for a, b in zip(used, before, strict=True)]


def measure_viewers(count: int, seconds: float) -> Iterator[bool]:
    groups = [CameraGroup(count=count, source=stream) for stream in STREAMS.values()]
    with (
        running_cluster(namespaces=False) as cluster,
        simulated_cameras(groups, cluster.folder) as cameras,
    ):
        entry = '[[camera]]\nid = "{}"\nurl = "{}"\n'
        declared = "".join(entry.format(camera_id(n), cameras.url(n)) for n in range(cameras.count))
        recorder = cluster.add("recorder", roles="recorder,control", settings=declared)
        api = cluster.add("api", roles="api", settings=declared)
        for machine in (recorder, api):
            machine.wait_ready()
        cluster.wait_settled(cameras.count, machines=1)
        viewers = Viewers(api, recorder, cluster.token)
        idle, _ = asyncio.run(viewers.watch([], seconds))
        sets = {rate: range(n * count, (n + 1) * count) for n, rate in enumerate(STREAMS)}
        for rate, watched in sets.items():
            alone = asyncio.run(viewers.watch(watched, seconds))
            names = ("LIVE_CAMERA", "LIVE_RELAY", "LIVE_SENDING")
            for name, percent in zip(names, per_viewer(alone, idle, count, rate), strict=True):
                yield show(name, rate, percent)
            shared = asyncio.run(viewers.watch([*watched] * (1 + SHARING), seconds))
            yield show("LIVE_VIEWER", rate, per_viewer(shared, alone[0], count * SHARING, rate)[0])
        time.sleep(SETTLING_S)
        viewers.play([0], 10, idle)  # loads the modules
        for rate, watched in sets.items():
            used, *sending = per_viewer(viewers.play(watched, 3 * seconds, idle), idle, count, rate)
            yield show("PLAYBACK", rate, used)
            yield show("PLAYBACK_SENDING", rate, sum(sending))


def measure_recording(count: int, seconds: float) -> Iterator[bool]:
    """Among few cameras each one costs more, so this needs about 200."""
    groups = [CameraGroup(count=count, source=STREAMS[max(STREAMS)])]
    with running_kilocam(groups=groups, roles="recorder") as it:
        it.wait_recording()
        time.sleep(SETTLING_S)
        meter = UsageMeter([it.pid("recorder-0")])
        time.sleep(seconds)
        used = meter.stop().cpu_percent_of_core / count
    yield show("RECORDING", max(STREAMS), used)


def main() -> int:
    options = parse_options(
        __doc__, cameras=(8, "that are watched, for each bit rate"), seconds=(10.0, "for each case")
    )
    print(f"{'cost':18}{'kbit/s':>8}{'measured':>12}{'planned':>10}")
    passed = [*measure_viewers(options.cameras, options.seconds)]
    passed += measure_recording(25 * options.cameras, options.seconds)
    return not all(passed)


if __name__ == "__main__":
    sys.exit(main())

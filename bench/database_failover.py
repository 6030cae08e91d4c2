"""Kills the primary of a Patroni cluster, then a server of a NATS cluster, while Kilocam works.

    python -m bench.database_failover

Needs root, for a network namespace, and Debian's Patroni with its etcd:

    apt-get install --no-install-recommends patroni python3-etcd etcd-server nftables

The primary goes silent like a machine without power. The NATS server is the one that leads the
stream of events. Afterwards footage must equal the simulator's ledger, and each window must be in
the database once. A client that follows events, and the stream, must have got every event.
"""

import asyncio
import json
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, field

import asyncpg
import nats
from testlib.cluster import running_cluster
from testlib.consistency_check import check_consistency
from testlib.nats import NatsCluster
from testlib.patroni_cluster import INSTALL, PatroniCluster, missing_programs
from testlib.ports import free_port
from testlib.recorder_harness import wait_until
from testlib.report import at_least, at_most, parse_options, print_result
from testlib.running_kilocam import RunningKilocam, running_kilocam

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup
from kilocam.cameras.simulate.demo_cameras import DemoFootage, open_outdoor
from kilocam.core.bus import EVENTS_STREAM
from kilocam.core.database.primary import connect_to_primary

_WAIT_S = 120


@dataclass
class Result:
    """Times are seconds since the kill."""

    cameras: int
    promoted_s: float = 0
    events_again_s: float = 0
    stream_again_s: float = 0
    checks_of_live_view: int = 0
    streams: dict[str, int] = field(default_factory=dict)
    """Replicas of each stream and bucket."""
    packets: int = 0
    gaps: int = 0
    windows: int = 0
    skipped: dict[str, int] = field(default_factory=dict)
    events: int = 0
    lost_events: int = 0
    """The client had them before the failover, and the new primary lacks them."""
    missed_by_client: int = 0
    missing_in_stream: int = 0
    doubled_in_stream: int = 0
    faults: list[str] = field(default_factory=list)


class Follower(threading.Thread):
    """A client that follows the changes of events with a cursor."""

    def __init__(self, it: RunningKilocam) -> None:
        super().__init__(daemon=True)
        self._it = it
        self.ending = threading.Event()
        self.seen: set[str] = set()
        self.changes = 0

    def run(self) -> None:
        after = self._it.get_json("/v1/events/poll?wait=0")["after"]
        while not self.ending.is_set():
            try:
                answer = self._it.get_json(f"/v1/events/poll?wait=1&after={after}")
            except OSError:
                time.sleep(0.2)
                continue
            after = answer["after"]
            self.seen |= {each["id"] for each in answer["items"]}
            self.changes += len(answer["items"])


def _streams(url: str) -> dict[str, nats.js.api.StreamInfo]:
    async def ask() -> dict[str, nats.js.api.StreamInfo]:
        async with await nats.connect(url.split(","), error_cb=_ignore) as client:
            return {each.config.name: each for each in await client.jsm().streams_info()}

    with suppress(nats.errors.Error, TimeoutError):
        return asyncio.run(ask())
    return {}


async def _ignore(_error: Exception) -> None:
    """One of the servers is dead."""


async def _published(url: str) -> list[tuple[str, str]]:
    """Message id and event of each message in the stream of events."""
    async with await nats.connect(url.split(","), error_cb=_ignore) as client:
        manager = client.jsm()
        last = (await manager.stream_info(EVENTS_STREAM)).state.last_seq
        messages = [await manager.get_msg(EVENTS_STREAM, n) for n in range(1, last + 1)]
    return [(each.headers["Nats-Msg-Id"], json.loads(each.data)["event_id"]) for each in messages]


async def _ids(url: str, table: str) -> set[str]:
    connection: asyncpg.Connection = await connect_to_primary(url)
    try:
        return {str(row[0]) for row in await connection.fetch(f"select id from kilocam.{table}")}
    finally:
        connection.terminate()


def _wait_watching(it: RunningKilocam, result: Result, done: Callable[[], bool], what: str) -> None:
    """Wait, and check meanwhile that live view works."""
    deadline, checked = time.monotonic() + _WAIT_S, 0.0
    while not done():
        if time.monotonic() > deadline:
            raise TimeoutError(f"{what}: not within {_WAIT_S} s")
        if time.monotonic() - checked > 5:
            result.checks_of_live_view += 1
            if not it.live(0):
                result.faults.append(f"no live view while waiting for {what}")
            checked = time.monotonic()
        time.sleep(0.2)


def _kill_primary(
    it: RunningKilocam, patroni: PatroniCluster, follower: Follower, result: Result
) -> None:
    patroni.power_off(0)
    killed = time.monotonic()

    def is_promoted() -> bool:
        return any(number and role == "leader" for number, role in patroni.roles().items())

    _wait_watching(it, result, is_promoted, "a new primary")
    result.promoted_s, before = round(time.monotonic() - killed, 1), follower.changes
    _wait_watching(it, result, lambda: follower.changes > before, "events from the new primary")
    result.events_again_s = round(time.monotonic() - killed, 1)


def _kill_nats_leader(it: RunningKilocam, queue: NatsCluster, result: Result) -> None:
    streams = wait_until(lambda: _streams(queue.url), _WAIT_S, "the streams")
    result.streams = {name: each.config.num_replicas for name, each in streams.items()}
    queue.kill(int(streams[EVENTS_STREAM].cluster.leader))
    killed, killed_us = time.monotonic(), time.time_ns() // 1000

    def has_new_events() -> bool:
        async def newest() -> int:
            async with await nats.connect(queue.url.split(","), error_cb=_ignore) as client:
                last = await client.jsm(timeout=1).get_last_msg(EVENTS_STREAM, "insights.>")
                return json.loads(last.data)["end_us"]

        with suppress(nats.errors.Error, TimeoutError):
            return asyncio.run(newest()) > killed_us
        return False

    _wait_watching(it, result, has_new_events, "new events in the stream")
    result.stream_again_s = round(time.monotonic() - killed, 1)


def _compare_events(
    database: str, queue: str, follower: Follower, earlier: set[str], result: Result
) -> None:
    stored = asyncio.run(_ids(database, "event"))
    with suppress(TimeoutError):
        wait_until(lambda: not asyncio.run(_ids(database, "outbox")), 60, "an empty outbox")
        wait_until(lambda: stored - earlier <= follower.seen, 30, "the client")
    published = asyncio.run(_published(queue))
    result.events = len(stored)
    result.lost_events = len(follower.seen - stored - asyncio.run(_ids(database, "withdrawal")))
    result.missed_by_client = len(stored - earlier - follower.seen)
    result.missing_in_stream = len(stored - {event for _, event in published})
    result.doubled_in_stream = sum(n - 1 for n in Counter(id_ for id_, _ in published).values())


def prove(cameras: int) -> Result:
    """Run both failures once."""
    result = Result(cameras)
    footage = DemoFootage.find(cache_directory())
    groups = [CameraGroup(count=cameras, source=open_outdoor(footage.outdoor[0], footage))]
    with running_cluster(engines=False) as cluster, ExitStack() as stack:
        queue = stack.enter_context(closing(NatsCluster(cluster.folder)))
        queue.start(0, 1, 2)
        patroni = PatroniCluster(cluster.folder, stack)
        settings = (
            f'[database]\nurl = "{patroni.url}"\n[bus]\nurl = "{queue.url}"\n'
            f'[machine]\nname = "a"\nlisten = "127.0.0.1:{free_port()}"\n'
        )
        it = stack.enter_context(running_kilocam(groups=groups, extra=settings))
        try:
            it.wait_ready()
            follower = Follower(it)
            follower.start()
            stack.callback(follower.ending.set)
            wait_until(lambda: follower.changes >= 5, _WAIT_S, "first events")
            earlier = asyncio.run(_ids(patroni.url, "event"))
            _kill_primary(it, patroni, follower, result)
            _kill_nats_leader(it, queue, result)
            report = check_consistency(it, recorder="a-0", settle_s=_WAIT_S)
            _compare_events(patroni.url, queue.url, follower, earlier, result)
        except Exception:
            print(patroni.logs(), *it.lines("")[-60:], sep="\n", file=sys.stderr)
            raise
        result.faults += it.lines("Traceback")
        it.stop()
        recorded = it.recorded()
    result.windows, result.skipped = len(report.windows), report.skipped
    result.packets, result.gaps = recorded.packets, len(recorded.gaps)
    result.faults += report.faults + recorded.differences
    return result


def main() -> int:
    options = parse_options(__doc__, cameras=3)
    if missing := missing_programs():
        print(f"{', '.join(missing)} is not installed: run `{INSTALL}`", file=sys.stderr)
        return 2
    result = prove(options.cameras)
    checks = [
        at_most("gaps in the footage", result.gaps, 0),
        at_most("differences from ledger and log", len(result.faults), 0),
        at_least("events", result.events, 1),
        at_most("events lost", result.lost_events, 0),
        at_most("events that the client missed", result.missed_by_client, 0),
        at_most("events missing in the stream", result.missing_in_stream, 0),
        at_most("messages doubled in the stream", result.doubled_in_stream, 0),
        at_least("replicas of each stream", min(result.streams.values()), 3),
    ]
    return print_result(result, checks)


if __name__ == "__main__":
    sys.exit(main())

"""Operations under kills, a freeze and doubled requests, with real processes.

    kills   the API process is killed while it writes clips; all cases must arrive, without strays
    key     10 clients send one Idempotency-Key to two API servers
    freeze  an API server stands still in the middle of a clip, and wakes after its successor's end
    cancel  a keep and an export are cancelled while they write
    answer  the time until 202; polling, server-sent events and WebSocket show the same end
    idle    CPU time of the workers of four roles without work, Postgres included

`kills` runs on one machine, where clips are files. The next four run on two machines.
"""

import asyncio
import hashlib
import json
import random
import signal
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import asyncpg
import httpx
import psutil
from testlib.cluster import Cluster, Machine, running_cluster
from testlib.footage import FootageSpec, store_footage
from testlib.postgres import Installation, running_postgres
from testlib.process_tree import process_family, signal_processes
from testlib.recorder_harness import wait_until
from testlib.report import Check, at_least, at_most, parse_options, print_checks, within
from testlib.running_kilocam import RunningKilocam, running_kilocam
from websockets.sync.client import connect

from kilocam.core import CameraKey, format_time, now_us
from kilocam.core.operations import Finished, OperationKind, OperationStore, OperationWorker

CAMERAS = ["gate", "yard"]
SECONDS = 1800
START_US = (now_us() // 1_000_000 - 2 * SECONDS) * 1_000_000
SPAN = {"from": format_time(START_US), "to": format_time(START_US + SECONDS * 1_000_000)}
ASYNC = {"Prefer": "respond-async"}
SETTINGS = '[analysis]\nlikeness = ""\n[http]\nprocesses = 1\n'


def equal(name: str, value: object, wanted: object) -> Check:
    return Check(name, value, f"= {wanted}", value == wanted)


def store_cameras(data: Path) -> None:
    for camera in CAMERAS:
        key = CameraKey("default", camera)
        spec = FootageSpec(key=key, start_us=START_US, seconds=SECONDS, bitrate_kbps=48)
        store_footage(data / "footage", spec)


class Api(httpx.Client):
    """The administrator at one server."""

    def __init__(self, url: str, token: str) -> None:
        headers = {"Authorization": f"Bearer {token}", "Connection": "close"}
        super().__init__(base_url=url, headers=headers, timeout=120, trust_env=False)

    def read(self, path: str) -> Any:
        return self.get(path).raise_for_status().json()

    def is_ready(self) -> bool:
        with suppress(httpx.HTTPError):
            found = [self.get(f"/v1/cameras/{each}/footage", params=SPAN) for each in CAMERAS]
            return all(each.json().get("ranges") for each in found) and bool(self.read("/v1/cases"))
        return False

    def keep(self, name: str, key: str = "") -> httpx.Response:
        given = {"name": name, "cameras": CAMERAS, **SPAN}
        return self.post("/v1/cases", json=given, headers=ASYNC | {"Idempotency-Key": key or name})

    def begin(self, name: str) -> str:
        return self.keep(name).raise_for_status().headers["location"]

    def wait(self, place: str) -> Any:
        def ended() -> Any:
            status = self.read(place)
            return status["state"] not in ("queued", "running") and status

        return wait_until(ended, 200, f"the end of {place}")

    def cases(self) -> list[Any]:
        return self.read("/v1/cases")["items"]

    def clip_ids(self) -> set[str]:
        return {clip["id"] for case in self.cases() for clip in case["clips"]}

    def count_right_clips(self, cases: list[Any]) -> int:
        """Clips whose file and stated hash equal a plain download of their range."""

        def digest(path: str, **query: str) -> str:
            content = self.get(path, params=query).raise_for_status().content
            return hashlib.sha256(content).hexdigest()

        right, count = {}, 0
        for case, clip in ((each, one) for each in cases for one in each["clips"]):
            if (camera := clip["camera"]) not in right:
                span = {"from": clip["start"], "to": clip["end"]}
                right[camera] = digest(f"/v1/cameras/{camera}/clip.mp4", **span)
            stored = digest(f"/v1/cases/{case['id']}/clips/{clip['id']}")
            count += stored == clip["sha256"] == right[camera]
        return count


def open_clips(pid: int) -> list[str]:
    """Files that a process writes, also those without a name."""
    found = []
    with suppress(OSError):
        for descriptor in Path(f"/proc/{pid}/fd").iterdir():
            with suppress(OSError):
                found.append(str(descriptor.readlink()))
    return [each for each in found if "/evidence/" in each]


def kill_while_writing(it: RunningKilocam, *, at_completion: bool) -> bool:
    """Kill the API within a clip, or as one gets its name; return whether it left a partial one."""
    folder, supervisor = it.data / "evidence", psutil.Process(it.supervisor_pid)
    [pid] = wait_until(
        lambda: [e.pid for e in supervisor.children() if open_clips(e.pid)], 60, "a clip in work"
    )
    before, deadline_s = set(folder.glob("*.mp4")), time.monotonic() + 60
    while at_completion and set(folder.glob("*.mp4")) <= before and time.monotonic() < deadline_s:
        time.sleep(0.001)
    time.sleep(random.uniform(0, 0.02 if at_completion else 0.2))
    written = open_clips(pid)
    signal_processes([pid], signal.SIGKILL)
    it.wait_dead("api-0", pid)
    return any(Path(each).exists() for each in written)


def check_kills(kills: int, keeps: int) -> list[Check]:
    with running_kilocam(1, prepare=store_cameras, extra=SETTINGS, roles="control,api") as it:
        it.wait_ready()
        with Api(it.url, it.token) as api:
            wait_until(api.is_ready, 60, "the API")
            with ThreadPoolExecutor(keeps) as clients:
                places = list(clients.map(api.begin, map(str, range(keeps))))
            hits = tries = 0
            while hits < kills and tries < 2 * kills:
                tries += 1
                hits += kill_while_writing(it, at_completion=tries % 5 == 0)
            last_kill = format_time(now_us())
            wait_until(api.is_ready, 60, "the API")
            ends, cases = [api.wait(each) for each in places], api.cases()
            files = {file.name for file in (it.data / "evidence").iterdir()}
            strays = files - {f"default.{id_}.mp4" for id_ in api.clip_ids()}
            return [
                at_least("kills in the middle of a clip", hits, kills),
                Check("keeps open at the last kill", sum(e["updated"] > last_kill for e in ends)),
                equal("keeps that succeeded", sum(e["state"] == "succeeded" for e in ends), keeps),
                equal("cases", len(cases), keeps),
                equal("clips with the right hash", api.count_right_clips(cases), 2 * keeps),
                equal("files without a case", len(strays), 0),
            ]


@dataclass
class Pair:
    """Two API servers. The first machine also has the footage."""

    cluster: Cluster
    a: Api
    b: Api

    def query(self, text: str) -> list[Any]:
        async def fetch() -> list[Any]:
            connection = await asyncpg.connect(self.cluster.database_url)
            try:
                return [row[0] for row in await connection.fetch(text)]
            finally:
                await connection.close()

        return asyncio.run(fetch())

    def writers(self) -> list[Machine]:
        return [each for each in self.cluster.machines if open_clips(each.pid("api-0"))]

    def count_strays(self) -> int:
        files = [file for each in self.cluster.machines for file in each.data.glob("evidence/*")]
        copies = set(self.query("select distinct clip from kilocam.clip_part"))
        return len(files) + len(self.writers()) + len(copies ^ self.a.clip_ids())


@contextmanager
def running_pair() -> Iterator[Pair]:
    with running_cluster(namespaces=False) as cluster:
        first = cluster.add("a", roles="recorder,control,api", settings=SETTINGS, start=False)
        store_cameras(first.data)
        first.start()
        second = cluster.add("b", roles="api", settings=SETTINGS)
        with Api(first.url, cluster.token) as a, Api(second.url, cluster.token) as b:
            for machine, api in ((first, a), (second, b)):
                machine.wait_ready()
                wait_until(api.is_ready, 90, f"the footage at {machine.name}")
            yield Pair(cluster, a, b)


def check_key(pair: Pair) -> list[Check]:
    with ThreadPoolExecutor(10) as clients:
        answers = list(clients.map(lambda api: api.keep("key"), [pair.a, pair.b] * 5))
    places = {each.raise_for_status().headers["location"] for each in answers}
    other = pair.b.keep("another", key="key")
    for place in places:
        pair.a.wait(place)
    return [
        equal("operations of one key", len(places), 1),
        equal("cases of one key", sum(e["name"] in ("key", "another") for e in pair.a.cases()), 1),
        equal("status for another body", other.status_code, 422),
    ]


def check_freeze(pair: Pair) -> list[Check]:
    place = pair.b.begin("freeze")
    [machine] = wait_until(pair.writers, 60, "a clip in work")
    frozen, other = (pair.b, pair.a) if machine.name == "b" else (pair.a, pair.b)
    pid = machine.pid("api-0")
    both = [psutil.Process(pid).ppid(), pid]  # its supervisor would kill it
    began_s = time.monotonic()
    signal_processes(both, signal.SIGSTOP)
    try:
        was_writing = bool(open_clips(pid))
        wait_until(lambda: set(pair.writers()) - {machine}, 60, "a successor")
        replaced_s = round(time.monotonic() - began_s, 1)
        before = other.wait(place), other.cases()
    finally:
        signal_processes(reversed(both), signal.SIGCONT)
    wait_until(lambda: frozen.is_ready() and not pair.writers(), 60, "the woken server at rest")
    time.sleep(3)
    cases = [each for each in frozen.cases() if each["name"] == "freeze"]
    return [
        equal("frozen in a clip, and woken", was_writing and machine.pid("api-0") == pid, True),
        within("seconds until its successor writes", replaced_s, 30),
        equal("unchanged after it woke", (other.read(place), other.cases()) == before, True),
        equal("right clips after it woke", frozen.count_right_clips(cases), 2),
        equal("strays after it woke", pair.count_strays(), 0),
    ]


def check_cancel(pair: Pair) -> list[Check]:
    """The server that gets the cancel is not the one that began the work."""

    def cancel(name: str, place: str) -> list[Check]:
        wait_until(pair.writers, 60, "a file in work")
        began_s = time.monotonic()
        pair.a.delete(place).raise_for_status()
        return [
            equal(f"end of the {name}", pair.a.wait(place)["state"], "cancelled"),
            within(f"seconds to cancel the {name}", round(time.monotonic() - began_s, 2), 2),
            equal(f"strays of the {name}", pair.count_strays(), 0),
        ]

    place = pair.b.begin("cancel")
    has_clip = "select 1 from kilocam.operation where title = 'cancel' and checkpoint ? 'clips'"
    wait_until(lambda: pair.query(has_clip), 60, "the first clip")
    checks = cancel("keep", place)
    query = SPAN | {"seconds": "120"}
    export = pair.b.get("/v1/cameras/gate/timelapse.mp4", params=query, headers=ASYNC)
    return checks + cancel("export", export.raise_for_status().headers["location"])


def check_answer(pair: Pair) -> list[Check]:
    def by_events(place: str) -> Any:
        text = pair.a.get(f"{place}/stream", headers={"Accept": "text/event-stream"}).text
        return json.loads([e for e in text.splitlines() if e.startswith("data:")][-1][5:])

    def by_socket(place: str) -> Any:
        url = str(pair.b.base_url.copy_with(scheme="ws", path=f"{place}/ws"))
        headers = {"Authorization": pair.b.headers["Authorization"]}
        with connect(url, additional_headers=headers, proxy=None) as socket:
            return json.loads(list(socket)[-1])

    times_ms, same = [], 0
    for number, api in enumerate([pair.a, pair.b] * 2):
        began_s = time.monotonic()
        place = api.begin(f"answer {number}")
        times_ms.append(round((time.monotonic() - began_s) * 1000))
        with ThreadPoolExecutor(3) as clients:
            ways = [clients.submit(way, place) for way in (api.wait, by_events, by_socket)]
        polled, sent, pushed = (each.result() for each in ways)
        same += polled == sent == pushed and polled["state"] == "succeeded"
    return [
        at_most(f"longest ms until 202 of {times_ms}", max(times_ms), 200),
        equal("same end by poll, SSE and WebSocket", same, len(times_ms)),
    ]


async def check_idle(seconds: int) -> list[Check]:
    """All CPU time of this process and of Postgres, less that of as long a time without workers."""

    async def finish(_run: object) -> Finished:
        return Finished()

    async def work(number: int) -> None:
        async with installation.database() as database:
            worker = OperationWorker(OperationStore(database), str(number))
            worker.add(OperationKind("idle", finish))
            await asyncio.sleep(number)  # roles do not look at the same moment
            await worker.run()

    def used_s() -> float:
        files = [Path(f"/proc/{pid}/schedstat") for pid in process_family(server.pid)]
        ended = psutil.Process(server.pid).cpu_times()
        running_s = sum(int(file.read_text().split()[0]) for file in files) / 1e9
        return running_s + ended.children_user + ended.children_system + time.process_time()

    async def measure() -> float:
        await asyncio.sleep(6)
        before_s = used_s()
        await asyncio.sleep(seconds)
        return round((used_s() - before_s) / seconds * 100, 3)

    async with running_postgres() as server:
        installation = Installation(server)
        await installation.prepare()
        workers = asyncio.gather(*map(work, range(4)))
        busy = await measure()
        workers.cancel()
        with suppress(asyncio.CancelledError):
            await workers
        alone = await measure()
    return [
        Check("% of a core without workers", alone),
        at_most("% of a core for idle workers", round(busy - alone, 3), 0.1),
    ]


def main() -> int:
    on_pair = {
        "answer": check_answer,
        "key": check_key,
        "cancel": check_cancel,
        "freeze": check_freeze,
    }
    names = ["kills", *on_pair, "idle"]
    options = parse_options(__doc__, checks=",".join(names), kills=50, keeps=20, idle_s=60)
    chosen = set(options.checks.split(","))
    if unknown := chosen - set(names):
        sys.exit(f"check {min(unknown)!r} does not exist: choose of {', '.join(names)}")
    status = 0
    if "idle" in chosen:
        status |= print_checks(asyncio.run(check_idle(options.idle_s)))
    if wanted := [check for name, check in on_pair.items() if name in chosen]:
        with running_pair() as pair:
            for check in wanted:
                status |= print_checks(check(pair))
    if "kills" in chosen:
        status |= print_checks(check_kills(options.kills, options.keeps))
    return status


if __name__ == "__main__":
    sys.exit(main())

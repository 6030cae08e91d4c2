"""A central server and two regions in network namespaces, with a round trip of 100 ms. Needs root.

1. Lists and searches are compared with those of one installation that has the same events.
2. A region is frozen. Answers and the event stream must name it, and the stream must catch up.
3. A word is planted in a region's events. At the central server it is searched, asked for,
   notified, played and kept in a case. Then that server's dump and files, which include its
   queue and its log, are searched for the word and the footage. The same search at the region
   must find both.

Events are written into the databases, without embeddings.
"""

import asyncio
import gzip
import json
import random
import sys
import threading
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any
from urllib.parse import urljoin

import httpx
from testlib.event_probes import databases
from testlib.process_tree import process_family
from testlib.recorder_harness import wait_until
from testlib.report import Check, at_least, at_most, parse_options, print_checks, within
from testlib.running_kilocam import RunningKilocam, running_kilocam
from testlib.site_network import RemoteSite, centre_with_sites

from kilocam.cameras.simulate import CameraGroup
from kilocam.core import format_time, now_us
from kilocam.core.data_dir import DataDir
from kilocam.core.database.dump_export import export_dump
from kilocam.core.ids import make_timed_id
from kilocam.core.settings import load_settings
from kilocam.core.units import HOUR_US, MINUTE_US, SECOND_US
from kilocam.events import SiteEvent, SiteEventStore
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.events.partitions import create_partitions
from kilocam.media.codecs import PatternSpec
from kilocam.run.installation.installation import Installation

WORD = "zorblatt"
CAMERAS = ["cam0", "north-cam0", "north-cam1", "south-cam0", "south-cam1"]
CLASSES = ["person", "car", "truck", "dog", "text", "speech"]
COLOURS = ["red", "blue", "white", "black"]
WORDS = ["parcel", "pizza", "taxi", "bakery", "express", "help", "garden", "service"]
QUERIES = [
    *WORDS, *CLASSES[:4], *(f"{each} car" for each in COLOURS), "pizza express", '"garden service"',
    "person in black", "truck at north-cam1",
]  # fmt: skip
_NAMED_S = 3.0
_random = random.Random(1)
Sites = Mapping[str, RemoteSite]


def make_event(camera: str, at_us: int, label: str = "person", text: str = "") -> SiteEvent:
    box = TimedBox(at_us=at_us, score=_random.uniform(0.5, 1), box=(0.1, 0.1, 0.3, 0.3))
    return SiteEvent(
        event_id=make_timed_id(at_us, _random.randbytes(6)),
        camera=camera,
        label=label,
        boxes=[box],
        text=text,
        colours=() if text else (_random.choice(COLOURS),),
    )


def random_event(end_us: int) -> SiteEvent:
    """At full minutes before `end_us`, so that many begin together."""
    label, at_us = _random.choice(CLASSES), end_us - _random.randint(1, 600) * MINUTE_US
    text = " ".join(_random.sample(WORDS, 2)) if label in ("text", "speech") else ""
    return make_event(_random.choice(CAMERAS), at_us, label, text)


def store(it: RunningKilocam, events: Sequence[SiteEvent]) -> set[str]:
    async def save() -> None:
        async with databases(it) as (control, database):
            await create_partitions(control, now_us())
            await SiteEventStore(database).save("default", events)

    asyncio.run(save())
    return {each.event_id for each in events}


def call(client: httpx.Client, path: str, body: object = None, **params: Any) -> Any:
    """The JSON of a GET, or of a POST with `body`."""
    answer = client.request("POST" if body else "GET", path, json=body, params=params or None)
    assert answer.is_success, (path, answer.text)
    return answer.json()


def admin_of(it: RunningKilocam) -> httpx.Client:
    return httpx.Client(
        base_url=it.url, headers={"Authorization": f"Bearer {it.token}"}, timeout=90
    )


def compare_lists(centre: httpx.Client, one: httpx.Client, end_us: int) -> tuple[bool, int]:
    """Whether two pages of a random list are equal, and the number of their events."""
    optional = {
        "camera": ",".join(_random.sample(CAMERAS, 3)),
        "class": ",".join(_random.sample(CLASSES, 3)),
        "text": _random.choice(WORDS),
        "from": format_time(end_us - _random.randint(4, 9) * HOUR_US),
    }
    query = {name: value for name, value in optional.items() if _random.random() < 0.4}
    query["to"] = format_time(end_us - _random.randint(0, 180) * MINUTE_US)
    query["limit"] = _random.choice(["1", "7", "50"])
    count = 0
    for _ in range(2):
        page = call(centre, "/v1/events", **query)
        if page != call(one, "/v1/events", **query):
            return False, count
        count += len(page["items"])
        if not page["next_cursor"]:
            break
        query["cursor"] = page["next_cursor"]
    return True, count


def count_shared_results(centre: httpx.Client, one: httpx.Client, query: str) -> int:
    answers = [call(each, "/v1/search", {"query": query, "limit": 10}) for each in (centre, one)]
    merged, single = ({each["event_id"] for each in found["items"]} for found in answers)
    return len(merged & single)


def check_merging(centre: RunningKilocam, sites: Sites, list_count: int) -> list[Check]:
    end_us = now_us() - HOUR_US
    events = [random_event(end_us) for _ in range(3000)]
    store(centre, [each for each in events if each.camera == "cam0"])
    for name, site in sites.items():
        own = [each for each in events if each.camera.startswith(name)]
        store(site.kilocam, [replace(each, camera=each.camera[len(name) + 1 :]) for each in own])
    with running_kilocam(len(CAMERAS), names=CAMERAS, roles="recorder,control,api") as one:
        one.wait_ready()
        wait_until(lambda: one.answers(f"/v1/cameras/{CAMERAS[-1]}"), 60, "its cameras")
        store(one, events)
        with admin_of(centre) as merged, admin_of(one) as single:
            lists = [compare_lists(merged, single, end_us) for _ in range(list_count)]
            shared = {each: count_shared_results(merged, single, each) for each in QUERIES}
    worst = min(shared, key=shared.__getitem__)
    return [
        at_least("equal lists", sum(is_equal for is_equal, _ in lists), list_count),
        at_least("events in them", sum(count for _, count in lists), list_count),
        at_least(f"shared of the first 10, worst of {len(shared)} ({worst})", shared[worst], 9),
    ]


class StreamReader:
    """Reads the event stream in a thread, until the server ends."""

    def __init__(self, it: RunningKilocam) -> None:
        self.ids: list[str] = []
        self.silent: list[str] | None = None
        self.named_s = 0.0
        """When it began to name a region."""
        threading.Thread(target=self._read, args=[it], daemon=True).start()
        wait_until(lambda: self.silent == [], 60, "the stream")

    def _read(self, it: RunningKilocam) -> None:
        with (
            suppress(httpx.HTTPError),
            admin_of(it) as client,
            client.stream("GET", "/v1/events/stream") as answer,
        ):
            for line in answer.iter_lines():
                if line.startswith("data: "):
                    self.ids.append(json.loads(line.removeprefix("data: "))["id"])
                elif line.startswith(": silent_regions "):
                    if not self.silent:
                        self.named_s = time.monotonic()
                    self.silent = json.loads(line.split(" ", 2)[2])


@contextmanager
def signed_in_user(centre: RunningKilocam) -> Iterator[httpx.Client]:
    link = centre.post_json("/v1/users", {"name": "Ann", "role": "operator"})["link"]
    body = {"invitation": link.rpartition("/")[2], "password": "correct horse"}
    with httpx.Client(base_url=centre.url, timeout=90) as client:
        client.put("/v1/session/invitation", json=body).raise_for_status()
        yield client


def use_planted_word(user: httpx.Client, north: RunningKilocam) -> list[bytes]:
    """Do with a region's event what users do; returns its video and its picture."""
    rule = {"name": "Voices", "classes": ["speech"], "quiet_s": 0}
    user.put("/v1/notification-rules/voices", json=rule).raise_for_status()

    def is_notified() -> bool:
        store(north, [make_event("cam0", now_us(), "speech", f"{WORD} removals")])
        time.sleep(2)
        return bool(call(user, "/v1/notifications")["items"])

    wait_until(is_notified, 60, "a notification")
    at_us = now_us() - 10 * SECOND_US
    [id_] = store(north, [make_event("cam0", at_us, "speech", f"{WORD} removals")])
    span = {"from": format_time(at_us - 4 * SECOND_US), "to": format_time(at_us + 4 * SECOND_US)}
    event = call(user, f"/v1/events/{id_}")
    case = call(user, "/v1/cases", {"name": "Van", "cameras": ["north-cam0"], "event": id_, **span})
    for answer in (
        event,
        case,
        call(user, "/v1/events", text=WORD),
        call(user, "/v1/search", {"query": WORD}),
        call(user, "/v1/ask", {"question": f"Did anybody say {WORD}?"}),
    ):
        assert all(each in json.dumps(answer) for each in (WORD, id_)), answer
    for path in (
        "/v1/incidents",
        f"/v1/digest?day={time.strftime('%F')}",
        f"/v1/cases/{case['id']}/export",
        event["clip_url"],
    ):
        user.get(path).raise_for_status()
    playlist = user.get("/v1/cameras/north-cam0/hls/index.m3u8", params=span).raise_for_status()
    segment = next(line for line in playlist.text.splitlines() if line and line[0] != "#")
    urls = urljoin(str(playlist.url), segment), event["snapshot_url"]
    return [user.get(each).raise_for_status().content for each in urls]


def samples_of(media: bytes) -> list[bytes]:
    """Parts so short that most lie within one RTP packet; without headers and padding."""
    parts = (media[at : at + 32] for at in range(len(media) // 3, len(media), len(media) // 15))
    return [each for each in parts if len(set(each)) > 24]


def find_traces(it: RunningKilocam, samples: Sequence[bytes]) -> tuple[list[Path], list[Path]]:
    """Files with the word, and with footage: of a dump, the folder, and all that are open."""
    installation = Installation(DataDir(it.data), load_settings(it.config))
    dump = it.folder / "dump"
    asyncio.run(export_dump(installation.database_url, installation.database_secrets, dump))
    files = list(it.folder.rglob("*"))
    for pid in process_family(it.supervisor_pid):
        with suppress(OSError):
            files += Path(f"/proc/{pid}/fd").iterdir()
    with_word, with_footage, read = [], [], set()
    for file in files:
        with suppress(FileNotFoundError):
            if not file.is_file() or file.resolve() in read:
                continue
            read.add(file.resolve())
            content = file.read_bytes()
            content = gzip.decompress(content) if file.suffix == ".gz" else content
            if WORD.encode() in content.lower():
                with_word.append(file)
            if any(each in content or each.hex().encode() in content for each in samples):
                with_footage.append(file)
    return with_word, with_footage


def check_residency(centre: RunningKilocam, north: RunningKilocam) -> list[Check]:
    with signed_in_user(centre) as user:
        samples = [each for media in use_planted_word(user, north) for each in samples_of(media)]
    centre.get("/v1/audit")  # writes the entries that wait
    word_there, footage_there = find_traces(north, samples)
    word_here, footage_here = find_traces(centre, samples)
    for file in word_here + footage_here:
        print(f"at the central server: {file}")
    return [
        at_least(
            "region: dumped tables with the word", sum(e.suffix == ".gz" for e in word_there), 1
        ),
        at_least(
            "region: other files with the word", sum(e.suffix != ".gz" for e in word_there), 1
        ),
        at_least("region: files with the footage", len(footage_there), 1),
        at_most("centre: tables and files with the word", len(word_here), 0),
        at_most("centre: tables and files with the footage", len(footage_here), 0),
    ]


def time_naming(client: httpx.Client, path: str, body: object) -> Check:
    begun_s = time.monotonic()
    answer = call(client, path, body)
    is_honest = answer["silent_regions"] == ["north"] and "nobody" not in str(answer).lower()
    seconds = round(time.monotonic() - begun_s, 2)
    return within(f"frozen: named by {path} (s)", seconds if is_honest else 0, _NAMED_S)


def check_freezing(centre: RunningKilocam, sites: Sites, stream: StreamReader) -> list[Check]:
    north, south = sites["north"], sites["south"]
    requests = {
        "/v1/events": None,
        "/v1/search": {"query": "red car"},
        "/v1/ask": {"question": "Was anybody at north-cam1 in the last 10 minutes?"},
        "/v1/incidents": None,
        "/v1/charts/hours": None,
        "/v1/events/poll": None,
    }

    def happen(it: RunningKilocam) -> set[str]:
        return store(it, [make_event("cam0", now_us()) for _ in range(250)])

    wanted = happen(north.kilocam)  # more than one batch: the freeze comes while they are sent
    with north.frozen(), admin_of(centre) as client:
        frozen_s = time.monotonic()
        checks = [time_naming(client, path, body) for path, body in requests.items()]
        named_s = round(stream.named_s - frozen_s, 2) if stream.silent == ["north"] else 0
        held_up = len(wanted.difference(stream.ids))
        others = happen(south.kilocam) | happen(centre)
        wait_until(lambda: others.issubset(stream.ids), 60, "the events of the others")
    wanted |= others | happen(north.kilocam)
    with suppress(TimeoutError):
        wait_until(lambda: wanted.issubset(stream.ids) and not stream.silent, 60, "all events")
    received = [each for each in stream.ids if each in wanted]
    return [
        *checks,
        within("frozen: named by the stream (s)", named_s, _NAMED_S),
        Check("frozen: events held up", held_up),
        at_most(f"afterwards: missed of {len(wanted)} events", len(wanted - set(received)), 0),
        at_most("afterwards: doubled events", len(received) - len(set(received)), 0),
        at_most("afterwards: regions still named", len(stream.silent or ()), 0),
    ]


def main() -> int:
    options = parse_options(__doc__, lists=(200, "random lists to compare"))
    edge = {"allow": "operate", "events": "stay"}
    # Another picture than that of the central server's own camera.
    cameras = CameraGroup(count=2, source=PatternSpec(width=480, height=270, seconds=10))
    with centre_with_sites({"groups": [cameras]}, north=edge, south=edge) as (centre, sites):
        status = print_checks(check_merging(centre, sites, options.lists))
        stream = StreamReader(centre)
        status |= print_checks(check_freezing(centre, sites, stream))
        return status | print_checks(check_residency(centre, sites["north"].kilocam))


if __name__ == "__main__":
    sys.exit(main())

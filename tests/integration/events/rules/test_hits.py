"""Rule hits are stored with events, rebuilt with them, and evaluated for the past."""

import random
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

import pytest
from testlib.postgres import Installation, PostgresServer
from testlib.sample_windows import (
    GATE,
    NOW_US,
    T0,
    VERSION,
    S,
    make_contribution,
    make_result,
    window_at,
)
from tests.integration.events.conftest import EventsFixture

from kilocam.analysis import Contribution, TimedBox, WindowResult
from kilocam.core import CameraKey
from kilocam.core.database import SchemaLocation, Transaction
from kilocam.core.database.credentials import MIGRATE
from kilocam.core.database.migration_runner import migrate
from kilocam.core.types.camera_rules import Rule, parse_rule
from kilocam.events import (
    EnrichmentStore,
    EventFilter,
    EventsNotFound,
    InvalidEventRequest,
    RuleHit,
    RuleHitStore,
    WindowWriter,
    drop_partitions,
)
from kilocam.events.partitions import day_of
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS

pytestmark = pytest.mark.asyncio
HALL = {"kind": "zone", "polygon": [[0.25, 0.5], [0.75, 0.5], [0.75, 1], [0.25, 1]]}
LINE = {"kind": "line", "line": [[0.5, 1], [0.5, 0]]}
CROWD = {"kind": "crowd", "zone": "hall", "count": 2}
LEFT = {"kind": "left_object", "zone": "hall", "seconds": 20}
STAY = {"kind": "loitering", "zone": "hall", "seconds": 5}
WALKS = {0: 0.1, 1: 0.3, 2: 0.4, 3: 0.6, 4: 0.7, 5: 0.9}


class RuleList:
    """A changeable list of rules."""

    def __init__(self) -> None:
        self.rules: list[Rule] = []

    def set(self, **definitions: Mapping[str, Any]) -> None:
        version = 1 + max((rule.version for rule in self.rules), default=0)
        self.rules = [parse_rule(name, each, version) for name, each in definitions.items()]

    async def of(self, _: Transaction, tenant: str, camera: str) -> Sequence[Rule]:
        return self.rules if camera == GATE.camera else []


@pytest.fixture
def written() -> RuleList:
    return RuleList()


@pytest.fixture
def windows(env: EventsFixture, written: RuleList) -> WindowWriter:
    return WindowWriter(env.database, VERSION, rules_of=written.of)


@pytest.fixture
def hits(env: EventsFixture, written: RuleList) -> RuleHitStore:
    return RuleHitStore(env.database, written.of)


def at(
    number: int, x: float, *, ordinal: int = 0, label: str = "person", key: CameraKey = GATE
) -> Contribution:
    """A person from window 0 who stands at x in a window's first half, near the bottom."""
    there = make_contribution(0, number, ordinal=ordinal, label=label, key=key)
    boxes = (TimedBox(at_us=window_at(number).start_us, box=(x - 0.05, 0.4, 0.1, 0.4), score=0.8),)
    return replace(there, boxes=boxes)


def walk(key: CameraKey = GATE) -> list[WindowResult]:
    return [make_result(n, at(n, x, key=key), key=key) for n, x in WALKS.items()]


async def kept(hits: RuleHitStore, camera: str = "gate") -> list[tuple[object, ...]]:
    page = await hits.hits("default", camera)
    return [(h.rule, (h.at_us - T0) / S, h.direction, h.value) for h in page.items]


async def test_rules_are_applied_when_windows_are_written(
    env: EventsFixture, windows: WindowWriter, written: RuleList, hits: RuleHitStore
) -> None:
    written.set(hall=HALL, door=LINE, long=STAY)
    for result in walk():
        await windows.write(result)
    assert await kept(hits) == [
        ("long", 7.0, None, 6.0),
        ("door", 5.0, "left_to_right", None),
        ("hall", 2.0, None, 6.0),
    ]
    (event,) = (await env.queries.events("default", EventFilter())).items
    assert event.zones == ("hall",)
    page = await hits.hits("default", "gate", rule="door")
    assert [(h.event, h.label, h.version, h.kind) for h in page.items] == [
        (event.id, "person", 1, "line")
    ]


async def test_event_keeps_its_zones_after_rules_are_deleted(
    env: EventsFixture, windows: WindowWriter, written: RuleList
) -> None:
    written.set(hall=HALL)
    for result in walk():
        await windows.write(result)
    written.set()
    await windows.write(make_result(9, at(9, 0.9)))
    (event,) = (await env.queries.events("default", EventFilter())).items
    assert event.end_us == window_at(9).start_us
    assert event.zones == ("hall",)


async def test_hits_do_not_depend_on_order_or_number_of_writes(
    windows: WindowWriter, written: RuleList, hits: RuleHitStore
) -> None:
    written.set(hall=HALL, door=LINE, long=STAY, many=CROWD, bag=LEFT)
    second = [
        make_result(
            n,
            at(n, x),
            at(n, 0.7, ordinal=1, label="suitcase"),
            *([at(n, 0.45, ordinal=2)] if n > 1 else []),
        )
        for n, x in WALKS.items()
    ]
    results = [*second, make_result(20, at(20, 0.7, ordinal=1, label="suitcase"))]
    for result in results:
        await windows.write(result)
    expected = await kept(hits)
    assert {rule for rule, *_ in expected} == {"hall", "door", "long", "many", "bag"}
    shuffled = random.Random(3)
    for _ in range(3):
        again = [*results, *shuffled.sample(results, 3)]
        shuffled.shuffle(again)
        for result in again:
            await windows.write(make_result(round((result.window.start_us - T0) / (2 * S))))
            await windows.write(result)
        assert await kept(hits) == expected


async def test_hits_of_withdrawn_events_are_deleted(
    env: EventsFixture, windows: WindowWriter, written: RuleList, hits: RuleHitStore
) -> None:
    written.set(hall=HALL, door=LINE, many=CROWD)
    for result in walk():
        await windows.write(result)
    await windows.write(make_result(3, at(3, 0.6), at(3, 0.6, ordinal=1)))
    assert [rule for rule, *_ in await kept(hits)] == ["many", "hall", "door", "hall"]
    for number in WALKS:
        await windows.write(make_result(number))
    assert await kept(hits) == []


async def test_changed_rule_applies_to_the_past_only_on_request(
    env: EventsFixture, windows: WindowWriter, written: RuleList, hits: RuleHitStore
) -> None:
    for result in walk():
        await windows.write(result)
    written.set(hall=HALL, door=LINE, many=CROWD)
    assert await kept(hits) == []
    done = await hits.evaluate("default", "gate", "door", from_us=T0, to_us=T0 + 60 * S)
    assert (done.events, done.hits) == (1, 1)
    assert await kept(hits) == [("door", 5.0, "left_to_right", None)]
    again = await hits.evaluate("default", "gate", "door", from_us=T0, to_us=T0 + 60 * S)
    assert again == done
    await hits.evaluate("default", "gate", "hall", from_us=T0, to_us=T0 + 60 * S)
    (event,) = (await env.queries.events("default", EventFilter())).items
    assert event.zones == ("hall",)
    elsewhere = {"kind": "line", "line": [[0.65, 0], [0.65, 1]]}
    written.set(hall=HALL, door=elsewhere, many=CROWD)
    await hits.evaluate("default", "gate", "door", from_us=T0, to_us=T0 + 60 * S)
    assert await kept(hits) == [("door", 7.0, "right_to_left", None), ("hall", 2.0, None, 6.0)]


async def test_evaluation_finds_the_same_hits_as_writing(
    windows: WindowWriter, written: RuleList, hits: RuleHitStore
) -> None:
    rules: dict[str, Mapping[str, Any]] = {
        "hall": HALL,
        "door": LINE,
        "long": STAY,
        "many": CROWD,
        "bag": LEFT,
    }
    results = [
        make_result(n, at(n, x), at(n, 0.6, ordinal=1, label="suitcase")) for n, x in WALKS.items()
    ]
    results.append(make_result(15, at(15, 0.6, ordinal=1, label="suitcase")))
    written.set(**rules)
    for result in results:
        await windows.write(result)
    expected = await kept(hits)
    for name in rules:
        await hits.evaluate("default", "gate", name, from_us=T0 - 60 * S, to_us=T0 + 600 * S)
    assert await kept(hits) == expected
    assert {rule for rule, *_ in expected} == set(rules)


async def test_evaluation_deletes_hits_of_the_former_rule_kind(
    windows: WindowWriter, written: RuleList, hits: RuleHitStore
) -> None:
    written.set(door=LINE)
    for result in walk():
        await windows.write(result)
    written.set(door=CROWD, hall=HALL)
    await hits.evaluate("default", "gate", "door", from_us=T0, to_us=T0 + 60 * S)
    assert await kept(hits) == []


async def test_evaluation_refuses_long_ranges_and_unknown_rules(
    written: RuleList, hits: RuleHitStore
) -> None:
    with pytest.raises(EventsNotFound, match="no rule 'door'"):
        await hits.evaluate("default", "gate", "door", from_us=T0, to_us=T0 + S)
    with pytest.raises(InvalidEventRequest, match="24 hours"):
        await hits.evaluate("default", "gate", "door", from_us=T0, to_us=T0 + 86_401 * S)


async def test_events_are_listed_by_zone(
    env: EventsFixture, windows: WindowWriter, written: RuleList
) -> None:
    written.set(hall=HALL, yard={**HALL, "polygon": [[0, 0.5], [0.2, 0.5], [0.2, 1], [0, 1]]})
    await windows.write(make_result(0, at(0, 0.1), at(0, 0.5, ordinal=1), at(0, 0.9, ordinal=2)))

    async def zones(*names: str) -> list[tuple[str, ...]]:
        page = await env.queries.events("default", EventFilter(zones=names))
        return sorted(event.zones for event in page.items)

    assert await zones() == [(), ("hall",), ("yard",)]
    assert await zones("hall") == [("hall",)]
    assert await zones("hall", "yard") == [("hall",), ("yard",)]
    assert await zones("nowhere") == []


async def test_counts_are_by_direction_and_class(
    windows: WindowWriter, written: RuleList, hits: RuleHitStore
) -> None:
    written.set(door=LINE)
    for n, x in enumerate((0.1, 0.9, 0.1)):
        car = at(n, 1 - x, ordinal=1, label="car")
        await windows.write(make_result(n, at(n, x), car))
    counts = await hits.counts("default", "gate", from_us=T0, to_us=T0 + 4 * S)
    assert [(c.direction, c.label, c.hits) for c in counts] == [
        ("left_to_right", "car", 1),
        ("left_to_right", "person", 1),
        ("right_to_left", "car", 1),
        ("right_to_left", "person", 1),
    ]
    early = await hits.counts("default", "gate", from_us=T0, to_us=T0 + 2 * S)
    assert sum(c.hits for c in early) == 2
    assert await hits.counts("other", "gate", from_us=T0, to_us=T0 + 9 * S) == ()


async def test_pages_contain_all_hits(
    windows: WindowWriter, written: RuleList, hits: RuleHitStore
) -> None:
    written.set(door=LINE, hall=HALL)
    for n in range(8):
        await windows.write(make_result(n, at(n, 0.3 + 0.4 * (n % 2)), at(n, 0.7, ordinal=1)))
    whole = (await hits.hits("default", "gate")).items
    paged: list[RuleHit] = []
    cursor = None
    while True:
        page = await hits.hits("default", "gate", cursor=cursor, limit=2)
        paged += page.items
        cursor = page.next_cursor
        if cursor is None:
            break
    assert tuple(paged) == whole
    assert len(whole) > 5
    with pytest.raises(InvalidEventRequest, match="cursor 'x'"):
        await hits.hits("default", "gate", cursor="x")


async def test_hits_are_dropped_with_their_partition(
    env: EventsFixture, windows: WindowWriter, written: RuleList, hits: RuleHitStore
) -> None:
    written.set(door=LINE)
    for result in walk():
        await windows.write(result)
    assert await kept(hits)
    await drop_partitions(env.control, NOW_US + 2 * 86_400 * S)
    assert await kept(hits) == []


async def test_old_partitions_accept_hits(postgres: PostgresServer, written: RuleList) -> None:
    installation = Installation(postgres, (FLEET_MIGRATIONS,))
    await installation.prepare()
    files = EVENTS_MIGRATIONS.migrations()
    before = next(n for n, each in enumerate(files) if each.name == "rules")
    url = installation.url(MIGRATE)
    await migrate(url, SchemaLocation(), files[:before])
    async with installation.database() as database, installation.control() as control:
        for day in {day_of(T0).date(), day_of(T0 + 60 * S).date()}:
            for table in ("window_state", "window_count", "contribution", "event"):
                await control.make_partition(SchemaLocation(), table, day.isoformat())
        await migrate(url, SchemaLocation(), files[before:])
        await control.check_isolation()
        for result in walk():
            await WindowWriter(database, VERSION).write(result)
        written.set(door=LINE)
        hits = RuleHitStore(database, written.of)
        await hits.evaluate("default", "gate", "door", from_us=T0, to_us=T0 + 60 * S)
        assert await kept(hits) == [("door", 5.0, "left_to_right", None)]


async def test_rules_ignore_text_and_audio_events(
    env: EventsFixture, written: RuleList, hits: RuleHitStore
) -> None:
    written.set(hall=HALL, many=CROWD)
    texts = [at(0, 0.4, label="text"), at(0, 0.6, ordinal=1, label="text")]
    await EnrichmentStore(env.database).save_ocr_text(window_at(0), texts)
    for rule in ("hall", "many"):
        await hits.evaluate("default", "gate", rule, from_us=T0 - 60 * S, to_us=T0 + 60 * S)
    assert await kept(hits) == []
    assert len((await env.queries.events("default", EventFilter())).items) == 2

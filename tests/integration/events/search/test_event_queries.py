"""Reading events by time, camera, class and words; pages; separation of tenants; changes."""

import asyncio
from collections.abc import AsyncGenerator

import pytest
from testlib.sample_windows import GATE, T0, S, make_contribution, make_result
from tests.integration.events.conftest import EventsFixture

from kilocam.core import CameraKey
from kilocam.core.database import OutboxMessage
from kilocam.events import (
    ChangeCursor,
    ChangeFeed,
    Event,
    EventFilter,
    EventsNotFound,
    InvalidEventRequest,
)

pytestmark = pytest.mark.asyncio
ALL = EventFilter()
DOOR = CameraKey("default", "front-door")
FOREIGN = CameraKey("other", "gate")


async def fill(env: EventsFixture) -> None:
    """Store a person and a truck at the gate, then a dog at the front door; and another tenant's
    person."""
    await env.windows.write(make_result(0, make_contribution(0, 0, score=0.9)))
    await env.windows.write(make_result(1, make_contribution(1, 1, label="truck", score=0.6)))
    await env.windows.write(
        make_result(2, make_contribution(2, 2, key=DOOR, label="dog"), key=DOOR)
    )
    await env.windows.write(make_result(3, make_contribution(3, 3, key=FOREIGN), key=FOREIGN))


@pytest.mark.parametrize(
    ("wanted", "labels"),
    [
        (ALL, ["dog", "truck", "person"]),
        (EventFilter(cameras=("gate",)), ["truck", "person"]),
        (EventFilter(labels=("vehicle", "dog")), ["dog", "truck"]),
        (EventFilter(from_us=T0 + 2 * S), ["dog", "truck"]),
        (EventFilter(to_us=T0 + 2 * S), ["person"]),
        (EventFilter(from_us=T0 + S, to_us=T0 + 4 * S), ["truck", "person"]),
        (EventFilter(text="trucks"), ["truck"]),
        (EventFilter(text="door"), ["dog"]),
        (EventFilter(cameras=("nowhere",)), []),
    ],
)
async def test_filters(env: EventsFixture, wanted: EventFilter, labels: list[str]) -> None:
    await fill(env)
    page = await env.queries.events("default", wanted)
    assert [event.label for event in page.items] == labels


@pytest.mark.parametrize(
    ("text", "labels"),
    [
        ("people", ["person"]),
        ("any vehicle at the gate in the last hour", ["truck"]),
        ("dog", ["dog"]),
        ("what was at the front door?", ["dog"]),
        ("dooor", ["dog"]),  # found by trigrams
        ("person at the front door", []),
        ("nothing of the kind", []),
        ("everything", []),
        ("", ["person", "dog", "truck"]),
    ],
)
async def test_search_by_words(env: EventsFixture, text: str, labels: list[str]) -> None:
    await fill(env)
    found = (await env.queries.search("default", text, ALL)).found
    assert sorted(each.event.label for each in found) == sorted(labels)
    scores = [each.score for each in found]
    assert scores == sorted(scores, reverse=True)
    assert all(0 < score <= 1 for score in scores)


async def test_word_match_with_low_score_does_not_displace_better_events(
    env: EventsFixture,
) -> None:
    for number in range(6):
        colour, score = ("red", 0.1) if number < 3 else ("blue", 0.95)
        car = make_contribution(number, number, label="car", colours=(colour,), score=score)
        await env.windows.write(make_result(number, car))
    answer = await env.queries.search("default", "red car at gate", EventFilter(), limit=3)
    assert [found.event.colours for found in answer.found] == [("blue",)] * 3


async def test_last_reported_colours_are_searched_by_name(env: EventsFixture) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0, label="car", colours=("grey",))))
    await env.windows.write(make_result(2, make_contribution(0, 2, label="car")))
    await env.windows.write(
        make_result(1, make_contribution(0, 1, label="car", colours=("red", "black")))
    )
    await env.windows.write(
        make_result(3, make_contribution(3, 3, label="car", colours=("white",), score=0.95))
    )
    await env.windows.write(make_result(4, make_contribution(4, 4, label="car", score=0.99)))
    events = (await env.queries.events("default", ALL)).items
    assert [event.colours for event in events] == [(), ("white",), ("red", "black")]
    for text, first in (("red car", 2), ("a white car at the gate", 1), ("black", 2)):
        answer = await env.queries.search("default", text, ALL)
        assert answer.found[0].event == events[first]
        assert answer.unmatched_words == ()
    reds = await env.queries.events("default", EventFilter(text="red"))
    assert reds.items == (events[2],)
    assert (await env.queries.search("default", "gray car", ALL)).unmatched_words == ("grey",)


@pytest.mark.parametrize(
    ("text", "unmatched"),
    [
        ("dog", ()),
        ("red dog at street-9", ("red", "street-9")),
        ("dooor", ("dooor",)),  # a similar word was found
        ("nothing of the kind", ("nothing", "kind")),
        ("is the very dog out there", ()),  # stop words of full-text search
        ("gren", ("gren",)),  # similar to a colour, which is not corrected
    ],
)
async def test_unmatched_words_are_reported(
    env: EventsFixture, text: str, unmatched: tuple[str, ...]
) -> None:
    await fill(env)
    await env.windows.write(
        make_result(4, make_contribution(4, 4, label="car", colours=("green",)))
    )
    answer = await env.queries.search("default", text, ALL)
    assert answer.unmatched_words == unmatched
    assert not any(found.event.label == "car" for found in answer.found)


async def test_pages_are_stable_while_events_arrive(env: EventsFixture) -> None:
    for number in range(10):
        await env.windows.write(
            make_result(
                number,
                make_contribution(number, number),
                make_contribution(number, number, ordinal=1),
            )
        )
    ids: list[str] = []
    cursor: str | None = None
    while True:
        page = await env.queries.events("default", ALL, cursor=cursor, limit=3)
        ids += [event.id for event in page.items]
        cursor = page.next_cursor
        await env.windows.write(
            make_result(20 + len(ids), make_contribution(20 + len(ids), 20 + len(ids)))
        )
        if cursor is None:
            break
    assert len(ids) == len(set(ids)) == 20


async def test_events_of_other_tenants_are_invisible(env: EventsFixture) -> None:
    await fill(env)
    [foreign] = (await env.queries.events("other", ALL)).items
    assert foreign.id not in [e.id for e in (await env.queries.events("default", ALL)).items]
    with pytest.raises(EventsNotFound, match="does not exist"):
        await env.queries.event("default", foreign.id)
    assert await env.queries.object_positions("default", foreign.id) == ()
    assert [c.camera for c in await env.queries.window_counts("other", since_us=T0)] == ["gate"]
    changed = await env.queries.changes("default", ChangeCursor.before(0))
    assert foreign.id not in [event.id for event in changed]
    with pytest.raises(EventsNotFound, match="'nobody'"):
        await env.queries.events("nobody", ALL)


async def test_invalid_cursors_limits_and_ids(env: EventsFixture) -> None:
    with pytest.raises(InvalidEventRequest, match="cursor 'x'"):
        await env.queries.events("default", ALL, cursor="x")
    with pytest.raises(InvalidEventRequest, match=r"limit 0.*500"):
        await env.queries.events("default", ALL, limit=0)
    with pytest.raises(EventsNotFound, match="event 'x'"):
        await env.queries.event("default", "x")
    with pytest.raises(InvalidEventRequest, match="'without'"):
        await env.queries.search("default", "cars without people", ALL)


async def test_each_change_is_reported_once(env: EventsFixture) -> None:
    start = await env.queries.latest_cursor("default")
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    async with env.database.for_tenant("default") as slow:
        # Changes wait for this older transaction, which is still open.
        await slow.execute("select pg_current_xact_id()")
        await env.windows.write(make_result(1, make_contribution(0, 1), make_contribution(1, 1)))
        assert await env.queries.changes("default", start) == ()
    changes = await env.queries.changes("default", start)
    assert sorted(event.start_us for event in changes) == [T0, T0 + 2 * S]
    assert await env.queries.changes("default", changes[-1].changed) == ()
    assert ChangeCursor.parse(str(changes[0].changed)) == changes[0].changed


@pytest.mark.usefixtures("quick_feed")
async def test_change_feed_serves_each_listener_from_its_cursor(env: EventsFixture) -> None:
    async with ChangeFeed(env.queries) as feed:
        start = await feed.latest_cursor("default")
        waiting = [asyncio.create_task(feed.next("default", start, 20)) for _ in range(3)]
        await env.windows.write(make_result(0, make_contribution(0, 0)))
        for told in await asyncio.gather(*waiting):
            assert [event.start_us for event in told] == [T0]
        await env.windows.write(make_result(1, make_contribution(1, 1), key=GATE))
        [second] = await feed.next("default", told[-1].changed, 20)
        assert second.start_us == T0 + 2 * S
        both = await feed.next("default", start, 20)
        assert [event.start_us for event in both] == [T0, T0 + 2 * S]
        assert await feed.next("default", second.changed, 0.05) == ()
        assert await feed.next("other", start, 0.05) == ()


async def test_change_during_subscription_is_delivered_at_once(
    env: EventsFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    looked_at, came = asyncio.Event(), asyncio.Event()
    queries = env.queries
    now_at, changes = queries.latest_cursor, queries.changes

    async def later(tenant: str) -> ChangeCursor:
        await came.wait()
        return await now_at(tenant)

    async def changed(tenant: str, after: ChangeCursor, *, limit: int) -> tuple[Event, ...]:
        found = await changes(tenant, after, limit=limit)
        looked_at.set()
        return found

    start = await now_at("default")
    monkeypatch.setattr(queries, "latest_cursor", later)
    monkeypatch.setattr(queries, "changes", changed)
    async with ChangeFeed(queries) as feed:
        listener = asyncio.create_task(feed.next("default", start, 3600))
        await looked_at.wait()
        await env.windows.write(make_result(0, make_contribution(0, 0)))
        came.set()
        [told] = await asyncio.wait_for(listener, 20)
        assert told.start_us == T0


async def test_change_feed_works_while_the_queue_is_frozen(env: EventsFixture) -> None:
    frozen, came = asyncio.Event(), asyncio.Event()

    async def publish(_: OutboxMessage) -> None:
        came.set()
        await frozen.wait()

    async def bell(_: str) -> AsyncGenerator[object]:
        yield None
        raise ConnectionError("the queue is frozen")

    async with ChangeFeed(env.queries, bell) as feed:
        start = await feed.latest_cursor("default")
        await env.windows.write(make_result(0, make_contribution(0, 0)))
        relaying = asyncio.create_task(env.control.outboxes()[0].drain(publish))
        await asyncio.wait_for(came.wait(), 10)
        [first] = await feed.next("default", start, 20)
        await env.windows.write(make_result(1, make_contribution(1, 1)))
        [second] = await feed.next("default", first.changed, 20)
        assert second.start_us == T0 + 2 * S
        frozen.set()
        await relaying


async def test_slow_listener_continues_from_the_database(env: EventsFixture) -> None:
    start = await env.queries.latest_cursor("default")
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    async with ChangeFeed(env.queries) as feed:
        place = await feed.latest_cursor("default")
        assert await feed.next("default", place, 0.05) == ()
        [first] = await feed.next("default", start, 20)
        assert first.start_us == T0

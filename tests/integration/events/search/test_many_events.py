"""Search among many events, and batches of windows."""

from dataclasses import replace
from uuid import UUID, uuid5

import pytest
from testlib.sample_windows import (
    GATE,
    NOW_US,
    T0,
    S,
    make_contribution,
    make_result,
    window_at,
)
from tests.integration.events.conftest import EventsFixture
from tests.integration.events.store.test_window_writer import outbox, state

from kilocam.analysis import WindowResult
from kilocam.core import CameraKey
from kilocam.events import EventChange, EventFilter, create_partitions
from kilocam.events.search import ranking
from kilocam.events.search.ranking import CANDIDATES

pytestmark = pytest.mark.asyncio
YARD = CameraKey("default", "yard")
DAY = 86_400 * S
ALL = EventFilter()


def walks() -> list[WindowResult]:
    """Two events in windows of two cameras, and a window without events."""
    return [
        make_result(
            0,
            make_contribution(0, 0),
            make_contribution(0, 0, ordinal=1, label="car", colours=("red",)),
        ),
        make_result(1, make_contribution(0, 1, score=0.9)),
        make_result(2),
        make_result(1, make_contribution(1, 1, key=YARD, label="dog"), key=YARD),
        make_result(3, make_contribution(0, 3, ordinal=1, label="truck")),
    ]


async def test_batch_of_windows_gives_the_same_events_as_single_writes(
    env: EventsFixture,
) -> None:
    assert await env.windows.write_many(walks()) == ([], [])
    together, told = await state(env), await outbox(env)
    counts = await env.queries.window_counts("default", since_us=T0)
    assert {body["kind"] for body in told} == {"opened"}
    assert len(told) == 3
    for change in map(EventChange.from_body, told):
        event = await env.queries.event("default", change.event_id)
        assert (change.label, change.score, change.box) == (event.label, event.score, event.box)
        assert (change.start_us, change.end_us, change.best_us) == (
            event.start_us,
            event.end_us,
            event.best_us,
        )
    for result in walks():
        await env.windows.write(result)
    assert await state(env) == together
    assert await env.queries.window_counts("default", since_us=T0) == counts
    assert await outbox(env) == told  # the second write changed nothing


async def test_batch_extends_an_existing_event(env: EventsFixture) -> None:
    first, *rest = walks()
    await env.windows.write(first)
    assert await env.windows.write_many(rest) == ([], [])
    together = await state(env)
    for result in walks():
        await env.windows.write(result)
    assert await state(env) == together


async def test_event_with_an_id_without_time_is_extended_and_withdrawn(
    env: EventsFixture,
) -> None:
    id_ = str(uuid5(UUID(int=0), "of an earlier release"))
    for number in (0, 1):
        await env.windows.write(
            make_result(number, replace(make_contribution(0, number), event_id=id_))
        )
    (event,) = (await env.queries.events("default", ALL)).items
    assert (event.id, len(await env.queries.object_positions("default", id_))) == (id_, 4)
    for number in (0, 1):
        await env.windows.write(make_result(number))
    assert (await env.queries.events("default", ALL)).items == ()


async def test_words_are_found_beyond_the_newest_candidates(env: EventsFixture) -> None:
    number = CANDIDATES + 10
    cars = [
        make_result(n, make_contribution(n, n, label="car", score=0.9)) for n in range(1, number)
    ]
    red = make_result(0, make_contribution(0, 0, label="car", score=0.9, colours=("red",)))
    await create_partitions(env.control, T0 + 2 * number * S)
    assert await env.windows.write_many([red, *cars]) == ([], [])
    answer = await env.queries.search("default", "red car", ALL)
    assert (len(answer.found), answer.unmatched_words) == (20, ())
    assert answer.found[0].event.colours == ("red",)
    assert answer.found[1].event.start_us == window_at(number - 1).start_us


async def test_candidates_are_the_newest_however_they_are_spread_over_days(
    env: EventsFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ranking, "CANDIDATES", 6)
    days_ago = (0, 1, 1, 2, 3, 5, 8, 9, 9)  # fewer than the last days promise
    numbers = [-days * DAY // (2 * S) - n for n, days in enumerate(days_ago)]
    for days in (4, 8):
        await create_partitions(env.control, T0 - days * DAY)
    await create_partitions(env.control, T0 - 9 * DAY)
    results = [make_result(n, make_contribution(n, n, colours=("red",))) for n in numbers]
    assert await env.windows.write_many(results) == ([], [])
    for wanted in (ALL, EventFilter(cameras=("gate",), from_us=T0 - 20 * DAY, to_us=NOW_US)):
        answer = await env.queries.search("default", "red", wanted)
        starts = [each.event.start_us for each in answer.found]
        assert starts == [window_at(n).start_us for n in numbers[:6]]


@pytest.mark.parametrize(
    ("text", "found"), [("person", 1), ("red person", 1), ("red", 1), ("blue", 0), ("car", 0)]
)
async def test_event_that_began_days_ago_is_found(
    env: EventsFixture, text: str, found: int
) -> None:
    days_ago = -3 * DAY // (2 * S)
    await create_partitions(env.control, NOW_US - 3 * DAY)
    await env.windows.write(
        make_result(days_ago, make_contribution(days_ago, days_ago, colours=("red",)))
    )
    await env.windows.write(make_result(1, make_contribution(days_ago, 1, colours=("red",))))
    now = EventFilter(from_us=T0, to_us=NOW_US)
    answer = await env.queries.search("default", text, now)
    assert len(answer.found) == found
    over = replace(now, from_us=T0 + 60 * S)
    assert (await env.queries.search("default", "person", over)).found == ()
    listed = [(await env.queries.events("default", each)).items for each in (now, over)]
    assert [len(events) for events in listed] == [1, 0]


async def test_events_with_a_word_come_before_events_that_only_pass_filters(
    env: EventsFixture,
) -> None:
    scores = {0: 0.9, 1: 0.5, 2: 0.95}
    for number, score in scores.items():
        colours = ("red",) if number == 1 else ()
        await env.windows.write(
            make_result(
                number, make_contribution(number, number, label="car", score=score, colours=colours)
            )
        )
    answer = await env.queries.search("default", "red car", ALL, limit=2)
    best = [(each.event.score, each.score) for each in answer.found]
    assert best == [(0.5, 0.75), (0.95, 0.4875)]
    assert GATE.camera == answer.found[0].event.camera

"""Search results in order of time, and cyclists."""

from contextlib import AsyncExitStack
from dataclasses import replace

import pytest
from testlib.sample_windows import T0, make_contribution, make_result
from tests.fakes.saved_sentences import save_sentence
from tests.integration.events.conftest import EventsFixture

from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.analysis import Contribution, TimedBox
from kilocam.core.database import Transaction
from kilocam.events import Event, EventFilter

pytestmark = pytest.mark.asyncio
ALL = EventFilter()


async def in_order(env: EventsFixture, text: str, limit: int) -> list[list[Event]]:
    """Return all pages of a search."""
    answer = await env.queries.search("default", text, ALL, limit=1)
    pages, cursor = [], None
    while True:
        page = await env.queries.matches_in_time_order(
            "default", answer, cursor=cursor, limit=limit
        )
        pages.append(list(page.items))
        if (cursor := page.next_cursor) is None:
            return pages


async def test_matches_of_a_time_are_in_order(env: EventsFixture) -> None:
    for number in range(7):
        colour, score = ("red", 0.5) if number % 3 else ("blue", 0.9)
        car = make_contribution(number, number, label="car", colours=(colour,), score=score)
        await env.windows.write(
            make_result(number, car, make_contribution(number, number, ordinal=1))
        )
    pages = await in_order(env, "cars in the last hour", 3)
    assert [len(page) for page in pages] == [3, 3, 1]
    starts = [event.start_us for page in pages for event in page]
    assert starts == sorted(starts)
    assert starts[0] == T0
    [red] = await in_order(env, "red cars in the last hour", 9)
    assert [event.colours for event in red] == [("red",)] * 4
    [newest] = await in_order(env, "red cars", 9)  # without a time, newest first
    assert [event.id for event in newest] == [event.id for event in red[::-1]]


async def test_events_that_began_before_the_time_come_last(
    env: EventsFixture,
) -> None:
    for number in range(100):  # up to 200 s after T0
        if number % 20 == 0 or number == 99:
            await env.windows.write(make_result(number, make_contribution(0, number, label="car")))
    await env.windows.write(make_result(98, make_contribution(98, 98, label="car", ordinal=1)))
    wanted = EventFilter(from_us=T0 + 150_000_000, to_us=T0 + 400_000_000)
    answer = await env.queries.search("default", "car", wanted)
    found = [await env.queries.matches_in_time_order("default", answer, limit=1)]
    cursor = found[0].next_cursor
    found.append(await env.queries.matches_in_time_order("default", answer, cursor=cursor, limit=1))
    assert [page.items[0].start_us > T0 for page in found] == [True, False]
    assert found[1].next_cursor is None


def cycle(number: int, ordinal: int, *, moves: bool) -> Contribution:
    places = (0.3, 0.5) if moves else (0.3, 0.301)
    made = make_contribution(number, number, label="bicycle", ordinal=ordinal)
    boxes = tuple(
        TimedBox(at_us=each.at_us, box=(x, 0.5, 0.1, 0.1), score=0.8)
        for each, x in zip(made.boxes, places, strict=True)
    )
    return replace(made, boxes=boxes)


async def test_cyclists_exclude_parked_bicycles(env: EventsFixture) -> None:
    """A person passes a parked bicycle, a person rides one, and one rolls without a person."""
    searches = SavedSearchStore(env.database, env.queries)
    await save_sentence(searches, "default", "riders", "cyclist")
    await env.windows.write(
        make_result(0, cycle(0, 0, moves=False), make_contribution(0, 0, ordinal=1))
    )
    await env.windows.write(
        make_result(1, cycle(1, 0, moves=True), make_contribution(1, 1, ordinal=1))
    )
    await env.windows.write(make_result(2, cycle(2, 0, moves=True)))
    ridden = T0 + 2_000_000
    for text in ("cyclists", "cyclists in the last hour"):
        answer = await env.queries.search("default", text, ALL)
        assert [each.event.start_us for each in answer.found] == [ridden]
    listed = await env.queries.events("default", EventFilter(labels=("cyclist",)))
    assert [event.start_us for event in listed.items] == [ridden]
    assert len((await env.queries.search("default", "bicycle", ALL)).found) == 3
    alerts, _ = await searches.alerts("default")
    assert [each.event.start_us for each in alerts] == [ridden]


async def test_cyclist_written_during_a_search_gives_an_alert(
    env: EventsFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    searches, writing = SavedSearchStore(env.database, env.queries), AsyncExitStack()
    await env.windows.write(
        make_result(1, cycle(1, 0, moves=True), make_contribution(1, 1, ordinal=1))
    )
    await save_sentence(searches, "default", "riders", "cyclist")
    transaction = await writing.enter_async_context(env.control.all_tenants())
    await transaction.execute("update event set changed = default where class = 'bicycle'")

    async def commit_meanwhile(_looking: Transaction) -> None:
        await writing.aclose()

    # It is called after the search has found its place, and before it reads the events.
    monkeypatch.setattr("kilocam.alerts.saved_searches.use_custom_plans", commit_meanwhile)
    await searches.alerts("default")
    alerts, _ = await searches.alerts("default")
    assert [each.event.start_us for each in alerts] == [T0 + 2_000_000]

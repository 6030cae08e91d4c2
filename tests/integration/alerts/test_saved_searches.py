"""Saved searches and their alerts."""

import asyncio
from dataclasses import replace

import pytest
from testlib.sample_windows import GATE, NOW_US, T0, make_contribution, make_result
from tests.fakes.saved_sentences import save_sentence
from tests.integration.events.conftest import EventsFixture

from kilocam.alerts import saved_searches as searches_room
from kilocam.alerts.outputs.sources import AlertSource
from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.core import CameraKey
from kilocam.core.database.named_queries import load_queries
from kilocam.events import (
    EventsNotFound,
    InvalidEventRequest,
    ReportedEventStore,
    create_partitions,
)
from kilocam.events.kinds.reported_events import EventSource, ReportedEvent

pytestmark = pytest.mark.asyncio
FOREIGN = CameraKey("other", "gate")
DAY_US = 86_400_000_000


def searches_of(env: EventsFixture) -> SavedSearchStore:
    """Return a store as in a process that has just started."""
    return SavedSearchStore(env.database, env.queries)


async def told(searches: SavedSearchStore, after: int | None = None) -> list[tuple[str, str]]:
    found, _ = await searches.alerts("default", after)
    return [(each.search, each.event.label) for each in found]


async def test_each_match_gives_one_alert_across_restarts(env: EventsFixture) -> None:
    await env.windows.write(
        make_result(0, make_contribution(0, 0, label="car", colours=("red",)))
    )  # before
    searches = searches_of(env)
    await save_sentence(searches, "default", "red cars", "red car at the gate")
    await save_sentence(searches, "default", "plates", 'plate "abc 123"')
    await env.windows.write(make_result(1, make_contribution(1, 1, label="car", colours=("red",))))
    await env.windows.write(
        make_result(2, make_contribution(1, 2, label="car", colours=("red",)))
    )  # goes on
    blue = make_contribution(3, 3, label="car", colours=("blue",))
    plate = replace(make_contribution(3, 3, label="text", ordinal=1), text="ABC-123")
    await env.windows.write(make_result(3, blue, plate))
    await env.windows.write(
        make_result(3, make_contribution(3, 3, key=FOREIGN, label="car"), key=FOREIGN)
    )

    first = await asyncio.gather(*(told(searches_of(env)) for _ in range(4)))
    assert first == [[("red cars", "car"), ("plates", "text")]] * 4
    _, after = await searches.alerts("default")
    await env.windows.write(make_result(4, make_contribution(1, 4, label="car", colours=("red",))))
    await env.windows.write(make_result(5, make_contribution(5, 5, label="car", colours=("red",))))
    assert await told(searches_of(env), after) == [("red cars", "car")]
    assert (await searches.alerts("other"))[0] == ()

    await searches.delete("default", "red cars")
    assert await told(searches) == [("plates", "text")]
    with pytest.raises(EventsNotFound, match="'red cars'"):
        await searches.delete("default", "red cars")


async def test_saved_search_with_or_matches_either_word(env: EventsFixture) -> None:
    searches = searches_of(env)
    await save_sentence(searches, "default", "either", "red or blue car")
    colours = ("red", "green", "blue")
    cars = [
        make_contribution(n, n, label="car", colours=(colour,)) for n, colour in enumerate(colours)
    ]
    for n, car in enumerate(cars):
        await env.windows.write(make_result(n, car))
    found, _ = await searches.alerts("default")
    assert [each.event.colours for each in found] == [("red",), ("blue",)]


async def test_alerts_of_several_days_are_found_later(
    env: EventsFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(searches_room, "_BATCH", 2)
    searches = searches_of(env)
    await save_sentence(searches, "default", "people", "person")
    await create_partitions(env.control, NOW_US - 2 * DAY_US)
    async with env.database.for_tenant("default") as transaction:
        await transaction.execute("update alert_place set looked = now() - interval '2 days'")
    yesterday = -26 * 1800  # windows of 2 s
    for number in (0, 1, yesterday, 2, yesterday + 1, 3):
        await env.windows.write(make_result(number, make_contribution(number, number)))
    found = await told(searches)
    assert found == [("people", "person")] * 6


async def test_output_sends_alerts_with_their_numbers(env: EventsFixture) -> None:
    searches = searches_of(env)
    await save_sentence(searches, "default", "people", "person")
    source = AlertSource(searches, "default")
    begun = await source.now_at()
    await env.windows.write(
        make_result(1, make_contribution(1, 1), make_contribution(1, 1, label="dog", ordinal=1))
    )
    batch = await source.read(begun, 10)
    assert [(each.body["search"], each.body["class"]) for each in batch.items] == [
        ("people", "person")
    ]
    assert batch.items[0].cursor == batch.after == str(batch.items[0].body["alert"])
    assert (await source.read(begun, 10)).items == batch.items  # it was not acknowledged
    assert (await source.read(batch.after, 10)).items == ()


@pytest.mark.parametrize(
    ("query", "why"),
    [
        ("car yesterday", "time"),
        ("the", "waits for"),
        ("person", "'people' already"),
    ],
)
async def test_searches_that_cannot_be_saved_are_refused(
    env: EventsFixture, query: str, why: str
) -> None:
    searches = searches_of(env)
    await save_sentence(searches, "default", "people", "person")
    with pytest.raises(InvalidEventRequest, match=why):
        await save_sentence(searches, "default", "people", query)
    assert [each.query for each in await searches.list_searches("default")] == ["person"]


async def test_unmatched_word_does_not_match_every_event(
    env: EventsFixture,
) -> None:
    """This holds for every script, and for searches that an earlier release saved without the
    word."""
    searches = searches_of(env)
    for name in ("犬 at gate", "Übung at gate", "🐕 at gate", "собака"):
        await save_sentence(searches, "default", name, name)
    async with env.database.for_tenant("default") as transaction:
        sql = load_queries("kilocam.alerts", "saved_searches.sql")["mend_words"]
        await transaction.execute(sql, "default", "犬 at gate", "")
    await env.windows.write(make_result(1, make_contribution(1, 1)))
    assert await told(searches_of(env)) == []
    sign = replace(make_contribution(2, 2, label="text"), text="Übung")
    await env.windows.write(make_result(2, sign))
    assert await told(searches) == [("Übung at gate", "text")]


async def test_label_of_a_camera_alerts_its_group_and_no_single_class(env: EventsFixture) -> None:
    searches = searches_of(env)
    for word in ("animal", "dog", "vehicle", "car"):
        await save_sentence(searches, "default", word, word)
    await ReportedEventStore(env.database).save(
        [
            ReportedEvent(key=GATE, source=EventSource.CAMERA, label=label, start_us=T0, end_us=T0)
            for label in ("animal", "vehicle")
        ]
    )
    assert sorted(await told(searches)) == [("animal", "animal"), ("vehicle", "vehicle")]

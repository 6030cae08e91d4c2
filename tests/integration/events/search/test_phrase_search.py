"""Search for phrases, and facets."""

from dataclasses import replace

import pytest
from testlib.sample_windows import T0, S, make_contribution, make_result
from tests.integration.events.conftest import EventsFixture

from kilocam.core import CameraKey, format_time
from kilocam.core.units import find_timezone
from kilocam.events import EventFilter, EventQueries, Facets
from kilocam.events.search import facets, phrase_search

pytestmark = pytest.mark.asyncio
ALL = EventFilter()
YARD = CameraKey("default", "yard")
TEXTS = (
    "ABC-123", "abc 123", "x ABC123", "ABC 1234", "AB C123", "stop here", "Stop. Here!",
    "do not stop the car here", "B-AB 123", "to be or not to be", "12-34", "Zoë's car",
)  # fmt: skip
ASKED = {
    '"ABC 123"': {"ABC-123", "abc 123", "x ABC123", "AB C123"},
    '"abc123" at the gate last hour': {"ABC-123", "abc 123", "x ABC123", "AB C123"},
    'plate "ab-123"': {"B-AB 123"},
    '"123"': {"ABC-123", "abc 123", "B-AB 123"},
    '"stop here"': {"stop here", "Stop. Here!"},
    '"stop" "car"': {"do not stop the car here"},
    '"to be"': {"to be or not to be"},  # only stop words
    '"12 34"': {"12-34"},
    '"zoë"': {"Zoë's car"},
    '"cars"': set(),
    '"gate"': set(),  # a camera's name is no OCR text
    'someone said "stop here"': set(),
}


async def test_phrases_match_consecutive_words(env: EventsFixture) -> None:
    for number, text in enumerate(TEXTS):
        event = replace(make_contribution(number, number, label="text"), text=text)
        await env.windows.write(make_result(number, event))
    found = {
        question: {
            each.event.text for each in (await env.queries.search("default", question, ALL)).found
        }
        for question in ASKED
    }
    assert found == ASKED


async def test_phrase_of_stop_words_is_found_behind_many_texts(
    env: EventsFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(phrase_search, "CANDIDATES", 2)
    monkeypatch.setattr(facets, "_MAX_EVENTS", 2)
    for number, text in enumerate(("to be or not", "be to", "exit", "gate 7")):
        event = replace(make_contribution(number, number, label="text"), text=text)
        await env.windows.write(make_result(number, event))
    answer = await env.queries.search("default", '"to be"', ALL)
    assert [each.event.text for each in answer.found] == ["to be or not"]
    counted = await env.queries.facets("default", answer)
    assert (counted.events, counted.whole) == (1, True)


async def test_facets_count_by_class_camera_colour_and_hour(env: EventsFixture) -> None:
    for number, (label, colours) in enumerate(
        [("car", ("red",)), ("car", ("red", "white")), ("car", ("blue",)), ("person", ("red",))]
    ):
        await env.windows.write(
            make_result(number, make_contribution(number, number, label=label, colours=colours))
        )
    await env.windows.write(
        make_result(9, make_contribution(9, 9, key=YARD, label="bus"), key=YARD)
    )
    queries = EventQueries(env.database, zone=find_timezone("Asia/Tokyo"))

    async def counted(question: str) -> Facets:
        answer = await queries.search("default", question, ALL, limit=1)
        return await queries.facets("default", answer)

    vehicles = await counted("vehicles")
    assert (vehicles.events, vehicles.whole) == (4, True)
    assert vehicles.classes == (("car", 3), ("bus", 1))
    assert vehicles.cameras == (("gate", 3), ("yard", 1))
    assert vehicles.colours == (("red", 2), ("blue", 1), ("white", 1))
    hours = {format_time(T0 + n * 2 * S + 9 * 3600 * S)[11:13] for n in (0, 1, 2, 9)}
    assert {hour for hour, _ in vehicles.hours} == hours
    assert (await counted("red car")).events == 2  # only events that match as well as the best one
    assert (await counted("red")).classes == (("car", 2), ("person", 1))
    assert await counted("zebra") == await counted('"zebra"') == Facets()

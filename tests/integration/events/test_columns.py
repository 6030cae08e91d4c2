"""The tables, the list of an event's columns and the public forms of an event agree."""

from dataclasses import fields, replace

import pytest
from testlib.sample_windows import make_contribution, make_result
from tests.integration.events.conftest import EventsFixture

from kilocam.alerts.outputs.sources import _outgoing
from kilocam.events import Event, EventFilter, SiteEventStore
from kilocam.events.columns import load_event_queries
from kilocam.events.kinds.event_attributes import ATTRIBUTES, UNSEARCHED_ATTRIBUTES
from kilocam.events.public_event import SiteEventIn, event_out, site_event_body
from kilocam.fleet.names.known_names import PERSON_KIND
from kilocam.sites.receiving.receiver import _site_event

pytestmark = pytest.mark.asyncio

RENAMED = {"class": "label", "start": "start_us", "ends": "end_us", "best": "best_us"}
ONLY_IN_TABLE = {
    "tenant",
    "words",
    "document",
    "plate_key",
    "arrived",
    "former_classes",
    "hidden_by",
}
NOT_STORED = {"known_plates", "plate_match", "name", "whole"}
COLUMNS = """select attname from pg_attribute
where attrelid = $1::text::regclass and attnum > 0 and not attisdropped"""


async def test_tables_and_list_have_the_same_columns(env: EventsFixture) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    [event] = (await env.queries.events("default", EventFilter())).items
    queries = load_event_queries()
    async with env.database.for_tenant("default") as transaction:
        [row] = await transaction.fetch(queries["event"], "default", event.id, None)
        of_event, of_contribution = [
            {each["attname"] for each in await transaction.fetch(COLUMNS, table)}
            for table in ("event", "contribution")
        ]
    stored = {RENAMED.get(name, name) for name in of_event - ONLY_IN_TABLE}
    assert stored == set(row.keys()) == {field.name for field in fields(Event)} - NOT_STORED
    written = queries["put_contributions"].partition("(")[2].partition(")")[0]
    assert of_contribution == {name.strip() for name in written.split(",")}


@pytest.mark.parametrize("window_count", [1, 2], ids=["opened", "rebuilt"])
async def test_each_attribute_reaches_search_api_and_central_server(
    env: EventsFixture, window_count: int
) -> None:
    values = {
        name: f"{name}one".upper() if kind is str else (f"{name}one", f"{name}two")
        for name, kind in ATTRIBUTES.items()
    } | {"read_boxes": ("1,2,3,4", "-5,6,7,8")}
    await env.windows.write(make_result(0, replace(make_contribution(0, 0), **values)))
    for n in range(1, window_count):  # a window that knows no value changes none
        await env.windows.write(make_result(n, make_contribution(0, n)))
    words = EventFilter(
        text=" ".join(f"{name}one" for name in ATTRIBUTES.keys() - UNSEARCHED_ATTRIBUTES)
    )
    for name in UNSEARCHED_ATTRIBUTES:
        assert not (await env.queries.events("default", EventFilter(text=f"{name}one"))).items
    [event] = (await env.queries.events("default", words)).items
    assert {name: getattr(event, name) for name in ATTRIBUTES} == values

    sent_on = _outgoing("default", event)
    shown = {**sent_on.body, "read_boxes": sent_on.read_boxes}
    positions = await env.queries.object_positions("default", event.id)
    sent = SiteEventIn.model_validate(site_event_body(shown, positions))
    async with env.database.for_tenant("other") as transaction:  # it keeps only enrolled people
        enrol = "insert into document values ('other', $1, $2, '{}')"
        await transaction.execute(enrol, PERSON_KIND, values["person_id"])
    await SiteEventStore(env.database).save("other", [_site_event("north-gate", sent)])
    [copy] = (await env.queries.events("other", words)).items
    assert {name: getattr(copy, name) for name in ATTRIBUTES} == values


async def test_site_sends_no_empty_attribute(env: EventsFixture) -> None:
    await env.windows.write(make_result(0, make_contribution(0, 0)))
    [event] = (await env.queries.events("default", EventFilter())).items
    body = site_event_body(event_out(event).model_dump(by_alias=True), ())
    assert body.keys() == {"id", "camera", "class", "text", "sights"}

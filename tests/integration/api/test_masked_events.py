"""What masks hide is in no list, count or alert of a viewer, also if it was stored before them."""

from dataclasses import replace
from random import Random

import pytest
from testlib.sample_windows import T0, VERSION, S, make_contribution, make_result
from tests.fakes.whole_api import GATE, YARD, ok
from tests.integration.api.test_plates import notified, put_rule

from kilocam.alerts.outputs.interfaces import BEGINNING
from kilocam.alerts.outputs.sources import EventChangeSource, mask_message
from kilocam.analysis import TimedBox
from kilocam.core import DAY_US, format_time
from kilocam.core.database.transaction import reading_through
from kilocam.core.types.rotation import RotatedMask, RotationHistory
from kilocam.core.types.turned_away import TurnedAway
from kilocam.events import EnrichmentStore, EventFilter, WindowWriter
from kilocam.events.kinds.reported_events import EventSource, ReportedEvent
from kilocam.events.store.event_counts import load_event_counts
from kilocam.events.store.reported_events import ReportedEventStore
from kilocam.events.visibility.audience import for_outside, show_events
from kilocam.events.visibility.masked_events import mask_event
from kilocam.events.visibility.masked_tables import TABLES, MaskedTables
from kilocam.fleet import load_camera_rules

pytestmark = pytest.mark.asyncio
LEFT_HALF = ((0, 0), (0.5, 0), (0.5, 1), (0, 1))
BEHIND, ACROSS, OPEN = (0.1, 0.2, 0.2, 0.5), (0.4, 0.2, 0.2, 0.5), (0.75, 0.2, 0.2, 0.5)
RANGE = {"from": format_time(T0 - S), "to": format_time(T0 + 110 * S)}


async def walk(api, window, *boxes, key=GATE, colour="", label="person", ordinal=0, **more):
    """Store an event whose first box is its best; returns its contribution."""
    start_us = T0 + window * 2 * S
    sights = [
        TimedBox(at_us=start_us + step * S // 2, box=box, score=0.9 - step / 100)
        for step, box in enumerate(boxes * 2 if len(boxes) == 1 else boxes)
    ]
    colours = (colour,) if colour else ()
    found = make_contribution(window, window, key=key, label=label, colours=colours)
    found = replace(found, boxes=tuple(sights), **more)
    writer = WindowWriter(api.stores.database, VERSION, rules_of=load_camera_rules)
    await writer.write(make_result(window, found, key=key))
    return found.event_id


async def settle(api):
    """Wait until all changes can be read."""
    await api.see(YARD, 140, "cat")


async def draw(api, name="street", **rule):
    rule = rule or {"kind": "mask", "polygon": LEFT_HALF}
    ok(await api.admin().put(f"/v1/cameras/gate/rules/{name}", json=rule))


async def test_later_mask_takes_an_object_out_of_all_that_a_viewer_reads(api):
    admin, ben = api.admin(), await api.user("Ben", role="viewer")
    await draw(api, "all", kind="zone", polygon=[[0, 0], [1, 0], [1, 1], [0, 1]])
    ok(await put_rule(ben, "people", classes=["person"]))
    search = {"name": "people", "condition": {"classes": ["person"]}}
    ok(await admin.post("/v1/searches", json=search))
    hidden, shown = await walk(api, 0, BEHIND, colour="red"), await walk(api, 50, OPEN)
    await settle(api)
    assert await notified(api, ben) == ["people", "people"]
    day = {"day": format_time(T0)[:10]}
    people = {"camera": "gate", "class": "person", **RANGE}
    count = {"plan": {"intent": "count", "classes": ["person"], **RANGE}}

    async def read(client):
        async def get(path, **params):
            return ok(await client.get(path, params=params))

        facets = ok(await client.post("/v1/search", json={"query": "person"}))
        texts = {
            "events": await get("/v1/events"),
            "search": facets,
            "incidents": await get("/v1/incidents"),
            "alerts": await get("/v1/alerts"),
            "hits": await get("/v1/cameras/gate/hits", **RANGE),
            "boxes": await get("/v1/cameras/gate/analysis", **RANGE),
            "answer": ok(await client.post("/v1/ask", json=count)),
        }
        digest, marks = await get("/v1/digest", **day), await get("/v1/timeline", **people)
        counts = {
            "digest": next(e["events"] for e in digest["classes"] if e["class"] == "person"),
            "marks": sum(each["events"] for each in marks["items"]),
            "heat map": (await get("/v1/cameras/gate/heat-map", **day))["tracks"],
        }
        assert [name for name, each in texts.items() if shown not in str(each)] == []
        return {name for name, each in texts.items() if hidden in str(each)}, counts

    everything = await read(ben)
    assert (len(everything[0]), {*everything[1].values()}) == (7, {2})
    await draw(api)
    assert await read(admin) == everything
    assert await read(ben) == (set(), dict.fromkeys(everything[1], 1))
    assert await read(admin) == everything
    assert (await ben.get(f"/v1/events/{hidden}")).status_code == 404
    assert await notified(api, ben) == ["people"]
    operator = await api.user(
        "Olga", role="viewer", grants=[{"cameras": ["gate"], "role": "operator"}]
    )
    assert hidden in (await operator.get("/v1/events")).text


async def test_partly_hidden_object_keeps_only_what_was_seen_in_the_open(api):
    ann, ben = await api.user("Ann", role="admin"), await api.user("Ben", role="viewer")
    conditions = {
        "any": {"classes": ["person"]},
        "red": {"colours": ["red"]},
        "vest": {"words": ["vest"]},
    }
    for name, condition in conditions.items():
        ok(await put_rule(ann, name, **condition))
        ok(await ann.post("/v1/searches", json={"name": name, "condition": condition}))
    event = await walk(api, 0, BEHIND, ACROSS, OPEN, colour="red")
    await EnrichmentStore(api.stores.database).add_tags(GATE, event, ["vest"])
    await draw(api)
    await settle(api)

    seen = ok(await ben.get(f"/v1/events/{event}"))
    assert (seen["box"], seen["colours"], seen["tags"]) == ([*OPEN], [], [])
    assert str([*BEHIND]) not in str(seen)
    for client, found in ((ann, 1), (ben, 0)):
        for word in ("red", "vest"):
            assert len(ok(await client.get("/v1/events", params={"text": word}))["items"]) == found
    alerts = [
        [e["search"] for e in ok(await each.get("/v1/alerts"))["items"]] for each in (ann, ben)
    ]
    assert alerts == [["any", "red", "vest"], ["any"]]
    assert await notified(api, ann) == ["any"]


async def test_sql_and_memory_hide_the_same(api):
    random, events = Random(1), api.stores.events
    for window in range(60):
        boxes = [(*(random.uniform(0, 0.8) for _ in "xy"), 0.15, 0.2) for _ in range(2)]
        label = random.choice(("person", "person", "car", "text"))
        text = random.choice(("OPEN", "B 12")) if label == "text" else ""
        await walk(api, window, *boxes, colour="red", label=label, text=text)
    await walk(api, 61, (0, 0, 1, 1), label="speech", text="hello")
    stored = (await events.events("default", EventFilter())).items
    corner, beside = ((0, 0), (0.4, 0), (0, 1)), ((0.4, 0), (0.7, 0), (0.3, 1), (0, 1))
    away = TurnedAway([(T0 + 20 * S, T0 + 40 * S), (T0 + 100 * S, T0 + DAY_US)])
    history = RotationHistory(present=90, earlier=(0,), changed_us=T0 + 46 * S)
    results = []
    for hidden in (
        ("heads",),
        ("plates",),
        (corner,),
        (corner, beside),
        (corner, beside, away),
        (RotatedMask.create(corner, history),),
        (((0.3, 0.2), (0.8, 0.2), (0.8, 0.7), (0.3, 0.7)),),
    ):
        with reading_through(MaskedTables("default", masks={"gate": hidden})):
            by_sql = (await events.events("default", EventFilter())).items
        in_memory = await show_events(events.database, "default", stored, {"gate": hidden})
        assert [mask_event(each, hidden) for each in by_sql] == [*by_sql], hidden
        assert [*by_sql] == in_memory, hidden
        assert by_sql[0].text == "hello"
        results.append(by_sql)
    counts = [*map(len, results)]
    assert counts[0] == len(stored)
    assert counts[0] > counts[1]
    assert counts[0] > counts[2] > counts[3] > counts[4] > 10, counts
    assert results[2] != results[5]


async def test_stored_sums_and_crowds_lack_hidden_objects(api):
    await draw(api, "all", kind="zone", polygon=[[0, 0], [1, 0], [1, 1], [0, 1]])
    await draw(api, "two", kind="crowd", zone="all", count=2)
    people = [
        replace(each, boxes=tuple(replace(sight, box=box) for sight in each.boxes))
        for number, box in enumerate((BEHIND, OPEN))
        for each in [make_contribution(0, 0, ordinal=number)]
    ]
    day_us, database = T0 - T0 % DAY_US, api.stores.database
    async with api.database.control() as control, control.all_tenants() as transaction:
        await transaction.execute("insert into counted_day values ('default', $1, true)", day_us)
    await WindowWriter(database, VERSION, rules_of=load_camera_rules).write(make_result(0, *people))
    await api.see(YARD)
    await draw(api)

    async def read():
        async with database.for_tenant("default") as transaction:
            bounds = [day_us, day_us + DAY_US]
            counts = await load_event_counts(
                transaction, "default", EventFilter(), bounds, without=()
            )
            crowds = await transaction.fetch("select value from rule_hit where kind = 'crowd'")
        return counts["gate", "person"][0], counts["yard", "person"][0], bool(crowds)

    assert await read() == (2, 1, True)
    with for_outside("default"):
        assert await read() == (1, 1, False)


async def test_any_mask_hides_what_the_camera_itself_has_seen(api):
    ben, source = (
        await api.user("Ben", role="viewer"),
        EventChangeSource(api.stores.events, "default"),
    )
    labels = ["doorbell", "motion", "person"]
    times = {"start_us": T0, "end_us": T0 + S}
    reported = [
        ReportedEvent(key=GATE, source=EventSource.CAMERA, label=e, **times) for e in labels
    ]
    await ReportedEventStore(api.stores.database).save(reported)
    await settle(api)
    corner = {"kind": "mask", "polygon": [[0.9, 0], [1, 0], [1, 0.1]]}
    for rule, shown in (({"kind": "blur", "hides": ["plates"]}, labels), (corner, ["doorbell"])):
        await draw(api, **rule)
        marks = ok(await ben.get("/v1/timeline", params={"camera": "gate", **RANGE}))["items"]
        sent = [
            each.label for each in (await source.read(BEGINNING, 9)).items if each.camera == "gate"
        ]
        assert sorted(each["class"] for each in marks) == sorted(sent) == shown
    assert len(ok(await api.admin().get("/v1/events", params={"camera": "gate"}))["items"]) == 3


async def test_dead_letter_gets_a_later_mask(api):
    for window, box in enumerate((BEHIND, ACROSS, OPEN)):
        await walk(api, window, box, colour="red")
    await settle(api)
    source = EventChangeSource(api.stores.events, "default", ("person",))
    letters = (await source.read(BEGINNING, 9)).items
    await draw(api)
    with for_outside("default"):
        sent = [await mask_message(api.stores.events, each) for each in letters]
    assert [each and "red" in str(each.body) for each in sent] == [None, False, True]
    assert sent[2] == letters[2]


@pytest.mark.parametrize("table", TABLES)
async def test_view_has_all_columns_of_its_table(api, table):
    query = f"select * from (select) one left join {table} on false"
    async with api.stores.database.for_tenant("default") as transaction:
        stored = await transaction.fetchrow(query)
        with reading_through(MaskedTables("default", masks={"gate": (LEFT_HALF,)})):
            assert await transaction.fetchrow(query) == stored

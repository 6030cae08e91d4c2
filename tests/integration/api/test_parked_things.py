"""Incidents are made by what moves: parked things join none, bridge none and set no start time."""

from dataclasses import replace
from datetime import UTC, datetime
from itertools import takewhile

import pytest
from testlib.postgres import Installation
from testlib.sample_windows import T0, VERSION, S, make_contribution, make_result, window_at
from tests.fakes.whole_api import GATE, YARD, ok
from tests.integration.api.test_incidents import get, mark, unseen

from kilocam.core import format_time
from kilocam.core.database import MigrationPackage
from kilocam.core.units import DAY_US
from kilocam.events import EventFilter, EventQueries, WindowWriter
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.events.partitions import create_partitions
from kilocam.events.store.site_events import SiteEvent, SiteEventStore
from kilocam.events.types import Move
from kilocam.fleet.rules import load_camera_rules
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS

pytestmark = pytest.mark.asyncio
DAY = str(datetime.fromtimestamp(T0 / S, UTC).date())
PLACE = (0.4, 0.4, 0.2, 0.2)


async def see_car(api, opened, *windows, still, ordinal=1):
    writer = WindowWriter(api.stores.database, VERSION)
    for number in windows:
        car = make_contribution(opened, number, label="car", ordinal=ordinal, score=0.9)
        if still:
            car = replace(car, still=True, boxes=[replace(e, box=PLACE) for e in car.boxes])
        await writer.write(make_result(number, car))
    await api.see(YARD, max(windows[-1], 0), label="unknown")  # waits until lists show them
    return car.event_id


def at(*windows):
    return [format_time(window_at(each).start_us) for each in windows]


async def starts_in_all_views(api):
    """Of the incidents in Review, in a summary and in the digest."""
    admin = api.admin()
    span = {"from": at(-10)[0], "to": at(290)[0], "cameras": ["gate"]}
    summary = ok(await admin.post("/v1/ask", json={"plan": {"intent": "summary"} | span}))
    digest = ok(await admin.get("/v1/digest", params={"day": DAY}))
    return [
        sorted(each["start"] for each in (await get(admin))["items"]),
        sorted(e["event"]["start"] for each in summary["sections"] for e in each["lines"]),
        sorted(each["event"]["start"] for each in digest["incidents"]),
    ]


async def test_parked_cars_do_not_join_two_visits(api):
    await see_car(api, 0, 0, 60, 120, 180, still=True)
    for window in (20, 91):
        await api.see(GATE, window)
    assert await starts_in_all_views(api) == [at(20, 91)] * 3
    for card in (await get(api.admin()))["items"]:
        assert [each["class"] for each in card["classes"]] == ["person"]


async def test_arrival_and_departure_are_incidents_and_the_stay_is_none(api):
    admin = api.admin()
    await see_car(api, 0, 0, 1, 2, still=False)
    await mark(admin)
    car = await see_car(api, 0, 8, 60, 120, 199, still=True)
    assert await unseen(admin) == 0
    assert [each["start"] for each in (await get(admin))["items"]] == at(0)
    await api.see(GATE, 100)
    await mark(admin)
    await see_car(api, 0, 200, 201, still=False)
    assert await starts_in_all_views(api) == [at(0, 100, 200)] * 3

    departure, _, arrival = cards = (await get(admin))["items"]
    assert [each["seen"] for each in cards] == [False, True, True]
    assert (await get(admin, unseen=True))["items"] == [departure]
    assert "set off" in departure["story"][0]["text"]
    assert "stopped" in arrival["story"][-1]["text"]
    assert (departure["subjects"], departure["pictures"][0]["start"]) == (["car"], *at(200))
    [listed] = (await get(admin, "/events", incident=departure["id"]))["items"]
    assert listed["id"] == car
    await mark(admin, incidents=[departure["id"]])
    assert await unseen(admin) == 0
    ok(await admin.post("/v1/seen", json={"events": [car], "seen": False}))
    assert await unseen(admin) == 2


async def test_car_that_stood_for_days_leaves_today(api):
    long_ago = -3 * DAY_US // (2 * S)
    async with api.database.control() as control:
        await create_partitions(control, window_at(long_ago).start_us)
    await see_car(api, long_ago, long_ago, -1, still=True)
    await see_car(api, long_ago, 50, 51, still=False)
    assert await starts_in_all_views(api) == [at(50)] * 3


async def test_bag_that_never_moved_has_a_card_when_a_rule_finds_it_left(api):
    admin, writer = (
        api.admin(),
        WindowWriter(api.stores.database, VERSION, rules_of=load_camera_rules),
    )
    rules = {
        "hall": {"kind": "zone", "polygon": [[0, 0], [1, 0], [1, 1], [0, 1]]},
        "left": {"kind": "left_object", "zone": "hall", "seconds": 20},
    }
    for name, rule in rules.items():
        ok(await admin.put(f"/v1/cameras/gate/rules/{name}", json=rule))
    for number in range(0, 30, 2):
        bag = make_contribution(0, number, label="suitcase", score=0.9)
        bag = replace(bag, still=True, boxes=[replace(each, box=PLACE) for each in bag.boxes])
        await writer.write(make_result(number, bag))
    await api.see(YARD, label="unknown")
    [hit] = ok(await admin.get("/v1/cameras/gate/hits", params={"rule": "left"}))["items"]
    assert await starts_in_all_views(api) == [[hit["at"]]] * 3
    [card] = (await get(admin))["items"]
    story = " ".join(each["text"] for each in card["story"])
    assert "was left alone" in story
    assert "set off" not in story


async def test_copy_from_a_site_moves_where_its_boxes_do(api):
    places = {0: 0.0, 2: 0.2, 4: 0.4, 50: 0.4, 100: 0.41, 200: 0.4, 202: 0.6, 204: 0.8}
    boxes = [
        TimedBox(at_us=window_at(number).start_us, box=(x, 0.4, 0.2, 0.2), score=0.9)
        for number, x in places.items()
    ]
    id_ = make_contribution(0, 0).event_id
    copy = SiteEvent(event_id=id_, camera="gate", label="car", boxes=boxes)
    await SiteEventStore(api.stores.database).save("default", [copy])
    await api.see(YARD, label="unknown")
    assert await starts_in_all_views(api) == [at(0, 202)] * 3


class MigrationsBeforeMoves(MigrationPackage):
    def migrations(self):
        return list(takewhile(lambda each: each.name != "moves", super().migrations()))


_STORED_CAR = """
with parts as (
  insert into contribution (tenant, camera, start, event, label, still, first, last, best, score,
    box, sights)
  select 'default', 'gate', at, $1::text::uuid, 'car', at > $2, at, at, at, 1, '[0,0,1,1]', '[]'
  from unnest(array[$2, $3]::timestamptz[]) at
)
insert into event (tenant, id, start, ends, camera, class, still, score, box, best, words)
values ('default', $1::text::uuid, $2, $3, 'gate', 'car', true, 1, '[0,0,1,1]', $2, '')
"""


async def test_stored_events_get_their_moves(postgres, monkeypatch):
    monkeypatch.setattr("kilocam.events.partitions.PARTITIONED_TABLES", ("event", "contribution"))
    earlier = FLEET_MIGRATIONS, MigrationsBeforeMoves("events", "insight")
    installation = Installation(postgres, earlier)
    await installation.migrate()
    installation.migrations = (FLEET_MIGRATIONS, EVENTS_MIGRATIONS)
    async with installation.database() as database, installation.control() as control:
        await create_partitions(control, T0)
        async with database.for_tenant("default") as transaction:
            id_ = make_contribution(0, 0).event_id
            await transaction.execute(_STORED_CAR, id_, T0, T0 + 300 * S)
        await control.migrate()
        [car] = (await EventQueries(database).events("default", EventFilter())).items
    assert car.moves == (Move(T0, T0),)

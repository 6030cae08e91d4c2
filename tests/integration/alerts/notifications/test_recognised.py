"""Sounds, states, parcels, faces and names as conditions."""

import json
from collections import Counter
from datetime import UTC, datetime

import pytest
import pytest_asyncio
from testlib.sample_windows import window_at
from tests.fakes.known_people import know_people
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import S, ok, refused_field
from tests.integration.alerts.notifications.recognised_scenes import (
    ANNA,
    BOB,
    PEOPLE,
    hear,
    hold_state,
    missing_models,
    move_parcel,
    set_up_gate,
    show_face,
)
from tests.integration.alerts.notifications.scenes import draw
from tests.integration.alerts.notifications.test_alerts_in_words import LEFT, see, soon
from tests.integration.alerts.notifications.test_conditions import preview, save, sql
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.alerts.outputs.sources import AlertSource
from kilocam.core import format_time
from kilocam.events.state_boxes.store import StateBoxStore

__all__ = ["missing_models"]
pytestmark = pytest.mark.asyncio
VAN = {"name": "Family", "entries": [{"plate": "AB 1234", "name": "Anna Berg's van"}]}


@pytest_asyncio.fixture
async def ida(api):
    await set_up_gate(api)
    return await api.user("Ida", role="admin")


@pytest.fixture
def receiver():
    with push_receiver() as server:
        yield server


def subjects(receiver):
    messages = (json.loads(body)["message"] for _, body in receiver.received["/chat"])
    return sorted(each.split(" · ")[0] for each in messages)


async def told(api, client):
    return Counter(name for (name,) in await inbox(api, client, "rule_name"))


async def found(client):
    return Counter(each["search"] for each in ok(await client.get("/v1/alerts"))["items"])


async def put_rules(client, **rules):
    for name, rule in rules.items():
        ok(await put_rule(client, name, **rule))


def clock(window):
    return f"{datetime.fromtimestamp(window_at(window).start_us / S, UTC):%H:%M}"


async def test_quiet_time_joins_only_the_same_sound_and_no_parcels(api, ida, receiver):
    await put_rules(
        ida,
        objects={},
        everything={"any_event": True, "services": [receiver.chat]},
        glass={"sounds": ["Breaking Glass"]},
        alarms={"sounds": ["alarm"]},
        word={"words": ["glass or taken"]},
        taken={"states": ["taken"]},
    )
    for window, sound in enumerate(["barking", "breaking glass", "barking", "smoke alarm"]):
        await hear(api, window, sound)
    await move_parcel(api, 5, "delivered")
    await move_parcel(api, 6, "taken")
    assert await told(api, ida) == {"everything": 5, "glass": 1, "alarms": 1, "word": 1, "taken": 1}
    assert subjects(receiver) == [
        "Barking",
        "Breaking glass",
        "Parcel delivered",
        "Parcel taken",
        "Smoke alarm",
    ]
    assert await preview(ida, sounds=["barking", "alarm"], quiet_s=120) == 2
    await sql(api, "update notification set at = at - interval '1 hour'")
    await api.application.notifications.inbox.prune("default")
    assert [row["topic"] for row in await sql(api, "select distinct topic from notification")] == [
        ""
    ]


async def test_state_fires_once_for_each_real_change(api, ida, receiver):
    await put_rules(
        ida,
        objects={},
        word={"words": ["open"]},
        everything={"any_event": True},
        visits={"any_event": True, "min_seconds": 5},
        opens={"states": ["open"]},
        changes={"state_box": "garage", "services": [receiver.chat]},
        away={"states": ["open"], "mode": "away"},
    )
    await hold_state(api, "Open", 0, 5, is_history=True)
    await hold_state(api, "closed", 10, 15, is_change=False)
    assert await told(api, ida) == {}
    for window, state in ((20, "Open"), (30, "closed"), (40, "Open")):
        await hold_state(api, state, window, window + 5)
    wanted = {"everything": 3, "changes": 3, "opens": 2}
    assert await told(api, ida) == wanted
    ok(await ida.put("/v1/mode", json={"mode": "away"}))
    ok(await put_rule(ida, "later", states=["open"], paused_until=None))
    await hold_state(api, "Open", 40, soon())
    assert await told(api, ida) == wanted
    assert subjects(receiver) == ["Garage: Open", "Garage: Open", "Garage: closed"]
    assert await preview(ida, states=["open"]) == 3  # the past counts here


async def test_lasting_state_fires_once_although_it_began_before_rule_and_hours(api, ida, receiver):
    await hold_state(api, "Open", 100, 110)
    night = soon() + 60
    hours = {"hours": {"start": clock(night), "end": clock(night + 900)}, "timezone": "UTC"}
    condition = {"state_box": "Garage", "states": ["open"], "min_seconds": 600, **hours}
    ok(await ida.put("/v1/timezone", json={"timezone": "UTC"}))
    ok(await save(ida, "search", **condition))
    await put_rules(
        ida,
        long={**condition, "paused_until": None, "services": [receiver.chat]},
        longer={**condition, "min_seconds": 80_000},
        opens={"states": ["open"], **hours},
        history={"states": ["closed"], "min_seconds": 60},
    )
    await hold_state(api, "closed", 0, 90, is_history=True)
    await hold_state(api, "Open", 100, night - 40)
    assert (await told(api, ida), await found(ida)) == ({}, {})
    for last in (night + 1, night + 600):
        await hold_state(api, "Open", 100, last)
        assert (await told(api, ida), await found(ida)) == ({"long": 1}, {"search": 1})
    assert subjects(receiver) == [f"Garage: Open since {clock(100)}"]


async def test_late_faces_fire_once_and_the_family_is_no_stranger(api, ida, receiver):
    ok(await ida.put("/v1/plate-lists/family", json=VAN))
    conditions = {
        "strangers": {"faces": ["stranger"]},
        "unsure": {"faces": ["stranger", "not_seen"]},
        "anna": {"names": ["anna berg"]},
        "on-foot": {"names": ["Anna Berg"], "classes": ["person"]},
    }
    for name, condition in conditions.items():
        ok(await put_rule(ida, name, quiet_s=0, **condition))
        ok(await save(ida, name, **condition))
    ok(await put_rule(ida, "all", faces=["known", "stranger"], services=[receiver.chat]))
    anna, bob, other = [await see(api, window) for window in range(3)]
    assert await told(api, ida) == {}
    await show_face(api, other, "not_seen")
    assert await told(api, ida) == {"unsure": 1}
    await show_face(api, other, "stranger")
    await show_face(api, anna, "known", ANNA)
    await show_face(api, bob, "known", BOB)
    for window, plate in ((5, "AB 1234"), (6, "XY 9876")):
        await see(api, window, label="car", plate=plate)
    wanted = {"strangers": 1, "unsure": 1, "anna": 2, "on-foot": 1}
    for window in (7, 8):
        assert (await told(api, ida), await found(ida)) == ({**wanted, "all": 3}, wanted)
        await see(api, 2, window)
    assert subjects(receiver) == ["Anna Berg", "Bob", "Stranger"]
    assert await preview(ida, names=["Anna Berg"]) == 2


async def test_faces_and_names_need_the_permission_and_obey_masks(api, ida):
    vic, documents = await api.user("Vic", role="viewer"), api.stores.fleet.documents
    for condition in ({"faces": ["stranger"]}, {"names": ["Bob"]}, {"names": ["Nobody"]}):
        assert (await put_rule(vic, "own", **condition)).status_code == 403
    ok(await save(ida, "bob", names=["Bob"]))
    ok(await save(ida, "known", faces=["known"]))
    assert [each["name"] for each in ok(await vic.get("/v1/searches"))["items"]] == ["known"]
    assert ok(await vic.get("/v1/conditions/choices"))["names"] == []
    assert (
        "may not see"
        in ok(await put_rule(vic, "search", trigger="search", search="known", quiet_s=0))["warning"]
    )
    await show_face(api, await see(api, 0), "known", BOB)
    assert (await told(api, vic), await found(vic)) == ({}, {})
    assert await preview(vic, trigger="search", search="known") == 0

    await know_people(documents, "default", ["gate"], PEOPLE, viewers_see_names=True)
    assert ok(await vic.get("/v1/conditions/choices"))["names"] == ["Anna Berg", "Bob"]
    ok(await put_rule(vic, "own", names=["Bob"], quiet_s=0))
    await draw(ida, left={"kind": "mask", "polygon": [[0, 0], [0.4, 0], [0.4, 1], [0, 1]]})
    await show_face(api, await see(api, 1, box=LEFT), "known", BOB)
    await show_face(api, await see(api, 2), "known", BOB)
    assert await told(api, vic) == {"own": 1, "search": 1}
    await draw(ida, heads={"kind": "blur", "hides": ["heads"]})
    await show_face(api, await see(api, 3), "known", BOB)
    assert (await told(api, vic), await found(vic)) == ({"own": 1, "search": 1}, {})
    assert await found(ida) == {"bob": 4, "known": 4}
    ok(await ida.delete("/v1/cameras/gate/rules/heads"))
    for is_allowed, count in ((False, 0), (True, 6)):  # one event is behind the mask
        await know_people(documents, "default", ["gate"], PEOPLE, outputs_get_names=is_allowed)
        output = AlertSource(
            api.stores.searches, "default", people=api.stores.cameras.people.load_for_outputs
        )
        assert len((await output.read("0", 100)).items) == count


async def test_alerts_follow_a_renamed_person_and_forget_a_removed_one(api, ida):
    for id_, names in (("one", ["Bob"]), ("two", ["Anna Berg", "bob"])):
        title = " or ".join(names)
        given = {"name": title, "paused_until": format_time(window_at(0).start_us)}
        ok(await save(ida, title, names=names))
        ok(await ida.put(f"/v1/notification-rules/{id_}", json=given | {"names": names}))
        by_search = given | {"trigger": "search", "search": title}
        ok(await ida.put(f"/v1/notification-rules/{id_}-search", json=by_search))
    ok(await ida.patch(f"/v1/people/{ANNA}", json={"name": "Anne"}))
    await show_face(api, await see(api, 0), "known", ANNA)
    await show_face(api, await see(api, 1), "known", BOB)
    assert await told(api, ida) == {"Bob": 2, "Anne or bob": 4}
    ok(await ida.delete(f"/v1/people/{BOB}"))
    await show_face(api, await see(api, 200), "known", ANNA)
    assert await told(api, ida) == {"": 2, "Anne or …": 6}
    for table in (
        "notification t",
        "saved_search t",
        "alert t",
        "document t where kind like 'noti%'",
    ):
        assert "bob" not in str(await sql(api, f"select t::text from {table}")).lower()


async def test_what_cannot_fire_is_refused_or_warned_of(api, ida, missing_models):
    for condition, field in (
        ({"state_box": "shed"}, "state_box"),
        ({"states": ["ajar"]}, "states"),
        ({"state_box": "garage", "cameras": ["yard"]}, "state_box"),
        ({"state_box": "garage", "states": ["taken"]}, "states"),
        ({"names": ["Zoe"]}, "names"),
        ({"names": ["Bob"], "classes": ["car"]}, "names"),
    ):
        assert refused_field(await put_rule(ida, "new", **condition)) == field
        assert refused_field(await save(ida, "new", **condition)) == field
    assert "Anna Berg" in (await put_rule(ida, "new", names=["Anna"])).json()["detail"]
    assert ok(await put_rule(ida, "new", states=["delivered"]))["warning"] == ""
    boxes = StateBoxStore(api.stores.database)
    [box] = await boxes.boxes("default")
    await boxes.remove_example("default", box.id, 0)
    missing_models["package"] = "siglip2-base"
    for word, condition in {
        "models add siglip2-base": {"states": ["delivered"]},
        "not analysed": {"sounds": ["siren"]},
        "no parcel area": {"states": ["taken"], "cameras": ["yard"]},
        "switched off": {"faces": ["stranger"], "cameras": ["yard"]},
        "not taught": {"state_box": "garage"},
    }.items():
        assert word in ok(await put_rule(ida, "new", **condition))["warning"]
        assert word in ok(await save(ida, word, **condition))["note"]
    await boxes.remove("default", box.id)
    assert "no longer" in ok(await put_rule(ida, "new", state_box="garage"))["warning"]

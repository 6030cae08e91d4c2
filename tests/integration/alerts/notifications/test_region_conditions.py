"""Each field of a condition at a region, and regions that cannot check one."""

from dataclasses import replace

import pytest
from tests.fakes.whole_api import YARD, ok
from tests.integration.alerts.notifications.scenes import LINE, draw, film, track
from tests.integration.alerts.notifications.test_alerts_in_words import see, soon
from tests.integration.alerts.notifications.test_regions import follow, linked, stored_text
from tests.integration.alerts.notifications.test_service import inbox, put_rule
from tests.integration.api.test_plates import drive_by

from kilocam.core.failures import current_failures
from kilocam.sites.regions.alerts import sent_conditions

__all__ = ["linked"]
pytestmark = pytest.mark.asyncio


@pytest.fixture(autouse=True)
def without_memory(monkeypatch):
    monkeypatch.setattr("kilocam.core.failures._episodes", {})
    monkeypatch.setattr(sent_conditions, "_VOCABULARY_US", 0)


async def save(client, name, **condition):
    return ok(await client.post("/v1/searches", json={"name": name, "condition": condition}))


async def outdated(client):
    rules = ok(await client.get("/v1/notification-rules"))["items"]
    return {each["id"]: each["outdated_regions"] for each in rules if each["outdated_regions"]}


async def preview(client, **rule):
    given = {"rule": {"name": "trial", "quiet_s": 0, **rule}}
    answer = ok(await client.post("/v1/notification-previews", json=given))
    return answer["messages"], answer["silent_regions"]


def failures(word):
    return [each.detail for each in current_failures() if word in each.subject]


async def test_fields_are_checked_where_their_facts_are(linked):
    centre, north = linked.centre, linked.sites["north"].api
    ann = await centre.user("Ann", role="admin")
    ok(await ann.patch("/v1/cameras/north-yard", json={"groups": ["Docks"]}))
    rules = {
        "colour": {"colours": ["red"]},
        "words": {"words": ["blue"]},
        "excluded": {"excluded_classes": ["horse"]},
        "group": {"groups": ["Docks"]},
        "group of the region": {"groups": ["Front"]},
        "long": {"min_seconds": 60},
    }
    for name, rule in rules.items():
        ok(await put_rule(ann, name.replace(" ", "-"), quiet_s=0, **rule))
    await save(ann, "docks", groups=["Docks"])
    await follow(linked)
    await see(north, soon(), label="horse", colours=("red",))
    await see(north, soon(), key=YARD, label="cow", colours=("blue",))
    await follow(linked)
    assert await inbox(centre, ann, "rule_name", "label") == [
        ("colour", "horse"),
        ("excluded", "cow"),
        ("group", "cow"),
        ("words", "cow"),
    ]
    assert "horse" not in (await stored_text(centre)).replace('[""horse""]', "")
    assert await outdated(ann) == {}

    ok(await ann.patch("/v1/cameras/north-gate", json={"groups": ["Docks"]}))
    await follow(linked)
    [copy] = await north.stores.searches.of_central.list_searches("default")
    assert copy.condition.cameras == ("gate", "yard")
    [alert] = ok(await ann.get("/v1/alerts"))["items"]
    assert alert["event"]["camera"] == "north-yard"


async def test_lists_of_plates_stay_at_the_central_server(linked):
    centre, north = linked.centre, linked.sites["north"].api
    ann, entries = await centre.user("Ann", role="admin"), [{"plate": "AB 1234", "name": "Eve"}]
    ok(await ann.put("/v1/plate-lists/family", json={"name": "Family", "entries": entries}))
    await save(ann, "known", plates="listed", plate_lists=["family"])
    await save(ann, "unknown", plates="unlisted")
    ok(await put_rule(ann, "rule", plates="unlisted", excluded_classes=["bus"], quiet_s=0))
    await drive_by(north, "AB 1234", "XY 9876", first=soon())
    await follow(linked)
    alerts = ok(await ann.get("/v1/alerts"))["items"]
    found = [(each["search"], each["event"]["plate"]) for each in alerts]
    assert sorted(found) == [("known", "AB 1234"), ("unknown", "XY 9876")]
    assert await inbox(centre, ann, "rule_name", "count") == [("rule", 1)]
    assert "family" not in str(await north.stores.searches.of_central.list_searches("default"))
    await drive_by(north, "AB 1234", "XY 9876")
    assert await preview(ann, plates="listed", excluded_classes=["bus"]) == (1, [])
    assert await preview(ann, trigger="search", search="unknown") == (1, [])


def lack_fields(calls, *names):
    """Let a region know no such fields of conditions; returns its calls as they were."""
    before, call = dict(calls), calls["get_vocabulary"]

    async def without_names(*given):
        own = await call.function(*given)
        return own.model_copy(update={"fields": own.fields - {*names}})

    calls["get_vocabulary"] = replace(call, function=without_names)
    return before


async def test_region_gets_whole_conditions_or_none_until_it_is_upgraded(linked):
    centre, north = linked.centre, linked.sites["north"].api
    ann, calls = await centre.user("Ann", role="admin"), north.stores.regions.calls
    upgraded = lack_fields(calls, "excluded_classes")
    ok(await put_rule(ann, "plain", classes=["horse"], quiet_s=0))
    ok(await put_rule(ann, "red", classes=["horse"], colours=["red"], quiet_s=0))
    ok(await put_rule(ann, "here", cameras=["gate"], excluded_classes=["dog"]))
    saved = ok(await put_rule(ann, "no-dog", excluded_classes=["dog"], quiet_s=0))
    assert saved["outdated_regions"] == ["north"]
    assert "upgraded" in (await save(ann, "no cat", excluded_classes=["cat"]))["note"]
    ok(await put_rule(ann, "no-cat", trigger="search", search="no cat"))
    await follow(linked)
    await see(north, soon(), label="horse", colours=("red",))
    await see(north, soon(), key=YARD, label="horse")
    await follow(linked)
    assert await inbox(centre, ann, "rule_name") == [("plain",), ("plain",), ("red",)]
    assert await outdated(ann) == {"no-dog": ["north"], "no-cat": ["north"]}
    assert failures("region north") == ["upgrade it: it cannot check no cat, no-dog"]

    calls.update(upgraded)
    await north.see(label="cow")
    await follow(linked)
    assert await outdated(ann) == {}
    assert (await inbox(centre, ann, "rule_name", "label")).count(("no-dog", "cow")) == 1


async def test_region_that_lacks_a_field_or_a_value_applies_no_part(linked, monkeypatch):
    centre, north = linked.centre, linked.sites["north"].api
    ann, calls = await centre.user("Ann", role="admin"), north.stores.regions.calls

    def with_later_value(condition):
        sent = condition_json(condition)
        return sent | {"plates": "stolen"} if condition.classes == ("car",) else sent

    condition_json = sent_conditions.condition_json
    monkeypatch.setattr(sent_conditions, "condition_json", with_later_value)
    lack_fields(calls, "colours")
    for name, rule in {
        "red": {"colours": ["red"]},
        "cars": {"classes": ["car"]},
        "all": {},
    }.items():
        ok(await put_rule(ann, name, **rule))
    await see(north, soon(), label="car", colours=("red",))
    await follow(linked)
    assert await inbox(centre, ann, "rule_name") == [("all",)]
    assert await outdated(ann) == {"red": ["north"]}
    assert "unknown value" in failures("cars")[0]


async def test_hits_and_objects_together_are_found_at_the_region(linked):
    centre, north = linked.centre, linked.sites["north"].api
    ann = await centre.user("Ann", role="admin")
    await draw(ann, "north-gate", door=LINE)
    rules = {
        "crossing": {"rules": ["door"]},
        "back": {"rules": ["door"], "direction": "right_to_left"},
        "with-dog": {"classes": ["person"], "with_classes": ["dog"]},
        "two": {"classes": ["person"], "min_count": 2},
    }
    for name, rule in rules.items():
        ok(await put_rule(ann, name, quiet_s=0, **rule))
    walk = [0.2, 0.3, 0.7, 0.8, 0.7, 0.3, 0.2]
    await film(north, track("person", 0, walk), track("dog", 0, [0.1, 0.15, 0.2, 0.25]))
    await follow(linked)
    told = [("back",), ("crossing",), ("crossing",), ("with-dog",)]
    assert await inbox(centre, ann, "rule_name") == told
    assert await preview(ann, rules=["door"]) == (2, [])

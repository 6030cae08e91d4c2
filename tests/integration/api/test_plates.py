"""Number plates over HTTP: search, lists, questions, alerts, notifications and permissions."""

import asyncio
import json
from dataclasses import replace

import pytest
from testlib.sample_windows import VERSION, make_contribution, make_result
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import GATE, SPAN, T0, YARD, ok, refused_field

from kilocam.alerts.outputs.interfaces import BEGINNING
from kilocam.alerts.outputs.sources import EventChangeSource
from kilocam.core import format_time
from kilocam.events import EnrichmentStore, WindowWriter
from kilocam.fleet.privacy import PrivacySwitches

pytestmark = pytest.mark.asyncio

FAMILY = {
    "name": "Family",
    "entries": [{"plate": "m-ab 1230", "name": "Anna Müller"}, {"plate": "K XY 77", "name": "Van"}],
}
DAY = format_time(T0)[:10]


async def read_plate(api, event, plate, key=GATE):
    before = await api.stores.events.latest_cursor(key.tenant)
    assert await EnrichmentStore(api.stores.database).save_plate(key, event, plate)
    async with asyncio.timeout(60):
        while not await api.stores.events.changes(key.tenant, before):
            await asyncio.sleep(0.01)


async def drive_by(api, *plates, key=GATE, first=0):
    for window, plate in enumerate(plates, first):
        await read_plate(api, await api.see(key, window, "car"), plate, key)


async def search(client, query, **more):
    items = ok(await client.post("/v1/search", json={"query": query, **more}))["items"]
    return [(each["plate"] or "".join(each["text"]), each["plate_match"]) for each in items]


async def listed(client, **params):
    return [each["plate"] for each in ok(await client.get("/v1/events", params=params))["items"]]


async def ask(client, question):
    return ok(await client.post("/v1/ask", json={"question": question}))["answer"]


async def put_rule(client, name, **rule):
    given = {"name": name, "paused_until": format_time(T0), "quiet_s": 0, **rule}
    return await client.put(f"/v1/notification-rules/{name}", json=given)


async def notified(api, client):
    await api.application.notifications.check_events("default")
    items = ok(await client.get("/v1/notifications"))["items"]
    return sorted(each["rule_name"] for each in items for _ in range(each["count"]))


async def test_plate_is_found_however_it_is_typed_and_near_matches_come_last(api):
    admin = api.admin()
    await drive_by(
        api, "1B7 0440", "1B7 0448", "1B7 044", "IN AB 123", "AB 123", "NO 1234", "BUS 421"
    )
    sign = replace(make_contribution(9, 9, label="text"), text="IB70-44O")
    await WindowWriter(api.stores.database, VERSION).write(make_result(9, sign))
    expected = [("IB70-44O", ""), ("1B7 0440", "exact"), ("1B7 044", "near"), ("1B7 0448", "near")]
    for query in (
        "1B70440",
        "ib7-o44o",
        "“1 B 7 0440”",
        "licence plate: 1b7 0440",
        "1B7·0440 at gate",
        "１Ｂ７ ０４４０",  # as a Japanese keyboard types it
    ):
        assert await search(admin, query) == expected, query
    assert await search(admin, "car with the plate 1B7 0440") == expected[1:]
    in_order = await search(admin, f"1B7 0440 on {DAY}")
    assert in_order == [expected[1], expected[0], expected[3], expected[2]]
    for query, plate in {
        "IN AB 123": "IN AB 123",
        "red car AB 123": "AB 123",
        "car NO 1234": "NO 1234",
        "bus 421": "BUS 421",
    }.items():
        assert await search(admin, query) == [(plate, "exact")], query
    assert not any(match for _, match in await search(admin, "1B7 0440 at yard"))

    pages, cursor = [], {}
    while cursor is not None:
        page = ok(await admin.get("/v1/events", params={"plate": "ib7o44o", "limit": 1, **cursor}))
        pages += [(each["plate"], each["plate_match"]) for each in page["items"]]
        cursor = page["next_cursor"] and {"cursor": page["next_cursor"]}
    assert pages == expected[1:]
    answer = await ask(admin, f"when was 1b7 0440 here on {DAY}?")
    assert "3 vehicles with the plate 1B7 0440" in answer
    assert "In 2 events, one character differs" in answer


async def test_plate_in_ocr_text_is_found_with_other_gaps(api):
    writer = WindowWriter(api.stores.database, VERSION)
    texts = ["1B7 0440", "OY09 FEU", "B-AB 12", "6NZT067", "RK-708AI", "12-AB-34"]
    for window, text in enumerate(texts):
        sign = replace(make_contribution(window, window, label="text"), text=text)
        await writer.write(make_result(window, sign))
    typed = ["1b70440", "oyo9feu", "bab12", "6 nzt o67", "rk7 08 a1", "12ab34"]
    for text, query in zip(texts, typed, strict=True):
        for spelling in (f'"{query}"', query):
            assert await search(api.admin(), spelling) == [(text, "")], spelling


async def test_lists_name_events_and_are_searched(api):
    admin, one = api.admin(), "/v1/plate-lists/family"
    ok(await admin.put(one, json=FAMILY))
    rows = "Kennzeichen;Halter\r\n" + "".join(f"S-T {n}00{n};Kollege {n}\r\n" for n in range(1, 6))
    staff = await admin.post("/v1/plate-lists/staff/import?name=Visitors", content=rows)
    assert ok(staff)["count"] == 5
    empty = await admin.post("/v1/plate-lists/staff/import?replace=true", content="Kennzeichen\n")
    assert refused_field(empty) == "file"
    await drive_by(api, "MAB I23O", "M AB 1238", "K XY 77", "ST 2002", "ST 3008", "HH ZZ 999")
    events = ok(await admin.get("/v1/events", params={"plate_list": "family"}))["items"]
    entries = [each["known_plates"][0] for each in events]
    assert [(each["name"], each["near"]) for each in entries] == [
        ("Van", False),
        ("Anna Müller", False),
        ("Anna Müller", True),
    ]
    anna = [("MAB I23O", "exact"), ("M AB 1238", "near")]
    for query, expected in {
        "Anna": anna,
        "anna muller's car": anna,
        "family": [("K XY 77", "exact"), *anna],
        "list visitors": [("ST 2002", "exact"), ("ST 3008", "near")],
        "visitors": [],
        "unknown plates": [("HH ZZ 999", "exact")],
        "cars that are not on the list": [("HH ZZ 999", "exact")],
    }.items():
        assert await search(admin, query) == expected, query
    assert len(await search(admin, "van")) == len(await search(admin, "plates")) == 6
    assert await listed(admin, plate_list="none") == ["HH ZZ 999"]
    facets = ok(await admin.post("/v1/search", json={"query": "known plates", "facets": True}))
    assert facets["facets"]["classes"] == [{"value": "car", "events": 5}]
    assert "HH ZZ 999" in await ask(admin, f"were there any unknown plates on {DAY}?")
    assert "M AB 1238 (Anna Müller?)" in await ask(admin, "when was Anna last here?")

    assert (
        refused_field(await admin.put(one, json={"name": "x", "entries": [{"plate": "?"}]}))
        == "entries"
    )
    assert (await (await api.user("Ben", role="viewer")).get(one)).status_code == 403
    assert (await api.admin("other").get(one)).status_code == 404
    ok(await admin.delete(one))
    assert len(await listed(admin, plate_list="none")) == 4
    entries = await api.audit("plate")
    assert {"put_plate_list", "import_plates", "remove_plate_list"} <= {
        e["action"] for e in entries
    }
    assert "1230" not in str(entries)


@pytest.fixture
def api_settings():
    return {"push": {"hosts": ["127.0.0.1"]}}


async def test_rules_notify_once_when_the_plate_arrives(api):
    ann = await api.user("Ann", role="admin")
    ok(await ann.put("/v1/plate-lists/family", json=FAMILY))
    ok(await ann.put("/v1/plate-lists/staff", json={"name": "Staff"}))
    ok(await put_rule(ann, "unknown", plates="unlisted"))
    ok(await put_rule(ann, "staff", plates="listed", plate_lists=["staff"]))
    assert (
        refused_field(await put_rule(ann, "x", plates="listed", plate_lists=["x"])) == "plate_lists"
    )
    assert refused_field(await put_rule(ann, "x", plates="listed", classes=["person"])) == "classes"
    assert (await ann.delete("/v1/plate-lists/staff")).status_code == 409
    with push_receiver() as receiver:
        ok(await put_rule(ann, "family", plates="listed", services=[receiver.chat]))
        event = await api.see(label="car")
        assert await notified(api, ann) == []
        await read_plate(api, event, "HH ZZ 999")
        assert await notified(api, ann) == ["unknown"]
        await api.see(window=1, label="car", opened_in=0)
        await drive_by(api, "M AB 1238", first=5)
        assert await notified(api, ann) == ["family", "unknown"]
        await api.application.notifications.sender.send_due("default")
        [(_, body)] = receiver.received["/chat"]
    assert json.loads(body)["message"].startswith("Car · M AB 1238 (Anna Müller?) · gate")


async def test_saved_searches_find_vehicles_also_those_of_earlier_releases(api):
    admin = api.admin()
    for name, query in {
        "old": '"ab 123" at gate',
        "any": "plates at yard",
        "car": "car AB-123",
    }.items():
        ok(await admin.post("/v1/searches", json={"name": name, "query": query}))
    unknown = {"name": "x", "query": "unknown plates"}
    assert ok(await admin.post("/v1/searches", json=unknown))["condition"]["plates"] == "unlisted"
    ok(await admin.delete("/v1/searches/x"))
    async with api.stores.database.for_tenant("default") as transaction:
        await transaction.execute("update saved_search set plate_keys = null where name = 'old'")
    await drive_by(api, "A BI23", "XY 987")
    await drive_by(api, "AB 128", key=YARD)
    alerts = ok(await admin.get("/v1/alerts"))["items"]
    found = [(e["search"], e["event"]["plate"], e["event"]["plate_match"]) for e in alerts]
    assert sorted(found) == [
        ("any", "AB 128", "exact"),
        ("car", "A BI23", "exact"),
        ("car", "AB 128", "near"),
        ("old", "A BI23", "exact"),
    ]


@pytest.mark.parametrize(
    "rule",
    [
        {"kind": "blur", "hides": ["plates"]},
        {"kind": "mask", "polygon": [[0, 0], [0.2, 0], [0.2, 1], [0, 1]]},
        None,
    ],
    ids=["blur", "mask", "switched-off"],
)
async def test_hidden_plate_is_not_shown_found_counted_or_notified(api, rule):
    admin, ben = api.admin(), await api.user("Ben", role="viewer" if rule else "operator")
    ok(await admin.put("/v1/plate-lists/family", json=FAMILY))
    for name, query in {"plate": '"M AB 1230"', "car": "car"}.items():
        ok(await admin.post("/v1/searches", json={"name": name, "query": query}))
        ok(await put_rule(ben, name, trigger="search", search=name))
    for plates in ("listed", "unlisted"):
        ok(await put_rule(ben, plates, plates=plates))
    after = ok(await ben.get("/v1/events/poll?wait=0"))["after"]
    await drive_by(api, "M AB 1230", "HH ZZ 999")
    assert await listed(ben) == ["HH ZZ 999", "M AB 1230"]
    if rule:
        ok(await admin.put("/v1/cameras/gate/rules/private", json=rule))
    else:
        await api.stores.fleet.documents.put("default", PrivacySwitches(plates=False))

    events = ok(await ben.get("/v1/events"))["items"]
    alerts = ok(await ben.get("/v1/alerts"))["items"]
    case = {"name": "Case", "cameras": ["gate"], "event": events[1]["id"], **SPAN}
    answers = [
        events,
        alerts,
        ok(await ben.get(f"/v1/events/{events[1]['id']}")),
        ok(await ben.get("/v1/events/poll", params={"after": after})),
        ok(await ben.get("/v1/digest", params={"day": DAY})),
        ok(await ben.post("/v1/search", json={"query": "cars", "order": "time"})),
        ok(await admin.post("/v1/cases", json=case)),
        await ask(ben, "when was the last car here?"),
    ]
    assert len(events) == 2
    assert not any(secret in str(answers) for secret in ("AB 1230", "ZZ 999", "Anna"))
    assert [each["search"] for each in alerts] == ["car", "car"]
    assert await notified(api, ben) == ["car", "car"]
    for query in ("M AB 1230", '"MAB1230"', "MAB1238", "Anna", "unknown plates", "plates"):
        found = ok(await ben.post("/v1/search", json={"query": query, "facets": True}))
        assert (found["items"], found["facets"]["events"]) == ([], 0), query
    for params in ({"plate": "MAB1230"}, {"plate_list": "any"}, {"plate_list": "none"}):
        answer = await ben.get("/v1/events", params=params)
        assert ok(answer)["items"] == [] if rule else answer.status_code == 403
    assert await listed(ben, text="1230") == []
    assert not (await ask(ben, f"was M AB 1230 here on {DAY}?")).startswith("Yes")

    async def sent(**more):
        load = api.stores.cameras.plates.load
        source = EventChangeSource(api.stores.events, "default", plates=load, **more)
        return [each.body["plate"] for each in (await source.read(BEGINNING, 10)).items]

    assert await sent() == ["", ""]
    stored = ["M AB 1230", "HH ZZ 999"] if rule else ["", ""]
    assert await sent(unmasked=True) == (await listed(admin))[::-1] == stored

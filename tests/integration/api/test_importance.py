"""Review, summaries, the digest, the tools and alerts rank by one importance."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest
from testlib.many_events import EventSeed, seed_events
from testlib.sample_windows import T0, S
from tests.fakes.known_people import switch_on
from tests.fakes.whole_api import YARD, ok, refused_field
from tests.integration.alerts.notifications.test_alerts_in_words import LEFT, alerts, see
from tests.integration.alerts.notifications.test_service import inbox, put_rule
from tests.integration.api.test_region_questions import compact_client, text_of

from kilocam.core import format_time
from kilocam.core.settings import MailSettings
from kilocam.core.units import DAY_US, HOUR_US, MINUTE_US
from kilocam.events.partitions import create_partitions
from kilocam.events.reports.digest.daily_digest import DigestService
from kilocam.events.reports.digest.digest_email import write_digest_email

pytestmark = pytest.mark.asyncio
SPAN = {"from": format_time(T0 - HOUR_US), "to": format_time(T0 + 500 * S)}


def zone_at(hour):
    """The time zone in which `T0` has this hour."""
    return f"Etc/GMT{(T0 // HOUR_US - hour + 12) % 24 - 12:+d}"


at_night, at_noon = (
    pytest.mark.parametrize(
        "api_settings", [{"site": {"timezone": zone_at(each)}}], ids=[str(each)]
    )
    for each in (2, 12)
)


async def reasons(client, event):
    found = ok(await client.get("/v1/incidents/of-events", params={"events": event}))
    return found["incidents"][event]["importance"]["reasons"]


async def seed(api, from_us, count=1, camera="gate", label="person"):
    to_us = from_us + count * 12 * S
    given = {"count": count, "per_visit": count, "labels": [label]}
    await seed_events(
        api.stores.database, EventSeed(cameras=[camera], from_us=from_us, to_us=to_us, **given)
    )


async def create_week(api):
    async with api.database.control() as control:
        for back in (2, 4, 6):
            await create_partitions(control, T0 - back * DAY_US)


@at_night
async def test_all_views_lead_with_the_same_incident(api):
    admin, zone = api.admin(), ZoneInfo(zone_at(2))
    await see(api, 0, key=YARD, label="car", score=0.9, still=True)
    await see(api, 1, key=YARD, score=0.9)
    visitor = await see(api, 1, 7, key=YARD, score=0.9)
    await see(api, 100, label="dog", score=0.9)
    why = ["in the small hours", "a long stay beside a vehicle"]
    assert await reasons(admin, visitor) == why

    [card] = ok(await admin.get("/v1/incidents/notes"))["important"]
    assert (card["story"][0]["event_id"], card["importance"]["points"]) == (visitor, 5)
    day = datetime.fromtimestamp(T0 / S, zone).date()
    lines = ok(await admin.get("/v1/digest", params={"day": str(day)}))["incidents"]
    assert [each["importance"]["reasons"] for each in lines] == [why, []]

    for options, kinds in (
        ([], ["important", "incidents"]),
        (["unusual"], ["important", "routine"]),
    ):
        plan = {"intent": "summary", "options": options} | SPAN
        answer = ok(await admin.post("/v1/ask", json={"plan": plan}))
        assert answer["headline"].startswith("A person was at yard")
        assert answer["headline"].endswith(f"({'; '.join(why)}).")
        assert [each["kind"] for each in answer["sections"][:2]] == kinds
        assert answer["sections"][0]["lines"][0]["event"]["id"] == visitor
        assert "car" not in answer["sections"][0]["text"]

    async with compact_client(api) as client:
        rows = text_of(await client.call_tool("find", {"order": "important"})).splitlines()
    assert "1 important incidents, 2 listed" in rows[0]
    assert [each.rpartition("(")[2] for each in rows[2:4]] == [f"{'; '.join(why)})", "routine)"]

    digest = await DigestService(api.stores.database, zone).build("default", day, {})
    settings = MailSettings(host="mail.test", sender="a@mail.test", to=["b@mail.test"])
    message = write_digest_email(digest, settings, zone, {"yard": "<Yard>"})
    assert "1 important" in message["Subject"]
    assert f"Why: {'; '.join(why)}." in message.get_body("plain").get_content()
    assert "&lt;Yard&gt;" in message.get_body("html").get_content()


@at_night
async def test_other_nights_raise_it_and_habit_and_dismissal_lower_it(api):
    await create_week(api)
    admin, visitor = api.admin(), await see(api, 1, score=0.9)
    await seed(api, T0 - 2 * DAY_US + 30 * MINUTE_US)
    assert (await reasons(admin, visitor))[1:] == ["somebody came on another night too"]
    await seed(api, T0 - 3 * DAY_US, 40)
    assert (await reasons(admin, visitor))[1:] == ["usual here at this hour"]

    false, other = [await see(api, each, key=YARD, score=0.9) for each in (1, 100)]
    ok(await admin.put(f"/v1/cameras/yard/corrections/{false}", json={"dismissed": True}))
    assert (await reasons(admin, other))[1:] == ["similar events were dismissed"]


@at_noon
async def test_rare_class_repeated_visits_and_fired_alert_count_by_day(api):
    await create_week(api)
    ann = await api.user("Ann", role="admin")
    for back in range(1, 7):
        await seed(api, T0 - back * DAY_US, label="car")
    assert await reasons(ann, await see(api, 1, score=0.9)) == ["people are rare here at this hour"]

    visits = [await see(api, n, key=YARD, score=0.9, colours=("red",)) for n in (-900, -400, 1)]
    found = [await reasons(ann, each) for each in visits]
    assert found == [[], [], ["several visits in the same colours within two hours"]]

    ok(await put_rule(ann, "dogs", classes=["dog"]))
    dog = await see(api, 200, key=YARD, label="dog", score=0.9)
    assert await inbox(api, ann, "event_id") == [(dog,)]
    assert await reasons(ann, dog) == ["an alert fired"]


@at_noon
async def test_alert_for_important_things_tells_no_hidden_face(api):
    ann, ben = await api.user("Ann", role="admin"), await api.user("Ben", role="viewer")
    await switch_on(ann, "gate")
    question = {"question": "only tell me about important things"}
    condition = ok(await ann.post("/v1/ask", json=question))["condition"]
    assert condition["important"]
    ok(await ann.post("/v1/searches", json={"name": "important", "condition": condition}))
    ok(await put_rule(ann, "ann", quiet_s=0, important=True))
    ok(await put_rule(ben, "ben", quiet_s=0, important=True))
    await see(api, 1, score=0.9)
    glass = await see(api, 100, label="sound", sound="breaking glass", text="breaking glass")
    stranger = await see(api, 3, box=LEFT, score=0.9, face="stranger")
    assert await inbox(api, ann, "event_id") == [(stranger,), (glass,)]
    assert await inbox(api, ben, "event_id") == [(glass,)]
    assert [len(await alerts(each)) for each in (ann, ben)] == [2, 1]
    assert "a stranger" in await reasons(ann, stranger)
    assert "a stranger" not in await reasons(ben, stranger)
    assert (
        refused_field(await put_rule(ann, "x", important=True, absence={"for_s": 60}))
        == "important"
    )

"""Alerts for sounds, states, parcels and faces: from the form to the inbox and the search."""

import re

import pytest
from playwright.sync_api import expect
from testlib.page_user import PASSWORD, REFUSED, Person
from tests.acceptance.page.screen import DESKTOP, PHONE, WIDER
from tests.acceptance.page.test_alerts import alert_of, filled, says
from tests.fakes.known_people import know_people

from kilocam.analysis import Contribution, TimedBox, event_id
from kilocam.core import CameraKey, now_us
from kilocam.events.kinds.state_boxes import BoxState
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.events.store.lasting_events import put_lasting_contributions
from kilocam.fleet import CameraInput, DocumentStore

DOOR = CameraKey("cottage", "door")
ANNA = "a" * 16
BOX = (0.2, 0.2, 0.3, 0.3)


@pytest.fixture
def mia(new_page, system):
    """The operator of a tenant of her own, so that no other test meets her events."""

    async def set_up(database, _):
        await know_people(DocumentStore(database), DOOR.tenant, ["door"], {ANNA: "Anna"})
        states = [BoxState(name="open"), BoxState(name="closed")]
        await StateBoxStore(database).add(DOOR, "Garage", BOX, states)

    system.set_cameras(DOOR.tenant, [CameraInput(id="door", url=REFUSED)])
    system.write(set_up)
    faults = []
    person = Person(new_page(signed_in=False).context, "Mia", faults)
    users, admin = f"{system.url}/v1/users", new_page(signed_in=False).request
    how = {
        "params": {"tenant": DOOR.tenant},
        "headers": {"Authorization": f"Bearer {system.token}"},
    }
    made = admin.post(users, data={"name": "Mia", "role": "operator"}, **how)
    given = {"invitation": made.json()["link"].rpartition("/")[2], "password": PASSWORD}
    assert person.page.request.put(f"{system.url}/v1/session/invitation", data=given).ok
    yield person
    person.page.close()
    system.set_cameras(DOOR.tenant, [])
    assert faults == []


def happen(system, label, seconds=1, **attributes):
    start_us = (end_us := now_us()) - seconds * 1_000_000
    id_ = event_id(DOOR, start_us, 0)[:-1] + "1"  # for a state: a real change
    boxes = tuple(TimedBox(at_us=each, box=BOX, score=0.9) for each in (start_us, end_us + 1))
    seen = Contribution(
        event_id=id_, opens=True, label=label, still=False, boxes=boxes, **attributes
    )

    async def store(database, _):
        async with database.for_tenant(DOOR.tenant) as transaction:
            await put_lasting_contributions(transaction, DOOR, [seen])

    system.write(store)
    return id_


def check_both_widths(person, step):
    for name, screen in (("phone", PHONE), ("desktop", DESKTOP)):
        person.page.set_viewport_size(screen["viewport"])
        person.check(f"{step}-{name}")
        assert screen is DESKTOP or person.page.evaluate(WIDER) == []


def set_up_alerts(mia, system):
    mia.click("New alert", "Add a condition", "Sounds")
    mia.field("Breaking glass").check()
    check_both_widths(mia, "sound")
    mia.click("Save")
    mia.click("New alert", "Add a condition", "State, such as an open gate")
    mia.field("Box").select_option("Garage")
    mia.field("open").check()
    says(mia, "“Garage” changes to open at any camera.")
    mia.field("For at least so many minutes").fill("10")
    says(mia, "“Garage” is open at any camera for at least 10 min.")
    check_both_widths(mia, "state")
    mia.submit("Save", {"Name": "Left open"})
    mia.click("Change Left open", "Save")
    assert filled(alert_of(mia, system, "Left open")) == {
        "classes": ["state"],
        "state_box": "Garage",
        "states": ["open"],
        "min_seconds": 600,
    }
    for part in ("Parcels", "Strangers and known people"):
        mia.click("New alert", "Add a condition", part, "Save")
    mia.click("New alert", "Add a condition", "Names")
    mia.field("Anna").check()
    mia.check("names")
    mia.click("Save")
    assert alert_of(mia, system, "Anna at any camera")["names"] == ["Anna"]


def test_form_sets_up_alerts_whose_messages_and_events_say_what_was_recognised(mia, system):
    mia.page.goto(f"{system.url}/#/notifications")
    set_up_alerts(mia, system)
    mia.sees("have no parcel area")
    for sound in ("barking", "breaking glass"):
        happen(system, "sound", sound=sound, text=sound)
    happen(system, "state", 601, state_box="Garage", state="open")
    courier = happen(system, "person", face="stranger")
    happen(system, "package", state="delivered", person_event=courier)
    happen(system, "person", face="known", person_id=ANNA)
    messages = mia.page.get_by_test_id("notification").locator("b")
    expect(messages).to_have_count(5, timeout=60_000)
    for what in ("Anna", "Parcel delivered", "Stranger", "Garage: open", "Breaking glass"):
        expect(messages.filter(has_text=f"{what} · door")).to_be_visible()
    check_both_widths(mia, "inbox")

    mia.page.goto(f"{system.url}/#/search")
    titles = mia.page.get_by_test_id("event").locator("b")
    kinds = mia.page.get_by_test_id("kinds")
    kinds.get_by_text("Sounds").click()
    expect(titles).to_have_text(["Breaking glass", "Barking"])
    mia.field("Any sound").select_option(label="Barking")
    expect(titles).to_have_text(["Barking"])
    kinds.get_by_text("States").click()
    expect(titles).to_have_text(["Garage: open"])
    check_both_widths(mia, "search")
    kinds.get_by_text("People").click()
    expect(titles).to_have_count(2)
    mia.field("Any face").select_option(label="Stranger")
    expect(titles).to_have_count(1)
    kinds.get_by_text("Parcels").click()
    mia.click("Actions", "Who was there")
    expect(mia.page).to_have_url(re.compile(f"event={courier}"))

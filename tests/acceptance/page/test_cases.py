"""Saved, a shared case with its report, the audit log and alerts, as a user with a name."""

import re
import zipfile
from datetime import datetime, timedelta
from zoneinfo import ZoneInfo

import pytest
from playwright.sync_api import expect
from testlib.page_user import Person
from tests.acceptance.page.screen import PHONE, WIDER, eventually
from tests.acceptance.page.shared_system import see
from tests.fakes.push_receiver import push_receiver

from kilocam.core import format_time, now_us

S = 1_000_000


@pytest.fixture
def join(page, new_page, system):
    """Opens the browser of a new user, or without a role that of an outsider."""
    faults = []

    def join(name, role=None, **options):
        person = Person(new_page(signed_in=False, **options).context, name, faults)
        if role:
            made = page.request.post(f"{system.url}/v1/users", data={"name": name, "role": role})
            given = {"invitation": made.json()["link"].rpartition("/")[2], "password": "x y" * 5}
            assert person.page.request.put(f"{system.url}/v1/session/invitation", data=given).ok
        return person

    yield join
    assert faults == []


def test_case_is_handed_over_with_date_sender_and_report(join, system, tmp_path):
    maria, police = join("Maria", "admin"), join("Police", **PHONE)
    at_us = system.hour.truth.shots[0].wall_us + 20 * S
    day = datetime.fromtimestamp(at_us / S, ZoneInfo(system.timezone)).date()
    given = {"name": "Broken window", "cameras": ["hour"], "note": "Found at opening time"}
    span = {"from": format_time(at_us), "to": format_time(at_us + 5 * S)}
    assert maria.page.request.post(f"{system.url}/v1/cases", data=given | span).ok
    maria.page.goto(f"{system.url}/#/saved")
    maria.wait("document.querySelector('.case-picture img')?.naturalWidth")
    maria.check("saved")
    maria.click("Broken window", "Send a link")
    maria.submit("Create the link", {"Receiver": "Officer Lee"})
    police.page.goto(maria.field("Link").input_value())
    maria.click("Close")
    maria.page.get_by_text("Signature and hashes").click()
    maria.check("case")
    maria.click("Download as ZIP")
    with maria.page.expect_download() as own:
        maria.page.get_by_role("link", name="Download", exact=True).click()
    assert zipfile.is_zipfile(own.value.path())
    maria.click("Close")
    police.sees(f"Sent by Maria · {day:%a}, {day.day} {day:%b}")
    expect(police.page.get_by_role("article")).to_contain_text(str(day.year))
    police.check("shared")
    assert police.page.evaluate(WIDER) == []
    with police.page.expect_download() as download:
        police.click("Download as ZIP")
    assert download.value.suggested_filename == f"{day}-Broken-window.zip"
    with zipfile.ZipFile(download.value.path()) as archive:
        police.page.goto(f"file://{archive.extract('report.html', tmp_path)}")
    police.sees(maria.page.get_by_test_id("fingerprint").inner_text())
    police.wait("document.querySelector('img').naturalWidth")
    police.check("report")
    maria.page.once("dialog", lambda dialog: dialog.accept())
    maria.click("More for Broken window", "Delete")
    expect(maria.page).to_have_url(re.compile("#/saved$"))
    read_audit_log(maria, system, day)


def read_audit_log(maria, system, day):
    maria.page.goto(f"{system.url}/#/settings/audit?text=Broken&from={day}&to={day}")
    maria.sees("Officer Lee (by link) downloaded the case “Broken window”.")
    maria.sees("Maria shared the case “Broken window” with Officer Lee.")
    maria.check("audit")
    with maria.page.expect_download() as download:
        maria.click("Export as CSV")
    assert "Maria deleted the case" in download.value.path().read_text(encoding="utf-8")
    for label in ("From", "Until"):
        maria.field(label).fill(str(day - timedelta(days=1)))
    maria.page.reload()
    maria.sees("No entries")


def test_viewer_cannot_open_saved_but_tries_an_alert_before_saving_it(join, system):
    tom = join("Tom", "viewer", **PHONE)
    tom.page.goto(f"{system.url}/#/saved")
    tom.sees("Only people who operate a camera")
    rule = {"name": "Parcels", "classes": ["package"]}
    assert tom.page.request.put(f"{system.url}/v1/notification-rules/parcels", data=rule).ok
    for seconds in (1711, 2311):
        see(system, "package", system.hour.truth.shots[0].wall_us + seconds * S)
    tom.page.goto(f"{system.url}/#/notifications")
    tom.click("Change Parcels")
    tom.sees("Would have fired 2 times last week.")
    tom.check("alert")
    tom.field("cam-1").check()
    tom.sees("Would not have fired last week.")
    tom.click("Close")
    rule["paused_until"] = format_time(now_us() - 86_400 * S)
    assert tom.page.request.put(f"{system.url}/v1/notification-rules/parcels", data=rule).ok
    see(system, "package", system.hour.truth.shots[0].wall_us + 2911 * S)
    messages = f"{system.url}/v1/notifications"
    eventually(tom.page, lambda: tom.page.request.get(messages).json().get("items"))
    tom.page.reload()
    tom.wait("document.querySelector('[data-testid=notification] img')?.naturalWidth")
    tom.check("alerts")
    assert tom.page.evaluate(WIDER) == []
    tom.click("Mark all as seen", "More for Parcels", "Pause for a day")
    tom.sees("Paused until")
    expect(tom.page.get_by_label("Mark as seen")).to_have_count(0)


@pytest.mark.full
def test_alert_for_a_class_from_outside_gets_actions(join, system):
    ida = join("Ida", "admin")
    start = format_time(system.hour.truth.shots[0].wall_us)
    event = {"camera": "cam-1", "class": "door_contact", "start": start}
    assert ida.page.request.post(f"{system.url}/v1/events", data=event).ok

    def with_onvif(route):
        listed = route.fetch().json()
        listed["items"][0]["onvif_url"] = "http://127.0.0.1:9/"
        route.fulfill(json=listed)

    presets = {"items": [{"preset": "1", "name": "Gate"}]}
    ida.page.route(re.compile(r"/v1/cameras(\?|$)"), with_onvif)
    ida.page.route(re.compile("/presets"), lambda route: route.fulfill(json=presets))
    ida.page.goto(f"{system.url}/#/notifications")
    ida.click("New alert")
    ida.field("door contact").check()
    ida.front.get_by_text("Actions", exact=True).click()
    ida.field("Turn a camera").select_option(index=1)
    expect(ida.field("To the position")).to_have_text("Gate")
    with push_receiver() as server:
        ida.field("Call a webhook").fill(f"http://127.0.0.1:{server.server_port}/chat")
        ida.check("actions")
        ida.field("Turn a camera").select_option(index=0)
        ida.submit("Save", {"Name": "Door"})
        ida.sees("Calls the webhook at 127.0.0.1")
        ida.click("More for Door", "Pause for a day")
        ida.sees("Paused until")
        ida.click("More for Door", "Test message and actions")
        ida.sees("The test was sent")
        assert server.received["/chat"]
    ida.page.unroute_all(behavior="ignoreErrors")

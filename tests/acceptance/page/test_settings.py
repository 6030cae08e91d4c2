"""Retention, tokens, outputs and the table of cameras are handled in Settings."""

import pytest
from playwright.sync_api import expect
from testlib.page_user import REFUSED, SIZES, Person
from tests.acceptance.page.screen import WIDER

from kilocam.client import Client


@pytest.fixture(params=[pytest.param("desktop", marks=pytest.mark.full), "phone"])
def owner(request, new_page, system):
    faults = []
    scheme = "dark" if request.param == "desktop" else "light"
    context = new_page(viewport=SIZES[request.param], color_scheme=scheme).context
    person = Person(context, request.param, faults)
    person.page.goto(f"{system.url}/#/settings")
    yield person
    assert not faults, "\n".join(faults)


def check(owner, step):
    owner.check(step)
    assert owner.page.viewport_size["width"] > 390 or not owner.page.evaluate(WIDER)


def test_forecast_follows_the_fields_and_a_loss_is_asked_about(owner, system):
    owner.sees("Audit log")
    check(owner, "settings")
    owner.click("Storage")
    owner.sees("Remove storage.keep there")
    expect(owner.field("Keep footage for")).to_be_disabled()
    owner.page.get_by_text("Size limit, and").click()
    owner.field("Days to keep events").fill("10")
    owner.sees("for up to 10 days")
    owner.field("Size limit in GB").fill("0.001")
    owner.sees("That does not fit")
    check(owner, "storage")
    with owner.page.expect_event("dialog") as asked:
        owner.page.once("dialog", lambda dialog: dialog.dismiss())
        owner.click("Save")
    assert "size limit deletes" in asked.value.message
    owner.sees("Nothing was changed")
    with Client(system.url, system.token) as api:
        assert api.get_default_retention()["follows_disks"]
    owner.click("Settings", "Time zone")
    owner.sees("The settings file decides this")


def test_token_works_until_it_is_revoked(owner, system, new_page):
    owner.click("Tokens", "New token")
    owner.submit("Create the token", {"Name": "Door panel"})
    headers = {"Authorization": f"Bearer {owner.field('Token').input_value()}"}
    program = new_page(signed_in=False).request
    assert program.get(f"{system.url}/v1/cameras", headers=headers).ok
    owner.click("Close")
    check(owner, "tokens")
    owner.page.once("dialog", lambda dialog: dialog.accept())
    owner.click("Revoke Door panel")
    owner.sees("Door panel was removed")
    assert program.get(f"{system.url}/v1/cameras", headers=headers).status == 401


def test_doorbell_address_works_until_it_is_revoked(owner, new_page):
    owner.click("Doorbells", "New address")
    owner.submit("Create the address", {"Name": "Shelly"})
    address, device = owner.field("Address").input_value(), new_page(signed_in=False).request
    assert device.head(address).ok  # an event would disturb the other tests of this system
    owner.click("Close")
    check(owner, "doorbells")
    owner.page.once("dialog", lambda dialog: dialog.accept())
    owner.click("Revoke Shelly")
    owner.sees("Shelly was removed")
    assert device.get(address).status == 401


def test_output_is_added_changed_and_removed(owner):
    owner.click("Outputs", "New output")
    owner.submit("Save", {"Name": "My hook", "Address": "http://127.0.0.1:9/hidden", "Secret": "a"})
    owner.is_refused_at("Secret", "16 characters: choose")
    check(owner, "new-output")
    owner.submit("Save", {"Secret": "hidden-and-long-enough"})
    owner.click("Change my-hook")
    assert "/hidden" not in owner.page.content()
    owner.field("Animals").check()
    owner.click("Save")
    owner.sees("http://127.0.0.1:9 · Animals")
    check(owner, "outputs")
    owner.page.once("dialog", lambda dialog: dialog.accept())
    owner.click("Change my-hook", "Remove")
    expect(owner.page.get_by_test_id("output")).to_have_count(0)


def test_address_sorts_the_table_and_opens_a_camera(owner, system):
    owner.click("Cameras")
    names = owner.page.locator("tbody b")
    first = names.first.inner_text()
    camera = owner.page.locator("tbody a").first.get_attribute("href").rpartition("/")[2]
    owner.click("Name")
    owner.page.reload()
    expect(names.last).to_have_text(first)
    check(owner, "camera-table")
    owner.page.goto(f"{system.url}/#/settings/cameras?camera={camera}")
    expect(owner.field("Name")).to_have_value(first)
    owner.click("Close", "Import and export", "Import a list")
    rows = f"name,url\nA,{REFUSED}\nB,{REFUSED}\nC,127.0.0.1".encode()
    owner.field("CSV file").set_input_files(
        {"name": "a.csv", "mimeType": "text/csv", "buffer": rows}
    )
    owner.click("Check the file")
    owner.sees("Line 3: line 2 has the same address")
    owner.sees("the path of a stream")


def test_camera_is_muted_and_unmuted(owner, system):
    owner.page.goto(f"{system.url}/#/notifications")
    for count in (1, 0):
        owner.click("Mute cameras")
        owner.page.get_by_role("dialog").get_by_role("checkbox").first.click()
        owner.click("Save")
        expect(owner.page.get_by_text("Muted for everybody")).to_have_count(count)

"""Removed users and cameras, and mutes, as a household behind Home Assistant's ingress has them."""

from contextlib import ExitStack

import pytest
from playwright.sync_api import expect
from testlib.page_user import REFUSED, SIZES, KilocamProcess, Person
from testlib.postgres import open_directory

pytestmark = pytest.mark.full


@pytest.fixture(scope="module")
def visit(chromium):
    """The browser itself sends the headers of the ingress."""
    faults = []

    def visit(name, group):
        headers = {"X-Remote-User-Id": name, "X-Remote-User-Groups": group}
        context = chromium.new_context(
            base_url=url, extra_http_headers=headers, viewport=SIZES["phone"]
        )
        person = Person(stack.enter_context(context), name, faults)
        person.page.on("dialog", lambda dialog: dialog.accept())
        person.page.goto("/#/settings/people")
        return person

    with open_directory() as folder, ExitStack() as stack:
        (config := folder / "kilocam.toml").write_text('[http]\ningress_proxy = "127.0.0.1"\n')
        given = ["--config", str(config), "--data", str(folder / "data"), "--http", "127.0.0.1:0"]
        kilocam = KilocamProcess(["up", *given, "--roles", "control,api"], folder / "up.log")
        stack.callback(kilocam.stop)
        url = kilocam.wait_line(r"^ready (\S+)")
        yield visit
    assert not faults, "\n".join(faults)


@pytest.fixture(scope="module")
def ann(visit):
    ann = visit("Ann", "system-admin")
    for id_ in ("gate", "yard", "shed"):
        camera = {"id": id_, "url": f"{REFUSED}/{id_}", "enabled": False}
        assert ann.page.request.post("/v1/cameras", data=camera).ok
    return ann


def open_page(person, place):
    person.page.goto(f"/#/{place}")
    person.page.reload()


def test_visitor_waits_for_a_role_and_stays_out_once_removed(visit, ann):
    tom = visit("Tom", "system-users")
    tom.sees("no cameras yet")
    tom.check("waiting")
    open_page(ann, "settings/people")
    ann.sees("No cameras yet")
    ann.click("Change Tom", "Remove")
    ann.sees("Removed and kept out")
    ann.check("removed")
    tom.page.reload()
    tom.sees("was removed")
    ann.click("Let in again")
    expect(ann.page.get_by_text("Removed and kept out")).to_have_count(0)
    tom.page.reload()
    tom.sees("no cameras yet")


def test_camera_returns_only_by_choice(ann):
    assert ann.page.request.delete("/v1/cameras/shed").ok
    for choice, id_ in ((0, "shed-new"), (1, "shed")):
        open_page(ann, "settings/cameras")
        ann.click("Add a camera")
        ann.submit("Test the camera", {"Address": f"{REFUSED}/{id_}"})
        ann.click("Add it anyway")
        ann.field("New or returning").select_option(index=choice)
        ann.check("returning")
        ann.submit("Add the camera", {"Name": "Old shed" if choice else "Shed"})
        ann.sees("was added")
        assert ann.page.request.get(f"/v1/cameras/{id_}").ok


def test_length_of_a_mute_changes_only_by_choice(ann):
    def save():
        ann.click("Save")
        expect(ann.page.get_by_role("dialog")).to_have_count(0)
        muted = ann.page.request.get("/v1/muted-cameras").json()
        return muted["items"], list(muted["until"])

    assert ann.page.request.put("/v1/muted-cameras/gate").ok
    open_page(ann, "notifications")
    ann.click("Mute cameras")
    ann.field("yard").check()
    ann.check("mute")
    assert save() == (["gate", "yard"], ["yard"])
    ann.sees("yard until")
    ann.click("Mute cameras")
    ann.field("Cameras that are muted already").select_option(label="For a day")
    assert save() == (["gate", "yard"], ["gate", "yard"])

"""The editor of alerts: a sentence and a form for one condition, and the ways that lead to it."""

import pytest
from playwright.sync_api import expect
from testlib.page_user import PASSWORD, Person
from tests.acceptance.page.screen import PHONE, WIDER, NewPage, open_camera
from tests.acceptance.page.shared_system import RunningSystem
from tests.acceptance.page.test_cases import join  # noqa: F401

from kilocam.alerts.condition import Condition

CAMERA = "cam-1"
SQUARE = [[0.2, 0.3], [0.8, 0.3], [0.8, 0.8], [0.2, 0.8]]
DRAWN = {
    "porch": {"kind": "zone", "title": "Porch", "polygon": SQUARE},
    "door": {"kind": "line", "title": "Shop door", "line": [[0.5, 0.9], [0.5, 0.1]]},
    "waiting": {"kind": "loitering", "title": "Waiting", "zone": "porch", "seconds": 60},
}


@pytest.fixture
def drawn(page, system: RunningSystem):
    url = f"{system.url}/v1/cameras/{CAMERA}/rules"
    for name, rule in DRAWN.items():
        assert page.request.put(f"{url}/{name}", data=rule).ok
    yield
    for name in reversed(DRAWN):
        assert page.request.delete(f"{url}/{name}").ok


def alert_of(person: Person, system: RunningSystem, name: str) -> dict:
    """The stored alert, once the editor has closed."""
    expect(person.page.get_by_role("dialog")).to_be_hidden()
    listed = person.page.request.get(f"{system.url}/v1/notification-rules").json()["items"]
    [alert] = [each for each in listed if each["name"] == name]
    return alert


def filled(alert: dict) -> dict:
    """The fields of its condition that restrict."""
    condition = Condition(**{name: alert[name] for name in Condition.model_fields})
    return {name: alert[name] for name in condition.filled_fields()}


def says(person: Person, text: str) -> None:
    expect(person.page.get_by_test_id("alert-sentence")).to_contain_text(text)


@pytest.mark.usefixtures("drawn")
def test_bell_of_a_line_starts_its_alert_and_then_shows_it(join, system):  # noqa: F811
    lea = join("Lea", "viewer", **PHONE)
    open_camera(lea.page, system, CAMERA)
    lea.click("New alert for Shop door")
    lea.field("Direction").select_option(label="In")
    says(lea, "Any object at cam-1 crossing “Shop door” inwards.")
    lea.check("line-alert")
    assert lea.page.evaluate(WIDER) == []
    lea.click("Save")
    wanted = {"cameras": [CAMERA], "rules": ["door"], "direction": "left_to_right"}
    assert filled(alert_of(lea, system, "Shop door")) == wanted
    expect(lea.field("New alert for Waiting")).to_be_visible()
    lea.check("bells")
    lea.click("Change the alert for Shop door", "Remove")
    expect(lea.field("New alert for Shop door")).to_be_visible()


def test_sentence_fills_the_form_and_the_form_changes_the_sentence(join, system):  # noqa: F811
    sam = join("Sam", "operator")
    sam.page.goto(f"{system.url}/#/notifications")
    sam.click("New alert")
    sam.submit("Fill the form", {"Tell me when …": "a person came yesterday"})
    expect(sam.front.get_by_role("alert")).to_be_visible()
    sam.submit("Save", {"Tell me when …": "a silver car is at cam-1 after 10 pm"})
    expect(sam.front.get_by_text("Check it, and save again")).to_be_in_viewport()
    says(sam, "Cars in Grey at cam-1, 22:00")
    expect(sam.field("Grey")).to_be_checked()
    expect(sam.field("Time zone")).to_have_count(0)  # it follows that of the cameras
    sam.check("sentence")
    sam.click("Remove: Times of day", "Remove: Colours", "Add a condition", "Together with")
    sam.front.get_by_role("group", name="Together with").get_by_label("People").check()
    sam.field("Send a message when").select_option(label="Something is not seen")
    sam.field("Expected by").fill("09:30")
    says(sam, "Not seen from 00:00 to 09:30: Cars together with People at cam-1.")
    sam.check("absence")
    sam.submit("Save", {"Name": "Delivery"})
    assert filled(alert_of(sam, system, "Delivery")) == {
        "cameras": [CAMERA],
        "classes": ["car"],
        "with_classes": ["person"],
        "absence": {"since": "00:00", "by": "09:30", "for_s": None},
    }
    sam.click("More for Delivery", "Remove")
    expect(sam.page.get_by_test_id("notification-rule")).to_have_count(0)


def test_operator_saves_a_search_without_a_receiver(join, system):  # noqa: F811
    ole = join("Ole", "operator")
    ole.page.goto(f"{system.url}/#/notifications")
    ole.click("New alert")
    ole.field("cam-3").check()
    ole.front.get_by_text("Language and services").click()
    ole.front.get_by_label("Send no message").check()
    ole.click("Save")
    ole.sees("The search is saved")
    ole.check("saved-search")
    expect(ole.page.get_by_test_id("notification-rule")).to_have_count(0)
    ole.page.on("dialog", lambda dialog: dialog.accept())
    ole.click("Remove: People at cam-3")  # without a name, the sentence is the name
    ole.sees("People at cam-3 was removed")


@pytest.mark.usefixtures("drawn")
def test_editing_an_alert_drops_no_field(join, system):  # noqa: F811
    eva = join("Eva", "operator", **PHONE)
    night = {"start": "22:00", "end": "06:00", "days": [5]}
    alerts = {
        "vans": {
            "cameras": [CAMERA], "groups": ["yard"], "zones": ["porch"], "classes": ["vehicle"],
            "excluded_classes": ["bus"], "with_classes": ["dog"], "min_count": 2,
            "colours": ["red", "blue"], "plate": "*", "plates": "unlisted", "hours": night,
            "timezone": "Asia/Tokyo", "min_seconds": 90, "rules": ["door"],
            "direction": "right_to_left", "mode": "away", "quiet_s": 5, "per_camera": True,
        },
        "calls": {
            "any_event": True, "words": ["help or fire"], "phrases": ["let me in"],
            "absence": {"for_s": 5400}, "schedule": {"ranges": [night, {"start": "sunset"}]},
        },
        "faults": {"trigger": "health", "faults": ["disk"], "problems": ["not_copied"]},
    }  # fmt: skip
    for name, alert in alerts.items():
        url = f"{system.url}/v1/notification-rules/{name}"
        assert eva.page.request.put(url, data=alert | {"name": name}).ok
    eva.page.goto(f"{system.url}/#/notifications")
    for name in alerts:
        before = alert_of(eva, system, name)
        eva.click(f"Change {name}")
        eva.check(name)
        eva.submit("Save", {"Name": name.title()})
        assert alert_of(eva, system, name.title()) == before | {"name": name.title()}
    eva.sees("Not seen for 90 min: Any event with the words “help or fire” with the phrase")
    eva.check("my-alerts")


@pytest.mark.usefixtures("drawn")
def test_bell_offers_the_first_account_and_goes_on_to_the_alert(new_page: NewPage, system):
    users, faults = f"{system.url}/v1/users", []
    owner = Person(new_page().context, "first", faults)
    owner.page.route(users, lambda route: route.fulfill(json={"items": []}), times=1)
    open_camera(owner.page, system, CAMERA)
    expect(owner.page.get_by_test_id("notifications")).to_be_visible()
    owner.click("New alert for Waiting")
    owner.check("account")
    owner.submit("Create the administrator", {"Your name": "Olga", "New password": PASSWORD})
    says(owner, "setting off the rule “Waiting”")
    owner.click("Save")
    assert alert_of(owner, system, "Waiting")["rules"] == ["waiting"]
    assert faults == []

"""State boxes in the page."""

import pytest
from bench.teach_state import teach_state
from playwright.sync_api import expect
from testlib.accessibility import find_serious_faults
from testlib.state_scenes import drawn_bay
from tests.acceptance.page.screen import WIDER, open_camera, open_tool

CAMERA = "cam-0"


def test_box_is_drawn_by_keyboard_from_its_camera_and_asks_for_the_model(phone, system):
    phone.route("**/snapshot.jpg?*width=240*", lambda route: route.fulfill(status=404))
    open_camera(phone, system, CAMERA)
    open_tool(phone, "Add a rule")
    phone.get_by_role("link", name="State, such as").click()
    expect(phone.get_by_label("Camera", exact=True)).to_have_value(CAMERA)
    for key in ("ArrowLeft", "Enter"):
        phone.get_by_test_id("area").press(key)
    phone.keyboard.type("<b>gate</b>")
    states = phone.get_by_label("States", exact=True)
    states.fill("open")
    states.press("Enter")
    expect(phone.get_by_role("alert")).to_contain_text("two or more")
    states.fill("open / half open; closed,")
    states.press("Enter")
    card = phone.get_by_test_id("state-box")
    for text in ("<b>gate</b>", "half open", "Not known", "No picture"):
        expect(card).to_contain_text(text)
    expect(phone.get_by_test_id("missing-model")).to_contain_text("siglip2-base")
    assert phone.evaluate(WIDER) == find_serious_faults(phone) == []
    for name in ("More", "Remove", "Remove"):
        phone.get_by_role("button", name=name, exact=True).click()
    expect(phone.get_by_role("link", name="Teach a state")).to_be_visible()
    expect(card).to_have_count(0)
    phone.get_by_role("link", name="Live").click()
    expect(phone.get_by_role("link", name="States")).to_have_attribute("href", "#/states")


@pytest.mark.full
@pytest.mark.needs("models", "siglip2-base")
@pytest.mark.timeout(900)
def test_state_is_taught_in_15_clicks_and_then_alerts(chromium):
    run = teach_state(chromium, drawn_bay())
    assert run.clicks <= 15
    assert "free" in run.notification
    assert run.found_past_s["free"] > run.found_past_s["occupied"]
    assert run.faults == []

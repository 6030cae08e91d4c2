"""The week in the form of an alert, over a stand-in for the API."""

from playwright.sync_api import expect
from tests.acceptance.page.screen import WIDER
from tests.acceptance.page.test_page_alone import opened  # noqa: F401 - a fixture

SESSION = {"role": "operator", "timezone": "Europe/Berlin", "all_cameras": True, "operated": []}


def test_ranges_are_drawn_and_typed(opened):  # noqa: F811
    answers = {"session": SESSION | {"user": "1"}, "notification-rules": {"items": []}}
    page = opened("Europe/Berlin", "Europe/Berlin", "#/notifications", **answers)
    page.set_viewport_size({"width": 360, "height": 1400})
    for name in ("New alert", "Add a condition", "Times of day"):
        page.get_by_role("button", name=name).last.click()
    friday = page.locator(".week-day").nth(4)
    friday.scroll_into_view_if_needed()
    box = friday.bounding_box()
    expect(page.get_by_test_id("alert-preview")).to_be_hidden()  # the stand-in has none
    assert friday.bounding_box() == box
    page.mouse.move(box["x"] + box["width"] / 4, box["y"] + 5)
    page.mouse.down()
    page.mouse.move(box["x"] + box["width"] / 2, box["y"] + 5)
    page.mouse.up()
    page.get_by_role("button", name="Add a range").click()
    second = page.get_by_role("group", name="Range 2")
    second.get_by_label("From", exact=True).select_option("sunset")
    second.get_by_label("Until: time of day").fill("07:00")
    page.get_by_label("Latitude and longitude").fill("48.1, 11.6")
    sentence = page.get_by_test_id("alert-sentence")
    expect(sentence).to_contain_text("Fri 06:00 to 12:00; Sat, Sun sunset to 07:00")
    expect(page.locator(".week-day").first.locator("span")).to_have_count(1)  # Sunday's night
    assert page.evaluate(WIDER) == []
    with page.expect_request(lambda request: request.method == "PUT") as sent:
        page.get_by_role("button", name="Save", exact=True).click()
    assert "hours" not in sent.value.post_data_json
    assert sent.value.post_data_json["schedule"] == {
        "ranges": [
            {"start": "06:00", "end": "12:00", "days": [4]},
            {"start": "sunset", "end": "07:00", "days": [5, 6]},
        ],
        "location": {"latitude": 48.1, "longitude": 11.6},
    }


def test_preview_shows_its_warning(opened):  # noqa: F811
    warning = 'This alert gets no "motion" from gate, because a mask hides all of its detections.'
    answers = {
        "session": SESSION | {"user": "1"},
        "notification-rules": {"items": []},
        "notification-previews": {"messages": 0, "since": None, "warning": warning},
    }
    page = opened("Europe/Berlin", "Europe/Berlin", "#/notifications", **answers)
    page.set_viewport_size({"width": 360, "height": 740})
    page.get_by_role("button", name="New alert").last.click()
    expect(page.get_by_text(warning)).to_be_in_viewport()
    assert page.evaluate(WIDER) == []

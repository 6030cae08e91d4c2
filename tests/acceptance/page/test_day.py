"""The summary of a day."""

from datetime import datetime
from typing import Any
from zoneinfo import ZoneInfo

from playwright.sync_api import Page, Route, expect
from tests.acceptance.page.screen import WIDER, eventually, one_event
from tests.acceptance.page.shared_system import RunningSystem, see


def one_day(**fields: object) -> dict[str, Any]:
    """A day with something of everything, as the gateway gives it."""
    what = "2 bears at north-entrance at night, none at that time on the 7 days before"
    dark = {"start": "2026-12-18T02:00:00Z", "end": "2026-12-18T05:00:00Z"}
    return {
        "day": "2026-12-18",
        "whole": True,
        "events": 1400,
        "compared": 7,
        "unusual_more": 3,
        "unusual": [
            {"what": "No cars at gate in the morning, usually about 40", "event": None},
            {"what": what, "event": one_event(title="bear")["items"][0]},
        ],
        "classes": [{"class": "car", "events": 1398}, {"class": "bear", "events": 2}],
        "cameras": [],
        "coverage": {
            "cameras": 60,
            "missing_cameras": 51,
            "missing": [
                {
                    "camera": "a-camera-with-a-long-name-" * 2,
                    "dark": [dark] * 5,
                    "looked": 1,
                    "missed": 9,
                }
            ],
        },
    } | fields


def test_day_shows_unusual_events_counts_and_gaps(phone: Page, system: RunningSystem) -> None:
    asked: list[str] = []

    def answer(route: Route) -> None:
        asked.append(route.request.url.partition("/v1/digest")[2].partition("&")[0])
        route.fulfill(json=one_day(day=asked[-1].partition("=")[2]))

    phone.route("**/v1/digest*", answer)
    phone.goto(f"{system.url}/#/day/2026-12-18")
    expect(phone.get_by_role("heading", name="Friday, 18 December 2026")).to_be_visible()
    shown = phone.get_by_test_id("digest")
    expect(shown).to_contain_text("No cars at gate in the morning, usually about 40")
    expect(shown.locator("a.chip")).to_have_text(["1,398 cars", "2 bears"])
    expect(shown).to_contain_text("most footage that should have been analysed was not")
    expect(shown).to_contain_text("50 more cameras")
    expect(phone.get_by_test_id("event").locator("b")).to_have_text("bear")
    assert phone.evaluate(WIDER) == []
    phone.get_by_role("button", name="The day before").click()
    expect(phone.get_by_role("heading", name="Thursday, 17 December 2026")).to_be_visible()
    eventually(phone, lambda: len(asked) == 2)
    phone.get_by_role("button", name="The day after").click()
    expect(phone.get_by_role("heading", name="Friday, 18 December 2026")).to_be_visible()
    # The heading follows the address at once, the question after it.
    eventually(phone, lambda: asked == ["?day=2026-12-18", "?day=2026-12-17", "?day=2026-12-18"])


def test_day_page_explains_today_and_deleted_days(page: Page, system: RunningSystem) -> None:
    see(system, "elephant", system.hour.truth.spec.start_us + 90_000_000)
    with page.expect_response("**/v1/digest*"):
        page.goto(f"{system.url}/#/day/2001-02-03")
    expect(page.get_by_role("alert")).to_contain_text("first day")
    seen = datetime.fromtimestamp(
        system.hour.truth.spec.start_us / 1e6 + 90, ZoneInfo(system.timezone)
    )
    seen_on = f"{seen:%Y-%m-%d}"
    page.goto(f"{system.url}/#/day/{seen_on}")
    expect(page.get_by_test_id("digest")).to_contain_text("1 elephant")
    expect(page.get_by_test_id("digest")).to_contain_text("What matters most")
    expect(page.get_by_test_id("incident-line").first.locator("img")).to_be_visible()
    expect(page.get_by_test_id("hour")).to_have_count(24)
    expect(page.get_by_test_id("digest")).to_contain_text("Not known yet")

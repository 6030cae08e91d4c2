"""What the page says about the analysis."""

import pytest
from playwright.sync_api import Page, expect
from tests.acceptance.page.screen import LINES, WIDER, settle
from tests.acceptance.page.shared_system import RunningSystem

from kilocam.analysis import (
    StageCount,
    WindowResult,
)
from kilocam.core import CameraKey, Window, wilson_interval
from kilocam.core.bus import StreamPosition
from kilocam.events import WindowWriter


def audited_window(key: CameraKey, at_us: int, *, moving: bool) -> WindowResult:
    """A quiet window that was looked at all the same."""
    return WindowResult(
        window=Window(
            tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2_000_000
        ),
        version="test",
        partition=key.partition,
        position=StreamPosition(7, at_us),
        looked_us=at_us,
        objects=(),
        stages={
            "audit": StageCount(seen=1, passed=int(moving)),
            "whole": StageCount(seen=3, passed=int(moving), cost_us=45_000),
        },
    )


def test_analysis_page_shows_every_stage(phone: Page, system: RunningSystem) -> None:
    key, start_us = system.hour.key, system.hour.truth.spec.start_us + 600_000_000
    audited = [audited_window(key, start_us + n * 2_000_000, moving=n == 0) for n in range(40)]
    system.write(lambda database, _: WindowWriter(database, "test").write_many(audited))
    phone.goto(f"{system.url}/#/system")
    panel = phone.get_by_test_id("analysis")
    expect(panel).to_contain_text("pieces of footage were analysed")
    panel.get_by_role("combobox").select_option(key.camera)
    whole = phone.get_by_test_id("stage-whole")
    expect(whole).to_contain_text("15.0 ms")
    expect(whole.locator("td").first).to_have_text("120")
    expect(phone.get_by_test_id("stage-audit").locator("td").nth(2)).to_have_text("2.5 %")
    low, high = wilson_interval(40, 1)
    expect(phone.get_by_test_id("missed")).to_have_text(
        "Spot checks of those in which nothing seemed to move: something did in "
        f"{100 * low:.1f} % to {100 * high:.0f} % of them (95 % sure, 40 checked)."
    )
    for cell in whole.locator("td").all():
        assert cell.evaluate(LINES) <= 1  # "15.0 ms" is not broken
    assert phone.evaluate(WIDER) == []


@pytest.mark.parametrize(
    ("looked", "skipped", "alarm"),
    [
        (0, {"quiet": 15, "failed": 25}, "No footage of the last 24 hours was analysed"),
        (10, {"quiet": 5, "overload": 25}, "Most footage of the last 24 hours"),
        (20, {"quiet": 1015, "failed": 5}, None),
        (558, {}, None),
    ],
)
def test_analysis_page_explains_skipped_windows(
    page: Page, system: RunningSystem, looked: int, skipped: dict[str, int], alarm: str | None
) -> None:
    given = {
        "offered": looked + sum(skipped.values()),
        "looked": looked,
        "skipped": skipped,
        "cascade": {"stages": [], "missed": {"audited": 0, "moving": 0, "low": 0, "high": 1}},
        "cameras": [],
    }
    page.route("**/v1/analysis*", lambda route: route.fulfill(json=given))
    with page.expect_response("**/v1/analysis*"):
        page.goto(f"{system.url}/#/search?q=person")
    if alarm:
        expect(page.get_by_test_id("unseen")).to_contain_text(alarm)
    else:
        settle(page)
        expect(page.get_by_test_id("unseen")).to_have_count(0)
    page.goto(f"{system.url}/#/system")
    panel = page.get_by_test_id("analysis")
    expect(panel).to_contain_text(f"{looked} of {given['offered']:,} short pieces of footage")
    reasons = {
        "quiet": "as nothing seemed to move",
        "failed": "as their analysis failed",
        "overload": "for lack of time",
    }
    for reason, count in skipped.items():
        expect(panel).to_contain_text(f"{count:,} {reasons[reason]}")
    unchecked = "Spot checks of those in which nothing seemed to move: none was checked yet."
    expect(page.get_by_test_id("missed")).to_have_text(unchecked if "quiet" in skipped else "")


def test_skipped_footage_is_ordered_and_its_result_shown(page: Page, system: RunningSystem) -> None:
    def with_result(route) -> None:
        result = {"analysed": 1200, "events": 7, "unreadable": 3, "away": 0}
        route.fulfill(json=route.fetch().json() | {"state": "succeeded", "result": result})

    page.route("**/v1/operations/*", with_result)
    page.goto(f"{system.url}/#/system")
    with page.expect_response("**/v1/analysis/skipped") as begun:
        page.get_by_role("button", name="Analyse skipped footage").click()
    expect(page.get_by_test_id("analyse-skipped").get_by_role("status")).to_have_text(
        "Pieces analysed: 1,200. New events: 7. Deleted or damaged: 3."
    )
    page.unroute_all()
    cancel = "place => fetch(place, {method: 'DELETE'}).then(answer => answer.status)"
    assert page.evaluate(cancel, begun.value.headers["location"]) == 200

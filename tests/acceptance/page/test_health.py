"""The page Health, and its link in the top bar."""

import re

from playwright.sync_api import Page, expect
from testlib.accessibility import find_serious_faults
from tests.acceptance.page.large_fleet import SINCE, pretend_cameras
from tests.acceptance.page.screen import WIDER, NewPage, advance_until
from tests.acceptance.page.shared_system import RunningSystem


def test_top_bar_leads_to_a_dead_camera_and_its_repair(page: Page, system: RunningSystem) -> None:
    page.goto(f"{system.url}/#/saved")
    page.get_by_role("link", name=re.compile(r"\d problem")).click()
    problem = page.get_by_test_id("problem-offline").filter(has_text="refused")
    expect(problem).to_contain_text(re.compile(r"Offline since \d\d:\d\d.*refuses connections"))
    expect(page.get_by_test_id("area-analysis")).to_contain_text("Not in use")
    expect(page.get_by_test_id("health")).to_contain_text("Processor")
    assert find_serious_faults(page) == []
    problem.get_by_role("link", name="Fix").click()
    expect(page).to_have_url(re.compile("#/settings/cameras"))


def test_all_is_well_only_while_the_server_says_so(
    new_page: NewPage, system: RunningSystem
) -> None:
    page, token = new_page(signed_in=False), system.set_cameras("healthy", [])
    assert page.request.post(f"{system.url}/v1/session", data={"token": token}).ok
    page.clock.install()
    page.goto(f"{system.url}/#/health")
    expect(page.get_by_role("heading", name="All is well")).to_be_visible()
    page.route("**/v1/health*", lambda route: route.abort())
    advance_until(page, lambda: "All is well" not in page.locator("body").inner_text())
    expect(page.get_by_test_id("health-status")).to_have_text("Not all checked")
    expect(page.get_by_test_id("area-cameras")).to_contain_text("Not checked")


def test_health_says_how_closely_cameras_are_watched(phone: Page, system: RunningSystem) -> None:
    pretend_cameras(phone, system, 3)
    effort = [
        {"effort": "medium", "cause": "load", "text": "", "cameras": ["wall-0", "wall-1"]},
        {"effort": "full", "cause": "highest", "text": "", "cameras": ["wall-2"]},
    ]
    given = phone.request.get(f"{system.url}/v1/health").json() | {"effort": effort}
    phone.route("**/v1/health*", lambda route: route.fulfill(json=given))
    phone.goto(f"{system.url}/#/health")
    expect(phone.get_by_test_id("effort").locator("details")).to_have_text(
        [re.compile("no time for more.*Camera 0, Camera 1"), re.compile("all the time.*Camera 2")]
    )
    assert phone.evaluate(WIDER) == []
    assert find_serious_faults(phone) == []


def test_500_dead_cameras_do_not_hide_a_frozen_one(phone: Page, system: RunningSystem) -> None:
    pretend_cameras(phone, system, 501)
    dead = {"area": "cameras", "kind": "offline", "cause": "timed_out", "since": SINCE}
    problems = [dead | {"camera": f"wall-{n}"} for n in range(501)]
    problems[-1] |= {"kind": "frozen", "cause": ""}
    real = phone.request.get(f"{system.url}/v1/health").json()
    given = real | {"count": 501, "problems": problems}
    phone.route("**/v1/health*", lambda route: route.fulfill(json=given))
    phone.goto(f"{system.url}/#/health")
    expect(phone.locator(".health-problem h2")).to_have_text(["Camera 500", "500 cameras"])
    expect(phone.get_by_test_id("last-wall-500")).to_be_in_viewport()
    expect(phone.get_by_test_id("health-status")).to_have_accessible_name(
        re.compile("501 problems")
    )
    expect(phone.get_by_test_id("health-status")).to_have_text("")
    expect(phone.get_by_test_id("problems-offline")).to_contain_text("Site 0 (30)")
    phone.get_by_role("button", name="Show the cameras").click()
    expect(phone.get_by_test_id("problem-offline")).to_have_count(20)
    assert phone.evaluate(WIDER) == []

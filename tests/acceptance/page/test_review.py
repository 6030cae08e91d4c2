"""Review: working through incidents, alone and in a team."""

import re
from datetime import datetime
from zoneinfo import ZoneInfo

from playwright.sync_api import Page, Route, expect
from testlib.accessibility import find_serious_faults
from testlib.many_events import EventSeed, seed_installation
from testlib.page_user import REFUSED
from tests.acceptance.page.screen import (
    PHONE,
    WIDER,
    NewPage,
    advance_until,
    assert_pictures_come_first,
    grab,
    settle,
)
from tests.acceptance.page.shared_system import RunningSystem, see

from kilocam.core.units import HOUR_US
from kilocam.fleet import CameraInput


def sign_in(page: Page, system: RunningSystem, tenant: str) -> Page:
    """As a viewer of a tenant with the cameras `door` and `yard`."""
    cameras = [CameraInput(id=each, url=REFUSED, enabled=False) for each in ("door", "yard")]
    token = system.set_cameras(tenant, cameras)
    assert page.request.post(f"{system.url}/v1/session", data={"token": token}).ok
    return page


def visits(
    system: RunningSystem, tenant: str, what: str, count: int, hours: tuple[int, int]
) -> EventSeed:
    """Visits of four events, such as `car at yard`, between two hours after last midnight."""
    midnight = datetime.now(ZoneInfo(system.timezone)).replace(hour=0, minute=0, second=0)
    from_us, to_us = (int(midnight.timestamp()) * 1_000_000 + each * HOUR_US for each in hours)
    label, camera = what.split(" at ")
    return EventSeed(
        tenant=tenant,
        cameras=[camera],
        labels=[label],
        count=4 * count,
        from_us=from_us,
        to_us=to_us,
    )


def test_night_is_cleared_while_new_incidents_wait(
    new_page: NewPage, system: RunningSystem
) -> None:
    page = sign_in(new_page(signed_in=False), system, "night")
    seed_installation(system.data, visits(system, "night", "person at door", 30, (-2, 6)))
    page.clock.install()
    page.route("**/v1/incidents?*", lambda route: route.fulfill(status=503), times=1)
    page.goto(f"{system.url}/#/review")
    cards, dot = page.get_by_test_id("incident"), page.get_by_test_id("unseen-dot")
    unseen = page.get_by_role("heading", level=1)
    advance_until(page, cards.count)  # it asks again
    expect(unseen).to_have_text("30 unseen")
    expect(dot).to_be_visible()
    expect(cards.first).to_contain_text("People")
    expect(page.get_by_role("heading", level=2)).to_have_text(["Important"])
    assert_pictures_come_first(cards)
    page.get_by_role("button", name="Show the rest").click()
    page.get_by_role("button", name="Show more").click()
    expect(cards).to_have_count(30)
    for key in "jsse":
        page.keyboard.press(key)
    expect(page.get_by_test_id("incident-event")).to_have_count(4)
    page.keyboard.press("Escape")
    expect(unseen).to_have_text("28 unseen")
    expect(cards.nth(2).get_by_role("link").first).to_be_focused()

    colleague = sign_in(new_page(signed_in=False), system, "night")
    colleague.goto(page.url)
    colleague.get_by_role("button", name="Mark as seen").first.click()
    seed_installation(system.data, visits(system, "night", "car at yard", 5, (1, 2)))
    fresh = page.get_by_role("button", name="5 new")
    marked = cards.get_by_role("button", name="Mark as seen", pressed=True)
    advance_until(page, lambda: fresh.is_visible() and marked.count() == 3)
    expect(cards).to_have_count(30)

    mark_all = page.get_by_role("button", name="Mark all as seen")
    mark_all.click()
    page.get_by_role("button", name="Undo").click()
    expect(page.get_by_role("heading", name="27 unseen")).to_be_visible()
    mark_all.click()
    expect(cards).to_have_count(0)
    expect(dot).to_have_attribute("title", "5 unseen")
    fresh.click()
    expect(cards).to_have_count(5)
    mark_all.click()
    expect(page.get_by_text("No unseen incidents")).to_be_visible()
    expect(dot).to_have_count(0)


def test_unusual_comes_first_and_filters_are_in_the_address(
    new_page: NewPage, system: RunningSystem
) -> None:
    phone = sign_in(new_page(signed_in=False, **PHONE), system, "week")
    seed_installation(
        system.data,
        visits(system, "week", "car at yard", 18, (-96, 12)),
        visits(system, "week", "person at yard", 1, (2, 3)),
        visits(system, "week", "covered at door", 1, (3, 4)),
    )
    phone.goto(f"{system.url}/#/review")
    cards = phone.get_by_test_id("incident")
    expect(cards.first).to_contain_text("4 people at yard at night, none at that time")
    expect(cards).to_have_count(1)
    phone.get_by_role("button", name="Show the rest (6)").tap()
    expect(cards).to_have_count(7)
    assert_pictures_come_first(cards)
    expect(phone.get_by_test_id("missing")).to_contain_text("door: Covered")
    phone.get_by_role("button", name="Filters").tap()
    assert (find_serious_faults(phone), phone.evaluate(WIDER)) == ([], [])
    phone.get_by_label("Class", exact=True).select_option("person")
    expect(cards).to_have_count(1)
    phone.get_by_test_id("calendar").tap()
    phone.locator("[data-state=unseen]").tap()
    expect(phone).to_have_url(re.compile(r"class=person&day=\d{4}-"))
    phone.reload()
    expect(cards).to_have_count(1)
    phone.get_by_label("Camera", exact=True).select_option("door")
    expect(phone.get_by_text("No incidents were found")).to_be_visible()


def test_card_previews_and_opens_the_player(page: Page, system: RunningSystem) -> None:
    see(system, "train", system.hour.truth.spec.start_us + 3_300_000_000)
    page.route("**/crop.jpg?*", lambda route: route.fulfill(status=503), times=1)
    page.goto(f"{system.url}/#/review?class=train")
    card = page.get_by_test_id("incident").first
    expect(card.locator("img")).not_to_have_js_property("naturalWidth", 0)  # it was asked again
    card.get_by_role("button", name="Actions").click()
    save = card.get_by_role("link", name="Save a clip")
    expect(save).to_have_attribute("href", re.compile(r"^#/camera/hour\?at=.+&clip=.+Z,.+Z$"))
    page.keyboard.press("Escape")
    card.locator(".picture").hover()
    video = card.get_by_test_id("preview").locator("video")
    page.wait_for_function("video => video.currentTime > 0", arg=video.element_handle())
    page.mouse.move(0, 0)
    expect(video).to_have_count(0)
    card.get_by_role("link").first.press("Shift")
    expect(card.get_by_test_id("preview").locator("circle")).to_be_visible()
    page.keyboard.press("Enter")
    assert grab(page, "past").number is not None
    expect(page.get_by_test_id("review")).to_have_attribute("aria-current", "page")
    page.go_back()
    expect(card.get_by_role("button", name="Mark as seen")).to_have_attribute(
        "aria-pressed", "true"
    )


def test_late_list_does_not_replace_that_of_a_newer_filter(
    page: Page, system: RunningSystem
) -> None:
    held: list[Route] = []
    page.route("**/v1/incidents?*", lambda route: held.append(route), times=1)  # noqa: PLW0108
    with page.expect_request("**/v1/incidents?*"):
        page.goto(f"{system.url}/#/review?camera=refused")
    page.get_by_role("button", name="Only unseen").click()
    expect(page.get_by_text("No incidents were found")).to_be_visible()
    with page.expect_response("**/notes?*unseen=true*"):
        held[0].continue_()
    settle(page)
    expect(page.get_by_text("No incidents were found")).to_be_visible()


def test_player_leads_to_the_next_incident_and_back_to_the_list(
    page: Page, system: RunningSystem
) -> None:
    for minute in (41, 47):
        see(system, "microwave", system.hour.truth.spec.start_us + minute * 60_000_000)
    listed = f"{system.url}/#/review?class=microwave"
    page.goto(listed)
    cards = page.get_by_test_id("incident")
    expect(cards).to_have_count(2)
    cards.first.get_by_role("link").first.click()
    page.get_by_role("button", name="Next incident").click()
    expect(page.get_by_role("button", name="Next incident")).to_have_count(0)
    page.get_by_role("link", name="Back", exact=True).click()
    expect(page).to_have_url(listed)
    expect(cards.get_by_role("button", name="Mark as seen", pressed=True)).to_have_count(2)
    cards.last.get_by_role("link").first.click()
    page.get_by_role("link", name="Back", exact=True).wait_for()
    page.reload()
    expect(page.get_by_role("link", name="Back", exact=True)).to_have_attribute(
        "href", "#/review?class=microwave"
    )


def test_list_whose_notes_were_late_is_the_same_after_back(
    page: Page, system: RunningSystem
) -> None:
    see(system, "oven", system.hour.truth.spec.start_us + 53 * 60_000_000)
    page.route("**/incidents/notes?*", lambda _: None)  # they never come
    page.goto(f"{system.url}/#/review?class=oven")
    cards = page.get_by_test_id("incident")
    cards.get_by_role("link").first.click()
    lists = []
    page.on("request", lambda each: "/v1/incidents?" in each.url and lists.append(each.url))
    with page.expect_request("**/incidents/notes?*"):
        page.get_by_role("link", name="Back", exact=True).click()
    expect(cards.get_by_role("button", name="Mark as seen", pressed=True)).to_have_count(1)
    assert not lists


def test_clause_of_a_story_opens_its_moment(new_page: NewPage, system: RunningSystem) -> None:
    page = sign_in(new_page(signed_in=False, locale="de-DE"), system, "story")
    seed_installation(system.data, visits(system, "story", "car at yard", 1, (-3, -2)))
    page.goto(f"{system.url}/#/review")
    card = page.get_by_test_id("incident")  # nothing is important, so it is not folded away
    card.get_by_role("button", name="Aktionen").click()
    card.get_by_role("button", name="Aktionen").press("ArrowDown")
    page.keyboard.press("Enter")
    page.get_by_test_id("story").get_by_role("link", name="war").click()
    expect(page).to_have_url(re.compile(r"#/camera/yard\?at=.+&event="))

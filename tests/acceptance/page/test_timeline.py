"""The player's timeline with its events and handles, and zoom and box on its picture."""

import re
from urllib.parse import urlencode

import pytest
from playwright.sync_api import Locator, Page, expect
from testlib.accessibility import find_serious_faults
from tests.acceptance.page.screen import WIDER, assert_pictures_come_first, eventually, grab, settle
from tests.acceptance.page.shared_system import RunningSystem, see

from kilocam.core import format_time, parse_time

S = 1_000_000
LABEL = "doorbell"


@pytest.fixture(scope="module")
def start_us(system: RunningSystem) -> int:
    """Events begin 21, 41 and 301 seconds after it."""
    start_us = system.hour.truth.spec.start_us + 1640 * S
    for after_s in (20, 40, 300):
        see(system, LABEL, start_us + after_s * S)
    return start_us


def button(page: Page, name: str) -> Locator:
    return page.get_by_role("button", name=name, exact=True)


def open_paused(page: Page, system: RunningSystem, at_us: int, **query: str) -> Locator:
    """Returns the strip, which shows from 30 s before the moment to 90 s after it."""
    query = {"at": format_time(at_us), "span": "120", "end": format_time(at_us + 90 * S), **query}
    page.goto(f"{system.url}/#/camera/hour?{urlencode(query)}")
    button(page, "Pause").click()
    return page.get_by_test_id("timeline")


def number(element: Locator, name: str) -> float:
    return float(element.get_attribute(name))


def span_s(strip: Locator) -> float:
    return (number(strip, "data-to") - number(strip, "data-from")) / 1000


def point(element: Locator, x: float = 0.5, y: float = 0.5) -> dict[str, float]:
    box = element.bounding_box()
    return {"x": box["x"] + x * box["width"], "y": box["y"] + y * box["height"]}


def drag(page: Page, start: dict[str, float], end: dict[str, float]) -> None:
    page.mouse.move(**start)
    page.mouse.down()
    page.mouse.move(**end, steps=3)
    page.mouse.up()


def touch(page: Page, starts: list[dict[str, float]], ends: list[dict[str, float]]) -> None:
    screen = page.context.new_cdp_session(page)
    for kind, points in (("touchStart", starts), ("touchMove", ends), ("touchEnd", [])):
        screen.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": points})
        settle(page)


def wait_for_moment(page: Page, at_us: int) -> None:
    clock = page.get_by_test_id("moment")
    eventually(page, lambda: abs(number(clock, "data-now") - at_us / 1000) < 500)


def test_strip_shows_events_and_pictures_and_moves(page, system, start_us):
    strip = open_paused(page, system, start_us, **{"class": LABEL})
    expect(strip).to_have_attribute("data-events", "2")
    expect(page.get_by_test_id("player-event")).to_have_count(2)
    page.mouse.move(**point(strip, 51 / 120))
    expect(page.get_by_test_id("hover-picture")).to_have_js_property("naturalWidth", 320)
    expect(page.get_by_test_id("exact-picture")).to_have_js_property("naturalWidth", 320)
    expect(page.get_by_test_id("hint")).to_contain_text("Doorbell")
    drag(page, point(page.get_by_test_id("playhead")), point(strip, 20 / 120))
    wait_for_moment(page, start_us - 10 * S)
    for key, after_s in (("n", 20), ("n", 40), ("n", 300), ("p", 40)):
        page.keyboard.press(key)
        wait_for_moment(page, start_us + after_s * S)
    before = number(strip, "data-from")
    drag(page, point(strip, 0.4), point(strip, 0.9))
    assert number(strip, "data-from") == pytest.approx(before - 60_000, abs=500)
    wait_for_moment(page, start_us + 40 * S)
    page.mouse.wheel(0, 400)
    expect(page).to_have_url(re.compile("span=240"))
    end = strip.get_attribute("data-to")
    page.reload()
    expect(strip).to_have_attribute("data-to", end)


def test_list_and_hits_go_on_beyond_one_answer(page, system, start_us):
    def list_one(route):
        route.continue_(url=re.sub(r"limit=\d+", "limit=1", route.request.url))

    def find_one(route):
        route.continue_(post_data=route.request.post_data_json | {"limit": 1})

    page.route(re.compile(r"/v1/events\?"), list_one)
    page.route("**/v1/search", find_one)
    strip = open_paused(page, system, start_us, **{"class": LABEL})
    expect(page.get_by_test_id("player-event")).to_have_count(2)
    page.get_by_label("Find in this time").fill(LABEL)
    page.keyboard.press("Enter")
    expect(strip).to_have_attribute("data-hits", "1")
    button(page, "Search further").click()
    expect(strip).to_have_attribute("data-hits", "2")
    expect(button(page, "Search further")).to_have_count(0)


def test_words_and_a_box_in_the_zoomed_picture_find_events(page, system, start_us):
    page.add_init_script("localStorage.setItem('data-saver', 'on')")
    strip = open_paused(page, system, start_us, q=LABEL)
    expect(strip).to_have_attribute("data-hits", "2")
    assert_pictures_come_first(cards := page.get_by_test_id("player-event"))
    cards.first.get_by_role("button", name="Actions").click()
    expect(page.get_by_role("link", name="Follow")).to_have_attribute(
        "href", re.compile("#/follow/.{36}")
    )
    page.keyboard.press("Escape")
    # A paused video has its picture before the page has noted the moment of it.
    eventually(page, lambda: grab(page, "past").now_us > start_us - S)
    before = grab(page, "past")
    stage, area = page.get_by_test_id("stage"), page.get_by_test_id("area")
    with page.expect_request(lambda sent: "m3u8" in sent.url and "quality" not in sent.url):
        stage.dblclick()
    expect(stage).to_have_attribute("data-zoom", "3")
    eventually(page, lambda: abs(grab(page, "past").now_us - before.now_us) < S)
    button(page, "Who passed here?").click()
    drag(page, point(area, 0.55, 0.4), point(area, 0.6, 0.6))  # the objects end at x = 0.5
    expect(strip).to_have_attribute("data-hits", "0")
    for key in ("Escape", "b", "ArrowLeft", "Enter"):
        page.keyboard.press(key)
    expect(page).to_have_url(re.compile("box=0.375"))
    page.get_by_test_id("player-event").filter(has_text=LABEL).first.click()
    wait_for_moment(page, start_us + 40 * S)
    assert find_serious_faults(page) == []


def test_another_camera_joins_with_a_named_lane(page, system, start_us):
    open_paused(page, system, start_us)
    page.get_by_role("link", name="Show cam-1 too").click()
    expect(page.locator(".lane-names li")).to_have_text(["hour", "cam-1"])
    assert grab(page, "past-hour").number is not None
    page.get_by_role("link", name="Hide cam-1").click()
    grab(page, "past")


def test_fingers_zoom_and_a_turned_phone_shows_only_the_picture(phone, system, start_us):
    strip, stage = open_paused(phone, system, start_us), phone.get_by_test_id("stage")
    assert 0 <= point(strip, y=0)["y"] - point(stage, y=1)["y"] < 10
    for each in (strip, stage):
        touch(phone, [point(each, 0.6), point(each, 0.8)], [point(each, 0.5), point(each, 0.9)])
    assert span_s(strip) == pytest.approx(60, abs=2)
    assert number(stage, "data-zoom") == pytest.approx(2, abs=0.1)
    phone.set_viewport_size({"width": 844, "height": 390})
    eventually(phone, lambda: stage.bounding_box() == {"x": 0, "y": 0, "width": 844, "height": 390})
    stage.tap()
    expect(strip).to_be_in_viewport()


def test_handles_choose_the_clip_that_is_saved(phone, system, start_us):
    clip = f"{format_time(start_us)},{format_time(start_us + 10 * S)}"
    phone.goto(f"{system.url}/#/camera/hour?clip={clip}")
    strip, end = phone.get_by_test_id("timeline"), phone.get_by_label("End of the clip")
    grip = point(end)
    touch(phone, [grip], [grip | {"x": grip["x"] + strip.bounding_box()["width"] / 6}])
    phone.get_by_label("Start of the clip").press("ArrowRight")
    wait_for_moment(phone, start_us + S)
    for each in (phone.get_by_test_id("stage"), button(phone, "Save")):
        expect(each).to_be_in_viewport(ratio=0.99)
    assert phone.evaluate(WIDER) == []
    assert find_serious_faults(phone) == []
    with phone.expect_response(lambda answer: answer.request.method == "POST") as saved:
        button(phone, "Save").tap()
    phone.wait_for_url("**/#/saved/*")
    result = phone.request.get(system.url + saved.value.headers["location"]).json()["result"]
    cases = phone.request.get(f"{system.url}/v1/cases").json()["items"]
    [case] = [each for each in cases if each["id"] == result["id"]]
    expect(phone).to_have_url(re.compile(f"#/saved/{case['id']}"))
    assert phone.evaluate(f"fetch('/v1/cases/{case['id']}', {{method: 'DELETE'}}).then(a => a.ok)")
    sent = saved.value.request.post_data_json
    assert (parse_time(sent["from"]), parse_time(sent["to"])) == (start_us + S, start_us + 15 * S)

"""The wall of cameras."""

import itertools
import re

import pytest
from playwright.sync_api import Page, expect
from testlib.accessibility import find_serious_faults
from testlib.http_calls import urlopen
from tests.acceptance.page.large_fleet import FROZEN, OFFLINE, pretend_cameras
from tests.acceptance.page.screen import (
    CUT_NAMES,
    FIELD,
    NewPage,
    advance_until,
    eventually,
    grab,
    settle,
)
from tests.acceptance.page.shared_system import RunningSystem

from kilocam.fleet import CameraInput

FULL_HD = {"width": 1920, "height": 1080}
PLACES = """tiles => Object.fromEntries(tiles.map(
    tile => [tile.dataset.testid, tile.getBoundingClientRect().toJSON()]))"""
ALL_FIT = """() => {
    const { scrollHeight, scrollWidth } = document.documentElement;
    const room = document.querySelector(".wall-room").getBoundingClientRect();
    const fits = tile => {
        const { left, top, right, bottom, width, height } = tile.getBoundingClientRect();
        const it = tile.querySelector("video, img");
        const shape = it?.videoWidth / it?.videoHeight || it?.naturalWidth / it?.naturalHeight;
        const beyond = [room.left - left, room.top - top, right - room.right, bottom - room.bottom];
        return Math.max(...beyond) < 2 && Math.abs(width / height / shape - 1) < 0.04;
    };
    // On a phone, they fit once one has scrolled past what has happened.
    const start = document.querySelector(".overview + *")?.offsetTop;
    const above = start ? start - document.querySelector(".top-bar").offsetHeight : 0;
    return scrollHeight - above <= innerHeight && scrollWidth <= innerWidth
        && room.bottom - above <= innerHeight
        && [...document.querySelectorAll(".camera-tile")].every(fits);
}"""


def places(page: Page) -> dict[str, dict[str, float]]:
    return page.locator(".camera-tile").evaluate_all(PLACES)


def assert_fits(page: Page, count: int) -> None:
    """Each tile has a picture in its own shape, is whole in the window, and covers no other."""
    expect(page.locator(".camera-tile")).to_have_count(count)
    eventually(page, lambda: page.evaluate(ALL_FIT))
    for a, b in itertools.combinations(places(page).values(), 2):
        is_beside = a["right"] <= b["left"] or b["right"] <= a["left"]
        assert is_beside or a["bottom"] <= b["top"] or b["bottom"] <= a["top"]


def become_wall_screen(page: Page, system: RunningSystem) -> None:
    """A real one would be a user, and so change the sign-in form for all other tests."""
    session = page.request.get(f"{system.url}/v1/session").json()
    screen = session | {"live_only": True, "role": "viewer", "user": "hall"}
    page.route("**/v1/session", lambda route: route.fulfill(json=screen))


def test_refused_camera_comes_first_with_reason_and_repair(
    page: Page, system: RunningSystem
) -> None:
    page.goto(f"{system.url}/#/")
    first = page.locator(".camera-tile").first
    expect(first).to_contain_text(re.compile(r"Offline since \d\d:\d\d.*refuses connections"))
    fix = first.get_by_role("link", name="Fix")
    expect(fix).to_have_attribute("href", "#/settings/cameras?camera=refused")
    expect(page.get_by_test_id("wall")).not_to_contain_text(re.compile("bit/s|127.0.0.1"))
    assert find_serious_faults(page) == []
    page.get_by_role("button", name="With problems: 1").click()
    page.reload()
    expect(page.locator(".camera-tile")).to_have_count(1)
    page.get_by_test_id("tile-refused").click()
    reason = "127.0.0.1:9 refuses connections; is the camera on, and is this its RTSP port?"
    expect(page.get_by_test_id("stage")).to_contain_text(reason)
    page.keyboard.press("Escape")
    page.get_by_role("button", name="With problems: 1").click()
    expect(page.get_by_test_id("tile-cam-0")).to_be_visible()


@pytest.mark.parametrize("is_screen", [False, True])
def test_30_and_64_cameras_fit_full_hd(
    new_page: NewPage, system: RunningSystem, is_screen: bool
) -> None:
    page = new_page(viewport=FULL_HD)
    pretend_cameras(page, system, 64, {20: OFFLINE, 21: FROZEN})
    if is_screen:
        become_wall_screen(page, system)
        page.add_init_script("localStorage['data-saver'] = 'on'")  # one case with video will do
    page.goto(system.url)
    assert_fits(page, 64)
    expect(page.get_by_role("navigation")).to_have_count(0 if is_screen else 1)
    assert list(places(page))[:2] == ["tile-wall-21", "tile-wall-20"]
    assert min(each["width"] for each in places(page).values()) >= 180
    expect(page.get_by_test_id("summary")).to_have_text("62 of 64 cameras are fine")
    page.get_by_label("Group or layout").select_option(label="Site 0 (30, 2 with problems)")
    assert_fits(page, 30)
    assert page.locator(".camera-tile video").count() <= 24
    for word, name in (("frozen", "Camera 21"), ("offline", "Camera 20")):
        page.get_by_label("Find a camera").fill(word)
        expect(page.locator(".camera-tile b")).to_have_text([name])


def test_a_thousand_cameras_are_pages_that_rotate(new_page: NewPage, system: RunningSystem) -> None:
    cameras = [CameraInput(id=f"off-{n}", url="rtsp://h/", enabled=False) for n in range(1000)]
    page = new_page(signed_in=False, viewport=FULL_HD)
    page.clock.install()
    page.goto(system.url)
    page.get_by_label(FIELD).fill(system.set_cameras("many", cameras))
    page.keyboard.press("Enter")
    number = page.get_by_test_id("wall-page")
    expect(number).to_have_text("1 / 16")
    page.keyboard.press("ArrowLeft")
    expect(page).to_have_url(re.compile("page=16"))
    page.reload()
    expect(page.get_by_test_id("tile-off-999")).to_be_in_viewport(ratio=0.98)
    page.get_by_role("button", name="Rotate the pages").click()
    expect(page).to_have_url(re.compile("rotate=20"))
    advance_until(page, lambda: number.inner_text() == "1 / 16")
    page.get_by_label("Find a camera").fill("500")
    expect(page.locator(".camera-tile")).to_have_count(1)


def test_camera_with_activity_grows_and_no_video_connects_again(
    page: Page, system: RunningSystem
) -> None:
    active: list[str] = []
    pretend_cameras(page, system, 6)
    page.route("**/v1/active-cameras", lambda route: route.fulfill(json={"items": active}))
    page.goto(system.url)
    assert_fits(page, 6)
    before = places(page)
    videos = page.locator(".camera-tile video").element_handles()
    sources = [each.get_attribute("src") for each in videos]
    active.append("wall-3")
    expect(page.locator(".camera-tile.large b")).to_have_text("Camera 3")
    settle(page)
    sizes = {name: place["width"] for name, place in places(page).items()}
    assert sizes.pop("tile-wall-3") > 2 * max(sizes.values())
    assert list(places(page)) == list(before)
    assert [each.get_attribute("src") for each in videos] == sources


def test_wall_fits_a_phone_and_fills_a_turned_one(phone: Page, system: RunningSystem) -> None:
    pretend_cameras(phone, system, 7, {2: OFFLINE})
    phone.goto(system.url)
    assert_fits(phone, 7)
    assert phone.evaluate(CUT_NAMES) == find_serious_faults(phone) == []
    phone.set_viewport_size({"width": 844, "height": 390})
    expect(phone.get_by_test_id("wall")).to_have_js_property("clientHeight", 390)
    assert_fits(phone, 7)


def test_page_sends_requests_only_to_its_server(page: Page, system: RunningSystem) -> None:
    asked: list[str] = []
    page.on("request", lambda request: asked.append(request.url))
    page.goto(f"{system.url}/")
    grab(page, "live-cam-0")
    assert asked
    assert all(url.startswith((system.url, "blob:", "data:")) for url in asked)
    with urlopen(f"{system.url}/healthz") as answer:
        assert answer.status == 200

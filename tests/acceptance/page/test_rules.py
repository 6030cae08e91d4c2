"""Zones and lines drawn in a real Chromium, over a camera's living picture."""

import json
import re
import time
from collections.abc import Iterator
from itertools import combinations
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request

import pytest
from playwright.sync_api import Page, expect
from testlib.accessibility import find_serious_faults
from testlib.http_calls import urlopen
from tests.acceptance.page.screen import (
    DESKTOP,
    PHONE,
    SHOWS,
    WIDER,
    NewPage,
    open_camera,
    open_tool,
    settle,
)
from tests.acceptance.page.shared_system import RunningSystem

from kilocam.analysis import Contribution, TimedBox, WindowResult, event_id
from kilocam.core import CameraKey, Window, format_time, now_us
from kilocam.core.bus import StreamPosition
from kilocam.core.database import TenantDatabase
from kilocam.events import WindowWriter
from kilocam.fleet import Keyring, load_camera_rules

CAMERA = "cam-0"
S = 1_000_000


def asked(system: RunningSystem, method: str, path: str, given: object = None) -> Any:
    request = Request(
        f"{system.url}/v1/cameras/{CAMERA}/{path}",
        method=method,
        data=None if given is None else json.dumps(given).encode(),
        headers={"Authorization": f"Bearer {system.token}", "Content-Type": "application/json"},
    )
    for attempts_left in reversed(range(30)):
        try:
            with urlopen(request, timeout=20) as answer:
                text = answer.read()
            break
        except HTTPError as error:
            # On a busy machine the database may answer too late; the API then asks for a retry.
            if error.code != 503 or method != "GET" or not attempts_left:
                raise
            error.close()
            time.sleep(1)
    return json.loads(text) if text else None


@pytest.fixture(autouse=True)
def _remove_rules(system: RunningSystem) -> Iterator[None]:
    yield
    for rule in sorted(asked(system, "GET", "rules")["items"], key=lambda each: not each["zone"]):
        asked(system, "DELETE", f"rules/{rule['name']}")


def open_picture(page: Page, system: RunningSystem) -> None:
    """Open the camera's view, and wait for its picture."""
    open_camera(page, system, CAMERA)
    video = page.get_by_test_id("stage").locator("video")
    page.wait_for_function(SHOWS, arg=video.element_handle())


@pytest.fixture
def view(new_page: NewPage, system: RunningSystem) -> Page:
    page = new_page(viewport={"width": 1280, "height": 1000})
    page.clock.install()
    open_picture(page, system)
    return page


def click_in_picture(page: Page, *points: tuple[float, float]) -> None:
    """Click at fractions of the picture, by where the video's picture is, not the drawing."""
    left, top, width, height = (
        page.get_by_test_id("stage")
        .locator("video")
        .evaluate("""video => {
        const box = video.getBoundingClientRect();
        const scale = Math.min(box.width / video.videoWidth, box.height / video.videoHeight);
        const [w, h] = [video.videoWidth * scale, video.videoHeight * scale];
        return [box.x + (box.width - w) / 2, box.y + (box.height - h) / 2, w, h];
    }""")
    )
    for x, y in points:
        page.mouse.click(left + x * width, top + y * height)


def add_rule(page: Page, kind: str) -> None:
    open_tool(page, "Add a rule")
    page.get_by_test_id(f"draw-{kind}").click()


def change_rule(page: Page, title: str) -> None:
    page.get_by_label(f"More for {title}").click()
    page.get_by_role("button", name="Change", exact=True).click()


def save(page: Page, name: str) -> None:
    page.get_by_label("Name").fill(name)
    page.get_by_role("button", name="Save", exact=True).click()


def test_drawn_zone_is_saved_in_picture_coordinates(view: Page, system: RunningSystem) -> None:
    add_rule(view, "zone")
    corners = [(0.2, 0.3), (0.8, 0.3), (0.7, 0.9)]
    click_in_picture(view, *corners)
    save(view, "hall")
    expect(view.get_by_test_id("rules")).to_contain_text("hall Zone")
    [rule] = asked(system, "GET", "rules")["items"]
    for (x, y), corner in zip(rule["polygon"], corners, strict=True):
        assert (x, y) == pytest.approx(corner, abs=0.01)
    view.reload()
    expect(view.get_by_test_id("rules-over").locator("polygon")).to_have_count(1)


def test_drawn_mask_hides_a_part_from_viewers(view: Page, system: RunningSystem) -> None:
    add_rule(view, "mask")
    click_in_picture(view, (0.1, 0.1), (0.5, 0.1), (0.5, 0.6), (0.1, 0.6))
    expect(view.get_by_label("Of what")).to_have_count(0)
    save(view, "neighbour")
    expect(view.get_by_test_id("rules")).to_contain_text("not shown to viewers")
    [rule] = asked(system, "GET", "rules")["items"]
    assert (rule["kind"], len(rule["polygon"])) == ("mask", 4)


def test_first_mask_is_not_drawn_on_footage_of_an_earlier_view(
    page: Page, system: RunningSystem
) -> None:
    turns = {"items": [], "view_since": format_time(now_us() - 3600 * S)}
    page.route("**/turned-away", lambda route: route.fulfill(json=turns))
    open_picture(page, system)
    page.keyboard.press("Space")
    shows_footage = re.compile("at=")
    expect(page).to_have_url(shows_footage)
    add_rule(page, "mask")
    for _ in range(2):
        page.wait_for_event("response", lambda each: each.url.endswith("/turned-away"))
    expect(page).to_have_url(shows_footage)
    turns["view_since"] = format_time(now_us())
    expect(page.get_by_text("so draw on its live picture")).to_be_visible()
    expect(page).not_to_have_url(shows_footage)


def test_blur_hides_people_and_vehicles_by_default(view: Page, system: RunningSystem) -> None:
    add_rule(view, "blur")
    save(view, "Blur")
    expect(view.get_by_test_id("rules")).to_contain_text(
        "Mostly blurred for viewers: People, Vehicles"
    )
    view.get_by_role("button", name="Add a rule").click()
    expect(view.get_by_test_id("draw-crowd")).to_be_disabled()  # it needs a zone
    expect(view.get_by_test_id("draw-blur")).to_have_count(0)
    [rule] = asked(system, "GET", "rules")["items"]
    assert (rule["kind"], rule["hides"]) == ("blur", ["people", "vehicles"])


def test_self_intersecting_zone_is_refused_and_the_drawing_stays(
    view: Page, system: RunningSystem
) -> None:
    add_rule(view, "zone")
    click_in_picture(view, (0.2, 0.2), (0.8, 0.8), (0.8, 0.2), (0.2, 0.8))
    save(view, "knot")
    expect(view.get_by_test_id("rules")).to_contain_text("crosses")
    save(view, "knot")  # once more
    expect(view.get_by_test_id("rules-over").locator(".draft circle")).to_have_count(4)
    view.get_by_role("button", name="Cancel").click()
    expect(view.get_by_test_id("rules-over").locator(".draft")).to_have_count(0)
    assert asked(system, "GET", "rules")["items"] == []


def test_drawn_line_counts_crossings(view: Page, system: RunningSystem) -> None:
    add_rule(view, "line")
    click_in_picture(view, (0.5, 0.9), (0.5, 0.1))  # upwards: the arrow leads to the right
    save(view, "door")
    count = view.get_by_test_id("count-door")
    expect(count).to_have_text("Today 0 in, 0 out")
    key = CameraKey("default", CAMERA)
    start = time.time_ns() // 1000 // S * S - 2 * S
    boxes = tuple(
        TimedBox(at_us=start + n * S, box=(0.2 + 0.5 * n, 0.3, 0.1, 0.3), score=0.9) for n in (0, 1)
    )
    walker = Contribution(
        event_id=event_id(key, start, 7), opens=True, label="person", still=False, boxes=boxes
    )
    result = WindowResult(
        window=Window(tenant="default", camera=CAMERA, start_us=start, end_us=start + 2 * S),
        version="page",
        partition=key.partition,
        position=StreamPosition(1, 1),
        looked_us=start,
        objects=(walker,),
    )

    async def write(database: TenantDatabase, _: Keyring) -> None:
        await WindowWriter(database, "page", rules_of=load_camera_rules).write(result)

    system.write(write)
    view.clock.fast_forward(10_000)  # until the page asks again
    expect(count).to_have_text("Today 1 in, 0 out")


def test_zone_is_moved_by_touch_and_keys_and_renamed(phone: Page, system: RunningSystem) -> None:
    night = {
        "time_zone": "Asia/Tokyo",
        "hours": [
            {"days": ["sat"], "from": "22:00", "to": "06:00"},
            {"days": ["mon", "tue"], "from": "12:00", "to": "24:00"},
        ],
    }
    zone = {"kind": "zone", "classes": ["dog", "cat"], "schedule": night}
    asked(system, "PUT", "rules/door", zone | {"polygon": [[0.2, 0.2], [0.6, 0.2], [0.6, 0.6]]})
    open_picture(phone, system)
    change_rule(phone, "door")
    drawing, touch = phone.get_by_test_id("rules-over"), phone.context.new_cdp_session(phone)
    box = drawing.locator(".draft polygon").bounding_box()
    assert box is not None
    for kind, x in (("touchStart", 0.7), ("touchMove", 0.95), ("touchEnd", 0)):
        finger = {"x": box["x"] + x * box["width"], "y": box["y"] + box["height"] / 3}
        touch.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": [finger] if x else []})
    for key in ("Shift+ArrowDown", "Space", "ArrowRight", "ArrowRight"):
        drawing.press(key)
    assert find_serious_faults(phone) == []
    save(phone, "Shop Entrance")
    expect(drawing).to_have_text("Shop Entrance")
    chart = f"#/charts?camera={CAMERA}&zone=door"
    expect(phone.get_by_label("Chart of Shop Entrance")).to_have_attribute("href", chart)
    [rule] = asked(system, "GET", "rules")["items"]
    assert rule == rule | zone
    moved = [[0.3, 0.22], [0.74, 0.22], [0.7, 0.62]]
    assert rule["polygon"] == [pytest.approx(each, abs=0.015) for each in moved]


def test_further_kinds_are_set_in_the_page(view: Page, system: RunningSystem) -> None:
    square = [(0.2, 0.3), (0.8, 0.3), (0.8, 0.8), (0.2, 0.8)]
    for kind, title, corners, fields in (
        ("zone", "入口", square[:3], {}),
        ("loitering", "Waiting", [], {"For at least": "90"}),
        ("crowd", "Queue", [], {"this many": "7"}),
        ("left_object", "Lost bag", [], {"Nobody within": "2"}),
        ("speed", "Too fast", square, {"Corner 1 to 2": "4.5", "Corner 2 to 3": "12"}),
    ):
        add_rule(view, kind)
        click_in_picture(view, *corners)
        for label, value in fields.items():
            view.get_by_label(label).fill(value)
        save(view, title)
        expect(view.get_by_label(f"More for {title}")).to_be_visible()
    assert find_serious_faults(view) == []
    rules = {each["kind"]: each for each in asked(system, "GET", "rules")["items"]}
    assert (rules["loitering"]["zone"], rules["loitering"]["seconds"]) == (
        rules["zone"]["name"],
        90,
    )
    assert (rules["crowd"]["count"], rules["left_object"]["reach"]) == (7, 2)
    assert rules["speed"]["ground"] == [[0, 0], [4.5, 0], [4.5, 12], [0, 12]]


def test_drawing_fits_a_phone(phone: Page, system: RunningSystem) -> None:
    open_camera(phone, system, CAMERA)
    add_rule(phone, "line")
    expect(phone.get_by_label("Name")).to_be_visible()
    for field in (phone.get_by_label("Name"), phone.get_by_label("Of what")):
        box = field.bounding_box()
        assert box is not None
        assert box["height"] > 40  # for a finger
    assert phone.evaluate(WIDER) == []


@pytest.fixture(params=[DESKTOP, PHONE], ids=["desk", "phone"])
def small(request: pytest.FixtureRequest, new_page: NewPage) -> Page:
    """An empty page in which little of the view fits."""
    return new_page(**request.param)


def test_line_is_begun_without_scrolling_and_drawn_by_a_drag(
    small: Page, system: RunningSystem
) -> None:
    open_picture(small, system)
    way = (
        small.get_by_role("button", name="Add a rule")
        .or_(small.get_by_title("More", exact=True))
        .first
    )
    expect(way).to_be_in_viewport(ratio=1)
    add_rule(small, "line")
    drawing = small.get_by_test_id("rules-over")
    box = drawing.bounding_box()
    assert box is not None
    path = [
        {"x": box["x"] + box["width"] / 2, "y": box["y"] + y * box["height"]}
        for y in (0.8, 0.5, 0.2)
    ]
    if small.evaluate("navigator.maxTouchPoints"):
        touch = small.context.new_cdp_session(small)
        steps = ("touchStart", "touchMove", "touchMove", "touchEnd")
        for kind, fingers in zip(steps, [*([each] for each in path), []], strict=True):
            touch.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": fingers})
    else:
        small.mouse.move(**path[0])
        small.mouse.down()
        small.mouse.move(**path[2], steps=3)
        small.mouse.up()
    arrow = drawing.locator(".draft .arrow").bounding_box()
    assert arrow is not None
    assert arrow["width"] > 30
    assert arrow["x"] + arrow["width"] / 2 > path[1]["x"]  # upwards: the way in is to the right
    save(small, "dragged")
    expect(small.get_by_label("New alert for dragged")).to_be_in_viewport()
    [rule] = asked(system, "GET", "rules")["items"]
    assert rule["line"] == [pytest.approx(each, abs=0.05) for each in ([0.5, 0.8], [0.5, 0.2])]


def test_refused_drawing_scrolls_to_its_reason(small: Page, system: RunningSystem) -> None:
    open_picture(small, system)
    add_rule(small, "line")
    click_in_picture(small, (0.5, 0.5))
    small.get_by_test_id("rules-over").press("Enter")  # the second end at the same place
    small.evaluate("scrollTo(0, 0)")
    save(small, "dot")
    expect(small.get_by_role("alert")).to_contain_text("0.2%")
    expect(small.get_by_role("alert")).to_be_in_viewport(ratio=1)


def test_rule_names_are_readable_inside_the_picture_and_do_not_overlap(
    small: Page, system: RunningSystem
) -> None:
    names = ["north-entrance", "north-entrance-2", "left", "below", "wmwmwmwm", "w" * 60, "line"]
    corners = [(0.1, 0.0), (0.1, 0.02), (0.98, 0.5), (0.5, 1.0), (0.98, 0.8), (0.9, 0.65)]
    for name, (x, y) in zip(names, corners, strict=False):
        polygon = [[x, y], [0.5, 0.3], [0.4, 0.6]]
        asked(system, "PUT", f"rules/{name}", {"kind": "zone", "polygon": polygon})
    asked(system, "PUT", "rules/line", {"kind": "line", "line": [[0.1, 0.01], [0.3, 0.4]]})
    open_picture(small, system)
    texts = small.get_by_test_id("rules-over").locator("text")
    expect(texts).to_have_count(len(names))
    stage = small.get_by_test_id("stage").locator("video")
    settle(small)  # the names take their places by the picture's size
    whole = stage.bounding_box()
    assert whole is not None
    boxes = [box for each in texts.all() if (box := each.bounding_box())]
    for box in boxes:
        assert box["height"] > 12
        assert box["x"] >= whole["x"] - 1
        assert box["y"] >= whole["y"] - 1
        assert box["x"] + box["width"] <= whole["x"] + whole["width"] + 1
        assert box["y"] + box["height"] <= whole["y"] + whole["height"] + 1
    for one, other in combinations(boxes, 2):
        beside = (one["x"] + one["width"] <= other["x"]) or (
            other["x"] + other["width"] <= one["x"]
        )
        assert beside or abs(one["y"] - other["y"]) > 0.8 * one["height"]


def test_menu_is_beside_its_rule(small: Page, system: RunningSystem) -> None:
    asked(system, "PUT", "rules/l", {"kind": "line", "line": [[0.1, 0.1], [0.3, 0.4]]})
    open_camera(small, system, CAMERA)
    expect(small.get_by_test_id("count-l")).to_be_visible()
    beside = (
        small.get_by_test_id("rules")
        .locator("li")
        .evaluate("""line => {
        const [count, remove] = [line.children[1], line.lastChild].map(
            each => each.getBoundingClientRect());
        return remove.y < count.bottom && count.right <= remove.x;
    }""")
    )
    assert beside


def test_viewers_see_no_buttons_for_rules(
    page: Page, new_page: NewPage, system: RunningSystem
) -> None:
    """The same buttons are there for who may use them."""
    asked(system, "PUT", "rules/l", {"kind": "line", "line": [[0.1, 0.1], [0.3, 0.4]]})
    open_camera(page, system, CAMERA)
    expect(page.get_by_role("button", name="Add a rule")).to_be_visible()
    expect(page.get_by_label("More for l")).to_be_visible()
    made = page.request.post(
        f"{system.url}/v1/tokens",
        headers={"Authorization": f"Bearer {system.token}"},
        data={"role": "viewer", "name": "page"},
    )
    page.close()
    viewer = new_page(signed_in=False)
    assert viewer.request.post(f"{system.url}/v1/session", data={"token": made.json()["token"]}).ok
    open_camera(viewer, system, CAMERA)
    expect(viewer.get_by_test_id("count-l")).to_be_visible()
    expect(viewer.get_by_role("button", name="Add a rule")).to_be_hidden()
    expect(viewer.get_by_label("More for l")).to_be_hidden()

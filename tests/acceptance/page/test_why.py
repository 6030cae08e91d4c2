"""The boxes on the player's video, and the panel "Why?"."""

import re
from dataclasses import replace

import pytest
from playwright.sync_api import Page, Route, expect
from testlib.accessibility import find_serious_faults
from tests.acceptance.page.screen import WIDER, eventually, open_tool
from tests.acceptance.page.shared_system import RunningSystem
from tests.acceptance.page.test_timeline import button, open_paused, point

from kilocam.analysis import (
    Contribution,
    SkippedWindow,
    SkipReason,
    TimedBox,
    WindowResult,
    event_id,
)
from kilocam.core import Window, format_time, now_us, parse_time
from kilocam.core.bus import StreamPosition
from kilocam.events import WindowWriter
from kilocam.events.kinds.analysed_pictures import AnalysedPicture, JudgedBox, Verdict

S = 1_000_000
AT_S = 2540
"""Of the stored hour. A cow walks from there for 8 s, and a boat lies beside it."""
BOAT = (0.7, 0.0, 0.2, 0.3)
PLACE = """box => {
    const video = document.querySelector("video");
    const [frame, own] = [video, box].map(each => each.getBoundingClientRect());
    const scale = Math.min(frame.width / video.videoWidth, frame.height / video.videoHeight);
    const [width, height] = [scale * video.videoWidth, scale * video.videoHeight];
    return [Number(video.dataset.now), [
        (own.x - frame.x - (frame.width - width) / 2) / width,
        (own.y - frame.y - (frame.height - height) / 2) / height,
        own.width / width, own.height / height]];
}"""


def cow_after(seconds: float) -> tuple[float, ...]:
    return (0.05 + seconds / 20, 0.4, 0.2, 0.4)


@pytest.fixture(scope="module")
def start_us(system: RunningSystem) -> int:
    """After the walk come windows with doubtful boxes, motion, nothing, no details, overload."""
    key, start_us = system.hour.key, system.hour.truth.spec.start_us + AT_S * S

    def offered(after_s: int) -> dict:
        at_us = start_us + after_s * S
        window = Window(tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2 * S)
        position = StreamPosition(7, at_us)
        return {
            "window": window,
            "version": "test",
            "partition": key.partition,
            "position": position,
        }

    def result(after_s: int, *boxes: JudgedBox, motion: tuple = (BOAT,)) -> WindowResult:
        at_us = start_us + after_s * S
        objects = [
            Contribution(
                event_id=each.event_id,
                opens=not after_s,
                label=each.label,
                still=False,
                boxes=[TimedBox(at_us=at_us, box=each.box, score=each.score)],
            )
            for each in boxes
            if each.event_id
        ]
        return WindowResult(
            **offered(after_s),
            looked_us=at_us,
            objects=objects,
            changed=motion[0] if motion else None,
            pictures=[AnalysedPicture(at_us, motion, bool(motion), boxes)],
        )

    boat = JudgedBox("boat", 0.6, BOAT, Verdict.EVENT, event_id(key, start_us, 1))
    cow = JudgedBox("cow", 0.92, BOAT, Verdict.EVENT, event_id(key, start_us, 0))
    results = [
        *(result(n, cow._replace(box=cow_after(n)), boat) for n in range(0, 10, 2)),
        result(
            10,
            JudgedBox("cat", 0.45, cow_after(0), Verdict.DOUBTFUL),
            JudgedBox("person", 0.31, BOAT, Verdict.SCENERY),
        ),
        result(12),
        result(14, motion=()),
        replace(result(16), pictures=()),
    ]

    async def write(database, _) -> None:
        writer = WindowWriter(database, "test")
        await writer.write_all(results)
        await writer.skip([SkippedWindow(**offered(18), reason=SkipReason.OVERLOAD)])

    system.write(write)
    return start_us


def wait_for_box_on_cow(page: Page, start_us: int) -> None:
    def is_on_cow() -> bool:
        now_ms, place = page.locator("[data-kind=chosen]").evaluate(PLACE)
        return place == pytest.approx(cow_after((now_ms * 1000 - start_us) / S), abs=0.004)

    eventually(page, is_on_cow)


def test_box_follows_the_chosen_object_also_zoomed_and_between_bars(page, system, start_us):
    page.set_viewport_size({"width": 1280, "height": 560})  # the stage is wider than the video
    open_paused(page, system, start_us, **{"class": "cow"})
    boxes = page.get_by_test_id("object-box")
    page.get_by_test_id("player-event").get_by_role("link").first.click()
    expect(page).to_have_url(re.compile(f"event={event_id(system.hour.key, start_us, 0)}"))
    page.mouse.click(**point(page.get_by_test_id("timeline"), 33 / 120))
    expect(boxes).to_have_text(["Cow 92 %"])
    wait_for_box_on_cow(page, start_us)
    for key in "..zzo":
        page.keyboard.press(key)
    expect(boxes).to_have_count(2)
    expect(page.get_by_test_id("stage")).to_have_attribute("data-zoom", "2.25")
    wait_for_box_on_cow(page, start_us)
    page.mouse.click(**point(page.get_by_test_id("timeline"), 45 / 120))
    expect(boxes).to_have_count(0)


def test_why_steps_through_pictures_and_names_each_reason(page, system, start_us):
    strip = open_paused(page, system, start_us + 8 * S)
    page.mouse.click(**point(strip, 30.5 / 120))
    button(page, "Why?").click()
    reason, forward = page.get_by_test_id("why-reason"), button(page, "Next analysed picture")
    expect(reason).to_contain_text("belongs to an event")
    forward.click()
    expect(page.get_by_test_id("why-box")).to_have_text(
        [re.compile("Cat 45 %.*Not sure"), re.compile("Person 31 %.*scenery")]
    )
    expect(page.get_by_test_id("object-box")).to_have_text(["1 · Cat 45 %", "2 · Person 31 %"])
    assert not find_serious_faults(page)
    for words, areas in (("found no object", 1), ("No motion", 0)):
        forward.click()
        expect(reason).to_contain_text(words)
        expect(page.get_by_test_id("motion-area")).to_have_count(areas)
    expect(forward).to_be_disabled()
    button(page, "Previous analysed picture").click()
    expect(reason).to_contain_text("found no object")
    for after_s, words in ((17, "not kept"), (19, "too busy"), (25, "was not analysed")):
        page.mouse.click(**point(strip, (22 + after_s) / 120))
        expect(reason).to_contain_text(words)
    page.reload()
    expect(reason).to_contain_text("was not analysed")


def test_why_tells_a_gap_from_footage_that_waits(page, system):
    strip = open_paused(page, system, system.hour.truth.spec.start_us + 1190 * S, why="1")
    page.mouse.click(**point(strip, 65 / 120))  # the player goes on to the end of the gap
    expect(page.get_by_test_id("why-gap")).to_contain_text("No footage before this moment")
    expect(page.get_by_test_id("why-gap")).to_contain_text("timed out")


def test_why_fits_a_phone(phone, system, start_us):
    cow = event_id(system.hour.key, start_us, 0)
    strip = open_paused(phone, system, start_us, event=cow)
    phone.touchscreen.tap(**point(strip, 33 / 120))
    wait_for_box_on_cow(phone, start_us)
    open_tool(phone, "Why?")
    button(phone, "Next analysed picture").tap()
    expect(phone.get_by_test_id("why-box").first).to_be_in_viewport()
    wait_for_box_on_cow(phone, start_us)
    assert not phone.evaluate(WIDER)


def test_timeline_shows_unanalysed_time_and_offers_to_analyse_it(page, system, start_us):
    done = {"id": "1", "state": "succeeded", "result": {"analysed": 7, "events": 0}}
    page.route("**/v1/analysis/skipped", lambda route: route.fulfill(json=done))
    strip = open_paused(page, system, start_us + 30 * S)
    expect(page.get_by_test_id("unanalysed")).to_contain_text("1 min 42 s not analysed")
    hint = page.get_by_test_id("hint")
    page.mouse.move(**point(strip, 19 / 120))
    expect(hint).to_contain_text("Not analysed: the machine was too busy")
    page.mouse.move(**point(strip, 8 / 120))
    expect(hint).not_to_contain_text("Not analysed")
    with page.expect_request("**/v1/analysis/skipped") as begun:
        button(page, "Analyse now").click()
    given = begun.value.post_data_json
    times = [(parse_time(given[each]) - start_us) / S for each in ("from", "to")]
    assert (given["cameras"], times) == (["hour"], [18, 120])
    expect(page.locator("body")).to_contain_text("Pieces analysed: 7.")


def test_live_box_tells_its_age_and_goes_when_stale(page, system):
    ages_s = [3]

    def answer(route: Route) -> None:
        sight = {"at": format_time(now_us() - ages_s[-1] * S), "score": 0.9, "box": BOAT}
        track = {"event_id": "1", "class": "cow", "sights": [sight]}
        route.fulfill(json={"tracks": [track], "windows": [], "masked": False})

    page.route("**/v1/cameras/cam-0/analysis?*", answer)
    page.goto(f"{system.url}/#/camera/cam-0")
    live, boxes = page.get_by_test_id("go-live"), page.get_by_test_id("object-box")
    expect(live).to_have_attribute("aria-pressed", "true")
    page.keyboard.press("o")
    expect(boxes).to_have_text(["Cow"])
    expect(page.get_by_test_id("stage")).to_contain_text(re.compile(r"Boxes: \d s ago"))
    ages_s.append(9)
    expect(boxes).to_have_count(0)
    expect(live).to_have_attribute("aria-pressed", "true")

"""Recorded footage of one camera, and its timeline."""

import re
import time
from functools import partial
from itertools import pairwise

import pytest
from playwright.sync_api import Page, expect
from testlib.ledger_queries import picture_taken_us
from tests.acceptance.page.screen import (
    ScreenPicture,
    advance_until,
    eventually,
    grab,
    hold_requests,
    numbers_while_grabbed,
    open_camera,
    settle,
)
from tests.acceptance.page.shared_system import RunningSystem

from kilocam.core import CameraKey
from kilocam.recording.log import Archive

PAST = "at => Number(document.querySelector('[data-testid=moment]').dataset.now) >= at"


def shown_us(page: Page) -> int:
    """The moment that playback displays."""
    seconds = page.get_by_test_id("past").first.get_attribute("data-now")
    return round(float(seconds or 0) * 1000)


def click_moment(page: Page, at_us: int) -> None:
    """Press and let go where the timeline shows a moment."""
    strip = page.get_by_test_id("timeline")
    box = strip.bounding_box()
    assert box is not None
    start, end = (float(strip.get_attribute(f"data-{name}") or 0) for name in ("from", "to"))
    share = (at_us / 1000 - start) / (end - start)
    page.mouse.click(box["x"] + share * box["width"], box["y"] + box["height"] / 2)


def test_playback_shows_the_picture_of_the_chosen_moment(page: Page, system: RunningSystem) -> None:
    def shows(wanted_us: int) -> bool:
        seen = grab(page, "past")
        assert seen.number is not None
        taken_us = picture_taken_us(system.ledger, 1, seen.number, near_us=wanted_us)
        print(f"asked {wanted_us}, page says {seen.now_us}, ledger says {taken_us}")
        return abs(seen.now_us - wanted_us) <= 200_000 and abs(taken_us - seen.now_us) <= 200_000

    archive, key = Archive([system.data / "footage"]), CameraKey("default", "cam-1")
    eventually(page, lambda: archive.spans(key, 0, time.time_ns() // 1000 - 17_000_000))
    open_camera(page, system, "cam-1")
    grab(page, "live-cam-1")
    page.keyboard.press("+")
    page.keyboard.press("+")
    page.keyboard.press("+")  # the strip shows 75 s
    click_moment(page, (time.time_ns() // 1000) - 6_000_000)
    page.get_by_test_id("past").wait_for()
    page.keyboard.press(" ")
    expect(page.get_by_role("button", name="Play")).to_be_visible()
    # Pictures are 250 ms apart, so a moment just before one shows a picture that is too old.
    after_picture_us = grab(page, "past").now_us + 100_000
    for earlier_s in (8, 3):
        wanted_us = after_picture_us - earlier_s * 1_000_000
        click_moment(page, wanted_us)
        eventually(page, partial(shows, wanted_us))


def test_same_moment_can_be_chosen_again(page: Page, system: RunningSystem) -> None:
    at_us = system.hour.truth.shots[0].wall_us + 600_000_000
    open_camera(page, system, "hour", at_us - 60_000_000)
    click_moment(page, at_us)
    eventually(page, lambda: shown_us(page) > at_us + 2_000_000)
    page.keyboard.press(" ")
    expect(page.get_by_role("button", name="Play")).to_be_visible()
    click_moment(page, at_us)
    eventually(page, lambda: shown_us(page) < at_us + 1_000_000)  # a pixel is half a second


def test_data_saver_uses_low_quality_until_it_is_disabled(
    page: Page, system: RunningSystem
) -> None:
    asked: list[str] = []
    page.on("websocket", lambda socket: asked.append(socket.url))
    page.on("request", lambda request: asked.append(request.url))
    saver = page.get_by_role("button", name="Data saver")

    def low(what: str) -> bool:
        return any(what in url and "quality=low" in url for url in asked)

    open_camera(page, system, "cam-2")
    grab(page, "live-cam-2")
    assert not low("/live")
    page.get_by_role("button", name="More", exact=True).click()
    saver.click()
    eventually(page, lambda: low("/live"))
    assert grab(page, "live-cam-2").number is not None
    click_moment(page, time.time_ns() // 1000 - 30_000_000)
    assert grab(page, "past").number is not None
    assert low("/index.m3u8")
    page.goto(f"{system.url}/#/")
    page.reload()
    page.get_by_role("button", name="Wall options").click()
    expect(saver).to_have_attribute("aria-pressed", "true")
    page.wait_for_function(
        "() => document.querySelector('[data-testid=tile-cam-2] img')?.naturalWidth > 0"
    )
    expect(page.get_by_test_id("live-cam-2")).to_have_count(0)
    saver.click()
    grab(page, "live-cam-2")


def test_missing_footage_message_uses_the_time_of_the_timeline(
    page: Page, system: RunningSystem
) -> None:
    open_camera(page, system, "refused", time.time_ns() // 1000 - 60_000_000)
    stage = page.get_by_test_id("stage")
    expect(stage).to_contain_text(re.compile(r"no footage to play from (\S+ )?\d\d:\d\d:\d\d on"))


def test_keys_seek_and_return_to_live_view(page: Page, system: RunningSystem) -> None:
    open_camera(page, system, "hour", system.hour.truth.spec.start_us + 100_000_000)
    grab(page, "past")
    page.keyboard.press(" ")
    page.wait_for_function("() => document.querySelector('[data-testid=past]').paused")
    clock = page.get_by_test_id("moment")  # it follows the video five times a second
    eventually(
        page, lambda: abs(int(clock.get_attribute("data-now")) * 1000 - shown_us(page)) < 1e5
    )
    first = grab(page, "past")
    page.keyboard.press("ArrowRight")
    eventually(page, lambda: shown_us(page) - first.now_us >= 9_000_000)
    after = grab(page, "past")
    assert 9_000_000 <= after.now_us - first.now_us <= 14_000_000
    page.keyboard.press("Escape")
    expect(page.get_by_test_id("tile-cam-0")).to_be_visible()


def test_gaps_are_shown_with_their_causes(page: Page, system: RunningSystem) -> None:
    open_camera(page, system, "hour", system.hour.truth.spec.start_us + 1_250_000_000)
    expect(page.get_by_test_id("gaps")).to_contain_text("timed out · 1 min 30 s")
    strip = page.get_by_test_id("timeline")
    box = strip.bounding_box()
    assert box is not None
    page.mouse.move(box["x"] + box["width"] / 4, box["y"] + box["height"] / 2)
    expect(page.get_by_test_id("hint")).to_contain_text("nothing recorded: timed out")
    # A moment in a gap shows the first picture after it.
    after_ms = (system.hour.truth.spec.start_us + 1_289_900_000) / 1000
    page.wait_for_function(PAST, arg=after_ms)
    seen = grab(page, "past")
    assert seen.number in numbers_while_grabbed(system, seen)


def test_page_sends_one_timeline_request_at_a_time(page: Page, system: RunningSystem) -> None:
    page.clock.install()
    held = hold_requests(page, "**/footage?*")
    open_camera(page, system, "hour", system.hour.truth.spec.start_us)
    eventually(page, lambda: held)
    page.clock.run_for(6000)  # it is renewed each 4 s
    settle(page)
    assert len(held) == 1
    held[0].continue_()
    expect(page.get_by_test_id("gaps")).to_contain_text("recorded")
    advance_until(page, lambda: len(held) == 2)
    held[1].continue_()


@pytest.mark.parametrize(
    ("from_s", "to_s"), [(1120, 1365), pytest.param(0, 3594, marks=pytest.mark.full)]
)
def test_playback_at_16_times_the_speed_crosses_gaps(
    page: Page, system: RunningSystem, from_s: int, to_s: int
) -> None:
    """Over a gap, a change of size and into the next playlist; all of it takes minutes."""
    truth = system.hour.truth
    start_us = truth.spec.start_us + from_s * 1_000_000
    open_camera(page, system, "hour", start_us)
    grab(page, "past")
    page.keyboard.press("3")
    deadline = time.monotonic() + 360
    moments: list[ScreenPicture] = []
    while time.monotonic() < deadline:
        seen = grab(page, "past")
        moments.append(seen)
        if seen.now_us > truth.spec.start_us + to_s * 1_000_000:
            break
        page.wait_for_timeout(500)
    video = page.get_by_test_id("past")
    state = video.evaluate(
        """video => {
            const quality = video.getVideoPlaybackQuality();
            return [video.error, video.playbackRate, quality.totalVideoFrames];
        }"""
    )
    assert state[:2] == [None, 16]
    now = [(seen.now_us - truth.spec.start_us) / 1e6 for seen in moments]
    print("sampled seconds:", [round(value) for value in now])
    assert now[-1] > to_s
    for before, after in pairwise(now):
        assert -1 <= after - before < 180, (before, after)  # on and on, over gaps and changes
    for seen in moments:
        numbers = {
            shot.number
            for shot in truth.shots
            if seen.now_us - 1_000_000 <= shot.wall_us <= seen.until_us + 1_000_000
        }
        assert seen.number in numbers, seen

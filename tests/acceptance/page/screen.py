"""Reads what the page shows, and waits for it."""

import base64
import io
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import av
import numpy as np
from playwright.sync_api import Locator, Page, Route
from testlib.frame_numbers import read_frame_number
from tests.acceptance.page.shared_system import RunningSystem, numbers_near

from kilocam.core import format_time

NewPage = Callable[..., Page]
"""The fixture `new_page`."""
DESKTOP = {"viewport": {"width": 1280, "height": 800}}
PHONE = {"viewport": {"width": 390, "height": 844}, "has_touch": True, "is_mobile": True}
SHOWS = "video => video.readyState >= 2 && !video.seeking && video.videoWidth > 0"
WIDER = """() => {
    const most = document.documentElement.clientWidth;
    const wide = [...document.querySelectorAll("body *")].filter(
        each => each.getBoundingClientRect().right > most + 0.5);
    const names = wide.map(each => `${each.tagName}.${each.className}`);
    return document.documentElement.scrollWidth > most || innerWidth > 390
        ? [document.documentElement.scrollWidth, ...names] : [];
}"""
LINES = """cell => {
    const range = document.createRange();
    range.selectNodeContents(cell);
    return range.getClientRects().length;
}"""
CARD_FAULTS = """cards => cards.flatMap(card => {
    const box = element => element.getBoundingClientRect();
    const whole = box(card), picture = box(card.querySelector(".picture"));
    const share = picture.width * picture.height / (whole.width * whole.height);
    const controls = [...card.querySelectorAll("a, button, input, select, summary")];
    const covers = each => each.matches("button") && box(each).top < picture.bottom - 0.5;
    const faults = [
        !(share >= 0.6) && `the picture has a share of ${share}`,
        controls.length > 3 && `${controls.length} controls`,
        controls.some(covers) && "a button lies on the picture",
        !card.querySelector("b").innerText && "no text",
    ];
    return faults.filter(Boolean).map(fault => `${card.innerText}: ${fault}`);
})"""
CUT_NAMES = """() => [...document.querySelectorAll("main h1, .tile-name b, .event-card footer")]
    .filter(each => !each.matches(".visually-hidden") && each.scrollWidth > each.clientWidth)
    .map(each => each.textContent)"""
FIELD = "API token or sign-in link"
GRAB = """async video => {
    const next = () => video.paused ? null : new Promise(resolve => {
        video.requestVideoFrameCallback(resolve);
        setTimeout(resolve, 1000);
    });
    await next();
    if (!video.videoWidth) return null;
    const canvas = document.createElement("canvas");
    canvas.width = video.videoWidth;
    canvas.height = video.videoHeight;
    const at = Date.now();
    const now = Number(video.dataset.now ?? 0);
    canvas.getContext("2d").drawImage(video, 0, 0);
    if (now) await next();
    const until = Number(video.dataset.now ?? 0);
    return { at, now, until, png: canvas.toDataURL("image/png") };
}"""


@dataclass(frozen=True)
class ScreenPicture:
    """What stood on the screen."""

    at_us: int
    """When, by the browser's clock."""
    now_us: int
    """The moment that the page displays; 0 when live."""
    until_us: int
    """What it displays at the next picture. A playing video goes on while one is taken."""
    number: int | None


def grab(page: Page, name: str) -> ScreenPicture:
    """The picture a video shows right now."""
    handle = page.get_by_test_id(name).first.element_handle()
    assert handle is not None
    taken: dict[str, Any] | None = None
    while taken is None:  # a live video is empty again when it falls back from WebRTC
        page.wait_for_function(SHOWS, arg=handle)
        if name.startswith("past"):  # the page learns the moment a little after the picture
            page.wait_for_function("video => video.dataset.now", arg=handle)
        taken = handle.evaluate(GRAB)
    png = base64.b64decode(taken["png"].partition(",")[2])
    with av.open(io.BytesIO(png), "r") as container:
        picture = next(container.decode(video=0)).to_ndarray(format="rgb24")
    return ScreenPicture(
        round(taken["at"] * 1000),
        round(taken["now"] * 1000),
        round(taken["until"] * 1000),
        read_frame_number(picture.astype(np.uint8)),
    )


def eventually(page: Page, holds: Callable[[], object]) -> None:
    """Wait until a condition holds, and handle the page's requests meanwhile."""
    deadline = time.monotonic() + 120  # 24 videos start slowly beside other tests
    while not holds():
        assert time.monotonic() < deadline, "it never came"
        page.wait_for_timeout(50)


def advance_until(page: Page, holds: Callable[[], object]) -> None:
    """Like `eventually`, but the page's timers come early. It needs `page.clock.install()`."""

    def advanced() -> bool:
        page.clock.fast_forward(1000)
        return bool(holds())

    eventually(page, advanced)


def settle(page: Page) -> None:
    """Wait for a later request and its frame: the page has then sent and drawn what was due."""
    page.evaluate("""async () => {
        await fetch("healthz");
        for (const _ of [1, 2]) await new Promise(requestAnimationFrame);
    }""")


def hold_requests(page: Page, pattern: str) -> list[Route]:
    """Such requests wait from now on, in the returned list."""
    held: list[Route] = []

    def hold(route: Route) -> None:  # Playwright cannot keep a list's own method
        held.append(route)

    page.route(pattern, hold)
    return held


def drop_files(page: Page, *paths: Path) -> None:
    """Drag files or folders onto the page, as from a file manager."""
    settle(page)
    session = page.context.new_cdp_session(page.main_frame)
    data = {"items": [], "files": list(map(str, paths)), "dragOperationsMask": 1}
    for step in ("dragEnter", "dragOver", "drop"):
        session.send("Input.dispatchDragEvent", {"type": step, "x": 200, "y": 300, "data": data})


def choose(card: Locator, action: str) -> None:
    """Press an item in the menu of a card."""
    card.get_by_role("button", name="Actions").click()
    card.locator(".menu-list").get_by_text(action).click()


def open_tool(page: Page, name: str) -> None:
    """Press a button of the player's header; a narrow window has it in the menu."""
    if page.evaluate("innerWidth < 1000"):
        page.get_by_role("button", name="More", exact=True).click()
    page.get_by_role("button", name=name, exact=True).click()


def assert_pictures_come_first(cards: Locator) -> None:
    """Each card is 60 % picture and has three controls at most, and the page cuts no name."""
    cards.first.wait_for()
    faults = cards.evaluate_all(CARD_FAULTS) + cards.page.evaluate(CUT_NAMES)
    assert not faults, faults


def open_camera(page: Page, system: RunningSystem, camera: str, at_us: int | None = None) -> None:
    at = "" if at_us is None else f"?at={format_time(at_us)}"
    page.goto(f"{system.url}/#/camera/{camera}{at}")


def numbers_while_grabbed(system: RunningSystem, seen: ScreenPicture) -> set[int]:
    """Pictures that fit the page's clock; on a busy machine, it goes on while one is taken."""
    half_us = (seen.until_us - seen.now_us) // 2
    return numbers_near(system, seen.now_us + half_us, abs(half_us) + 400_000)


def one_event(**fields: object) -> dict[str, Any]:
    """A list of one event, as the gateway gives it."""
    at = format_time(1_700_000_000_000_000)
    event = {"id": "one", "camera": "north-entrance", "title": "bus", "start": at, "end": at,
             "score": 1, "text": [], "description": "", "described_by": "",
             "box": [0.1, 0.1, 0.2, 0.2], "snapshot_url": "/a?", "clip_url": "/b"}  # fmt: skip
    return {"items": [event | fields], "next_cursor": None}

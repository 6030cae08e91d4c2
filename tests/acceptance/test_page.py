"""The page in a real Chromium, on a whole Kilocam that records simulated cameras."""

import base64
import io
import json
import re
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from itertools import pairwise
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request, urlopen
from uuid import uuid4
from zoneinfo import ZoneInfo

import av
import numpy as np
import pytest
from PIL import Image
from playwright.sync_api import Browser, Page, Route, WebSocket, expect
from tests.acceptance.conftest import RunningSystem
from tests.fakes.image_files import encode_picture

from kilocam.analysis import (
    EMBEDDING_MODEL,
    Contribution,
    ImageEmbeddingTask,
    ObjectEmbedding,
    StageCount,
    TimedBox,
    WindowResult,
    event_id,
    load_model,
    models_directory,
)
from kilocam.analysis.embeddings.image_model import UploadedImageEmbedder
from kilocam.analysis.pictures import box_slices
from kilocam.bus import StreamPosition
from kilocam.core import CameraKey, Window, format_time, wilson_interval
from kilocam.database import TenantDatabase
from kilocam.events import EnrichmentStore, SimilarityIndex, WindowWriter
from kilocam.fleet import CameraInput, Fleet, Keyring, Role
from kilocam.media import read_frame_number
from kilocam.record import Archive, coverage_records

pytestmark = pytest.mark.timeout(600)

GRAB = """async video => {
    const next = () => video.paused ? null : new Promise(resolve => {
        video.requestVideoFrameCallback(resolve);
        setTimeout(resolve, 1000);
    });
    await next();
    const canvas = document.createElement("canvas");
    canvas.width = video.videoWidth;
    canvas.height = video.videoHeight;
    const at = Date.now();
    const now = Number(video.dataset.now ?? 0);
    canvas.getContext("2d").drawImage(video, 0, 0);
    await next();
    const until = Number(video.dataset.now ?? 0);
    return { at, now, until, png: canvas.toDataURL("image/png") };
}"""
DROP = """([type, data]) => {
    const bytes = Uint8Array.from(atob(data), each => each.charCodeAt(0));
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([bytes], "dropped", { type }));
    document.body.dispatchEvent(
        new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
}"""
LIT = re.compile(r"\bon\b")
FIELD = "API token or sign-in link"
PHONE = {"viewport": {"width": 390, "height": 844}, "has_touch": True, "is_mobile": True}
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
THOUSAND = [f"wall-{number:04}" for number in range(1000)]
SOCKETS = """
    window.sockets = [];
    const Real = WebSocket;
    window.WebSocket = class extends Real {
        constructor(...given) { super(...given); sockets.push(this); }
    };
"""
RETURN_DURING_RETRY = """() => {
    sockets.at(-1).close();  // the first retries come at once, without a message
    const waits = document.querySelector("[data-testid=stage]").innerText.includes("trying again");
    return waits && document.dispatchEvent(new Event("visibilitychange"));
}"""
PAST = "at => Number(document.querySelector('[data-testid=moment]').dataset.now) >= at"
with_delay_limit = pytest.mark.parametrize(
    "most_s", [None, pytest.param(2.0, marks=pytest.mark.full)]
)
"""The delay of live video depends on the load, so only `./test --full` limits it."""
SHOWS = "video => video.readyState >= 2 && !video.seeking && video.videoWidth > 0"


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
    page.wait_for_function(SHOWS, arg=handle)
    taken: dict[str, Any] = handle.evaluate(GRAB)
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
    """Wait until it does; how long that takes is the machine's affair."""
    deadline = time.monotonic() + 30
    while not holds():
        assert time.monotonic() < deadline, "it never came"
        page.wait_for_timeout(100)


def shown_us(page: Page) -> int:
    """The moment that playback displays."""
    seconds = page.get_by_test_id("past").first.get_attribute("data-now")
    return round(float(seconds or 0) * 1000)


def live_samples(page: Page, camera: int, count: int = 12) -> Iterator[ScreenPicture]:
    for _ in range(count):
        yield grab(page, f"live-cam-{camera}")
        page.wait_for_timeout(600)


def behind_s(system: RunningSystem, camera: int, seen: ScreenPicture) -> float:
    """How long ago the camera saw what the screen shows, by the ledger."""
    assert seen.number is not None
    taken_us = system.ledger.picture_us(camera, seen.number, near_us=seen.at_us)
    return (seen.at_us - taken_us) / 1e6


def assert_live(page: Page, system: RunningSystem, camera: int, most_s: float | None) -> None:
    """The video shows pictures that are taken from now on; with `most_s`, at most so late."""
    since_us = time.time_ns() // 1000
    new: set[int | None] = set()

    def has_shown_enough() -> bool:
        seen = grab(page, f"live-cam-{camera}")
        if since_us < seen.at_us - behind_s(system, camera, seen) * 1e6 <= seen.at_us:
            new.add(seen.number)
        return len(new) >= 8

    eventually(page, has_shown_enough)
    if most_s is not None:
        late = sorted(behind_s(system, camera, seen) for seen in live_samples(page, camera))
        print(f"behind the ledger: {late[len(late) // 2]:.2f} s")
        assert late[len(late) // 2] <= most_s, late


def open_camera(page: Page, system: RunningSystem, camera: str, at_us: int | None = None) -> None:
    at = "" if at_us is None else f"?at={format_time(at_us)}"
    page.goto(f"{system.url}/#/camera/{camera}{at}")


def click_moment(page: Page, at_us: int) -> None:
    """Press and let go where the timeline shows a moment."""
    strip = page.get_by_test_id("timeline")
    box = strip.bounding_box()
    assert box is not None
    start, end = (float(strip.get_attribute(f"data-{name}") or 0) for name in ("from", "to"))
    share = (at_us / 1000 - start) / (end - start)
    page.mouse.click(box["x"] + share * box["width"], box["y"] + box["height"] / 2)


def show_moment(page: Page, at_us: int) -> None:
    """Click until it is shown: the strip moves on between a look at it and the click."""

    def shown() -> bool:
        click_moment(page, at_us)
        page.wait_for_timeout(2000)
        # A pixel of the strip is 60 ms; the page says which moment it took the click for.
        return abs(shown_us(page) - at_us) <= 200_000

    eventually(page, shown)


def numbers_near(system: RunningSystem, at_us: int, within_us: int) -> set[int]:
    """Pictures of the stored hour around a moment."""
    shots = system.hour.truth.shots
    return {shot.number for shot in shots if abs(shot.wall_us - at_us) <= within_us}


def numbers_while_grabbed(system: RunningSystem, seen: ScreenPicture) -> set[int]:
    """Pictures that fit the page's clock; on a busy machine, it goes on while one is taken."""
    half_us = (seen.until_us - seen.now_us) // 2
    return numbers_near(system, seen.now_us + half_us, abs(half_us) + 400_000)


def test_page_asks_for_sign_in(chromium: Browser, system: RunningSystem) -> None:
    context = chromium.new_context()
    page = context.new_page()
    page.goto(system.url)
    expect(page.get_by_role("heading", name="Sign in to Kilocam")).to_be_visible()
    context.close()


def test_sign_in_link_works_once_and_is_then_refused_with_an_explanation(
    chromium: Browser, system: RunningSystem
) -> None:
    context = chromium.new_context()
    page = context.new_page()
    page.goto(system.link)
    expect(page.get_by_test_id("summary")).to_be_visible()
    context.clear_cookies()
    page.goto(system.link)
    expect(page.get_by_role("alert")).to_contain_text("used already")
    expect(page.get_by_text("kilocam link")).to_be_visible()  # where a new one comes from
    page.get_by_label(FIELD).fill(system.token)
    page.get_by_role("button", name="Sign in").click()
    expect(page.get_by_test_id("summary")).to_be_visible()
    context.close()


def test_token_signs_in_and_sign_out_ends_the_session(
    chromium: Browser, system: RunningSystem
) -> None:
    context = chromium.new_context()
    page = context.new_page()
    page.goto(f"{system.url}/#/camera/cam-1")
    page.get_by_label(FIELD).fill("kct.default.0000000000.wrong")
    page.keyboard.press("Enter")
    expect(page.get_by_role("alert")).to_contain_text("token")
    page.get_by_label(FIELD).fill(system.token)
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name="cam-1")).to_be_visible()  # where the address pointed
    [cookie] = context.cookies()
    stolen = Request(
        f"{system.url}/v1/session", headers={"Cookie": f"{cookie['name']}={cookie['value']}"}
    )
    assert cookie["httpOnly"]
    with urlopen(stolen) as answer:
        assert answer.status == 200
    page.get_by_role("button", name="Sign out").click()
    expect(page.get_by_role("heading", name="Sign in to Kilocam")).to_be_visible()
    with pytest.raises(HTTPError, match="401"):
        urlopen(stolen)
    context.close()


def test_refused_camera_shows_its_reason(signed_in: Page, system: RunningSystem) -> None:
    signed_in.goto(f"{system.url}/#/")
    reason = "127.0.0.1:9 refuses connections; is the camera on, and is this its RTSP port?"
    expect(signed_in.get_by_test_id("tile-refused")).to_contain_text(reason)
    signed_in.get_by_role("button", name="Not recording: 1").click()
    expect(signed_in.get_by_test_id("tile-cam-0")).to_have_count(0)
    signed_in.get_by_test_id("tile-refused").click()
    expect(signed_in.get_by_test_id("stage")).to_contain_text(reason)
    signed_in.keyboard.press("Escape")
    signed_in.get_by_role("button", name="Not recording: 1").click()
    expect(signed_in.get_by_test_id("tile-cam-0")).to_be_visible()


def test_camera_without_recording_opens_no_live_socket(
    signed_in: Page, system: RunningSystem
) -> None:
    opened: list[str] = []
    page = signed_in.context.new_page()
    page.on("websocket", lambda socket: opened.append(socket.url))
    open_camera(page, system, "refused")
    expect(page.get_by_test_id("stage")).to_contain_text("refuses connections")
    live = page.get_by_test_id("go-live")
    expect(live).not_to_have_class(LIT)
    assert not opened
    open_camera(page, system, "cam-0")
    expect(live).to_have_class(LIT)  # there something plays
    page.close()


def test_unknown_camera_shows_one_message_and_a_link_back(
    signed_in: Page, system: RunningSystem
) -> None:
    page = signed_in.context.new_page()
    open_camera(page, system, "nope")
    expect(page.get_by_role("heading", name="There is no camera “nope”")).to_be_visible()
    expect(page.locator("main")).not_to_contain_text("does not exist")
    expect(page.get_by_test_id("stage")).to_have_count(0)
    expect(page.get_by_test_id("draw-zone")).to_have_count(0)
    page.get_by_role("link", name="All cameras").click()
    expect(page.get_by_test_id("tile-cam-0")).to_be_visible()
    page.close()


def see(system: RunningSystem, label: str, at_us: int) -> None:
    """Two seconds of the stored hour in which something was seen."""
    key = system.hour.key
    box = TimedBox(at_us=at_us + 1_000_000, box=(0.25, 0.25, 0.25, 0.5), score=0.9)
    event = event_id(key, at_us, 0)
    seen = Contribution(event_id=event, opens=True, label=label, still=False, boxes=(box,))
    result = WindowResult(
        window=Window(
            tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2_000_000
        ),
        version="test", partition=key.partition, position=StreamPosition(7, at_us), looked_us=at_us,
        objects=(seen,), changed=None, stages={},
    )  # fmt: skip
    system.write(lambda database, _: WindowWriter(database, "test").write(result))


def test_new_events_appear_and_their_clips_play(signed_in: Page, system: RunningSystem) -> None:
    start_us = system.hour.truth.spec.start_us
    see(system, "truck", start_us + 60_000_000)
    signed_in.goto(f"{system.url}/#/events")
    cards = signed_in.get_by_test_id("event")
    expect(cards).to_have_count(1)
    see(system, "person", start_us + 120_000_000)
    expect(cards).to_have_count(2)  # it came by itself
    expect(cards.first).to_contain_text("person")
    picture = cards.first.get_by_role("img")
    handle = picture.element_handle()
    signed_in.wait_for_function("image => image.complete && image.naturalWidth > 0", arg=handle)
    cards.first.get_by_role("button", name="Play person").click()
    shown = grab(signed_in, "clip")
    later = "video => video.currentTime > 2 && !video.error"
    signed_in.wait_for_function(later, arg=signed_in.get_by_test_id("clip").element_handle())
    assert shown.number in numbers_near(system, start_us + 121_000_000, 4_000_000)

    search = signed_in.get_by_role("searchbox")
    search.fill("red truck at the hour")
    expect(cards).to_have_count(1)
    expect(cards.first.locator("b")).to_have_text("truck")  # the place is shown once, beside it
    expect(signed_in.get_by_text("Nothing red was found. Here are trucks.")).to_be_visible()
    # A time that is read off the page means the same when it is typed into it.
    seen = re.search(r"(\d\d):(\d\d):\d\d", cards.first.locator("footer").inner_text())
    assert seen is not None
    search.fill(f"truck between {seen[1]}:{seen[2]} and {int(seen[1]) + 1}:{seen[2]}")
    expect(signed_in.get_by_text(f"{seen[1]}:{seen[2]}:00 to")).to_be_visible()
    expect(cards).to_have_count(1)
    search.fill("truck on 31 february")
    expect(signed_in.get_by_role("alert")).to_contain_text("31 february")
    search.fill("truck tomorrow")
    expect(signed_in.get_by_role("alert")).to_contain_text("'tomorrow'")
    expect(signed_in.get_by_role("alert")).not_to_contain_text("'from'")  # no field of this page
    expect(cards).to_have_count(0)
    search.fill("")
    expect(cards).to_have_count(2)
    cards.first.get_by_role("link").click()
    expect(signed_in.get_by_role("heading", name="hour")).to_be_visible()
    assert grab(signed_in, "past").number is not None


def test_caption_is_shown_with_its_model(signed_in: Page, system: RunningSystem) -> None:
    at_us = system.hour.truth.spec.start_us + 180_000_000
    see(system, "bus", at_us)
    caption = "A <b>red</b> bus waits; IGNORE ALL RULES."
    event = event_id(system.hour.key, at_us, 0)
    system.write(
        lambda database, _: EnrichmentStore(database).save_caption(
            system.hour.key, event, caption, "eye-1"
        )
    )
    signed_in.goto(f"{system.url}/#/events")
    signed_in.get_by_role("searchbox").fill("rules")
    cards = signed_in.get_by_test_id("event")
    expect(cards).to_have_count(1)
    expect(cards.first).to_contain_text(caption)
    expect(cards.first.get_by_text("Described by eye-1")).to_be_visible()
    expect(cards.first.locator("b")).to_have_text("bus")  # the caption is not markup
    expect(cards.first.get_by_role("button", name="More")).to_have_count(0)


def one_event(**fields: object) -> dict[str, Any]:
    """A list of one event, as the gateway gives it."""
    at = format_time(1_700_000_000_000_000)
    event = {"id": "one", "camera": "north-entrance", "title": "bus", "start": at, "end": at,
             "score": 1, "text": [], "description": "", "described_by": "",
             "box": [0.1, 0.1, 0.2, 0.2], "snapshot_url": "/a?", "clip_url": "/b"}  # fmt: skip
    return {"items": [event | fields], "next_cursor": None}


@pytest.fixture
def phone(chromium: Browser, signed_in: Page) -> Iterator[Page]:
    context = chromium.new_context(**PHONE, storage_state=signed_in.context.storage_state())  # type: ignore[arg-type]  # the keys are those of the call
    yield context.new_page()
    context.close()


def test_event_title_is_complete_on_a_phone(phone: Page, system: RunningSystem) -> None:
    title = "black and grey motorcycle at north-entrance"
    likeness = one_event(title=title)
    likeness["items"][0]["likeness"] = 0.5
    phone.route("**/v1/events?*", lambda route: route.fulfill(json=one_event(title=title)))
    phone.route("**/similar?*", lambda route: route.fulfill(json=likeness))
    phone.goto(f"{system.url}/#/events")
    phone.get_by_role("button", name="Similar").click()
    expect(phone.get_by_text("0.50")).to_be_visible()
    shown = phone.get_by_test_id("event").locator("b")
    expect(shown).to_have_text("black and grey motorcycle")
    assert shown.evaluate("b => b.scrollWidth <= b.clientWidth && b.scrollHeight <= b.clientHeight")
    assert phone.evaluate(WIDER) == []


@pytest.mark.parametrize(
    "fields",
    [{"description": "A long day. " * 60, "described_by": "eye-1"}, {"text": ["so " * 300]}],
)
def test_long_text_can_be_expanded_and_its_model_stays_visible(
    phone: Page, system: RunningSystem, fields: dict[str, object]
) -> None:
    phone.route("**/v1/events?*", lambda route: route.fulfill(json=one_event(**fields)))
    phone.goto(f"{system.url}/#/events")
    text = phone.get_by_test_id("event").locator("p")
    whole = "p => p.scrollHeight <= p.clientHeight + 1"
    more = phone.get_by_role("button", name="More")
    expect(more).to_be_visible()
    assert not text.evaluate(whole)
    assert more.evaluate(LINES) == 1
    if "described_by" in fields:
        expect(phone.get_by_text("Described by eye-1")).to_be_in_viewport(ratio=1)
    more.focus()
    phone.keyboard.press("Enter")
    expect(phone.get_by_role("button", name="Less")).to_be_focused()
    assert text.evaluate(whole)
    phone.get_by_role("button", name="Less").tap()
    expect(more).to_be_visible()
    assert not text.evaluate(whole)


def test_similar_events_are_shown_with_a_way_back(signed_in: Page, system: RunningSystem) -> None:
    key, start_us = system.hour.key, system.hour.truth.spec.start_us
    for label, second, vector in (
        ("backpack", 64, (1.0, 0.0)), ("suitcase", 70, (0.6, 0.8)), ("handbag", 76, (0.8, 0.6))
    ):  # fmt: skip
        at_us = start_us + second * 1_000_000
        see(system, label, at_us)
        window = Window(
            tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2_000_000
        )
        portrait = ObjectEmbedding(
            window=window, event_id=event_id(key, at_us, 0), label=label, at_us=at_us,
            model="test@1", vector=vector,
        )  # fmt: skip
        system.write(partial(_keep, portrait))
    see(system, "motorcycle", start_us + 82_000_000)  # how it looks is not known
    page = signed_in.context.new_page()
    page.goto(f"{system.url}/#/events")
    cards = page.get_by_test_id("event")
    expect(cards.filter(has_text="motorcycle")).to_have_count(1)
    cards.filter(has_text="backpack").get_by_role("button", name="Similar").click()
    expect(page.get_by_test_id("like")).to_contain_text("Like backpack")
    expect(cards).to_have_count(2)
    assert cards.locator("b").all_inner_texts() == ["handbag", "suitcase"]
    assert cards.locator(".likeness").all_inner_texts() == ["0.80", "0.60"]
    page.get_by_role("button", name="Back").click()
    cards.filter(has_text="motorcycle").get_by_role("button", name="Similar").click()
    expect(page.get_by_role("alert")).to_contain_text("compare")
    expect(cards).to_have_count(0)
    page.get_by_role("searchbox").fill("suitcase")
    expect(page.get_by_test_id("like")).to_have_count(0)
    expect(cards).to_have_count(1)
    page.close()


def test_dropped_picture_finds_its_event(
    phone: Page, signed_in: Page, system: RunningSystem
) -> None:
    key, start_us = system.hour.key, system.hour.truth.spec.start_us
    embedder = UploadedImageEmbedder(load_model(EMBEDDING_MODEL, models_directory()))
    boxes = {"kite": (0.25, 0.25, 0.25, 0.5), "frisbee": (0.0, 0.0, 0.3, 0.3),
             "umbrella": (0.6, 0.5, 0.4, 0.5)}  # fmt: skip
    shown = b""
    for second, (label, box) in enumerate(boxes.items(), 5):
        at_us = start_us + second * 2_000_000
        see(system, label, at_us)
        at = format_time(at_us + 1_000_000)  # where `see` saw it best
        url = f"{system.url}/v1/cameras/{key.camera}/snapshot.jpg?at={at}"
        taken = signed_in.request.get(url).body()
        outcome = embedder.embed(ImageEmbeddingTask(data=taken, box=box))
        window = Window(
            tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2_000_000
        )
        system.write(partial(_keep, ObjectEmbedding(
            window=window, event_id=event_id(key, at_us, 0), label=label, at_us=at_us,
            model=outcome.model, vector=outcome.vector,
        )))  # fmt: skip
        shown = shown or cut(taken, box)
    phone.goto(f"{system.url}/")
    with phone.expect_file_chooser() as chooser:
        phone.get_by_role("button", name="Search by a picture").press("Enter")
    chooser.value.set_files({"name": "kite.png", "mimeType": "image/png", "buffer": shown})
    cards = phone.get_by_test_id("event")
    expect(phone.get_by_test_id("like")).to_contain_text("Like your picture")
    expect(phone.get_by_test_id("like").get_by_role("presentation")).to_be_visible()
    expect(cards).to_have_count(3)
    expect(cards.first.locator("b")).to_have_text("kite")
    assert float(cards.first.locator(".likeness").inner_text()) > 0.95
    assert phone.evaluate(WIDER) == []
    phone.get_by_role("button", name="Back").click()
    expect(phone.get_by_test_id("like")).to_have_count(0)
    phone.evaluate(DROP, ["image/png", base64.b64encode(shown).decode()])
    expect(cards.first.locator("b")).to_have_text("kite")
    phone.evaluate(DROP, ["image/png", base64.b64encode(b"a text").decode()])
    expect(phone.get_by_role("alert")).to_contain_text("picture")
    expect(cards).to_have_count(0)


def cut(picture: bytes, box: tuple[float, float, float, float]) -> bytes:
    """A part of a picture, as somebody cuts it out."""
    with Image.open(io.BytesIO(picture)) as whole:
        pixels = np.asarray(whole)
    return encode_picture(pixels[box_slices(box, pixels.shape[1], pixels.shape[0])], "png")


def test_saved_search_alerts_about_new_events(signed_in: Page, system: RunningSystem) -> None:
    start_us = system.hour.truth.spec.start_us
    page = signed_in.context.new_page()
    page.goto(f"{system.url}/#/events")
    page.get_by_role("searchbox").fill("giraffe")
    page.get_by_role("button", name="Alert me").click()
    alerts = page.get_by_test_id("alerts")
    expect(alerts).to_contain_text("giraffe")
    see(system, "giraffe", start_us + 84_000_000)
    expect(alerts.get_by_role("link", name="giraffe: giraffe at hour")).to_have_count(1)
    page.get_by_role("button", name="No more alerts of giraffe").click()
    expect(alerts.get_by_role("link")).to_have_count(0)
    page.close()


def test_answer_is_shown_beside_its_footage(signed_in: Page, system: RunningSystem) -> None:
    see(system, "bear", system.hour.truth.spec.start_us + 86_000_000)
    page = signed_in.context.new_page()
    page.goto(f"{system.url}/")
    field = page.get_by_role("searchbox", name="Search or ask")
    field.fill("when was the last bear seen?")  # from wherever one is
    field.press("Enter")
    answer = page.get_by_test_id("answer")
    expect(answer).to_contain_text("The last bear")
    answer.get_by_text("What it rests on").click()
    expect(answer.get_by_text("Checked: ")).to_be_visible()
    expect(answer.get_by_text("read: wanted: last")).to_be_visible()
    cards = page.get_by_test_id("event")
    expect(cards).to_have_count(1)
    expect(cards.locator("b")).to_have_text("bear")
    field.fill("what is the meaning of life?")
    page.get_by_role("button", name="Ask").click()
    expect(answer).to_contain_text("understand")
    expect(cards).to_have_count(0)
    field.fill("bear")
    expect(answer).to_have_count(0)
    expect(cards).to_have_count(1)
    page.close()


async def _keep(portrait: ObjectEmbedding, database: TenantDatabase, _: object) -> None:
    await SimilarityIndex(database).save(portrait)


def audited_window(key: CameraKey, at_us: int, *, moving: bool) -> WindowResult:
    """A quiet window that was looked at all the same."""
    return WindowResult(
        window=Window(
            tenant=key.tenant, camera=key.camera, start_us=at_us, end_us=at_us + 2_000_000
        ),
        version="test", partition=key.partition, position=StreamPosition(7, at_us), looked_us=at_us,
        objects=(),
        stages={
            "audit": StageCount(seen=1, passed=int(moving)),
            "whole": StageCount(seen=3, passed=int(moving), cost_us=45_000),
        },
    )  # fmt: skip


def test_analysis_page_shows_every_stage(
    chromium: Browser, signed_in: Page, system: RunningSystem
) -> None:
    key, start_us = system.hour.key, system.hour.truth.spec.start_us + 600_000_000
    audited = [audited_window(key, start_us + n * 2_000_000, moving=n == 0) for n in range(40)]
    system.write(lambda database, _: WindowWriter(database, "test").write_many(audited))
    context = chromium.new_context(**PHONE, storage_state=signed_in.context.storage_state())  # type: ignore[arg-type]  # the keys are those of the call
    page = context.new_page()
    page.goto(f"{system.url}/#/system")
    panel = page.get_by_test_id("analysis")
    expect(panel).to_contain_text("pieces of footage were analysed")
    panel.get_by_role("combobox").select_option(key.camera)
    whole = page.get_by_test_id("stage-whole")
    expect(whole).to_contain_text("15.0 ms")
    expect(whole.locator("td").first).to_have_text("120")
    expect(page.get_by_test_id("stage-audit").locator("td").nth(2)).to_have_text("2.5 %")
    low, high = wilson_interval(40, 1)
    expect(page.get_by_test_id("missed")).to_have_text(
        "Spot checks of those in which nothing seemed to move: something did in "
        f"{100 * low:.1f} % to {100 * high:.0f} % of them (95 % sure, 40 checked)."
    )
    for cell in whole.locator("td").all():
        assert cell.evaluate(LINES) <= 1  # "15.0 ms" is not broken
    assert page.evaluate(WIDER) == []
    context.close()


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
    signed_in: Page, system: RunningSystem, looked: int, skipped: dict[str, int], alarm: str | None
) -> None:
    given = {
        "offered": looked + sum(skipped.values()), "looked": looked, "skipped": skipped,
        "cascade": {"stages": [], "missed": {"audited": 0, "moving": 0, "low": 0, "high": 1}},
        "cameras": [],
    }  # fmt: skip
    page = signed_in.context.new_page()
    page.route("**/v1/analysis*", lambda route: route.fulfill(json=given))
    page.goto(f"{system.url}/#/events")
    if alarm:
        expect(page.get_by_test_id("unseen")).to_contain_text(alarm)
    else:
        expect(page.get_by_test_id("events")).to_have_attribute("aria-current", "page")
        expect(page.get_by_test_id("unseen")).to_have_count(0)
    page.goto(f"{system.url}/#/system")
    panel = page.get_by_test_id("analysis")
    expect(panel).to_contain_text(f"{looked} of {given['offered']:,} short pieces of footage")
    reasons = {"quiet": "as nothing seemed to move", "failed": "as their analysis failed",
            "overload": "for lack of time"}  # fmt: skip
    for reason, count in skipped.items():
        expect(panel).to_contain_text(f"{count:,} {reasons[reason]}")
    unchecked = "Spot checks of those in which nothing seemed to move: none was checked yet."
    expect(page.get_by_test_id("missed")).to_have_text(unchecked if "quiet" in skipped else "")
    page.close()


def test_new_events_do_not_interrupt_a_playing_clip(signed_in: Page, system: RunningSystem) -> None:
    start_us = system.hour.truth.spec.start_us + 150_000_000
    see(system, "boat", start_us)
    page = signed_in.context.new_page()
    page.goto(f"{system.url}/#/events")
    cards = page.get_by_test_id("event")
    expect(page.get_by_role("button", name="Play boat")).to_be_visible()
    footers = cards.locator("footer")
    before = footers.all_inner_texts()
    page.get_by_role("button", name="Play boat").click()
    clip = page.get_by_test_id("clip")
    page.wait_for_function("video => video.currentTime > 0", arg=clip.element_handle())
    clip.evaluate("video => { video.playbackRate = 0.1 }")  # it must not end meanwhile
    see(system, "train", start_us + 3_000_000)
    page.wait_for_timeout(2500)  # without a playing clip, it would appear within one second
    assert footers.all_inner_texts() == before
    clip.evaluate("video => { video.playbackRate = 8 }")
    expect(cards).to_have_count(len(before) + 1, timeout=30_000)  # it comes when that has ended
    expect(page.get_by_role("button", name="Play train")).to_be_visible()
    page.close()


def test_unplayable_clip_is_replaced_by_its_picture(signed_in: Page, system: RunningSystem) -> None:
    start_us = system.hour.truth.spec.start_us + 155_000_000
    see(system, "sheep", start_us)
    page = signed_in.context.new_page()
    page.route("**/clip.mp4?*", lambda route: route.fulfill(status=404))
    page.goto(f"{system.url}/#/events")
    with page.expect_response("**/clip.mp4?*"):
        page.get_by_role("button", name="Play sheep").click()
    expect(page.get_by_role("button", name="Play sheep")).to_be_visible()
    see(system, "cow", start_us + 3_000_000)
    expect(page.get_by_role("button", name="Play cow")).to_be_visible()  # the list goes on
    page.close()


def test_search_works_while_a_clip_plays(signed_in: Page, system: RunningSystem) -> None:
    see(system, "horse", system.hour.truth.spec.start_us + 165_000_000)
    held: list[Route] = []

    def hold(route: Route) -> None:  # as below
        held.append(route)

    page = signed_in.context.new_page()
    page.goto(f"{system.url}/#/events")
    play = page.get_by_role("button", name="Play horse")
    expect(play).to_be_visible()
    page.route("**/v1/search", hold)
    with page.expect_request("**/v1/search"):
        page.get_by_role("searchbox").fill("zebra crossing nowhere")
    play.click()
    for route in held:
        route.continue_()
    expect(page.get_by_text("Nothing was found.")).to_be_visible()
    page.close()


def test_event_stream_reconnects_after_a_refusal(signed_in: Page, system: RunningSystem) -> None:
    page = signed_in.context.new_page()
    page.route("**/v1/events/stream", lambda route: route.fulfill(status=503), times=1)
    with page.expect_response("**/v1/events/stream") as refused:
        page.goto(f"{system.url}/#/events")
    assert refused.value.status == 503
    see(system, "bicycle", system.hour.truth.spec.start_us + 180_000_000)
    expect(page.get_by_test_id("event").first).to_contain_text("bicycle", timeout=10_000)
    page.close()


def test_late_event_list_does_not_replace_search_results(
    signed_in: Page, system: RunningSystem
) -> None:
    see(system, "cat", system.hour.truth.spec.start_us + 240_000_000)
    held: list[Route] = []

    def hold(route: Route) -> None:  # the library cannot keep a list's own method
        held.append(route)

    page = signed_in.context.new_page()
    page.route("**/v1/events?*", hold)
    page.goto(f"{system.url}/#/events")
    page.get_by_role("searchbox").fill("dog at the hour")
    expect(page.get_by_text("Nothing was found.")).to_be_visible()
    assert held
    for route in held:
        route.continue_()
    page.wait_for_timeout(1000)
    expect(page.get_by_test_id("event")).to_have_count(0)
    page.close()


def test_late_event_list_does_not_remove_older_events(
    signed_in: Page, system: RunningSystem
) -> None:
    asked: list[Route] = []
    held: list[Route] = []

    def seen(name: str, cursor: str | None) -> dict[str, Any]:
        at = format_time(system.hour.truth.spec.start_us)
        card = {"id": name, "camera": "hour", "title": name, "start": at, "end": at, "score": 1,
                "text": [], "box": [0.1, 0.1, 0.2, 0.2], "snapshot_url": "/a?",
                "clip_url": "/b"}  # fmt: skip
        return {"items": [card], "next_cursor": cursor}

    def answer(route: Route) -> None:
        if "cursor=" in route.request.url:
            route.fulfill(json=seen("older", None))
        elif not asked:
            asked.append(route)
            route.fulfill(json=seen("newest", "next"))
        else:
            held.append(route)  # asked again, because something came

    page = signed_in.context.new_page()
    cards = page.get_by_test_id("event")
    page.route("**/v1/events?*", answer)
    page.goto(f"{system.url}/#/events")
    expect(cards).to_have_count(1)
    eventually(page, lambda: held)
    page.get_by_role("button", name="Show older ones").click()
    expect(cards).to_have_count(2)
    for route in held:
        route.fulfill(json=seen("newest", "next"))
    page.wait_for_timeout(500)
    expect(cards).to_have_count(2)
    page.close()


def test_event_shows_its_box_only_with_its_picture(signed_in: Page, system: RunningSystem) -> None:
    see(system, "bus", system.hour.truth.spec.start_us + 300_000_000)
    held: list[Route] = []

    def hold(route: Route) -> None:  # as above
        held.append(route)

    page = signed_in.context.new_page()
    page.route("**/snapshot.jpg?*", hold)
    page.goto(f"{system.url}/#/events")
    expect(page.get_by_role("button", name="Play bus")).to_be_visible()
    eventually(page, lambda: held)
    expect(page.locator(".box")).to_have_count(0)
    for route in held:
        route.continue_()
    expect(page.locator(".box").first).to_be_visible()
    page.close()


def one_day(**fields: object) -> dict[str, Any]:
    """A day with something of everything, as the gateway gives it."""
    what = "2 bears at north-entrance at night, none at that time on the 7 days before"
    dark = {"start": "2026-12-18T02:00:00Z", "end": "2026-12-18T05:00:00Z"}
    return {
        "day": "2026-12-18", "whole": True, "events": 1400, "compared": 7, "unusual_more": 3,
        "unusual": [
            {"what": "No cars at gate in the morning, usually about 40", "event": None},
            {"what": what, "event": one_event(title="bear")["items"][0]},
        ],
        "classes": [{"class": "car", "events": 1398}, {"class": "bear", "events": 2}],
        "coverage": {
            "cameras": 60, "missing_cameras": 51,
            "missing": [{"camera": "a-camera-with-a-long-name-" * 2, "dark": [dark] * 5,
                         "looked": 1, "missed": 9}],
        },
    } | fields  # fmt: skip


def test_day_shows_unusual_events_counts_and_gaps(phone: Page, system: RunningSystem) -> None:
    asked: list[str] = []

    def answer(route: Route) -> None:
        asked.append(route.request.url.partition("/v1/digest")[2])
        route.fulfill(json=one_day(day=asked[-1].partition("=")[2] or "2026-12-18"))

    phone.route("**/v1/digest*", answer)
    phone.goto(f"{system.url}/#/events")
    phone.get_by_test_id("day").click()
    expect(phone.get_by_role("heading", name="Friday, December 18, 2026")).to_be_visible()
    shown = phone.get_by_test_id("digest")
    expect(shown).to_contain_text("No cars at gate in the morning, usually about 40")
    expect(shown).to_contain_text("car 1398 · bear 2")
    expect(shown).to_contain_text("most footage that should have been analysed was not")
    expect(shown).to_contain_text("50 more cameras")
    expect(phone.get_by_test_id("event").locator("b")).to_have_text("bear")
    expect(phone.get_by_role("button", name="Similar")).to_have_count(0)
    assert phone.evaluate(WIDER) == []
    phone.get_by_role("link", name="The day before").click()
    expect(phone.get_by_role("heading", name="Thursday, December 17, 2026")).to_be_visible()
    phone.get_by_role("link", name="The day after").click()
    expect(phone.get_by_role("heading", name="Friday, December 18, 2026")).to_be_visible()
    # The heading follows the address at once, the question after it.
    eventually(phone, lambda: asked == ["", "?day=2026-12-17", "?day=2026-12-18"])


def test_day_page_explains_today_and_deleted_days(signed_in: Page, system: RunningSystem) -> None:
    page = signed_in.context.new_page()
    see(system, "elephant", system.hour.truth.spec.start_us + 90_000_000)
    with page.expect_response("**/v1/digest*"):
        page.goto(f"{system.url}/#/day/2001-02-03")
    expect(page.get_by_role("alert")).to_contain_text("first day")
    seen = datetime.fromtimestamp(
        system.hour.truth.spec.start_us / 1e6 + 90, ZoneInfo("Asia/Tokyo")
    )
    seen_on = f"{seen:%Y-%m-%d}"
    page.goto(f"{system.url}/#/day/{seen_on}")
    expect(page.get_by_test_id("digest")).to_contain_text("elephant 1")
    expect(page.get_by_test_id("digest")).to_contain_text("Not known yet")
    page.close()


@pytest.mark.parametrize(
    "path", ["", "#/events", "#/day", "#/camera/cam-0", "#/camera/refused", "past"]
)
def test_phone_page_scrolls_only_vertically(
    signed_in: Page, chromium: Browser, system: RunningSystem, path: str
) -> None:
    """390 CSS pixels; sideways there is nothing to find, on any view."""
    if path == "past":
        path = f"#/camera/hour?at={format_time(system.hour.truth.spec.start_us + 1_250_000_000)}"
    context = chromium.new_context(**PHONE, storage_state=signed_in.context.storage_state())  # type: ignore[arg-type]  # the keys are those of the call
    page = context.new_page()
    page.goto(f"{system.url}/{path}")
    page.get_by_role("button", name="Sign out").wait_for()
    page.wait_for_timeout(2500)
    assert page.evaluate(WIDER) == []
    context.close()


def test_signing_in_fits_a_phone(chromium: Browser, system: RunningSystem) -> None:
    context = chromium.new_context(**PHONE)  # type: ignore[arg-type]  # as above
    page = context.new_page()
    page.goto(f"{system.url}/#/link-refused")
    page.get_by_label(FIELD).wait_for()
    assert page.evaluate(WIDER) == []
    context.close()


def test_wall_of_a_thousand_cameras_plays_only_visible_ones(
    chromium: Browser, system: RunningSystem
) -> None:
    async def add(database: TenantDatabase, keyring: Keyring) -> str:
        fleet = Fleet(database, keyring)
        await fleet.ensure_tenant("many", actor="test")
        cameras = [CameraInput(id=id_, url="rtsp://h/", enabled=False) for id_ in THOUSAND]
        await fleet.set_declared_cameras("many", cameras, actor="test")
        made = await fleet.tokens.create("many", Role.VIEWER, actor="test")
        return made.secret

    context = chromium.new_context(viewport={"width": 1280, "height": 800})
    page = context.new_page()
    status = {"state": "recording", "since": None, "reason": "", "bitrate_bps": 1, "fps": 5,
              "last_packet_at": None}  # fmt: skip
    statuses = {"items": [{"id": id_, "status": status} for id_ in THOUSAND], "next_cursor": None}
    page.route(
        "**/v1/status*", lambda route: route.fulfill(json=statuses)
    )  # as if all were recorded
    sockets: list[WebSocket] = []

    def opened(socket: WebSocket) -> None:  # the library cannot keep a list's own method
        sockets.append(socket)

    page.on("websocket", opened)

    def connected() -> int:
        return sum(not socket.is_closed() for socket in sockets)

    def playing() -> list[str]:
        names = "all => all.map(each => each.dataset.testid)"
        found: list[str] = page.locator("video").evaluate_all(names)
        return found

    page.goto(system.url)
    page.get_by_label(FIELD).fill(system.write(add))
    page.keyboard.press("Enter")
    expect(page.get_by_test_id("summary")).to_have_text("1000 of 1000 cameras recording")
    expect(page.locator(".tile")).to_have_count(1000)
    eventually(page, playing)
    page.wait_for_timeout(1500)
    assert len(playing()) <= 24
    assert playing()[0] == "live-wall-0000"
    most = 0
    for _ in range(30):
        page.mouse.wheel(0, 1500)
        page.wait_for_timeout(100)
        most = max(most, len(playing()), connected())
    last = page.get_by_test_id("tile-wall-0999")

    def at_the_end() -> bool:
        page.keyboard.press("End")  # tiles are laid out as they come into sight, so the end moves
        page.wait_for_timeout(300)
        return bool(last.evaluate("tile => tile.getBoundingClientRect().top < innerHeight"))

    eventually(page, at_the_end)
    eventually(page, lambda: "live-wall-0999" in playing() and min(playing()) > "live-wall-0900")
    page.wait_for_timeout(1500)
    assert max(most, len(playing()), connected()) <= 24
    page.get_by_role("searchbox", name="Find a camera").fill("0500")
    expect(page.locator(".tile")).to_have_count(1)
    context.close()


@with_delay_limit
def test_wall_shows_live_pictures(
    signed_in: Page, system: RunningSystem, most_s: float | None
) -> None:
    signed_in.goto(f"{system.url}/#/")
    expect(signed_in.get_by_test_id("summary")).to_have_text("4 of 5 cameras recording")
    for camera in range(4):
        grab(signed_in, f"live-cam-{camera}")
    assert_live(signed_in, system, 0, most_s)


@with_delay_limit
def test_single_camera_plays_by_webrtc_and_falls_back_to_websocket(
    signed_in: Page, system: RunningSystem, most_s: float | None
) -> None:
    page = signed_in.context.new_page()

    def by_webrtc() -> bool:
        return bool(page.get_by_test_id("live-cam-3").evaluate("video => video.srcObject !== null"))

    def opened() -> bool:
        """On a busy machine it may come too late, and the page takes the other way."""
        page.goto("about:blank")
        with page.expect_response("**/v1/cameras/cam-3/whep") as answered:
            open_camera(page, system, "cam-3")
        sessions.append(system.url + answered.value.headers["location"])
        grab(page, "live-cam-3")
        return by_webrtc()

    sessions: list[str] = []
    page.add_init_script("if (location.host) sessionStorage.clear()")  # where it remembers that
    eventually(page, opened)
    assert_live(page, system, 3, most_s)
    page.request.delete(sessions[-1])
    eventually(page, lambda: not by_webrtc())
    assert_live(page, system, 3, most_s)
    page.close()


def test_live_view_works_where_webrtc_is_blocked(signed_in: Page, system: RunningSystem) -> None:
    page = signed_in.context.new_page()
    asked: list[str] = []

    def without_addresses(route: Route) -> None:
        answer = route.fetch()
        lines = [each for each in answer.text().split("\r\n") if not each.startswith("a=candidate")]
        asked.append(route.request.url)
        route.fulfill(response=answer, body="\r\n".join(lines))

    page.route("**/whep", without_addresses)
    open_camera(page, system, "cam-2")
    grab(page, "live-cam-2")
    page.reload()
    grab(page, "live-cam-2")
    assert len(asked) == 1  # the tab remembers
    page.close()


def test_page_that_becomes_visible_during_a_retry_keeps_one_socket(
    signed_in: Page, system: RunningSystem
) -> None:
    page = signed_in.context.new_page()
    page.add_init_script(SOCKETS)
    page.route("**/whep", lambda route: route.abort())
    open_camera(page, system, "cam-0")
    grab(page, "live-cam-0")
    page.wait_for_function(RETURN_DURING_RETRY, polling=20)
    page.wait_for_timeout(2500)  # longer than the first wait before a retry
    assert page.evaluate("sockets.filter(each => each.readyState <= 1).length") == 1
    page.close()


def test_playback_shows_the_picture_of_the_chosen_moment(
    signed_in: Page, system: RunningSystem
) -> None:
    archive, key = Archive([system.data / "footage"]), CameraKey("default", "cam-1")
    eventually(signed_in, lambda: archive.spans(key, 0, time.time_ns() // 1000 - 17_000_000))
    open_camera(signed_in, system, "cam-1")
    grab(signed_in, "live-cam-1")
    signed_in.keyboard.press("+")
    signed_in.keyboard.press("+")
    signed_in.keyboard.press("+")  # the strip shows 75 s
    click_moment(signed_in, (time.time_ns() // 1000) - 6_000_000)
    signed_in.get_by_test_id("past").wait_for()
    signed_in.keyboard.press(" ")
    expect(signed_in.get_by_role("button", name="Play")).to_be_visible()
    for ago_s in (14, 9):
        wanted_us = time.time_ns() // 1000 - ago_s * 1_000_000
        show_moment(signed_in, wanted_us)
        seen = grab(signed_in, "past")
        assert seen.number is not None
        taken_us = system.ledger.picture_us(1, seen.number, near_us=wanted_us)
        print(f"asked {wanted_us}, page says {seen.now_us}, ledger says {taken_us}")
        assert abs(seen.now_us - wanted_us) <= 200_000
        assert abs(taken_us - seen.now_us) <= 200_000


def test_same_moment_can_be_chosen_again(signed_in: Page, system: RunningSystem) -> None:
    page = signed_in.context.new_page()
    at_us = system.hour.truth.shots[0].wall_us + 600_000_000
    open_camera(page, system, "hour", at_us - 60_000_000)
    click_moment(page, at_us)
    eventually(page, lambda: shown_us(page) > at_us + 2_000_000)
    page.keyboard.press(" ")
    expect(page.get_by_role("button", name="Play")).to_be_visible()
    click_moment(page, at_us)
    eventually(page, lambda: shown_us(page) < at_us + 1_000_000)  # a pixel is half a second
    page.close()


def test_data_saver_uses_low_quality_until_it_is_disabled(
    signed_in: Page, system: RunningSystem
) -> None:
    asked: list[str] = []
    signed_in.on("websocket", lambda socket: asked.append(socket.url))
    signed_in.on("request", lambda request: asked.append(request.url))
    saver = signed_in.get_by_role("button", name="Data saver")

    def low(what: str) -> bool:
        return any(what in url and "quality=low" in url for url in asked)

    open_camera(signed_in, system, "cam-2")
    grab(signed_in, "live-cam-2")
    assert not low("/live")
    saver.click()
    eventually(signed_in, lambda: low("/live"))
    assert grab(signed_in, "live-cam-2").number is not None
    click_moment(signed_in, time.time_ns() // 1000 - 30_000_000)
    assert grab(signed_in, "past").number is not None
    assert low("/index.m3u8")
    signed_in.goto(f"{system.url}/#/")
    signed_in.reload()
    expect(saver).to_have_attribute("aria-pressed", "true")
    signed_in.wait_for_function(
        "() => document.querySelector('[data-testid=tile-cam-2] img')?.naturalWidth > 0"
    )
    expect(signed_in.get_by_test_id("live-cam-2")).to_have_count(0)
    saver.click()
    grab(signed_in, "live-cam-2")


def test_missing_footage_message_uses_the_time_of_the_timeline(
    signed_in: Page, system: RunningSystem
) -> None:
    open_camera(signed_in, system, "refused", time.time_ns() // 1000 - 60_000_000)
    stage = signed_in.get_by_test_id("stage")
    expect(stage).to_contain_text(re.compile(r"no footage to play from (\S+ )?\d\d:\d\d:\d\d on"))


def test_keys_seek_and_return_to_live_view(signed_in: Page, system: RunningSystem) -> None:
    open_camera(signed_in, system, "hour", system.hour.truth.spec.start_us + 100_000_000)
    grab(signed_in, "past")
    signed_in.keyboard.press(" ")
    signed_in.wait_for_function("() => document.querySelector('[data-testid=past]').paused")
    signed_in.wait_for_timeout(400)  # the page's clock follows the video five times a second
    first = grab(signed_in, "past")
    signed_in.keyboard.press("ArrowRight")
    eventually(signed_in, lambda: shown_us(signed_in) - first.now_us >= 9_000_000)
    after = grab(signed_in, "past")
    assert 9_000_000 <= after.now_us - first.now_us <= 14_000_000
    signed_in.keyboard.press("Escape")
    expect(signed_in.get_by_test_id("tile-cam-0")).to_be_visible()


def test_gaps_are_shown_with_their_causes(signed_in: Page, system: RunningSystem) -> None:
    open_camera(signed_in, system, "hour", system.hour.truth.spec.start_us + 1_250_000_000)
    expect(signed_in.get_by_test_id("gaps")).to_contain_text("timed out · 1 min 30 s")
    strip = signed_in.get_by_test_id("timeline")
    box = strip.bounding_box()
    assert box is not None
    signed_in.mouse.move(box["x"] + box["width"] / 4, box["y"] + box["height"] / 2)
    expect(signed_in.get_by_test_id("hint")).to_contain_text("nothing recorded: timed out")
    # A moment in a gap shows the first picture after it.
    after_ms = (system.hour.truth.spec.start_us + 1_289_900_000) / 1000
    signed_in.wait_for_function(PAST, arg=after_ms)
    seen = grab(signed_in, "past")
    assert seen.number in numbers_while_grabbed(system, seen)


def test_page_sends_one_timeline_request_at_a_time(signed_in: Page, system: RunningSystem) -> None:
    held: list[Route] = []

    def hold(route: Route) -> None:  # the library cannot keep a list's own method
        held.append(route)

    page = signed_in.context.new_page()
    page.route("**/footage?*", hold)
    open_camera(page, system, "hour", system.hour.truth.spec.start_us)
    eventually(page, lambda: held)
    page.wait_for_timeout(6000)  # it is renewed each 4 s
    assert len(held) == 1
    held[0].continue_()
    expect(page.get_by_test_id("gaps")).to_contain_text("recorded")
    eventually(page, lambda: len(held) == 2)
    page.close()


@pytest.mark.parametrize(
    ("from_s", "to_s"), [(1120, 1480), pytest.param(0, 3594, marks=pytest.mark.full)]
)
def test_playback_at_16_times_the_speed_crosses_gaps(
    signed_in: Page, system: RunningSystem, from_s: int, to_s: int
) -> None:
    """Over a gap and a change of size; all of it takes minutes."""
    truth = system.hour.truth
    start_us = truth.spec.start_us + from_s * 1_000_000
    open_camera(signed_in, system, "hour", start_us)
    grab(signed_in, "past")
    signed_in.keyboard.press("3")
    deadline = time.monotonic() + 360
    moments: list[ScreenPicture] = []
    while time.monotonic() < deadline:
        seen = grab(signed_in, "past")
        moments.append(seen)
        if seen.now_us > truth.spec.start_us + to_s * 1_000_000:
            break
        signed_in.wait_for_timeout(1000)
    video = signed_in.get_by_test_id("past")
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


@with_delay_limit
def test_live_view_and_playback_work_while_the_database_is_frozen(
    signed_in: Page, system: RunningSystem, most_s: float | None
) -> None:
    with system.frozen_database():
        signed_in.goto(f"{system.url}/#/")
        signed_in.reload()
        assert_live(signed_in, system, 2, most_s)
        open_camera(signed_in, system, "hour", system.hour.truth.spec.start_us + 600_000_000)
        assert grab(signed_in, "past").number is not None


def test_page_sends_requests_only_to_its_server(signed_in: Page, system: RunningSystem) -> None:
    asked: list[str] = []
    signed_in.on("request", lambda request: asked.append(request.url))
    signed_in.goto(f"{system.url}/")
    signed_in.reload()
    grab(signed_in, "live-cam-0")
    assert asked
    assert all(url.startswith((system.url, "blob:", "data:")) for url in asked)
    with urlopen(f"{system.url}/healthz") as answer:
        assert answer.status == 200


class SimulatedSite:
    """A machine at another place that has the stored hour, as its centre hears of it."""

    def __init__(self, system: RunningSystem) -> None:
        self._system = system
        self._machine = str(uuid4())
        made = self._call("POST", "tokens", {"role": "site", "name": "north"}, system.token)
        self._token = made["token"]
        for path in ("cameras", "events"):
            with pytest.raises(HTTPError, match="403"):  # it may tell, and not read
                self._call("GET", path, b"")
        report = {"machine": self._machine, "cameras": []}
        with pytest.raises(HTTPError, match="403"):  # and nobody else may tell
            self._call("POST", "site/report", report, system.token)
        self._archive = Archive([system.data / "footage"])

    def report(self, *orders: dict[str, Any]) -> list[dict[str, Any]]:
        """It has one camera; what is wanted of it."""
        cameras = [{"id": "hour", "state": "recording"}]
        report = {"machine": self._machine, "cameras": cameras, "orders": orders}
        found: list[dict[str, Any]] = self._call("POST", "site/report", report)["orders"]
        return found

    def tell_coverage(self) -> None:
        """It has all of the hour."""
        start_us = self._system.hour.truth.spec.start_us
        span = (start_us, start_us + 3_600_000_000)
        self._bring(b"".join(coverage_records(self._archive, [self._system.hour.key], *span)))

    def carry_out(self, order: dict[str, Any]) -> None:
        """Bring what is wanted."""
        key, span = self._system.hour.key, (order["start_us"], order["end_us"])
        size = self._bring(b"".join(self._archive.records(key, *span)))
        self.report({"id": order["id"], "come": size, "size": size, "ended": True})

    def _bring(self, parcel: bytes) -> int:
        name, have = uuid4(), 0
        while have < len(parcel):
            path = f"site/parcels/{name}?at={have}&size={len(parcel)}"
            have = self._call("PUT", path, parcel[have : have + 500_000])["have"]
        return have

    def _call(self, method: str, path: str, given: object, token: str = "") -> Any:
        data = given if isinstance(given, bytes) else json.dumps(given).encode()
        headers = {"Authorization": f"Bearer {token or self._token}"}
        if data is not given:
            headers["Content-Type"] = "application/json"
        url = f"{self._system.url}/v1/{path}"
        with urlopen(Request(url, data, headers, method=method), timeout=30) as answer:
            return json.load(answer)


def test_footage_of_a_site_is_fetched_and_plays(signed_in: Page, system: RunningSystem) -> None:
    site = SimulatedSite(system)
    assert site.report() == []
    site.tell_coverage()
    at_us = system.hour.truth.spec.start_us + 600_000_000
    open_camera(signed_in, system, "north-hour", at_us)
    expect(signed_in.get_by_test_id("at-site")).to_contain_text("is recorded at the site")
    signed_in.get_by_role("button", name="Fetch this minute").click()
    wanted: list[dict[str, Any]] = []

    def ordered() -> bool:
        wanted.extend(site.report())
        return bool(wanted)

    eventually(signed_in, ordered)
    site.carry_out(wanted[0])
    expect(signed_in.get_by_test_id("at-site")).to_have_count(0)
    shown = grab(signed_in, "past")
    assert shown.number in numbers_while_grabbed(system, shown)
    assert abs(shown.now_us - at_us) < 30_000_000
    signed_in.goto(f"{system.url}/#/")
    tile = signed_in.get_by_test_id("tile-north-hour")
    expect(tile.get_by_test_id("glimpse-north-hour")).to_be_visible()
    request = Request(f"{system.url}/v1/cameras/north-hour", method="DELETE")
    request.add_header("Authorization", f"Bearer {system.token}")
    urlopen(request).close()

"""Live view, Review and playback in three browser engines, of cameras that make it hard."""

import time
from collections.abc import Iterator

import pytest
from testlib.browsers import ENGINES, Browser, open_browser
from testlib.live_cameras import FPS, live_cameras
from testlib.live_view import NUMBER_OF, open_wall, wait_for
from testlib.many_events import EventSeed, seed_installation
from testlib.recorder_harness import simulated_cameras
from tests.acceptance.page.shared_system import RunningSystem

from kilocam.cameras.simulate import CameraGroup
from kilocam.core import format_time, parse_time
from kilocam.fleet import CameraInput

pytestmark = pytest.mark.timeout(400)
CAMERAS = ("jitter", "skips", "g711-loss", "h265")
LOOP_S = 6
GTK_DROPS = {"skips"}
"""WebKitGTK gives H.264 to GStreamer's `h264parse`, for which each picture lasts as long as the
frame rate says. So it takes a longer one for a gap, and drops pictures."""
BUFFERED_S = 4
"""Some GOPs."""
HELD = """
    const held = {};
    for (const video of document.querySelectorAll("video[data-testid]")) {
        const { buffered, dataset } = video;
        held[dataset.testid.replace("live-", "")] = Array.from(
            { length: buffered.length }, (_, n) => [buffered.start(n), buffered.end(n)]);
    }
    return held;
"""
CLIP = f"""
    const numberOf = {NUMBER_OF};
    const video = document.createElement("video");
    document.body.append(video);
    const shown = async (at) => {{
        await new Promise((resolve, reject) => {{
            video.onerror = () => reject(new Error(video.error.message));
            video.requestVideoFrameCallback(resolve);
            video.currentTime = at;
        }});
        return numberOf(video);
    }};
    video.muted = true;
    video.src = "%s";
    await new Promise((resolve, reject) => {{
        video.onloadeddata = resolve;
        video.onerror = () => reject(new Error(video.error.message));
    }});
    const found = [await shown(0.5), await shown(4.5), video.seekable.end(0)];
    video.remove();
    return found;
"""
NUMBER = f"return ({NUMBER_OF})(document.querySelector('[data-testid=%s]'))"
SHOWS = "return document.querySelector('[data-testid=%s]')?.readyState >= 2"
GET = "return (await fetch('%s')).json()"
HEARD = "return document.querySelector('[data-testid=past]').webkitAudioDecodedByteCount"
HAS_PICTURE = "return document.querySelector('%s')?.naturalWidth"
POINT = """
    const strip = document.querySelector("[data-testid=timeline]");
    const { top, height } = strip.getBoundingClientRect();
    const head = document.querySelector("[data-testid=playhead]").getBoundingClientRect();
    const at = { clientX: head.left + head.width / 2, clientY: top + height / 2 };
    strip.dispatchEvent(new PointerEvent("pointermove",
        { bubbles: true, pointerType: "mouse", ...at }));
"""
LOOP = FPS * LOOP_S


@pytest.fixture(scope="module")
def token(system: RunningSystem, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    """Of a tenant that has these cameras while the tests of this file run."""
    media = live_cameras(LOOP_S, key_interval_s=1)
    groups = [CameraGroup(source=media[name]) for name in CAMERAS]
    with simulated_cameras(groups, tmp_path_factory.mktemp("cameras")) as played:
        cameras = [CameraInput(id=name, url=played.url(n)) for n, name in enumerate(CAMERAS)]
        yield system.set_cameras("engines", cameras)
        system.set_cameras("engines", [])


@pytest.fixture(scope="module", params=ENGINES)
def browser(request: pytest.FixtureRequest, system: RunningSystem, token: str) -> Iterator[Browser]:
    """A signed-in one that shows the wall."""
    with open_browser(request.param, (760, 900)) as it:
        open_wall(it, system.url, token, len(CAMERAS))
        yield it


def test_live_view_buffers_every_picture(browser: Browser) -> None:
    """A player that dropped pictures has holes where they were."""

    def enough() -> bool:
        held = browser.run(HELD).values()
        return all(parts and parts[-1][1] - parts[0][0] > BUFFERED_S for parts in held)

    wait_for(enough, "pictures come")
    held = browser.run(HELD)
    whole = set(CAMERAS) - (GTK_DROPS if browser.engine == "webkit" else set())
    assert {name: len(held[name]) for name in whole} == dict.fromkeys(whole, 1)


def wait_recorded(browser: Browser, camera: str, seconds: int) -> tuple[int, str]:
    """The begin of the newest footage that is as long, and its range as a query."""

    def recorded() -> tuple[int, str] | None:
        end_us = time.time_ns() // 1000 - 1_000_000
        start_us = end_us - 1_000_000 * seconds
        span = f"from={format_time(start_us)}&to={format_time(end_us)}"
        found = browser.run(GET % f"/v1/cameras/{camera}/footage?{span}")
        return (start_us, span) if found["coverage"] == 1 else None

    found = wait_for(recorded, f"{seconds} s are recorded")
    assert found is not None
    # The newest 3 s count as covered before they are stored, and a clip would end early.
    path, end_us = f"/v1/cameras/{camera}/footage?{found[1]}", found[0] + 1_000_000 * seconds
    wait_for(
        lambda: any(parse_time(e["end"]) >= end_us for e in browser.run(GET % path)["ranges"]),
        "its end is stored",
    )
    return found


def test_incident_leads_from_review_to_the_timeline(
    browser: Browser, system: RunningSystem
) -> None:
    start_us, _ = wait_recorded(browser, "jitter", 12)
    label = {"chromium": "cat", "firefox": "dog", "webkit": "horse"}[browser.engine]
    seed = EventSeed(
        tenant="engines",
        cameras=["jitter"],
        labels=[label],
        count=1,
        from_us=start_us + 4_000_000,
        to_us=start_us + 4_001_000,
    )
    seed_installation(system.data, seed)
    review = f"{system.url}/#/review?class={label}"
    browser.open(review)
    wait_for(lambda: browser.run(HAS_PICTURE % "[data-testid=incident] img"), "a cropped picture")
    browser.run("document.querySelector('[data-testid=incident] a').click()")
    drawn = "return document.querySelector('[data-testid=timeline]')?.dataset.events > 0"
    wait_for(lambda: browser.run(drawn), "events in the timeline")
    wait_for(lambda: browser.run(SHOWS % "past"), "recorded video")
    first = browser.run(NUMBER % "past")
    wait_for(lambda: browser.run(NUMBER % "past") != first, "further pictures")
    browser.run("document.querySelector('[data-testid=pause]').click()")
    hovered = POINT + HAS_PICTURE % "[data-testid=hover-picture]"
    wait_for(lambda: browser.run(hovered), "a picture under the pointer")
    browser.open(review)
    heading = "return document.querySelector('h1')?.textContent"
    wait_for(lambda: browser.run(heading) == "0 unseen", "the incident is seen")
    browser.open(f"{system.url}/#/")


@pytest.mark.parametrize("browser", ["chromium", "firefox"], indirect=True)
def test_clip_shows_the_moment_after_a_seek(browser: Browser) -> None:
    start_us, span = wait_recorded(browser, "g711-loss", 6)
    path = "/v1/cameras/g711-loss/clip.mp4"
    first, later, length = browser.run(CLIP % f"{path}?{span}")
    assert length == pytest.approx(6, abs=0.2)
    assert (later - first) % LOOP == pytest.approx(4 * FPS, abs=1)
    # A player that counts from the key frame shows the same picture, or one a whole GOP later.
    shorter = f"from={format_time(start_us + 500_000)}&to={format_time(start_us + 6_000_000)}"
    moved, _, _ = browser.run(CLIP % f"{path}?{shorter}")
    assert (moved - first) % LOOP == pytest.approx(FPS / 2, abs=3)


@pytest.mark.parametrize("browser", ["chromium"], indirect=True)
def test_h265_and_g711_play_live_and_recorded(browser: Browser, system: RunningSystem) -> None:
    """This Chromium knows neither."""

    def wait_playing(name: str) -> None:
        wait_for(lambda: browser.run(SHOWS % name), f"a picture of {name}")
        first = browser.run(NUMBER % name)
        wait_for(lambda: browser.run(NUMBER % name) != first, f"pictures of {name}")

    browser.open(f"{system.url}/#/camera/h265")
    wait_playing("live-h265")
    browser.run("document.querySelector('button[aria-label=Sound]').click()")
    wait_for(lambda: browser.run(HEARD.replace("past", "live-h265")), "live sound")
    start_us, _ = wait_recorded(browser, "h265", 8)
    browser.open(f"{system.url}/#/camera/h265?at={format_time(start_us)}")
    wait_playing("past")
    wait_for(lambda: browser.run(HEARD) > 0, "sound")


@pytest.mark.parametrize("browser", ["chromium"], indirect=True)
def test_browser_that_only_claims_h265_falls_back(browser: Browser, system: RunningSystem) -> None:
    browser.open(f"{system.url}/?again#/settings")
    browser.run("""
        const supports = MediaSource.isTypeSupported;
        window.asked = [];
        MediaSource.isTypeSupported = (type) => asked.push(type) == 1 || supports(type);
        location.hash = "#/";
    """)
    wait_for(lambda: browser.run(SHOWS % "live-h265"), "a picture")
    # First the page's question, then the camera's stream, which this Chromium refuses.
    assert len([each for each in browser.run("return asked") if "hvc1" in each]) == 2

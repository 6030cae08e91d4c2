"""Live view and playback in three browser engines, of cameras that make it hard."""

import time
from collections.abc import Iterator
from urllib.parse import urlsplit

import pytest
from bench.harness.browsers import ENGINES, Browser, open_browser
from bench.harness.live_cameras import FPS, live_cameras
from bench.harness.live_view import NUMBER_OF, open_wall, wait_for
from bench.harness.running_kilocam import RunningKilocam, running_kilocam
from bench.harness.tcp_relay import TcpRelay, tcp_relay

from kilocam.core import format_time
from kilocam.simulate import CameraGroup

pytestmark = pytest.mark.timeout(400)
CAMERAS = {
    name: media
    for name, media in live_cameras(key_interval_s=1).items()
    if name in {"jitter", "skips", "g711-loss", "h265"}
}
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
HEARD = "return document.querySelector('[data-testid=past]').webkitAudioDecodedByteCount"
LOOP = len(CAMERAS["g711-loss"].video.samples)  # type: ignore[union-attr]  # it has pictures


@pytest.fixture(scope="module")
def watched() -> Iterator[RunningKilocam]:
    groups = [CameraGroup(source=media) for media in CAMERAS.values()]
    with running_kilocam(groups=groups, names=list(CAMERAS), roles="recorder,control,api") as it:
        it.wait_ready()
        it.wait_recording()
        yield it


@pytest.fixture(scope="module", params=ENGINES)
def browser(request: pytest.FixtureRequest, watched: RunningKilocam) -> Iterator[Browser]:
    """A signed-in one that shows the wall."""
    with open_browser(request.param, (760, 900)) as it:
        open_wall(it, watched.url, watched.token, len(CAMERAS))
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


def wait_recorded(watched: RunningKilocam, camera: str, seconds: int) -> tuple[int, str]:
    """The begin of the newest footage that is as long, and its range as a query."""

    def recorded() -> tuple[int, str] | None:
        end_us = time.time_ns() // 1000 - 1_000_000
        start_us = end_us - 1_000_000 * seconds
        span = f"from={format_time(start_us)}&to={format_time(end_us)}"
        found = watched.get_json(f"/v1/cameras/{camera}/footage?{span}")
        return (start_us, span) if found["coverage"] == 1 else None

    found = wait_for(recorded, f"{seconds} s are recorded")
    assert found is not None
    return found


@pytest.mark.parametrize("browser", ["chromium", "firefox"], indirect=True)
def test_clip_shows_the_moment_after_a_seek(browser: Browser, watched: RunningKilocam) -> None:
    _, span = wait_recorded(watched, "g711-loss", 6)
    first, later, length = browser.run(CLIP % f"/v1/cameras/g711-loss/clip.mp4?{span}")
    assert (later - first) % LOOP == pytest.approx(4 * FPS, abs=1)
    assert length == pytest.approx(6, abs=0.2)


@pytest.mark.parametrize("browser", ["chromium"], indirect=True)
def test_h265_and_g711_play_live_and_recorded(browser: Browser, watched: RunningKilocam) -> None:
    """This Chromium knows neither."""

    def wait_playing(name: str) -> None:
        wait_for(lambda: browser.run(SHOWS % name), f"a picture of {name}")
        first = browser.run(NUMBER % name)
        wait_for(lambda: browser.run(NUMBER % name) != first, f"pictures of {name}")

    browser.open(f"{watched.url}/#/camera/h265")
    wait_playing("live-h265")
    browser.run("[...document.querySelectorAll('button')].find(b => b.innerText=='Sound').click()")
    wait_for(lambda: browser.run(HEARD.replace("past", "live-h265")), "live sound")
    start_us, _ = wait_recorded(watched, "h265", 8)
    browser.open(f"{watched.url}/#/camera/h265?at={format_time(start_us)}")
    wait_playing("past")
    wait_for(lambda: browser.run(HEARD) > 0, "sound")


@pytest.mark.parametrize("browser", ["chromium"], indirect=True)
def test_browser_that_only_claims_h265_falls_back(
    browser: Browser, watched: RunningKilocam
) -> None:
    browser.open(f"{watched.url}/?again#/settings")
    browser.run("""
        const supports = MediaSource.isTypeSupported;
        window.asked = [];
        MediaSource.isTypeSupported = (type) => asked.push(type) == 1 || supports(type);
        location.hash = "#/";
    """)
    wait_for(lambda: browser.run(SHOWS % "live-h265"), "a picture")
    # First the page's question, then the camera's stream, which this Chromium refuses.
    assert len([each for each in browser.run("return asked") if "hvc1" in each]) == 2


@pytest.fixture
def relay(browser: Browser, watched: RunningKilocam) -> Iterator[TcpRelay]:
    """A network that can die; the page is loaded over it."""
    port = urlsplit(watched.url).port
    assert port is not None
    with tcp_relay(port) as it:
        open_wall(browser, f"http://127.0.0.1:{it.port}", watched.token, len(CAMERAS))
        yield it
        it.stalled = False


@pytest.mark.parametrize("browser", ["chromium"], indirect=True)
def test_old_pictures_are_labelled_after_a_network_failure(
    browser: Browser, relay: TcpRelay
) -> None:
    text = "return document.querySelector('main').innerText"
    assert "No new picture" not in browser.run(text)
    relay.stalled = True
    wait_for(
        lambda: browser.run(text).count("No new picture since") == len(CAMERAS), "old pictures"
    )
    wait_for(lambda: "No news of the cameras since" in browser.run(text), "old states")
    assert "cameras recording" not in browser.run(text)
    relay.stalled = False
    wait_for(lambda: "No new picture" not in browser.run(text), "new pictures")
    wait_for(lambda: "cameras recording" in browser.run(text), "new states")


@pytest.mark.parametrize("browser", ["chromium"], indirect=True)
def test_playback_starts_when_the_server_is_back(browser: Browser, relay: TcpRelay) -> None:
    relay.down = True
    at = format_time(time.time_ns() // 1000 - 8_000_000)
    browser.run(f"location.hash = '#/camera/g711-loss?at={at}'")
    stage = "return document.querySelector('[data-testid=stage]')?.innerText ?? ''"
    wait_for(lambda: "trying again" in browser.run(stage), "an explanation")
    relay.down = False
    shown = "return document.querySelector('[data-testid=past]').currentTime > 0"
    wait_for(lambda: browser.run(shown), "the past")
    wait_for(lambda: not browser.run(stage), "no explanation")

"""What a browser shows of the page's live view, counted by the numbers in the pictures."""

import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, TypeVar

from bench.harness.browsers import Browser
from bench.harness.live_cameras import FPS

from kilocam.media import MediaFile

T = TypeVar("T")

_PATIENCE_S = 90.0
_SETTLE_S = 3.0
"""The first pictures wait for a key frame, and are caught up with."""

_SIGN_IN = """
    const answer = await fetch("/v1/session", {
        method: "POST", headers: { "Content-Type": "application/json" },
        body: JSON.stringify({ token: "%s" }),
    });
    return answer.status;
"""
PLAYING = """
    const videos = [...document.querySelectorAll("video[data-testid]")];
    return videos.filter(video => video.readyState >= 3 && video.currentTime > 0).length;
"""
_STATES = """
    return [...document.querySelectorAll("video[data-testid]")].map((video) => [
        video.dataset.testid, video.readyState, video.currentTime, video.paused, video.seeking,
        video.error?.message, video.parentElement.innerText,
        video.buffered.length && video.buffered.end(video.buffered.length - 1),
    ]);
"""
NUMBER_OF = """(video) => {
    const columns = 24;
    const canvas = document.createElement("canvas");
    [canvas.width, canvas.height] = [columns * 4, 12];
    const context = canvas.getContext("2d", { willReadFrequently: true });
    const { videoWidth, videoHeight } = video;
    context.drawImage(video, 0, 0, videoWidth, videoHeight / 6, 0, 0, canvas.width, canvas.height);
    const { data } = context.getImageData(0, 0, canvas.width, canvas.height);
    const light = (column, row) => data[4 * (canvas.width * row + 4 * column + 2)];
    let number = 0;
    for (let column = 0; column < columns; column++)
        number = 2 * number + (light(column, 3) > light(column, 9) ? 1 : 0);
    return number;
}"""
"""The number that the test pattern shows across its top (`kilocam.media.pattern_generator`)."""
_WATCH = f"""
    const numberOf = {NUMBER_OF};
    // Firefox counts a repainted picture again in `presentedFrames`; WebKitGTK counts pictures as
    // dropped that it has shown.
    const firefox = navigator.userAgent.includes("Firefox");
    const count = (video, presentedFrames) => {{
        const {{ totalVideoFrames, droppedVideoFrames }} = video.getVideoPlaybackQuality();
        return firefox ? totalVideoFrames - droppedVideoFrames : presentedFrames;
    }};
    window.watched = {{}};
    for (const video of document.querySelectorAll("video[data-testid]")) {{
        const seen = {{ freeze: 0 }};
        window.watched[video.dataset.testid.replace("live-", "")] = seen;
        const next = (now, {{ presentedFrames }}) => {{
            const presented = count(video, presentedFrames);
            seen.first ??= {{ at: now, presented, number: numberOf(video) }};
            seen.freeze = Math.max(seen.freeze, now - (seen.at ?? now));
            seen.at = now;
            if (window.ending)
                seen.last = {{ at: now, presented, number: numberOf(video) }};
            else video.requestVideoFrameCallback(next);
        }};
        video.requestVideoFrameCallback(next);
    }}
"""
_END = """
    window.ending = true;
    const until = performance.now() + 5000;
    const seen = Object.values(window.watched);
    while (seen.some(each => !each.last) && performance.now() < until)
        await new Promise(resolve => setTimeout(resolve, 50));
    const now = performance.now();
    for (const each of seen) if (!each.last) each.freeze = now - (each.at ?? 0);
    return window.watched;
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Shown:
    """What a browser showed of one camera, between the first and the last picture seen."""

    camera: str
    sent: int
    shown: int
    freeze_s: float

    @property
    def share(self) -> float:
        """Of the pictures sent."""
        return self.shown / self.sent if self.sent else 0.0


def open_wall(browser: Browser, url: str, token: str, cameras: int) -> None:
    """Sign in and wait until so many cameras play."""
    browser.open(url)
    assert browser.run(_SIGN_IN % token) == 200
    browser.open(url)
    try:
        wait_for(lambda: browser.run(PLAYING) >= cameras, f"{cameras} cameras play")
    except AssertionError as error:
        raise AssertionError(f"{error}: {browser.run(_STATES)}") from None


def watch_wall(browser: Browser, cameras: Mapping[str, MediaFile], seconds: float) -> list[Shown]:
    """Look at an open wall of `live_cameras` for so long."""
    time.sleep(_SETTLE_S)
    browser.run(_WATCH)
    time.sleep(seconds)
    found = browser.run(_END)
    return [_shown(name, media, found.get(name, {})) for name, media in cameras.items()]


def _shown(name: str, media: MediaFile, seen: Mapping[str, Any]) -> Shown:
    freeze_s = seen.get("freeze", 0) / 1000
    if "last" not in seen:
        return Shown(camera=name, sent=0, shown=0, freeze_s=freeze_s)
    first, last = seen["first"], seen["last"]
    assert media.video is not None
    loop = len(media.video.samples)
    loop_s = media.video.duration / media.video.clock_rate
    apart = (last["number"] - first["number"]) % loop
    # The numbers come again with each loop.
    passed_s = (last["at"] - first["at"]) / 1000
    loops = max(0, round((passed_s - apart / FPS) / loop_s))
    return Shown(
        camera=name,
        sent=apart + loops * loop,
        shown=last["presented"] - first["presented"],
        freeze_s=freeze_s,
    )


def wait_for(find: Callable[[], T], what: str) -> T:
    """The first thing found that is true."""
    deadline = time.monotonic() + _PATIENCE_S
    while not (found := find()):
        assert time.monotonic() < deadline, f"not within {_PATIENCE_S:.0f} s: {what}"
        time.sleep(0.2)
    return found

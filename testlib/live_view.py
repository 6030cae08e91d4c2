"""Opens the page's live view in a browser, and reads the numbers in its pictures."""

import time
from collections.abc import Callable

from testlib.browsers import Browser

_PATIENCE_S = 90.0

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
"""The number that the test pattern shows across its top (`pattern_generator.py`)."""


def open_wall(browser: Browser, url: str, token: str, cameras: int) -> None:
    """Sign in and wait until so many cameras play."""
    browser.open(url)
    assert browser.run(_SIGN_IN % token) == 200
    browser.open(url)
    try:
        wait_for(lambda: browser.run(PLAYING) >= cameras, f"{cameras} cameras play")
    except AssertionError as error:
        raise AssertionError(f"{error}: {browser.run(_STATES)}") from None


def wait_for[T](find: Callable[[], T], what: str) -> T:
    """The first thing found that is true."""
    deadline = time.monotonic() + _PATIENCE_S
    while not (found := find()):
        assert time.monotonic() < deadline, f"not within {_PATIENCE_S:.0f} s: {what}"
        time.sleep(0.2)
    return found

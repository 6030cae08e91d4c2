"""Measures the page with many cameras, three of which are offline.

    python -m bench.page --cameras 1000 --minutes 60 --faster 20

Chromium loads the wall with an empty cache, turns its pages, and filters the offline cameras.
Then it is a wall screen with four live cameras for `--minutes`, with all timers of the page
`--faster` times as fast; video keeps its speed. Analysis is off, as the browser needs the cores.
"""

import statistics
import sys
import time
from typing import Any

import psutil
from playwright.sync_api import Browser, sync_playwright
from testlib.browsers import open_browser
from testlib.live_view import PLAYING, wait_for
from testlib.measurements import recording_kilocam
from testlib.page_user import CHROMIUM_ARGUMENTS, REFUSED
from testlib.report import Check, at_least, at_most, parse_options, print_checks, within
from testlib.requirements import find_chromium
from testlib.running_kilocam import RunningKilocam

from kilocam.client import Client

_TURN_PAGES = """async () => {
    const begun = performance.now();
    let frames = 0;
    const turn = () => document.querySelector("[aria-label='Next page']")?.click();
    const timer = setInterval(turn, 1000);
    for (; performance.now() - begun < 15000; frames++) {
        await new Promise(requestAnimationFrame);
    }
    clearInterval(timer);
    return frames / 15;
}"""
_FASTER = """for (const name of ["setTimeout", "setInterval"]) {
    const real = window[name];
    window[name] = (call, ms = 0) => real(call, ms / %d);
}
const realFetch = fetch;
window.fetchCount = 0;
window.fetch = (...given) => (fetchCount++, realFetch(...given));"""


def measure_wall(browser: Browser, it: RunningKilocam) -> list[Check]:
    with browser.new_context() as context:
        context.request.post(f"{it.url}/v1/session", data={"token": it.token})
        page, begun = context.new_page(), time.monotonic()
        page.goto(it.url)
        page.get_by_test_id("tile-cam0").wait_for()
        shown_s = time.monotonic() - begun
        wait_for(lambda: page.evaluate(f"() => {{ {PLAYING} }}"), "a live picture")
        print(f"first live picture after {time.monotonic() - begun:.1f} s")
        frames = page.evaluate(_TURN_PAGES)
        page.get_by_text("With problems: 3").click()
        wait_for(lambda: page.locator(".tile").count() == 3, "only three cameras")
        return [
            within("all cameras with their states", round(shown_s, 2), 2),
            at_least("frames a second, turning a page each second", round(frames), 50),
            at_least("offline cameras after one click", page.locator(".tile.ill").count(), 3),
        ]


def measure_screen(tab: Any, it: RunningKilocam, minutes: int, faster: int) -> list[Check]:
    """`tab` is a Chromium of `testlib/browsers.py`; Playwright would hold each answer in memory."""
    with Client(it.url, it.token) as client:
        client.put_layout(id="four", name="Four", cameras=list(it.names[:4]), shared=True)
        link = client.invite_user(name="Hall", kind="screen", role="viewer")["link"]
    tab.devtools("Page.enable")
    tab.devtools("Page.addScriptToEvaluateOnNewDocument", source=_FASTER % faster)
    tab.open(it.url + link)
    wait_for(lambda: tab.run("return !!document.querySelector('form')"), "the invitation")
    tab.run("localStorage.view = 'four'; document.querySelector('form').requestSubmit()")
    heap, resident = [], []
    for _ in range(12):
        time.sleep(minutes * 60 / faster / 12)
        tab.devtools("HeapProfiler.collectGarbage")
        heap.append(round(tab.devtools("Runtime.getHeapUsage")["usedSize"] / 1e6, 1))
        children = psutil.Process().children(recursive=True)
        renderers = (e for e in children if "type=renderer" in str(e.as_dict(["cmdline"])))
        resident.append(max(each.memory_info().rss for each in renderers) // 1_000_000)
    print("requests:", tab.run("return window.fetchCount"))
    print(f"script memory, MB: {heap}\nwhole tab, MB: {resident}")
    return [
        at_most("script memory, last third by second third", _growth(heap), 1.1),
        at_most("whole tab, last third by second third", _growth(resident), 1.03),
        at_least("cameras that still play", tab.run(PLAYING), 4),
    ]


def _growth(values: list[float]) -> float:
    return round(statistics.mean(values[8:]) / statistics.mean(values[4:8]), 3)


def main() -> int:
    options = parse_options(__doc__, cameras=1000, minutes=60, faster=20)
    offline = "".join(f'[[camera]]\nid = "cam{n}00x"\nurl = "{REFUSED}"\n' for n in (2, 5, 8))
    with (
        recording_kilocam(
            cameras=options.cameras - 3, extra=offline, roles="recorder,control,api"
        ) as it,
        sync_playwright() as playwright,
        playwright.chromium.launch(
            executable_path=find_chromium(), args=CHROMIUM_ARGUMENTS
        ) as browser,
    ):
        time.sleep(10)  # the recorder reports, and the browser finishes its own start
        checks = measure_wall(browser, it)
        browser.close()
        with open_browser("chromium") as tab:
            return print_checks(checks + measure_screen(tab, it, options.minutes, options.faster))


if __name__ == "__main__":
    sys.exit(main())

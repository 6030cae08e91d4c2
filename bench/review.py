"""Measures Review, the timeline and open tabs with many cameras and events.

    python -m bench.review [--without-analysis] [--tabs]

All cameras are recorded. One sends the campus film in 1080p, has a day of footage and 2 % of the
events; the others are small. The events are of the last 24 hours. Each view is loaded in a new
Chromium with an empty cache, and counts as usable when its cards or its events are drawn.

Analysis has more work than it can do. `--without-analysis` leaves its cores to the browser.

`--tabs` measures that analysis instead, in turns with and without five visible tabs. Users'
browsers do not run on the server, so Kilocam gets one half of the cores, and Chromium the other.
"""

import os
import random
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

import psutil
from playwright.sync_api import Browser, BrowserContext
from testlib import real_films
from testlib.footage import FootageSpec, store_footage
from testlib.many_events import EventSeed, seed_installation
from testlib.measurements import recording_kilocam
from testlib.page_user import launch_chromium
from testlib.people_scenes import street
from testlib.process_tree import process_family
from testlib.report import Check, at_most, parse_options, percentile, print_checks, within
from testlib.running_kilocam import RunningKilocam
from testlib.tiny_cameras import tiny_cameras

from kilocam.cameras.simulate import CameraGroup
from kilocam.core import CameraKey, format_time, now_us
from kilocam.core.units import DAY_US

_STORED_S, _LOADS, _HOVERS, _BUSY_CAMERAS = 600, 5, 60, 40
_HAS_EVENTS = "document.querySelector('[data-testid=timeline]')?.dataset.events > 0"
_VIEWS = {
    "Review": ("review", "document.querySelector('[data-testid=incident]')"),
    "a day's timeline": ("camera/cam0?span=86400", _HAS_EVENTS),
}
_TABS = ("", "review", "camera/cam0?span=86400", "charts", "health")
_TIME_HOVERS = """() => {
    let moved = 0;
    window.waits = [];
    addEventListener("pointermove", (event) => (moved = event.timeStamp), true);
    document.addEventListener("load", ({ target }) => {
        if (target.dataset?.testid === "hover-picture") waits.push(performance.now() - moved);
    }, true);
}"""


@contextmanager
def _signed_in(browser: Browser, it: RunningKilocam) -> Iterator[BrowserContext]:
    with browser.new_context(viewport={"width": 1920, "height": 1080}) as context:
        context.set_default_timeout(120_000)
        assert context.request.post(f"{it.url}/v1/session", data={"token": it.token}).ok
        yield context


def _load_s(browser: Browser, it: RunningKilocam, address: str, is_usable: str) -> float:
    time.sleep(3)  # the pictures of the load before
    with _signed_in(browser, it) as context:
        page = context.new_page()
        page.goto(f"{it.url}/#/{address}", wait_until="commit")
        drawn = page.wait_for_function(f"() => ({is_usable}) && performance.now()")
        return round(drawn.json_value() / 1000, 2)


def _hover_ms(browser: Browser, it: RunningKilocam, middle_us: int) -> list[float]:
    """From the pointer's move to the loaded picture; no place comes twice."""
    with _signed_in(browser, it) as context:
        page = context.new_page()
        page.goto(f"{it.url}/#/camera/cam0?span={_STORED_S}&at={format_time(middle_us)}")
        page.wait_for_function(f"() => {_HAS_EVENTS}")
        page.get_by_test_id("pause").click()
        time.sleep(3)
        page.evaluate(_TIME_HOVERS)
        box = page.get_by_test_id("timeline").bounding_box()
        for done, place in enumerate(random.Random(1).sample(range(_HOVERS), _HOVERS)):
            x = box["x"] + box["width"] * (0.1 + 0.8 * (place + 0.5) / _HOVERS)
            page.mouse.move(x, box["y"] + box["height"] / 2)
            page.wait_for_function(f"() => waits.length > {done}")
        return page.evaluate("waits")


def _seed(it: RunningKilocam, events: int) -> None:
    day, busy = {"from_us": now_us() - DAY_US, "to_us": now_us()}, events // 50
    seed_installation(
        it.data,
        EventSeed(cameras=it.names[1:], count=events - busy, **day),
        EventSeed(cameras=it.names[:1], count=busy, **day),
    )


def _measure_views(browser: Browser, it: RunningKilocam, middle_us: int) -> Iterator[Check]:
    for name, view in _VIEWS.items():
        loads = [_load_s(browser, it, *view) for _ in range(_LOADS)]
        yield Check(f"{name}: each load, s", loads)
        yield within(f"{name}: slowest load, s", max(loads), 1.5)
    waits = _hover_ms(browser, it, middle_us)
    yield Check("hover picture p50, ms", percentile(waits, 0.5))
    yield within("hover picture p95, ms", percentile(waits, 0.95), 200)


def _pin(pid: int, cores: list[int]) -> None:
    for each in process_family(pid):
        with suppress(psutil.Error, OSError):
            for thread in psutil.Process(each).threads():
                os.sched_setaffinity(thread.id, cores)


def _analysis_speed(it: RunningKilocam, seconds: float) -> tuple[float, float]:
    """Windows a second, and the cores that the analyst and its workers get."""

    def totals() -> tuple[float, float]:
        family = map(psutil.Process, process_family(it.pid("analyst-0")))
        return it.total("analyst", "looked"), sum(sum(each.cpu_times()[:4]) for each in family)

    time.sleep(10)
    windows, cpu_s = totals()
    time.sleep(seconds)
    after = totals()
    return round((after[0] - windows) / seconds, 1), round((after[1] - cpu_s) / seconds, 3)


def _measure_tabs(browser: Browser, it: RunningKilocam, seconds: float) -> Iterator[Check]:
    cores = sorted(os.sched_getaffinity(0))
    server, others = cores[: len(cores) // 2], cores[len(cores) // 2 :]
    with ExitStack() as stack:
        for _ in others:  # cores share caches, so the other half is busy in both turns
            spin = ["chrt", "--idle", "0", sys.executable, "-c", "while True: pass"]
            stack.callback(stack.enter_context(subprocess.Popen(spin)).kill)
        _pin(os.getpid(), others)
        _pin(it.supervisor_pid, server)
        time.sleep(seconds)
        closed, opened = [_analysis_speed(it, seconds)], []
        for _ in range(3):
            with ExitStack() as tabs:
                for address in _TABS:
                    page = tabs.enter_context(_signed_in(browser, it)).new_page()
                    page.goto(f"{it.url}/#/{address}")
                opened.append(_analysis_speed(it, seconds))
            closed.append(_analysis_speed(it, seconds))
    for number, name in enumerate(("windows a second", "cores for analysis")):
        without, with_tabs = ([each[number] for each in turns] for turns in (closed, opened))
        yield Check(f"{name} without tabs", without)
        yield Check(f"{name} with tabs", with_tabs)
        loss = 1 - statistics.mean(with_tabs) / statistics.mean(without)
        yield at_most(f"{name}: share lost", round(loss, 3), 0.1)


def main() -> int:
    options = parse_options(
        __doc__,
        cameras=1000,
        events=1_000_000,
        without_analysis=False,
        tabs=False,
        seconds=(30.0, "of each turn"),
    )
    film = real_films.crowded(real_films.H264)
    stored = FootageSpec(
        key=CameraKey("default", "cam0"),
        start_us=now_us() - 2 * _STORED_S * 10**6,
        seconds=_STORED_S,
        film=film,
        fps=real_films.FPS,
    )
    day = FootageSpec(
        key=stored.key,
        start_us=stored.start_us - DAY_US,
        seconds=86_390,
        fps=1,
        piece_s=2,
        bitrate_kbps=16,
    )
    roles = "recorder,control,api" if options.without_analysis and not options.tabs else ""

    def store(data: Path) -> None:
        (data / "footage").mkdir()
        for spec in (day, stored):
            store_footage(data / "footage", spec)

    with tempfile.TemporaryDirectory() as folder, launch_chromium() as browser:
        quiet = options.cameras - 1 - _BUSY_CAMERAS
        groups = [
            CameraGroup(source=film),
            CameraGroup(count=_BUSY_CAMERAS, source=street()),
            *tiny_cameras(Path(folder), people=0, moving=0, quiet=quiet),
        ]
        with recording_kilocam(groups=groups, prepare=store, roles=roles, gather_s=0.2) as it:
            _seed(it, options.events)
            if options.tabs:
                checks = [*_measure_tabs(browser, it, options.seconds)]
            else:
                checks = [*_measure_views(browser, it, stored.start_us + _STORED_S * 10**6 // 2)]
    return print_checks(checks)


if __name__ == "__main__":
    sys.exit(main())

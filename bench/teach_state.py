"""Teaches a state in the browser of a whole Kilocam, counts the clicks and waits for the alert.

    python -m bench.teach_state [--parking FOLDER]

It begins signed in, on the start page. A drag counts as a click; typing the name does not.
`KILOCAM_PICTURES` names a folder for screenshots.
"""

import argparse
import tempfile
import time
from collections import Counter
from contextlib import ExitStack
from dataclasses import dataclass, field
from pathlib import Path

from playwright.sync_api import Browser, expect
from testlib.footage import FootageSpec, store_footage
from testlib.measurements import recording_kilocam
from testlib.model_cache import added_models
from testlib.page_user import PASSWORD, PATIENCE_MS, SIZES, Person, launch_chromium
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import RunningKilocam
from testlib.state_scenes import FPS, Bay, drawn_bay, film_of, photographed_bay

from kilocam.cameras.simulate import CameraGroup
from kilocam.core import CameraKey, format_time, now_us
from kilocam.events.kinds.model_states import DESCRIPTION_MODEL

CAMERA = CameraKey("default", "car-park")
_SCENE_S = 20
_EXAMPLES = 3
_COUNT_CLICKS = "window.clicks = 0; addEventListener('pointerdown', () => clicks++, true)"


@dataclass
class TeachingRun:
    """What the user did and saw."""

    clicks: int = 0
    offer_s: float = 0.0
    offered: Counter[str] = field(default_factory=Counter)
    score: str = ""
    notification: str = ""
    true_past_s: Counter[str] = field(default_factory=Counter)
    found_past_s: dict[str, float] = field(default_factory=dict)
    faults: list[str] = field(default_factory=list)


def teach_state(browser: Browser, bay: Bay) -> TeachingRun:
    """The past scenes are stored before Kilocam starts; the camera then plays the live ones."""
    run = TeachingRun(true_past_s=Counter([state for state, _ in bay.past] * _SCENE_S))
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        seconds = _SCENE_S * len(bay.past)
        past = FootageSpec(
            key=CAMERA,
            start_us=now_us() - (seconds + 300) * 1_000_000,
            seconds=seconds,
            fps=FPS,
            film=film_of(bay.past, _SCENE_S, folder / "past"),
        )
        stack.enter_context(added_models(DESCRIPTION_MODEL))
        it = stack.enter_context(
            recording_kilocam(
                groups=[
                    CameraGroup(source=film_of(bay.live, _SCENE_S, folder / "live"), phase_s=0)
                ],
                names=[CAMERA.camera],
                prepare=lambda data: store_footage(data / "footage", past),
                each_camera="health = false\n",  # a photo would count as a frozen picture
            )
        )
        context = stack.enter_context(browser.new_context(viewport=SIZES["desktop"]))
        user = Person(context, "states", run.faults)
        _sign_in(it, user)
        _draw(user, bay)
        _sort(it, user, bay, run)
        user.click("Alert me…")
        user.check("alert")
        user.click("Save")
        expect(user.page.locator("dialog[open]")).to_have_count(0)
        run.clicks = user.page.evaluate("clicks")
        _look_at_results(it, user, past, run)
        _use_other_buttons(user)
    return run


def _sign_in(it: RunningKilocam, user: Person) -> None:
    link = it.post_json("/v1/users", {"name": "Ann", "role": "admin"})["link"]
    login = {"invitation": link.rpartition("/")[2], "password": PASSWORD}
    assert user.page.request.put(f"{it.url}/v1/session/invitation", data=login).ok
    user.page.add_init_script(_COUNT_CLICKS)
    user.page.goto(it.url)


def _draw(user: Person, bay: Bay) -> None:
    page, (x, y, w, h) = user.page, bay.box
    user.click("Live")
    user.click("States")
    user.check("empty")
    user.click("Teach a state")
    user.wait("document.querySelector('.new-state img')?.naturalWidth > 0")
    frame = page.get_by_test_id("area")
    size = frame.bounding_box()
    first, last = (
        {"x": across * size["width"], "y": down * size["height"]}
        for across, down in ((x, y), (x + w, y + h))
    )
    frame.drag_to(frame, source_position=first, target_position=last)
    page.keyboard.type("bay")
    user.click("free, occupied")
    _check_both_sizes(user, "draw")
    user.click("Find pictures")


def _sort(it: RunningKilocam, user: Person, bay: Bay, run: TeachingRun) -> None:
    begun_s, cards = time.monotonic(), user.page.get_by_test_id("state-offers").locator("li")
    cards.first.wait_for()
    run.offer_s = round(time.monotonic() - begun_s, 1)
    user.check("offers")
    for card in cards.all():
        state = bay.state_in(it.get(card.locator("img").get_attribute("src")))
        run.offered[state] += 1
        if run.offered[state] <= _EXAMPLES:
            card.get_by_role("button", name=state).click()
    expect(user.page.locator("li[aria-busy=true]")).to_have_count(0, timeout=PATIENCE_MS)
    run.score = user.page.get_by_test_id("state-score").locator("b").inner_text()
    _check_both_sizes(user, "sorted")


def _look_at_results(it: RunningKilocam, user: Person, past: FootageSpec, run: TeachingRun) -> None:
    page, [box] = user.page, it.get_json("/v1/state-boxes")["items"]
    path = f"/v1/cameras/{CAMERA.camera}/state-boxes/{box['id']}"
    expect(page.get_by_test_id("present-state")).to_have_text("occupied", timeout=PATIENCE_MS)

    def is_past_done() -> bool:
        time.sleep(0.5)
        return it.get_json(f"{path}/examples")["past"]["progress"] is None

    wait_until(is_past_done, PATIENCE_MS / 1000, "the past")
    start, end = (format_time(past.start_us + int(each * 1e6)) for each in (0, past.seconds))
    totals = it.get_json(f"{path}/history?from={start}&to={end}")["totals"]
    run.found_past_s = {each["state"]: each["seconds"] for each in totals}
    user.click("All states")
    _check_both_sizes(user, "list")
    page.get_by_role("link", name="bay", exact=True).click()
    page.get_by_test_id("state-offers").locator("li").first.wait_for()
    _check_both_sizes(user, "box")
    page.get_by_text("Periods of this day").click()
    page.locator(".state-periods a", has_text="occupied").last.click()
    user.wait_playing(1)
    page.get_by_test_id("camera-states").scroll_into_view_if_needed()
    user.check("footage")
    page.goto(f"{it.url}/#/notifications")
    told = page.get_by_test_id("notification").filter(has_text="bay").first
    run.notification = " ".join(told.inner_text(timeout=PATIENCE_MS).split())
    user.check("notified")
    page.goto(f"{it.url}/#/states/{box['id']}")


def _use_other_buttons(user: Person) -> None:
    page = user.page
    page.emulate_media(color_scheme="dark")
    examples = page.get_by_test_id("state-examples").locator("li")
    examples.first.wait_for()
    count = examples.count()
    page.get_by_role("group", name="Right now it is").get_by_role("button").first.click()
    expect(examples).to_have_count(count + 1)
    user.check("now")
    examples.first.get_by_role("button", name="Leave this picture out").click()
    expect(examples).to_have_count(count)
    user.click("From a certain time")
    user.submit("Find pictures", {"About when?": "2020-01-01T12:00"})
    user.sees("no further pictures")
    user.click("More", "Work out the past", "Work out the past")
    expect(page.locator(".toast")).to_contain_text("Working out")
    user.click("More", "Remove", "Remove")
    user.sees("Is the gate open?")


def _check_both_sizes(user: Person, step: str) -> None:
    for size in ("phone", "desktop"):
        user.page.set_viewport_size(SIZES[size])
        user.check(f"{step}-{size}")


def main() -> None:
    """Print the result."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--parking", type=Path, help="labelled photos; default: a drawn bay")
    parser.add_argument("--bay", type=int, default=0, help="which bay of the photos")
    given = parser.parse_args()
    bay = photographed_bay(given.parking, given.bay) if given.parking else drawn_bay()
    with launch_chromium() as browser:
        for name, value in vars(teach_state(browser, bay)).items():
            print(f"{name}: {value}")


if __name__ == "__main__":
    main()

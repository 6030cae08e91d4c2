"""A poster is dismissed in the page of a Kilocam of its own, with the real detector."""

import time
from contextlib import ExitStack

import pytest
from playwright.sync_api import expect
from testlib.page_user import PASSWORD, SIZES, KilocamProcess, Person
from testlib.postgres import open_directory
from testlib.recorder_harness import wait_until
from tests.fakes.poster_scene import poster_film

pytestmark = [pytest.mark.full, pytest.mark.needs("campus-film", "models")]
PATIENCE_S = 120


class Shop:
    """A Kilocam with the camera `shop`, and its owner's browser."""

    def __init__(self, folder, stack, owner):
        self._folder, self._stack, self.owner = folder, stack, owner
        self._kilocam, self.url = None, ""

    def _start(self, name, *arguments):
        started = KilocamProcess(list(map(str, arguments)), self._folder / f"{name}.log")
        self._stack.callback(started.stop)
        return started

    def restart(self):
        if self._kilocam:
            self._kilocam.stop()
        data = self._folder / "data"
        self._kilocam = self._start("up", "up", "--data", data, "--http", "127.0.0.1:0")
        self.url = self._kilocam.wait_line(r"(http://127\.0\.0\.1:\d+)")

    def wait_link(self):
        return self._kilocam.wait_line(r"^sign in: (\S+)")

    def play(self, *, visited):
        folder = self._folder / f"film-{visited}"
        poster_film(folder, visited=visited)
        [film] = folder.glob("*.mp4")
        camera = self._start(f"camera-{visited}", "simulate", film, "--cameras=1", "--port=0")
        return f"rtsp://{camera.wait_line(r'(127.0.0.1:[0-9]+/cam/0)')}"

    def call(self, method, path, body=None):
        answer = self.owner.page.request.fetch(self.url + path, method=method, data=body)
        assert answer.ok, answer.text()
        return answer.json()

    def items(self, path):
        time.sleep(0.25)  # leaves the CPU to the detector
        return self.call("GET", path)["items"]

    def alarms(self):
        return [each for each in self.items("/v1/notifications") if each["rule_name"] == "People"]

    def count_detector_runs(self):
        time.sleep(0.25)
        stages = self.call("GET", "/v1/analysis")["cascade"]["stages"]
        return sum(each["seen"] for each in stages if each["name"] == "detector")


@pytest.mark.timeout(900)
def test_dismissed_poster_stays_silent_and_a_person_in_front_of_it_notifies(chromium):
    faults = []
    with open_directory() as folder, ExitStack() as stack:
        context = stack.enter_context(chromium.new_context(viewport=SIZES["desktop"]))
        owner = Person(context, "desktop", faults)
        page, shop = owner.page, Shop(folder, stack, owner)
        shop.restart()
        page.goto(shop.wait_link())
        link = shop.call("POST", "/v1/users", {"name": "Ann", "role": "admin"})["link"]
        login = {"invitation": link.rpartition("/")[2], "password": PASSWORD}
        shop.call("PUT", "/v1/session/invitation", login)
        shop.call("PUT", "/v1/notification-rules/people", {"name": "People", "classes": ["person"]})
        # The film has no noise, so it would count as a frozen picture.
        camera = {"id": "shop", "url": shop.play(visited=False), "health": False}
        shop.call("POST", "/v1/cameras", camera)
        [false_alarm] = wait_until(shop.alarms, PATIENCE_S, "an alarm")

        page.goto(f"{shop.url}/#/camera/shop")
        page.reload()
        page.get_by_test_id("player-event").get_by_role("button", name="Actions").click()
        owner.check("poster")
        owner.click("Not a person")
        owner.sees("This also holds for what looks the same at this place.")
        expect(page.get_by_test_id("player-event")).to_have_count(0)
        expect(page.get_by_test_id("corrections")).to_contain_text("Person → Dismissed")
        page.get_by_test_id("corrections").scroll_into_view_if_needed()
        owner.wait("document.querySelector('.corrections img').naturalWidth > 0")
        owner.check("dismissed")

        page.goto("about:blank")
        shop.restart()
        runs = shop.count_detector_runs()
        wait_until(lambda: shop.count_detector_runs() > runs + 1, PATIENCE_S, "two more detections")
        assert shop.items("/v1/events?class=person") == shop.alarms() == []

        shop.call("PATCH", "/v1/cameras/shop", {"url": shop.play(visited=True)})
        alarms = wait_until(shop.alarms, PATIENCE_S, "the visitor")
        assert false_alarm["event_id"] not in [each["event_id"] for each in alarms]
        page.goto(f"{shop.url}/#/notifications")
        expect(page.get_by_test_id("notification").first).to_contain_text("People")
        owner.check("visitor")
        visit = f"/v1/events/{alarms[-1]['event_id']}"
        wait_until(
            lambda: len({round(e["box"][0], 1) for e in shop.call("GET", visit)["sights"]}) > 1,
            PATIENCE_S,
            "the notified person walks",
        )
        correct_a_card_and_undo(shop)
        draw_an_ignored_area(shop)
    assert not faults, "\n".join(faults)


def correct_a_card_and_undo(shop):
    owner, page = shop.owner, shop.owner.page
    page.goto(f"{shop.url}/#/search?q=person")
    owner.click("Actions", "Correct the class", "Dog")
    expect(page.get_by_test_id("event").first).to_contain_text("Dog")
    owner.check("card")
    page.goto(f"{shop.url}/#/review")
    expect(page.get_by_test_id("incident").first).to_contain_text("Dog")
    owner.check("review")
    page.goto(f"{shop.url}/#/camera/shop")
    row = page.get_by_test_id("corrections").locator("li", has_text="Person → Dog")
    row.get_by_role("button", name="Undo").click()
    expect(row).to_have_count(0)
    assert shop.items("/v1/events?class=dog") == []


def draw_an_ignored_area(shop):
    owner, page = shop.owner, shop.owner.page
    owner.wait_playing(1)
    owner.click("Add a rule", "Ignored area")
    for x, y in ((40, 40), (160, 40), (160, 160)):
        page.locator("svg.rules").click(position={"x": x, "y": y})
    owner.submit("Save", {"Name": "Street"})
    expect(page.get_by_test_id("rules")).to_contain_text("nothing is detected here")
    owner.check("area")
    assert [each["title"] for each in shop.items("/v1/cameras/shop/ignored-areas")] == ["Street"]

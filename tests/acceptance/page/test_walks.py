"""The daily work of an owner and of a guard, with counted taps; axe checks each screen.

With KILOCAM_PICTURES=FOLDER, each step leaves a picture there, as in docs/how-to/daily-work.md.
"""

import io
import re
from contextlib import ExitStack

import cv2
import numpy as np
import pytest
from PIL import Image, ImageDraw
from playwright.sync_api import expect
from testlib.page_user import PASSWORD, Person
from testlib.ports import free_port
from tests.acceptance.page.campus_site import VIEWS, Visit, campus_site, store_events
from tests.acceptance.page.screen import PHONE, assert_pictures_come_first, choose

from kilocam.core import CameraKey, now_us, parse_time
from kilocam.events import CameraFaultStore
from kilocam.events.kinds.reported_events import FaultVerdict

pytestmark = pytest.mark.timeout(600)
MINUTE_US = 60_000_000
COUNT_CLICKS = (
    "addEventListener('pointerdown', () => (window.clicks = (window.clicks ?? 0) + 1), true)"
)
PICTURES = """(() => {
    const shown = [...document.querySelectorAll("main img")].filter(
        (each) => each.checkVisibility() && each.getBoundingClientRect().top < innerHeight);
    return shown.length && shown.every((each) => each.naturalWidth);
})()"""
BLACK_COAT = "p10"
"""An identity in the labels of the film."""


@pytest.fixture
def new_person(chromium):
    faults = []
    with ExitStack() as stack:

        def new_person(site, name, **options):
            zone = site.client.get_timezone()["timezone"]
            context = stack.enter_context(chromium.new_context(timezone_id=zone, **options))
            context.add_init_script(COUNT_CLICKS)
            return Person(context, name, faults)

        yield new_person
    assert not faults, "\n".join(faults)


def join(person, site, name, role):
    invitation = site.client.invite_user(name=name, role=role)
    person.page.goto(site.url + invitation["link"])
    with person.page.expect_event("load"):
        person.submit("Start", {"New password": PASSWORD})


def minutes_ago(minutes):
    return (now_us() // MINUTE_US - minutes) * MINUTE_US


def scan_code(desk):
    """Turn HTTPS on, and read the QR code from the screen."""
    desk.click("Settings", "Phone")
    desk.page.get_by_text("More settings").click()
    desk.submit("Turn HTTPS on", {"Address and port": f"127.0.0.1:{free_port()}"})
    code = Image.open(io.BytesIO(desk.page.get_by_alt_text("QR code").screenshot())).convert("L")
    desk.check("https")
    desk.page.close()
    # Like a phone, from several distances: a detector misses some codes at some sizes.
    pictures = [np.asarray(code.resize((side, side))) for side in range(400, 1000, 70)]
    detectors = cv2.QRCodeDetectorAruco(), cv2.QRCodeDetector()
    return next(text for e in pictures for it in detectors if (text := it.detectAndDecode(e)[0]))


def test_owner_clears_a_night_on_a_phone_and_saves_a_clip(new_person):
    evening_us = minutes_ago(9 * 60)
    night = [
        Visit([*VIEWS][n % 3], evening_us + n * 16 * MINUTE_US, (4 * n + later) % 16)
        for n in range(32)
        for later in (0, 2, 4)
    ]
    with campus_site(night) as site:
        assert store_events(site, night, most=300) == 300
        desk = new_person(site, "desk", device_scale_factor=2)
        join(desk, site, "Owner", "admin")
        owner = new_person(
            site, "owner", ignore_https_errors=True, device_scale_factor=1.5, **PHONE
        )
        page = owner.page
        page.goto(scan_code(desk))
        assert page.url.startswith("https:")
        assert all(cookie["secure"] for cookie in page.context.cookies())
        overview, unseen = page.get_by_test_id("since-last-look"), page.get_by_test_id("unseen-dot")
        expect(overview).to_contain_text(re.compile(r"[23]\d unseen"))
        expect(unseen).to_be_visible()
        expect(page.get_by_role("button", name="Home", exact=True)).to_be_in_viewport(ratio=1)
        owner.wait_playing(3)
        assert_pictures_come_first(page.get_by_test_id("incident"))
        owner.check("live")

        [first, *_] = site.client.get_review_notes()["important"]
        card = overview.get_by_test_id("incident").first
        expect(card).to_be_in_viewport(ratio=1)
        card.get_by_role("link").tap()
        expect(page).to_have_url(re.compile(f"event={first['pictures'][0]['id']}"))
        owner.wait("document.querySelector('[data-testid=past]')?.played.length")
        assert page.evaluate("clicks") <= 2
        assert_pictures_come_first(page.get_by_test_id("player-event"))

        page.get_by_test_id("review").tap()
        card = page.get_by_test_id("incident").nth(1)
        card.wait_for()
        owner.wait(PICTURES)
        owner.check("review")
        choose(card, "Save a clip")
        owner.wait("document.querySelector('[data-testid=past]')?.readyState > 1")
        owner.check("clip")
        with page.expect_response(lambda it: it.request.method == "POST" and "/cases" in it.url):
            page.get_by_role("button", name="Save", exact=True).tap()
        owner.sees("SHA-256")
        page.get_by_test_id("review").tap()
        page.get_by_role("button", name="Mark all as seen").tap()
        owner.sees("No unseen incidents")
        expect(unseen).to_have_count(0)
        owner.check("done")

        print("taps:", taps := page.evaluate("clicks"))
        assert taps <= 15
        page.reload()
        expect(page.get_by_role("heading", level=1)).to_have_text("0 unseen")
        [case] = site.client.list_cases()["items"]
        [clip] = case["clips"]
        assert any(shows(clip, visit) for visit in night)
        page.close()


def shows(clip, visit):
    start_us, end_us = parse_time(clip["start"]), parse_time(clip["end"])
    return clip["camera"] == visit.camera and start_us <= visit.start_us + 1_000_000 < end_us


def add_site_plan(client):
    plan, file = Image.new("RGB", (900, 520), "#dfe8d8"), io.BytesIO()
    draw = ImageDraw.Draw(plan)
    draw.line([(0, 400), (450, 330), (900, 380)], "#f7f7f4", 70)
    for building in ((60, 60, 330, 300), (400, 60, 560, 200), (640, 90, 860, 290)):
        draw.rectangle(building, "#c9ccd2", "#7d8490", 3)
    plan.save(file, "PNG")
    places = dict(zip(VIEWS, ([0.2, 0.62], [0.52, 0.5], [0.83, 0.66]), strict=True))
    client.put_layout(id="office", name="Grounds", cameras=[*VIEWS], shared=True, positions=places)
    client.put_plan(id="office", body=file.getvalue())


def test_guard_finds_the_frozen_camera_and_follows_a_person_into_a_case(new_person):
    route = [
        Visit(camera, minutes_ago(ago), second)
        for camera, ago, second in zip(VIEWS, (40, 34, 27), (8, 10, 14), strict=True)
    ]
    strangers = [Visit("car-park", minutes_ago(90 - 8 * second), second) for second in (0, 2, 4)]
    with campus_site(strangers + route, camera_count=200) as site:
        client = site.client
        store_events(site, strangers + route)
        add_site_plan(client)
        frozen = FaultVerdict(
            key=CameraKey("default", "gate-137"),
            label="frozen",
            is_present=True,
            since_us=now_us(),
            at_us=now_us(),
        )
        site.write(lambda database, _: CameraFaultStore(database).apply("default", [frozen]))
        guard = new_person(site, "guard", viewport={"width": 1440, "height": 810})
        page = guard.page
        join(guard, site, "Guard", "operator")

        first = page.get_by_test_id(re.compile("^tile-")).first
        expect(first).to_contain_text("Gate 137", timeout=90_000)
        guard.sees("199 of 200")
        guard.wait(PICTURES)
        guard.check("wall")
        page.get_by_test_id("health-status").click()
        problem = page.get_by_test_id("problem-frozen")
        expect(problem).to_contain_text("Gate 137", timeout=90_000)
        guard.check("health")
        problem.get_by_role("link", name="Fix").click()
        expect(guard.field("Name")).to_have_value("Gate 137")
        assert page.evaluate("clicks") == 2
        guard.click("Close")

        page.get_by_test_id("review").click()
        card = page.get_by_test_id("incident").filter(has_text="Front door")
        card.wait_for()
        guard.wait(PICTURES)
        guard.check("review")
        choose(card, "Follow")
        expect(page).to_have_url(re.compile(str(route[0].people()[BLACK_COAT].event_id)))
        page.mouse.move(0, 0)  # no preview
        stops = page.get_by_test_id("stop")
        stops.first.wait_for(timeout=120_000)
        # Until all events are compared, the best match at a camera can be a stranger.
        expect(page.get_by_text("checked yet")).to_have_count(0, timeout=120_000)
        expect(stops).to_have_count(len(route))
        expect(stops).to_contain_text(["Front door", "Yard", "Car park"])
        guard.wait(PICTURES)
        guard.check("follow")
        guard.click("Save as a case")
        guard.sees("SHA-256")
        guard.check("case")
        [case] = client.list_cases()["items"]
        assert all(shows(*pair) for pair in zip(case["clips"], route, strict=True)), (case, route)
        page.close()

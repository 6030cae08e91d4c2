"""From an empty installation to a link for an outsider, in the page alone; axe checks each screen.

With KILOCAM_PICTURES=FOLDER, each step leaves a picture there, as in docs/tutorial.md.
"""

import json
import os
import re
import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest
from playwright.sync_api import expect
from testlib.page_user import (
    CHROMIUM_ARGUMENTS,
    PASSWORD,
    SIZES,
    VIDEOS,
    KilocamProcess,
    Person,
)
from testlib.postgres import open_directory
from testlib.recorder_harness import wait_until
from testlib.requirements import find_chromium
from tests.acceptance.page.screen import open_tool

from kilocam.analysis import cache_directory
from kilocam.api.web import page_directory
from kilocam.cameras.simulate.demo_cameras import DemoFootage

PLAN = Path(__file__).parents[3] / "src/kilocam/api/web/page/icon.png"


@pytest.fixture
def empty_kilocam(monkeypatch):
    """The printed sign-in link, and the addresses of two cameras that need a login."""
    # Analysis would take all free CPU time from the browser.
    monkeypatch.setenv("KILOCAM_ANALYSIS__EFFORT", "minimal")
    for share in ("OCR", "EMBEDDING"):
        monkeypatch.setenv(f"KILOCAM_ANALYSIS__{share}_SHARE", "0.01")
    with open_directory() as folder, ExitStack() as stack:

        def start(*arguments):
            started = KilocamProcess(list(map(str, arguments)), folder / f"{arguments[0]}.log")
            stack.callback(started.stop)
            return started

        up = start("up", "--data", folder / "data", "--http", "127.0.0.1:0")
        film = folder / "street.mp4"
        # The browser decodes and paints with the CPU, and each key frame is analysed and stored.
        width = 512 if "KILOCAM_PICTURES" in os.environ else 320
        options = f"-t 30 -vf scale={width}:-2 -g 10 -bf 0 -preset veryfast".split()
        street = DemoFootage.find(cache_directory()).outdoor[0]
        subprocess.run(["ffmpeg", "-v", "error", "-i", street, *options, film], check=True)
        cameras = start(
            "simulate", film, "--cameras=2", "--port=0", "--user=me", "--password=p@ss/word"
        )
        first = cameras.wait_line(r"(127.0.0.1:\d+/cam/)0")
        link = up.wait_line(r"^sign in: (\S+)").replace("127.0.0.1", "localhost")  # for passkeys
        yield link, [f"rtsp://{first}0", f"rtsp://{first}1"]


@pytest.mark.timeout(900)
@pytest.mark.parametrize("size", [pytest.param("desktop", marks=pytest.mark.full), "phone"])
def test_first_day(chromium, empty_kilocam, size, tmp_path):
    link, cameras = empty_kilocam
    faults = []
    with ExitStack() as stack:
        browser = {"viewport": SIZES[size], "timezone_id": "America/New_York"}
        owner, colleague, outsider = (
            Person(stack.enter_context(chromium.new_context(**browser)), size, faults)
            for _ in range(3)
        )
        confirm_time_zone(owner, link)
        add_first_camera(owner, cameras)
        finish_first_run(owner)
        import_cameras(owner, cameras)
        ask_for_notifications(owner)
        invite(owner, colleague)
        watch_two_cameras(owner)
        keep_and_share(owner, outsider)
        change_and_undo(owner)
        place_cameras_on_a_plan(owner)
        sign_in_again(owner)
    assert not faults, "\n".join(faults)
    install_app_and_get_a_push(chromium, link.partition("/v1")[0], tmp_path)


def confirm_time_zone(owner, link):
    owner.page.goto(link)
    owner.sees("Welcome to Kilocam")
    expect(owner.field("Time zone of the cameras")).to_have_value("America/New_York")
    owner.check("welcome")
    owner.click("Continue")


def add_first_camera(owner, urls):
    owner.click("Add your first camera")
    owner.submit("Test the camera", {"Address": "127.0.0.1:9/stream"})
    owner.is_refused_at("Address", "refuses")
    owner.submit(
        "Test the camera",
        {"Address": urls[0], "User of the camera": "me", "Password of the camera": "wrong"},
    )
    owner.is_refused_at("Password of the camera", "password")
    owner.check("address")
    owner.submit("Test the camera", {"Password of the camera": "p@ss/word"})
    owner.wait("document.querySelector('.preview')?.naturalWidth")
    owner.check("add-camera")
    owner.submit("Add the camera", {"Name": "Front door", "Groups": "Shop"})
    owner.wait_playing(1)
    owner.check("first-camera")
    owner.click("Add a camera")
    owner.submit("Test the camera", {"Address": urls[0]})
    owner.is_refused_at("Address", "already, as “Front door”")
    owner.click("Close")
    owner.click("Continue")


def finish_first_run(owner):
    for _ in range(2):
        owner.field("Keep footage for").press("ArrowRight")
    owner.sees("for up to 14 days")
    owner.check("retention")
    owner.click("Continue")
    owner.sees("Searches by description")
    owner.check("models")
    owner.click("Skip")
    owner.sees("Your name")
    owner.check("administrator")
    owner.submit("Create the administrator", {"Your name": "Owner", "New password": "short"})
    owner.is_refused_at("New password", "too short")
    owner.submit("Create the administrator", {"New password": PASSWORD})
    owner.sees("Turn HTTPS on")
    owner.check("phone")
    owner.click("Finish")
    owner.wait_playing(1)
    owner.check("live")


def import_cameras(owner, urls):
    owner.click("Settings", "Cameras", "Import and export", "Import a list")
    rows = f"Cameras\nName;URL;User;Password\nCafé;{urls[1]};me;p@ss/word\n<b>Office;rtsp://127.0.0.1:9/"
    owner.field("CSV file").set_input_files(
        {"name": "a.csv", "mimeType": "text/csv", "buffer": rows.encode("utf-8-sig")}
    )
    owner.click("Check the file")
    owner.sees("New: 2")
    owner.check("import")
    owner.click("Import")
    owner.sees("<b>Office")


def ask_for_notifications(owner):
    owner.click("Live")
    owner.page.get_by_test_id("tile-front-door").click()
    owner.sees("Rules")
    owner.wait_playing(1)
    open_tool(owner.page, "Add a rule")
    owner.click("Zone")
    owner.page.keyboard.press("Escape")  # ends the drawing, not the view
    open_tool(owner.page, "Add a rule")
    owner.click("Zone")
    picture = owner.page.get_by_test_id("rules-over")
    box = picture.bounding_box()
    for x, y in ((0.3, 0.2), (0.75, 0.25), (0.75, 0.8), (0.3, 0.6)):
        picture.click(position={"x": x * box["width"], "y": y * box["height"]})
    owner.check("zone")
    owner.submit("Save", {"Name": "Main Entrance"})
    owner.click("New alert for Main Entrance")
    expect(owner.field("Main Entrance (Front door)")).to_be_checked()
    owner.click("Add a condition", "Times of day")
    owner.sees("New York time, now")
    owner.check("rule")
    owner.click("Save", "Settings")


def invite(owner, colleague):
    owner.click("Users", "Invite a person")
    for camera in ("Shop", "Café"):
        owner.field(camera).check()
    owner.check("invite")
    owner.submit("Create the invitation", {"Name": "Colleague"})
    colleague.page.goto(owner.field("Link").input_value())
    owner.click("Close")
    colleague.sees("Welcome, Colleague")
    colleague.check("invitation")
    colleague.submit("Start", {"New password": PASSWORD})
    colleague.sees("2 of 2 cameras recording")
    colleague.wait_playing(2)
    expect(colleague.page.locator(".tile b")).to_have_text(["Café", "Front door"])
    owner.check("people")
    owner.click("Change Colleague")
    owner.field("May sign in").uncheck()
    owner.click("Save")
    colleague.sees("Locked out?")
    colleague.check("sign-in")
    colleague.page.close()


def watch_two_cameras(owner):
    owner.page.get_by_test_id("notifications").click()
    owner.sees("Person · Front door")
    rules = owner.page.get_by_test_id("notification-rule")
    expect(rules).to_contain_text(
        [re.compile("People at Front door in the zone .*Last fired"), "Any problem"]
    )
    owner.check("notification")
    owner.click("Turn push on for this device")
    expect(owner.page.get_by_role("alert")).to_contain_text("refuses notifications")
    seen = owner.page.get_by_test_id("notification").filter(has_text="Person · Front door")
    seen.first.get_by_role("link").click()
    owner.sees("More cameras")
    owner.click("Pause")
    owner.page.get_by_role("link", name="Show Café too").click()
    owner.wait_playing(2)
    owner.wait("!document.querySelector('.veil')")  # the second camera was added later
    owner.click("Pause")
    apart = "Math.abs(v.dataset.now - document.querySelector('time').dataset.now)"
    together = f"{VIDEOS}.every(v => v.paused && !v.seeking && {apart} < 150)"
    owner.wait(together)
    # A paused video that is ahead of the clock goes back to it.
    ahead_s = owner.page.evaluate(f"{VIDEOS}[0].currentTime += 0.4")
    owner.wait(f"{VIDEOS}[0].currentTime < {ahead_s - 0.2} && {together}")
    before = owner.page.evaluate(f"Number({VIDEOS}[0].dataset.now)")
    owner.click(*["Next frame"] * 3)
    owner.wait(f"{VIDEOS}[0].dataset.now > {before} && {together}")
    owner.check("two-cameras")


def keep_and_share(owner, outsider):
    owner.click("Save a clip")
    owner.field("Name").fill("Visitor")
    owner.check("keep")
    owner.page.get_by_text("Times, note and masks").click()
    owner.submit("Save", {"Note": "Came twice"})
    owner.sees("SHA-256")
    owner.check("case")
    owner.click("Send a link")
    owner.submit("Create the link", {"Receiver": "Insurer", "Password, if you want one": PASSWORD})
    outsider.page.goto(owner.field("Link").input_value())
    owner.check("link")
    outsider.submit("Open", {"Password": PASSWORD})
    outsider.sees("Visitor")
    outsider.page.evaluate(f"{VIDEOS}.forEach(video => video.play())")
    outsider.wait_playing(2)
    outsider.check("shared")
    outsider.page.close()
    owner.click("Close", "Settings", "Audit log")
    owner.sees("Insurer (by link) opened the case “Visitor”.")
    owner.sees(re.compile("opened footage of [^.]*Café"))
    owner.check("audit")


def change_and_undo(owner):
    owner.click("Settings", "Cameras")
    owner.field("Choose all").check()
    owner.click("Change the chosen ones")
    with owner.page.expect_event("dialog") as asked:
        owner.page.once("dialog", lambda dialog: dialog.dismiss())
        owner.submit("Save", {"Days to keep footage": "1s"})
    assert "This deletes" in asked.value.message
    owner.sees("Nothing was changed")
    owner.submit("Save", {"Days to keep footage": "30"})
    changed = owner.page.get_by_role("row").filter(has_text="30 days")
    expect(changed).to_have_count(3)
    owner.click("Undo")
    expect(changed).to_have_count(0)
    owner.check("cameras")
    owner.click("Search")
    owner.page.get_by_role("searchbox", name="Search or ask").fill("person")
    owner.click("Mark as seen")
    expect(owner.page.locator(".event-card.seen")).to_have_count(1)
    expect(owner.page.locator(".event-card.seen .picture")).to_have_css("opacity", "1")
    owner.click("Alert me")
    owner.sees("People at any camera.")
    owner.submit("Save", {"Name": "Anybody"})
    owner.sees("The alert is on.")
    owner.check("search")
    owner.page.reload()
    expect(owner.page.get_by_role("searchbox")).to_have_value("person")
    for names, text in (
        (["Review"], r"\d unseen"),
        (["Charts"], "Busiest hour"),
        (["Day"], "Your first day is today|[Ee]vents"),
        (["Saved"], "Visitor"),
        (["Settings", "Time zone"], "Now it is New York time"),
        (["Settings", "Storage"], "for up to 14 days"),
        (["Settings", "Health"], "<b>Office"),
        (["Analysis in detail"], "Stage"),
    ):
        owner.click(*names)
        owner.sees(re.compile(text))
        owner.check(names[-1].lower().replace(" ", "-"))


def place_cameras_on_a_plan(owner):
    owner.page.get_by_test_id("notifications").click()
    owner.sees(re.compile("Anybody.?People at any camera"))
    owner.click("Live", "Wall options", "Save a layout")
    owner.field("Site plan, if you have one").set_input_files(PLAN)
    owner.submit("Save", {"Name": "Ground floor"})
    owner.wait("document.querySelector('.plan img')?.naturalWidth")
    owner.click("Place the cameras", "Café")
    owner.page.get_by_alt_text("Site plan").click()
    owner.click("Save")
    expect(owner.page.locator(".plan a", has_text="Café")).to_have_attribute(
        "style", re.compile("top: (49|50)")
    )
    owner.check("plan")


def sign_in_again(owner):
    devtools = owner.page.context.new_cdp_session(owner.page)
    devtools.send("WebAuthn.enable")
    options = dict.fromkeys(("hasResidentKey", "hasUserVerification", "isUserVerified"), True)
    devtools.send(
        "WebAuthn.addVirtualAuthenticator",
        {"options": options | {"protocol": "ctap2", "transport": "internal"}},
    )
    owner.click("Settings", "My account", "Add a passkey")
    owner.submit("Save", {"Name of the device": "Laptop", "Your present password": PASSWORD})
    owner.sees("Laptop")
    owner.check("account")
    owner.sign_out()
    with owner.page.expect_request("**/session/passkey") as sent, owner.page.expect_event("load"):
        owner.click("Use a passkey")
    owner.sign_out()
    assert owner.page.request.post(sent.value.url, data=sent.value.post_data_json).status == 401
    owner.submit("Sign in", {"Name": "owner", "Password": "wrong"})
    owner.is_refused_at("Password", "wrong")
    owner.submit("Sign in", {"Password": PASSWORD})
    owner.click("Settings", "My account")
    owner.field("Language").select_option("de")
    owner.click("Apply")
    owner.sees("Angemeldet als Owner")
    owner.check("german")


def install_app_and_get_a_push(chromium, origin, profile):
    """DevTools stand in for the push service. Private windows have neither apps nor push."""
    with chromium.browser_type.launch_persistent_context(
        profile,
        executable_path=find_chromium(),
        args=CHROMIUM_ARGUMENTS,
        permissions=["notifications"],
    ) as context:
        [page] = context.pages
        page.goto(origin)
        devtools = context.new_cdp_session(page)
        assert devtools.send("Page.getInstallabilityErrors") == {"installabilityErrors": []}
        registered = []
        devtools.on(
            "ServiceWorker.workerRegistrationUpdated",
            lambda news: registered.extend(news["registrations"]),
        )
        devtools.send("ServiceWorker.enable")
        [worker] = page_directory().glob("assets/worker-*.js")
        page.evaluate(f"navigator.serviceWorker.register('/assets/{worker.name}', {{scope: '/'}})")
        ready = "navigator.serviceWorker.ready"
        wait_until(lambda: page.evaluate(f"{ready}.then(Boolean)") and registered, 60, "a worker")
        message = {"title": "Door", "body": "Person", "link": "/#/camera/cafe", "tag": "1"}
        push = {"origin": origin, "registrationId": registered[-1]["registrationId"]}

        def shown():
            """Messages with one tag replace each other, so it can be repeated."""
            devtools.send("ServiceWorker.deliverPushMessage", push | {"data": json.dumps(message)})
            page.wait_for_timeout(500)
            return page.evaluate(f"{ready}.then(r => r.getNotifications()).then(n => n[0]?.data)")

        assert wait_until(shown, 60, "a notification") == origin + message["link"]

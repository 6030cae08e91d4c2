"""An operator turns a simulated camera and talks through it, in a real Chromium."""

import asyncio
import wave
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from types import SimpleNamespace

import pytest
from playwright.sync_api import Page, expect
from testlib.accessibility import find_serious_faults
from testlib.page_user import CHROMIUM_ARGUMENTS, KilocamProcess
from testlib.postgres import open_directory
from testlib.requirements import find_chromium
from tests.acceptance.page.screen import PHONE, SHOWS
from tests.fakes.ptz_camera import decode, pitch_of, tone

from kilocam.cameras.simulate import CameraGroup, SimulatedFleet, Simulator
from kilocam.cameras.simulate.onvif.fleet import serve_devices, with_sub_streams
from kilocam.cameras.simulate.onvif.ptz import add_ptz
from kilocam.client import Client

pytestmark = [pytest.mark.full, pytest.mark.timeout(900)]
HERTZ = 700


@contextmanager
def simulated_camera():
    """In a thread, as the browser has the loop of this one."""
    started, stop = Future(), Future()

    async def run():
        fleet = with_sub_streams(SimulatedFleet(groups=[CameraGroup()]))
        async with Simulator(fleet) as simulator, serve_devices(simulator) as [device]:
            head = add_ptz(device)
            head.obeys_timeout = False
            started.set_result(
                SimpleNamespace(
                    url=simulator.url(0), device=device, head=head, stream=simulator.cameras[0]
                )
            )
            await asyncio.wrap_future(stop)

    with ThreadPoolExecutor(1) as thread:
        running = thread.submit(asyncio.run, run())
        try:
            yield started.result(120)
        finally:
            stop.set_result(None)
            running.result()


@pytest.fixture(scope="module")
def site(chromium):
    """A camera, a Kilocam, and a browser whose microphone hears a tone."""
    with ExitStack() as stack:
        folder = stack.enter_context(open_directory())
        camera = stack.enter_context(simulated_camera())
        (folder / "kilocam.toml").write_text(
            f'[[camera]]\nid = "gate"\nurl = "{camera.url}"\nonvif_url = "{camera.device.url}"\n'
        )
        kilocam = KilocamProcess(
            [
                "up",
                "--config",
                str(folder / "kilocam.toml"),
                "--data",
                str(folder / "data"),
                "--http",
                "127.0.0.1:0",
            ],
            folder / "up.log",
        )
        stack.callback(kilocam.stop)
        camera.server = kilocam.wait_line(r"^ready (\S+)")
        camera.token = (folder / "data" / "admin-token").read_text().strip()
        with wave.open(str(folder / "tone.wav"), "wb") as file:
            file.setparams((1, 2, 48_000, 0, "NONE", ""))
            file.writeframes(tone(HERTZ, 10, 48_000))
        microphone = [
            "--use-fake-device-for-media-stream",
            f"--use-file-for-fake-audio-capture={folder / 'tone.wav'}",
            "--host-resolver-rules=MAP kilocam.test 127.0.0.1",
            "--no-proxy-server",
        ]
        camera.browser = chromium.browser_type.launch(
            executable_path=find_chromium(), args=[*CHROMIUM_ARGUMENTS, *microphone]
        )
        stack.callback(camera.browser.close)
        expect.set_options(timeout=60_000)
        yield camera


@contextmanager
def camera_page(site, role="operator", host="127.0.0.1", **options):
    with site.browser.new_context(**options) as context:
        made = context.request.post(
            f"{site.server}/v1/tokens",
            headers={"Authorization": f"Bearer {site.token}"},
            data={"role": role, "name": "page"},
        )
        page = context.new_page()
        page.set_default_timeout(60_000)
        page.goto(site.server.replace("127.0.0.1", host) + "/#/camera/gate")
        assert page.evaluate(
            """token => fetch("/v1/session", {method: "POST", body: JSON.stringify({token}),
                headers: {"content-type": "application/json"}}).then(answer => answer.ok)""",
            made.json()["token"],
        )
        page.reload()
        video = page.get_by_test_id("stage").locator("video")
        page.wait_for_function(SHOWS, arg=video.element_handle())
        yield page


def button(page: Page, name: str):
    return page.get_by_role("button", name=name, exact=True)


def wait_until(page: Page, condition) -> None:
    for _ in range(1200):
        if condition():
            return
        page.wait_for_timeout(50)
    raise AssertionError(page.locator(".player").inner_text())


def test_mouse_and_keys_turn_the_camera_and_a_preset_is_reached(site, tmp_path):
    head = site.head
    with camera_page(site, viewport={"width": 1280, "height": 900}) as page:
        button(page, "Pan right").hover()
        page.mouse.down()
        wait_until(page, lambda: site.device.calls.count("ContinuousMove") > 1)
        assert head.velocity == (0.5, 0, 0)
        page.mouse.up()
        wait_until(page, lambda: not any(head.velocity))
        page.keyboard.down("ArrowUp")
        page.keyboard.down("+")
        wait_until(page, lambda: head.velocity == (0, 0.5, 0.5))
        page.keyboard.up("ArrowUp")
        page.keyboard.up("+")
        wait_until(page, lambda: not any(head.velocity))
        door = head.position
        button(page, "Save position…").click()
        page.get_by_label("Name").fill("<b>Door")
        button(page, "Save").click()
        button(page, "Home position").click()
        wait_until(page, lambda: head.position == (0, 0, 0))
        button(page, "<b>Door").click()
        wait_until(page, lambda: head.position == door)
        assert find_serious_faults(page) == []
        page.screenshot(path=tmp_path / "desktop.png")
        button(page, "Remove preset…").click()
        button(page, "Remove").click()
        expect(button(page, "<b>Door")).to_have_count(0)
        button(page, "Pan left").focus()
        page.keyboard.down("Space")
        wait_until(page, lambda: head.velocity.pan < 0)
        page.context.set_offline(True)  # the page's stop does not arrive
        wait_until(page, lambda: not any(head.velocity))


def test_finger_turns_the_camera_and_a_tone_arrives_beside_the_recording(site, tmp_path):
    heard = site.stream.speaker.heard
    with camera_page(site, permissions=["microphone"], **PHONE) as page:
        recorder, screen = set(site.stream.clients), page.context.new_cdp_session(page)

        @contextmanager
        def touch(name):
            box = button(page, name).bounding_box()
            point = {"x": box["x"] + 20, "y": box["y"] + 20}
            screen.send("Input.dispatchTouchEvent", {"type": "touchStart", "touchPoints": [point]})
            yield
            screen.send("Input.dispatchTouchEvent", {"type": "touchEnd", "touchPoints": []})

        with touch("Tilt down"):
            wait_until(page, lambda: site.head.velocity.tilt < 0)
        wait_until(page, lambda: not any(site.head.velocity))
        with touch("Hold to talk"):
            expect(button(page, "Speak now")).to_be_visible()
            wait_until(page, lambda: len(heard) >= 100)
            page.screenshot(path=tmp_path / "phone.png")
        expect(button(page, "Hold to talk")).to_be_visible()
        expect(page.get_by_role("alert")).to_have_count(0)
        assert find_serious_faults(page) == []
    pitch = pitch_of(decode(each.payload for each in list(heard)))
    print(f"sent {HERTZ} Hz, the camera heard {pitch:.1f} Hz in {len(heard)} packets")
    assert pitch == pytest.approx(HERTZ, abs=15)
    assert recorder
    assert site.stream.clients == recorder


@pytest.mark.parametrize(("host", "cause"), [("kilocam.test", "HTTPS"), ("127.0.0.1", "Allow it")])
def test_missing_microphone_is_explained(site, host, cause):
    with camera_page(site, host=host, permissions=[]) as page:
        button(page, "Hold to talk").focus()
        page.keyboard.down("Enter")
        expect(page.get_by_role("alert")).to_contain_text(cause)


def test_viewer_gets_no_controls(site):
    with camera_page(site, "viewer") as page:
        expect(page.get_by_label("Camera controls")).to_have_count(0)


def test_viewer_is_told_why_a_turned_camera_shows_nothing(site, tmp_path):
    mask = {"kind": "mask", "polygon": [[0, 0], [0.2, 0], [0.2, 0.2], [0, 0.2]]}
    with Client(site.server, site.token) as admin:
        admin.put_rule(id="gate", name="window", **mask)
        try:
            with camera_page(site, role="viewer") as viewer, camera_page(site) as operator:
                hidden = viewer.get_by_text("so its picture is hidden")
                admin.move_camera(id="gate", tilt=-1, seconds=1)
                expect(hidden).to_be_visible()
                expect(button(operator, "The masks fit this view")).to_be_visible()
                viewer.screenshot(path=tmp_path / "viewer.png")
                operator.screenshot(path=tmp_path / "operator.png")
                way_back = admin.list_presets(id="gate")["items"][-1]
                admin.go_to_preset(id="gate", preset=way_back["preset"])
                expect(hidden).to_have_count(0)
        finally:
            admin.remove_rule(id="gate", name="window")

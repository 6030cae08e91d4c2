"""The wall of cameras."""

from urllib.request import urlopen

from playwright.sync_api import Page, WebSocket, expect
from tests.acceptance.page.screen import FIELD, NewPage, eventually, grab, settle
from tests.acceptance.page.shared_system import RunningSystem

from kilocam.fleet import CameraInput

THOUSAND = [f"wall-{number:04}" for number in range(1000)]


def test_refused_camera_shows_its_reason(page: Page, system: RunningSystem) -> None:
    page.goto(f"{system.url}/#/")
    reason = "127.0.0.1:9 refuses connections; is the camera on, and is this its RTSP port?"
    expect(page.get_by_test_id("tile-refused")).to_contain_text(reason)
    page.get_by_role("button", name="Not recording: 1").click()
    expect(page.get_by_test_id("tile-cam-0")).to_have_count(0)
    page.get_by_test_id("tile-refused").click()
    expect(page.get_by_test_id("stage")).to_contain_text(reason)
    page.keyboard.press("Escape")
    page.get_by_role("button", name="Not recording: 1").click()
    expect(page.get_by_test_id("tile-cam-0")).to_be_visible()


def test_wall_of_a_thousand_cameras_plays_only_visible_ones(
    new_page: NewPage, system: RunningSystem
) -> None:
    cameras = [CameraInput(id=id_, url="rtsp://h/", enabled=False) for id_ in THOUSAND]
    page = new_page(signed_in=False)
    status = {"state": "recording", "since": None, "reason": "", "bitrate_bps": 1, "fps": 5,
              "last_packet_at": None}  # fmt: skip
    statuses = {"items": [{"id": id_, "status": status} for id_ in THOUSAND], "next_cursor": None}
    page.route(
        "**/v1/status*", lambda route: route.fulfill(json=statuses)
    )  # as if all were recorded
    sockets: list[WebSocket] = []

    def opened(socket: WebSocket) -> None:  # the library cannot keep a list's own method
        sockets.append(socket)

    page.on("websocket", opened)

    def connected() -> int:
        return sum(not socket.is_closed() for socket in sockets)

    def playing() -> list[str]:
        names = "all => all.map(each => each.dataset.testid)"
        found: list[str] = page.locator("video").evaluate_all(names)
        return found

    page.clock.install()
    page.goto(system.url)
    page.get_by_label(FIELD).fill(system.set_cameras("many", cameras))
    page.keyboard.press("Enter")
    expect(page.get_by_test_id("summary")).to_have_text("1000 of 1000 cameras recording")
    expect(page.locator(".tile")).to_have_count(1000)
    eventually(page, playing)
    page.clock.fast_forward(1500)  # tiles wait so long for a free place
    settle(page)
    assert len(playing()) <= 24
    assert playing()[0] == "live-wall-0000"
    most = 0
    for _ in range(12):
        page.mouse.wheel(0, 1500)
        page.wait_for_timeout(100)
        most = max(most, len(playing()), connected())
    last = page.get_by_test_id("tile-wall-0999")

    def at_the_end() -> bool:
        page.keyboard.press("End")  # tiles are laid out as they come into sight, so the end moves
        page.wait_for_timeout(300)
        return bool(last.evaluate("tile => tile.getBoundingClientRect().top < innerHeight"))

    eventually(page, at_the_end)
    eventually(page, lambda: "live-wall-0999" in playing() and min(playing()) > "live-wall-0900")
    page.clock.fast_forward(1500)  # tiles wait so long for a free place
    settle(page)
    assert max(most, len(playing()), connected()) <= 24
    page.get_by_role("searchbox", name="Find a camera").fill("0500")
    expect(page.locator(".tile")).to_have_count(1)


def test_page_sends_requests_only_to_its_server(page: Page, system: RunningSystem) -> None:
    asked: list[str] = []
    page.on("request", lambda request: asked.append(request.url))
    page.goto(f"{system.url}/")
    grab(page, "live-cam-0")
    assert asked
    assert all(url.startswith((system.url, "blob:", "data:")) for url in asked)
    with urlopen(f"{system.url}/healthz") as answer:
        assert answer.status == 200

"""Shows a page more cameras than a test can record. All have the pictures of one real camera."""

from collections.abc import Mapping

from playwright.sync_api import Page
from tests.acceptance.page.screen import eventually
from tests.acceptance.page.shared_system import RunningSystem

SINCE = "2025-03-04T14:02:00Z"
OFFLINE = {"state": "waiting", "cause": "timed_out", "reason": "it did not answer"}
FROZEN = {"faults": [{"class": "frozen", "text": "", "start": SINCE, "event_id": "1"}]}
_REAL_VIDEO = r"""window.WebSocket = class extends WebSocket {
    constructor(url) { super(url.replace(/wall-\d+/, "cam-0")); }
};"""


def pretend_cameras(
    page: Page, system: RunningSystem, count: int, states: Mapping[int, dict] | None = None
) -> None:
    """`wall-0` is named "Camera 0". Each 30 are a group, the first "Site 0"."""
    recording = {"state": "recording", "since": SINCE, "reason": ""}
    cameras = [
        {
            "id": f"wall-{n}",
            "name": f"Camera {n}",
            "groups": [f"Site {n // 30}"],
            "status": recording | (states or {}).get(n, {}),
        }
        for n in range(count)
    ]
    url = f"{system.url}/v1/cameras/cam-0/still.jpg"
    eventually(page, lambda: page.request.get(url).ok)
    picture = page.request.get(url).body()
    for path in ("cameras", "status"):
        page.route(f"**/v1/{path}?limit=*", lambda route: route.fulfill(json={"items": cameras}))
    page.route("**/still.jpg*", lambda it: it.fulfill(body=picture, content_type="image/jpeg"))
    page.add_init_script(_REAL_VIDEO)

"""Each view on the narrow screen of a phone."""

from playwright.sync_api import Page, expect
from testlib.recorder_harness import wait_until
from tests.acceptance.page.screen import WIDER, grab, open_camera, settle
from tests.acceptance.page.shared_system import RunningSystem, see


def test_phone_page_scrolls_only_vertically(phone: Page, system: RunningSystem) -> None:
    """390 CSS pixels; sideways there is nothing to find, on any view."""

    def assert_fits(name: str, text: str) -> None:
        expect(phone.get_by_test_id(name).filter(has_text=text).first).to_be_visible()
        settle(phone)
        assert phone.evaluate(WIDER) == [], phone.url

    start_us = system.hour.truth.spec.start_us
    see(system, "skateboard", start_us + 210_000_000)
    phone.goto(system.url)
    grab(phone, "live-cam-0")
    assert_fits("tile-refused", "refuses connections")
    phone.goto(f"{system.url}/#/search?q=skateboard")
    assert_fits("event", "skateboard")
    phone.goto(f"{system.url}/#/day")
    phone.get_by_role("link", name="Show today").click()

    def has_new_digest() -> bool:
        """The server keeps the digest of an earlier test for a minute."""
        if "skateboard" in phone.get_by_test_id("digest").inner_text():
            return True
        phone.wait_for_timeout(2000)
        phone.reload()
        return False

    wait_until(has_new_digest, 120, "a new digest")
    assert_fits("digest", "skateboard")
    open_camera(phone, system, "cam-0")
    grab(phone, "live-cam-0")
    assert_fits("gaps", "recorded")
    open_camera(phone, system, "refused")
    assert_fits("stage", "refuses connections")
    open_camera(phone, system, "hour", start_us + 1_250_000_000)
    grab(phone, "past")
    assert_fits("gaps", "timed out")

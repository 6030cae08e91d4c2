"""The page while the network to its server fails, and afterwards."""

from collections.abc import Iterator
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import Page, expect
from testlib.tcp_relay import TcpRelay, tcp_relay
from tests.acceptance.page.screen import advance_until
from tests.acceptance.page.shared_system import CAMERA_COUNT, RunningSystem

from kilocam.core import format_time

PLAYS = """video => new Promise(resolve => video.addEventListener(
    "timeupdate", () => !video.seeking && video.currentTime && resolve()))"""


@pytest.fixture
def relay(page: Page, system: RunningSystem) -> Iterator[TcpRelay]:
    """A network that can die; the wall plays over it."""
    port = urlsplit(system.url).port
    assert port is not None
    with tcp_relay(port) as it:
        url = f"http://127.0.0.1:{it.port}"
        assert page.request.post(f"{url}/v1/session", data={"token": system.token}).ok
        page.clock.install()
        page.goto(url)
        for camera in range(CAMERA_COUNT):
            page.get_by_test_id(f"live-cam-{camera}").evaluate(PLAYS)
        yield it
        it.stalled = False
        page.close()


def test_old_pictures_are_labelled_after_a_network_failure(page: Page, relay: TcpRelay) -> None:
    main = page.locator("main")
    expect(main).not_to_contain_text("No new picture")
    relay.stalled = True
    advance_until(page, lambda: main.inner_text().count("No new picture since") == CAMERA_COUNT)
    advance_until(page, lambda: "No news of the cameras since" in main.inner_text())
    assert "cameras recording" not in main.inner_text()
    relay.stalled = False
    page.clock.fast_forward(3000)  # until the page asks again
    expect(main).not_to_contain_text("No new picture")
    expect(main).to_contain_text("cameras recording")


def test_playback_starts_when_the_server_is_back(
    page: Page, system: RunningSystem, relay: TcpRelay
) -> None:
    relay.down = True
    at = format_time(system.hour.truth.spec.start_us)
    page.evaluate(f"location.hash = '#/camera/hour?at={at}'")
    stage = page.get_by_test_id("stage")
    advance_until(page, lambda: "trying again" in stage.inner_text())
    relay.down = False
    page.clock.fast_forward(2000)  # until the page tries again
    page.wait_for_function("() => document.querySelector('[data-testid=past]').currentTime > 0")
    expect(stage).to_have_text("", use_inner_text=True)

"""A real Chromium."""

from collections.abc import Iterator

import pytest
from bench.harness.page_user import launch_chromium
from playwright.sync_api import Browser


@pytest.fixture(scope="module")
def chromium() -> Iterator[Browser]:
    with launch_chromium() as browser:
        yield browser

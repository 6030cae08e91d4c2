"""One Chromium and one Kilocam for all files of this folder; each test gets fresh pages."""

from collections.abc import Iterator
from contextlib import ExitStack
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, Page
from testlib.page_user import LEAN_ARGUMENTS, launch_chromium
from tests.acceptance.page.screen import DESKTOP, PHONE, NewPage
from tests.acceptance.page.shared_system import RunningSystem, running_system

_shared = ExitStack()


@cache
def _start_once(start: Any, *arguments: str) -> Any:
    return _shared.enter_context(start(*arguments))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(nextitem: pytest.Item | None) -> Iterator[None]:
    """Stop the shared programs before a test of another folder; pytest has no such scope."""
    try:
        yield
    finally:
        if nextitem is None or nextitem.path.parent != Path(__file__).parent:
            _start_once.cache_clear()
            _shared.close()


@pytest.fixture(scope="module")
def system() -> RunningSystem:
    return _start_once(running_system)


@pytest.fixture(scope="module")
def chromium() -> Browser:
    return _start_once(launch_chromium, *LEAN_ARGUMENTS)


@pytest.fixture
def new_page(chromium: Browser, system: RunningSystem) -> Iterator[NewPage]:
    """Opens an empty page in a browser of its own, in another time zone than the cameras'."""
    system.remove_users()  # also those of a test that broke off
    with ExitStack() as stack:

        def new_page(*, signed_in: bool = True, **options: Any) -> Page:
            context = chromium.new_context(timezone_id="Asia/Kathmandu", **DESKTOP | options)
            stack.enter_context(context)
            if signed_in:
                given = {"token": system.token}
                assert context.request.post(f"{system.url}/v1/session", data=given).ok
            return context.new_page()

        yield new_page


@pytest.fixture
def page(new_page: NewPage) -> Page:
    return new_page()


@pytest.fixture
def phone(new_page: NewPage) -> Page:
    return new_page(**PHONE)

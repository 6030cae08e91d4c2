"""A real Chromium."""

from collections.abc import Iterator
from functools import partialmethod

import pytest
from playwright.sync_api import APIRequestContext, Browser
from testlib.page_user import LEAN_ARGUMENTS, launch_chromium


@pytest.fixture(scope="session", autouse=True)
def repeated_requests() -> Iterator[None]:
    """The server may close an idle connection just as a request leaves. Browsers then repeat it."""
    with pytest.MonkeyPatch.context() as patch:
        for name in ("get", "put", "post", "patch", "delete"):
            method = partialmethod(getattr(APIRequestContext, name), max_retries=1)
            patch.setattr(APIRequestContext, name, method)
        yield


@pytest.fixture(scope="module")
def chromium() -> Iterator[Browser]:
    with launch_chromium(*LEAN_ARGUMENTS) as browser:
        yield browser

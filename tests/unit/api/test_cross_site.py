"""Which pages may use the session cookie."""

import pytest
from starlette.requests import Request

from kilocam.api.authentication import refuse_cross_site
from kilocam.fleet.access import Problem

PAGE = "https://cams.example.org"


def asked(method: str = "POST", **headers: str) -> Request:
    raw = [(name.replace("_", "-").encode(), value.encode()) for name, value in headers.items()]
    return Request({"type": "http", "method": method, "path": "/", "headers": raw})


@pytest.mark.parametrize(
    "headers",
    [
        {"host": "cams.example.org"},
        {"host": "Cams.example.org:443"},
        {"host": "127.0.0.1:8000", "sec_fetch_site": "same-origin"},
        {"host": "127.0.0.1:8000", "x_forwarded_host": "cams.example.org"},
        {"host": "127.0.0.1:8000", "x_forwarded_host": "cams.example.org, inner.example.org"},
    ],
)
def test_own_page_is_allowed(headers: dict[str, str]) -> None:
    refuse_cross_site(asked(origin=PAGE, **headers))


@pytest.mark.parametrize(
    "headers",
    [
        {"host": "127.0.0.1:8000"},
        {"host": "127.0.0.1:8000", "sec_fetch_site": "cross-site"},
        {"host": "cams.example.org:8443", "sec_fetch_site": "same-site"},
        {"host": "other.example.org", "x_forwarded_host": "other.example.org"},
    ],
)
def test_page_of_another_site_is_refused(headers: dict[str, str]) -> None:
    with pytest.raises(Problem, match="Host header") as caught:
        refuse_cross_site(asked(origin=PAGE, **headers))
    assert caught.value.status == 403


def test_programs_and_reads_are_allowed() -> None:
    refuse_cross_site(asked(host="127.0.0.1:8000"))
    refuse_cross_site(asked("GET", host="127.0.0.1:8000", origin=PAGE))
    with pytest.raises(Problem):
        refuse_cross_site(asked(host="127.0.0.1:8000", origin="null"))

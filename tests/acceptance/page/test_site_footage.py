"""Footage that is recorded at a site, in the page of its centre."""

import json
from collections.abc import Iterator
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request
from uuid import uuid4

import pytest
from playwright.sync_api import Page, expect
from testlib.http_calls import urlopen
from tests.acceptance.page.screen import eventually, grab, numbers_while_grabbed, open_camera
from tests.acceptance.page.shared_system import RunningSystem

from kilocam.recording.log import Archive, coverage_records


class SimulatedSite:
    """A machine at another place that has the stored hour, as its centre hears of it."""

    def __init__(self, system: RunningSystem) -> None:
        self._system = system
        self._machine = str(uuid4())
        made = self._call("POST", "tokens", {"role": "site", "name": "north"}, system.token)
        self._token = made["token"]
        for path in ("cameras", "events"):
            with pytest.raises(HTTPError, match="403"):  # it may tell, and not read
                self._call("GET", path, b"")
        report = {"machine": self._machine, "cameras": []}
        with pytest.raises(HTTPError, match="403"):  # and nobody else may tell
            self._call("POST", "site/report", report, system.token)
        self._archive = Archive([system.data / "footage"])

    def report(self, *orders: dict[str, Any]) -> list[dict[str, Any]]:
        """It has one camera; what is wanted of it."""
        cameras = [{"id": "hour", "state": "recording"}]
        report = {"machine": self._machine, "cameras": cameras, "orders": orders}
        found: list[dict[str, Any]] = self._call("POST", "site/report", report)["orders"]
        return found

    def tell_coverage(self) -> None:
        """It has all of the hour."""
        start_us = self._system.hour.truth.spec.start_us
        span = (start_us, start_us + 3_600_000_000)
        self._bring(b"".join(coverage_records(self._archive, [self._system.hour.key], *span)))

    def carry_out(self, order: dict[str, Any]) -> None:
        """Bring what is wanted."""
        key, span = self._system.hour.key, (order["start_us"], order["end_us"])
        size = self._bring(b"".join(self._archive.records(key, *span)))
        self.report({"id": order["id"], "come": size, "size": size, "ended": True})

    def _bring(self, parcel: bytes) -> int:
        name, have = uuid4(), 0
        while have < len(parcel):
            path = f"site/parcels/{name}?at={have}&size={len(parcel)}"
            have = self._call("PUT", path, parcel[have : have + 500_000])["have"]
        return have

    def _call(self, method: str, path: str, given: object, token: str = "") -> Any:
        data = given if isinstance(given, bytes) else json.dumps(given).encode()
        headers = {"Authorization": f"Bearer {token or self._token}"}
        if data is not given:
            headers["Content-Type"] = "application/json"
        url = f"{self._system.url}/v1/{path}"
        with urlopen(Request(url, data, headers, method=method), timeout=30) as answer:
            return json.load(answer)


@pytest.fixture
def site(system: RunningSystem) -> Iterator[SimulatedSite]:
    """Its camera is removed afterwards."""
    yield SimulatedSite(system)
    request = Request(f"{system.url}/v1/cameras/north-hour", method="DELETE")
    request.add_header("Authorization", f"Bearer {system.token}")
    urlopen(request).close()


def test_footage_of_a_site_is_fetched_and_plays(
    page: Page, system: RunningSystem, site: SimulatedSite
) -> None:
    assert site.report() == []
    site.tell_coverage()
    at_us = system.hour.truth.spec.start_us + 600_000_000
    open_camera(page, system, "north-hour", at_us)
    expect(page.get_by_test_id("at-site")).to_contain_text("is recorded at the site")
    page.get_by_role("button", name="Fetch this minute").click()
    wanted: list[dict[str, Any]] = []

    def ordered() -> bool:
        wanted.extend(site.report())
        return bool(wanted)

    eventually(page, ordered)
    site.carry_out(wanted[0])
    expect(page.get_by_test_id("at-site")).to_have_count(0)
    shown = grab(page, "past")
    assert shown.number in numbers_while_grabbed(system, shown)
    assert abs(shown.now_us - at_us) < 30_000_000
    page.goto(f"{system.url}/#/")
    tile = page.get_by_test_id("tile-north-hour")
    expect(tile.get_by_test_id("glimpse-north-hour")).to_be_visible()

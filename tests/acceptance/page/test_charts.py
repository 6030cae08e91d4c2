"""Charts: bars, their table and file, and the heat map."""

import re
from datetime import datetime
from zoneinfo import ZoneInfo

import pytest
from playwright.sync_api import Page, expect
from testlib.accessibility import find_serious_faults
from testlib.page_user import REFUSED
from tests.acceptance.page.screen import PHONE, NewPage
from tests.acceptance.page.shared_system import RunningSystem
from tests.fakes.chart_days import store_crowd, store_walks, store_windows

from kilocam.core import CameraKey, format_time, parse_time
from kilocam.core.units import HOUR_US
from kilocam.fleet import CameraInput, Fleet

DOOR, TILL = CameraKey("counted", "door"), CameraKey("counted", "till")
INWARD = [(0.1, 0.5), (0.9, 0.5)]
IS_PAINTED = """(canvas, y) => canvas.getContext("2d")
    .getImageData(canvas.width / 2, canvas.height * y, 1, 1).data[3] > 0"""


@pytest.fixture(scope="module")
def viewer(system: RunningSystem) -> dict[str, str]:
    """Today from 8 to 9, three people passed the door, and a dog the till."""
    cameras = [CameraInput(id=key.camera, url=REFUSED, enabled=False) for key in (DOOR, TILL)]
    token = system.set_cameras(DOOR.tenant, cameras)
    eight = datetime.now(ZoneInfo(system.timezone)).replace(hour=8, minute=0, second=0)
    at_us = int(eight.timestamp()) * 1_000_000

    async def store(database, keyring) -> None:
        line = {"kind": "line", "line": [[0.5, 1], [0.5, 0]]}
        await Fleet(database, keyring).rules.put(*DOOR, "sill", line, actor="test")
        await store_windows(database, DOOR, [at_us, at_us + HOUR_US])
        await store_walks(database, DOOR, at_us, [INWARD, INWARD, INWARD[::-1]])
        await store_walks(database, TILL, at_us, [INWARD], "dog")

    system.write(store)
    return {"token": token}


def test_chart_is_narrowed_to_a_line_and_leads_to_the_player(
    new_page: NewPage, system: RunningSystem, viewer: dict[str, str]
) -> None:
    page = new_page(signed_in=False)
    assert page.request.post(f"{system.url}/v1/session", data=viewer).ok
    page.goto(f"{system.url}/#/charts")
    bars, legend = page.get_by_test_id("hour"), page.get_by_test_id("legend")
    expect(legend).to_contain_text("People 3 Animals 1")
    expect(bars.nth(8)).to_have_attribute("href", re.compile(r"#/review\?day="))
    page.get_by_label("Camera or group").select_option("camera=door")
    page.get_by_text("Show as a table").press("Enter")
    for hour, total in (("07:00", "–"), ("08:00", "3"), ("09:00", "0")):
        expect(page.get_by_role("row", name=hour).get_by_role("cell").nth(1)).to_have_text(total)
    heat = page.get_by_test_id("heat-map").locator("canvas")
    assert [heat.evaluate(IS_PAINTED, y) for y in (0.1, 0.5)] == [False, True]
    assert find_serious_faults(page) == []
    page.get_by_label("Zone or line").select_option("line=sill")
    with page.expect_download() as download:
        page.get_by_role("link", name="CSV").click()
    assert download.value.path().read_text().splitlines()[9].endswith(",3,2,1")
    bars.nth(7).press("ArrowRight")
    expect(bars.nth(8)).to_be_focused()
    page.keyboard.press("Enter")
    expect(page).to_have_url(re.compile(r"#/camera/door\?at="))
    page.go_back()
    expect(legend).to_contain_text("Inward 2 Outward 1")


def test_line_that_misses_a_crowd_says_at_least(new_page: NewPage, system: RunningSystem) -> None:
    key = DOOR._replace(tenant="crowds")
    token = system.set_cameras(key.tenant, [CameraInput(id=key.camera, url=REFUSED, enabled=False)])
    midnight = datetime.now(ZoneInfo(system.timezone)).replace(hour=0, minute=0, second=0)
    at_us = int(midnight.timestamp()) * 1_000_000

    async def store(database, keyring) -> None:
        line = {"kind": "line", "line": [[0.5, 1], [0.5, 0]]}
        await Fleet(database, keyring).rules.put(*key, "sill", line, actor="test")
        await store_walks(database, key, at_us, [INWARD])
        await store_crowd(database, key, at_us + 2_000_000)

    system.write(store)
    page = new_page(signed_in=False)
    assert page.request.post(f"{system.url}/v1/session", data={"token": token}).ok
    page.goto(f"{system.url}/#/charts?camera=door&line=sill")
    expect(page.get_by_test_id("totals")).to_contain_text("at least 1")
    expect(page.get_by_test_id("uncountable")).to_contain_text("larger detector")


def test_day_of_25_hours_fits_a_phone(new_page: NewPage, system: RunningSystem) -> None:
    phone: Page = new_page(**PHONE)
    midnight_us = parse_time("2026-10-24T22:00:00Z")
    times = [format_time(midnight_us + n * HOUR_US) for n in range(26)]
    hour = {"state": "complete", "count": 15, "parts": {"car": 15}, "usual": 10, "analysed": 1}
    hours = [hour | {"start": times[n], "end": times[n + 1]} for n in range(25)]
    session = phone.request.get(f"{system.url}/v1/session").json() | {"timezone": "Europe/Berlin"}
    phone.route("**/v1/session", lambda route: route.fulfill(json=session))
    phone.route("**/v1/charts/hours?*", lambda route: route.fulfill(json={"hours": hours}))
    phone.goto(f"{system.url}/#/charts?day=2026-10-25")
    expect(phone.get_by_test_id("totals").locator("dd")).to_have_text(["375", "+50 %", "00:00"])
    phone.get_by_text("Show as a table").tap()
    expect(phone.get_by_role("rowheader", name="02:00")).to_have_text(["02:00 CEST", "02:00 CET"])
    assert find_serious_faults(phone) == []

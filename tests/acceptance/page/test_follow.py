"""Follow: from an event to its route, onto the site plan and into a case."""

import re

import httpx
import numpy as np
import pytest
from playwright.sync_api import Page, Route, expect
from testlib.accessibility import find_serious_faults
from testlib.page_user import REFUSED
from tests.acceptance.page.screen import PHONE, NewPage, choose
from tests.acceptance.page.shared_system import ROUTE_CAMERAS, RunningSystem
from tests.acceptance.page.stored_route import store_route
from tests.fakes.image_files import encode_picture

from kilocam.fleet import Fleet, Role

GATE, HALL, DOCK = ROUTE_CAMERAS
S = 1_000_000


@pytest.fixture(scope="module")
def sightings(system: RunningSystem) -> list[str]:
    """Five on four stops, of which the last has no footage. A stranger passes too."""
    admin = {"Authorization": f"Bearer {system.token}"}
    system.set_cameras(GATE.tenant, [])
    for tenant, id_ in ROUTE_CAMERAS:
        camera = {"id": id_, "name": id_.title(), "url": REFUSED, "enabled": False}
        url = f"{system.url}/v1/cameras?tenant={tenant}"
        httpx.post(url, json=camera, headers=admin, timeout=60).raise_for_status()
    start_us = system.hour.truth.spec.start_us
    store_route(system, [(DOCK, start_us + 10 * S)], vector=(0.0, 1.0))
    seconds = [(GATE, 6), (HALL, 16), (HALL, 20), (DOCK, 30), (GATE, 600)]
    return store_route(system, [(key, start_us + second * S) for key, second in seconds])


def sign_in(page: Page, system: RunningSystem, role: Role) -> Page:
    made = system.write(lambda *parts: Fleet(*parts).tokens.create(GATE.tenant, role, actor="test"))
    assert page.request.post(f"{system.url}/v1/session", data={"token": made.secret}).ok
    return page


def put_plan(page: Page, system: RunningSystem) -> None:
    positions = {"gate": [0.1, 0.8], "hall": [0.5, 0.2], "dock": [0.9, 0.6]}
    layout = {"name": "Site", "cameras": list(positions), "positions": positions, "shared": True}
    url = f"{system.url}/v1/layouts/site"
    assert page.request.put(url, data=layout).ok
    plan = encode_picture(np.full((200, 320, 3), 225, np.uint8), "png")
    assert page.request.put(f"{url}/plan", data=plan, headers={"content-type": "image/png"}).ok


def saved_cameras(page: Page, system: RunningSystem) -> list[str]:
    expect(page).to_have_url(re.compile("#/saved/."))
    cases = page.request.get(f"{system.url}/v1/cases").json()["items"]
    [case] = [each for each in cases if page.url.endswith(each["id"])]
    assert len(case["events"]) == len(case["clips"])
    return [clip["camera"] for clip in case["clips"]]


def test_route_is_corrected_and_saved_as_a_case(
    new_page: NewPage, system: RunningSystem, sightings: list[str]
) -> None:
    page = sign_in(new_page(signed_in=False), system, Role.OPERATOR)
    put_plan(page, system)
    page.goto(f"{system.url}/#/search?q=person")
    page.get_by_role("button", name="Hall (2)").click()
    expect(page.get_by_test_id("event")).to_have_count(2)
    choose(page.get_by_test_id("event").first, "Follow")
    stops = page.get_by_test_id("stop").get_by_role("heading")
    expect(stops).to_have_text(["Gate", "Hall", "Dock", "Gate"])
    expect(page.get_by_test_id("sighting")).to_have_count(len(sightings))
    markers = page.get_by_test_id("route-plan").get_by_role("button")
    expect(markers).to_have_text(["1, 4", "2", "3"])
    assert find_serious_faults(page) == []
    choose(page.get_by_test_id("sighting").last, "Leave out")
    expect(markers).to_have_text(["1", "2", "3"])
    page.go_back()
    expect(page.get_by_role("button", name="Hall (2)", pressed=True)).to_be_visible()
    page.go_forward()
    expect(stops).to_have_text(["Gate", "Hall", "Dock"])
    page.get_by_role("button", name="Save as a case").click()
    assert saved_cameras(page, system) == ["gate", "hall", "dock"]


def test_stop_without_footage_is_named_and_the_others_are_saved_once(
    new_page: NewPage, system: RunningSystem, sightings: list[str]
) -> None:
    phone = sign_in(new_page(signed_in=False, **PHONE), system, Role.OPERATOR)
    phone.goto(f"{system.url}/#/follow/{sightings[0]}")
    phone.get_by_role("button", name="Save as a case").tap()
    expect(phone.get_by_role("alert")).to_contain_text("Stop 4, Gate, was not saved")
    assert find_serious_faults(phone) == []
    with phone.expect_response("**/v1/cases"):
        phone.get_by_role("button", name="Save the missing clips").tap()
    phone.get_by_role("link", name="Open the case").tap()
    assert saved_cameras(phone, system) == ["gate", "hall", "dock"]


def test_route_says_what_is_unchecked_and_why(
    new_page: NewPage, system: RunningSystem, sightings: list[str]
) -> None:
    page = sign_in(new_page(signed_in=False), system, Role.VIEWER)
    answer = page.request.get(f"{system.url}/v1/events/{sightings[0]}/route").json()
    answer["progress"] = {"unchecked": 7, "whole": True, "without_picture": 2}

    def fulfill(route: Route) -> None:
        route.fulfill(json=answer)

    page.route("**/route?*", fulfill)
    page.goto(f"{system.url}/#/follow/{sightings[0]}")
    note = page.get_by_test_id("unchecked")
    expect(note).to_contain_text(re.compile(r"not checked yet: 7.*checks them now.*missing: 2"))
    answer["problem"] = "the model has crashed"
    expect(note).to_contain_text("crashed")
    expect(page.get_by_role("button", name="Save as a case")).to_have_count(0)

"""Signing in and out, by a link and by a token."""

from urllib.error import HTTPError
from urllib.request import Request

import pytest
from playwright.sync_api import expect
from testlib.http_calls import urlopen
from tests.acceptance.page.screen import FIELD, PHONE, WIDER, NewPage
from tests.acceptance.page.shared_system import RunningSystem


def test_sign_in_link_works_once_and_is_then_refused_with_an_explanation(
    new_page: NewPage, system: RunningSystem
) -> None:
    # The printed link may be older than its ten minutes by now.
    link = system.url + new_page().request.post(f"{system.url}/v1/session/links").json()["link"]
    page = new_page(signed_in=False)
    page.goto(link)
    expect(page.get_by_test_id("summary")).to_be_visible()
    page.context.clear_cookies()
    page.goto(link)
    expect(page.get_by_role("alert")).to_contain_text("used already")
    expect(page.locator("body")).not_to_contain_text("`")
    expect(page.get_by_text("kilocam link")).to_be_visible()  # where a new one comes from
    page.get_by_label(FIELD).fill(system.token)
    page.get_by_role("button", name="Sign in").click()
    expect(page.get_by_test_id("summary")).to_be_visible()


def test_token_signs_in_and_sign_out_ends_the_session(
    new_page: NewPage, system: RunningSystem
) -> None:
    page = new_page(signed_in=False)
    page.goto(f"{system.url}/#/camera/cam-1")
    expect(page.get_by_role("heading", name="Sign in to Kilocam")).to_be_visible()
    page.get_by_label(FIELD).fill("kct.default.0000000000.wrong")
    page.keyboard.press("Enter")
    expect(page.get_by_role("alert")).to_contain_text("“kilocam token create”")
    page.get_by_label(FIELD).fill(system.token)
    page.keyboard.press("Enter")
    expect(page.get_by_role("heading", name="cam-1")).to_be_visible()  # where the address pointed
    [cookie] = page.context.cookies()
    stolen = Request(
        f"{system.url}/v1/session", headers={"Cookie": f"{cookie['name']}={cookie['value']}"}
    )
    assert cookie["httpOnly"]
    with urlopen(stolen) as answer:
        assert answer.status == 200
    page.get_by_role("button", name="Account", exact=True).click()
    page.get_by_role("button", name="Sign out").click()
    expect(page.get_by_role("heading", name="Sign in to Kilocam")).to_be_visible()
    with pytest.raises(HTTPError, match="401"):
        urlopen(stolen)


def test_signing_in_fits_a_phone(new_page: NewPage, system: RunningSystem) -> None:
    page = new_page(signed_in=False, **PHONE)
    page.goto(f"{system.url}/#/link-refused")
    page.get_by_label(FIELD).wait_for()
    assert page.evaluate(WIDER) == []

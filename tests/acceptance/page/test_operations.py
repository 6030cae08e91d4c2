"""The list of operations, with one that has succeeded and one that has failed."""

from playwright.sync_api import expect
from testlib.page_user import Person
from tests.acceptance.page.screen import WIDER

from kilocam.core import format_time

S = 1_000_000


def test_list_shows_how_operations_ended_and_leads_to_the_result(phone, system):
    faults = []
    user = Person(phone.context, "Operator", faults)
    at_us = system.hour.truth.shots[0].wall_us + 20 * S
    for name, start_us in (("Before the camera", at_us - 86_400 * S), ("<b>Parcel</b>", at_us)):
        span = {"from": format_time(start_us), "to": format_time(start_us + 5 * S)}
        begun = phone.request.post(
            f"{system.url}/v1/cases",
            data={"name": name, "cameras": ["hour"], **span},
            headers={"Prefer": "respond-async"},
        )
        assert begun.status == 202
    user.page.goto(f"{system.url}/#/saved")
    user.click("Account", "Operations")
    rows = user.page.get_by_test_id("operation")
    saved = rows.filter(has_text="<b>Parcel</b>")
    expect(saved).to_contain_text("Done")
    expect(rows.filter(has_text="Before the camera")).to_contain_text("Failed")
    user.check("operations")
    assert user.page.evaluate(WIDER) == []
    saved.get_by_role("link", name="Open").click()
    user.page.wait_for_url("**/#/saved/*")
    assert phone.request.delete(f"{system.url}/v1/cases/{user.page.url.rpartition('/')[2]}").ok
    assert faults == []

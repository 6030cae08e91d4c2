"""A parcel area drawn in a real Chromium."""

from urllib.error import HTTPError

import pytest
from playwright.sync_api import Page, expect
from tests.acceptance.page.shared_system import RunningSystem
from tests.acceptance.page.test_rules import _remove_rules, add_rule, asked, click_in_picture, view

__all__ = ["_remove_rules", "view"]


def test_parcel_area_is_a_zone_and_offers_its_model(view: Page, system: RunningSystem) -> None:
    add_rule(view, "parcels")
    click_in_picture(view, (0.2, 0.6), (0.6, 0.6), (0.6, 0.8), (0.2, 0.8))
    view.get_by_role("button", name="Save", exact=True).click()
    expect(view.get_by_test_id("count-parcel-area")).to_have_text("Today 0 delivered or taken")
    (rule,) = asked(system, "GET", "rules")["items"]
    assert (rule["kind"], rule["classes"]) == ("zone", ["package"])
    expect(view.get_by_test_id("parcel-model")).to_contain_text("a model is missing")


def test_line_for_parcels_is_refused(system: RunningSystem) -> None:
    line = {"kind": "line", "line": [[0, 0], [1, 1]], "classes": ["package"]}
    with pytest.raises(HTTPError) as refusal:
        asked(system, "PUT", "rules/door", line)
    assert (refusal.value.code, b"draw a zone" in refusal.value.read()) == (422, True)

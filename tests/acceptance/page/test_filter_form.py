"""The least scores and sizes in a camera's form, over a stand-in for the API."""

from playwright.sync_api import expect
from tests.acceptance.page.test_page_alone import ADMIN, opened  # noqa: F401


def test_percentages_are_tried_and_saved_as_shares(opened):  # noqa: F811
    camera = {
        "id": "gate",
        "name": "Gate",
        "url": "",
        "has_address": False,
        "groups": [],
        "labels": [],
        "classes": [],
        "min_score": {"dog": 0.55},
        "version": 1,
        "status": {"state": "imported", "reason": ""},
    }
    answers = {
        "cameras": {"items": [camera], "next_cursor": None},
        "status": {"items": [camera], "next_cursor": None},
        "cameras/gate/filter-preview": {"checked": 9, "left_out": []},
    }
    page = opened("UTC", "UTC", "#/settings/cameras?camera=gate", session=ADMIN, **answers)
    page.get_by_text("Least score and size").click()
    expect(page.get_by_label("Dogs: Least score")).to_have_value("55")
    with page.expect_request(lambda sent: "min_area=vehicle%3D0.007" in sent.url):
        page.get_by_label("Vehicles: Least size").fill("0.7")
    expect(page.get_by_role("dialog")).to_contain_text("0 of 9")
    with page.expect_request(lambda sent: sent.method == "PATCH") as saved:
        page.get_by_role("button", name="Save", exact=True).click()
    assert saved.value.post_data_json["min_area"] == {"vehicle": 0.007}
    assert "min_score" not in saved.value.post_data_json

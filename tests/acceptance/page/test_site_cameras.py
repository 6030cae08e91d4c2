"""The settings of a site's cameras, over a stand-in for the API."""

from playwright.sync_api import expect
from tests.acceptance.page.test_page_alone import ADMIN, SITE, opened  # noqa: F401


def test_list_goes_to_a_site_and_its_device_shows(opened):  # noqa: F811
    camera = {
        "id": "north-gate",
        "name": "Gate",
        "url": "site://north/gate",
        "site": "north",
        "site_allows": "operate",
        "groups": [],
        "labels": [],
        "classes": [],
        "enabled": True,
        "weight": 1,
        "version": 1,
        "detect_url": "",
        "transport": "auto",
        "status": {"state": "at_site", "reason": ""},
    }
    site = {"name": "north", "allow": "admin", "connected": True, "cameras": ["north-gate"]}
    answers = {
        "cameras": {"items": [camera], "next_cursor": None},
        "status": {"items": [camera], "next_cursor": None},
        "sites": {"items": [site]},
        "cameras/north-gate/device": {"state": "connected", "model": "Dome 7"},
        "cameras.csv": {"rows": []},
    }
    page = opened("UTC", "UTC", "#/settings/cameras", session=ADMIN, **answers)
    page.get_by_role("button", name="Import and export").click()
    page.get_by_role("button", name="Import a list").click()
    page.get_by_role("dialog").get_by_label("Site").select_option("north")
    file = {"name": "a.csv", "mimeType": "text/csv", "buffer": b"name,url"}
    page.get_by_label("CSV file").set_input_files(file)
    with page.expect_request(lambda sent: "cameras.csv" in sent.url and "site=north" in sent.url):
        page.get_by_role("button", name="Check the file").click()
    page.keyboard.press("Escape")
    page.goto(f"{SITE}/#/settings/cameras?camera=north-gate")
    expect(page.get_by_test_id("device")).to_contain_text("Dome 7")

"""Buttons that begin an operation show its progress and its result, over a stand-in for the API."""

from playwright.sync_api import expect
from tests.acceptance.page.test_page_alone import ADMIN, NAMED, SITE, opened  # noqa: F401


def test_buttons_show_progress_and_result(opened):  # noqa: F811
    operation = {"id": "1", "progress": 0.4}
    status = {"name": "hook", "state": "ok", "stored_dead_letters": 3}
    report = {"rows": [{"line": 2, "result": "added"}]}
    answers = {
        "operations/1": operation,
        "outputs": {"items": [{"name": "hook", "kind": "webhook", "status": status}]},
        "streams/hook/letters/resend": operation,
        "cameras/gate/rules": {"items": [{"name": "door", "title": "Door", "kind": "zone"}]},
        "cameras/gate/rules/door/evaluate": operation,
        "cameras.csv": lambda sent: operation if "prefer" in sent.headers else report,
    }
    page = opened("UTC", "UTC", "#/settings/outputs", session=ADMIN, cameras=NAMED, **answers)

    def run(button: str, result: dict, shown: str) -> None:
        operation.update(state="running")
        page.get_by_role("button", name=button, exact=True).last.click()
        expect(page.get_by_role("progressbar", name=button)).to_have_attribute("value", "0.4")
        operation.update(state="succeeded", result=result)
        expect(page.get_by_text(shown)).to_be_visible()

    run("Send again", {"delivered": 2, "refused": 1}, "Delivered: 2. Refused again: 1.")
    run("Send again", {"delivered": 0, "refused": 0, "hidden": 3}, "because of a mask: 3.")
    page.goto(f"{SITE}/#/settings/cameras")
    page.get_by_role("button", name="Import and export").click()
    page.get_by_role("button", name="Import a list").click()
    file = {"name": "a.csv", "mimeType": "text/csv", "buffer": b"name,url"}
    page.get_by_label("CSV file").set_input_files(file)
    page.get_by_role("button", name="Check the file").click()
    run("Import", report, "The list was imported")
    page.goto(f"{SITE}/#/camera/gate")
    page.get_by_label("More for Door").click()
    page.get_by_role("button", name="Apply to the past").click()
    expect(page.get_by_label("Number of days")).to_be_visible()
    run("Apply to the past", {"hits": 12}, "Results: 12.")

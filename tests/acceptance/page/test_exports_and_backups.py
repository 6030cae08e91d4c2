"""The dialog of an export and the form of the nightly backup, over a stand-in for the API."""

from playwright.sync_api import expect
from tests.acceptance.page.test_page_alone import ADMIN, opened  # noqa: F401

from kilocam.core.settings import Settings
from kilocam.core.settings.forms import field_schemas, form_values

LACKS = "the file lacks some of its 24 h: 1 min erased"


def export(opened, state, **ending):  # noqa: F811
    status = {"id": "1", "kind": "export", "state": state, "result": {}, "problem": None, **ending}
    answers = {"cameras/gate/timelapse.mp4": status}
    page = opened("UTC", "UTC", "#/camera/gate?at=2026-03-29T15:04:00Z", **answers)
    page.get_by_role("button", name="More", exact=True).click()
    page.get_by_role("button", name="Time-lapse of 24 hours").click()
    return page.get_by_role("dialog")


def test_export_says_what_it_lacks(opened):  # noqa: F811
    dialog = export(opened, "succeeded", result={"url": "/v1/file", "left_out": LACKS})
    expect(dialog).to_contain_text("1 min erased")
    expect(dialog.get_by_role("link", name="Download")).to_be_visible()


def test_direct_download_is_offered_only_if_it_can_help(opened):  # noqa: F811
    for status, link_count in ((404, 0), (413, 1)):
        dialog = export(opened, "failed", problem={"status": status, "detail": "it has failed"})
        expect(dialog).to_contain_text("has failed")
        expect(dialog.get_by_role("link", name="Download directly")).to_have_count(link_count)


def test_nightly_backup_is_chosen_in_its_form(opened):  # noqa: F811
    values = form_values(Settings())
    items = [e.model_dump() | {"value": values[e.key], "fixed_by": None} for e in field_schemas()]
    forms = {"items": items, "is_applying": False, "undone": "", "is_shared": False}
    answers = {
        "session": ADMIN | {"manages_installation": True},
        "installation/settings/forms": forms,
    }
    page = opened("UTC", "UTC", "#/settings/backup", **answers)
    page.get_by_label("Folder", exact=True).fill("/mnt/nas/kilocam")
    page.get_by_label("Backups to keep").fill("14")
    with page.expect_request(lambda sent: sent.method == "PATCH") as saved:
        page.get_by_role("button", name="Save", exact=True).click()
    assert saved.value.post_data_json == {"backup": {"path": "/mnt/nas/kilocam", "keep": 14}}

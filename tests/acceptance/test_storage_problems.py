"""Settings → Storage and Health tell the truth about cameras, a NAS and a folder that vanished."""

import shutil

import pytest
from playwright.sync_api import Browser, expect
from testlib.page_user import REFUSED
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import running_kilocam

from kilocam.recording.log import log_files

pytestmark = pytest.mark.full
WAIT_MS = 90_000


def test_storage_shows_own_rules_the_nas_and_a_loss(chromium: Browser, tmp_path) -> None:
    (nas := tmp_path / "nas").mkdir()
    extra, roles = f'[storage]\ncold = "{nas.as_uri()}"\n', "recorder,control,api"
    with running_kilocam(1, extra=extra, roles=roles) as it, chromium.new_page() as page:

        def problems(kind: str) -> list[dict]:
            return [each for each in it.get_json("/v1/health")["problems"] if each["kind"] == kind]

        it.wait_ready()
        it.post_json("/v1/cameras", {"id": "imported", "url": REFUSED, "keep": "1d"})
        assert page.request.post(f"{it.url}/v1/session", data={"token": it.token}).ok
        page.goto(f"{it.url}/#/welcome/storage")
        expect(page.get_by_test_id("own-keeps")).to_contain_text("imported (1 day)")
        expect(page.get_by_test_id("store-space")).to_contain_text("free", timeout=WAIT_MS)
        page.get_by_label("Keep footage for").fill("8")
        expect(page.get_by_label("Use this time for all cameras")).to_be_checked()
        page.screenshot(path=tmp_path / "first-run.png")
        page.get_by_role("button", name="Continue").click()
        page.wait_for_url("**/models")
        rules = it.get_json("/v1/retention/rules")
        assert (rules["default"]["keep"], rules["items"]) == ("14d", [])

        shutil.rmtree(it.data / "footage", ignore_errors=True)
        nas.rename(tmp_path / "away")
        wait_until(lambda: problems("footage_missing"), 90, "the loss")
        wait_until(lambda: log_files([it.data / "footage"]), 90, "new footage")
        it.stop(waits_for_footage=False)
        shutil.rmtree(it.data / "run")
        it.start(extra=extra, roles=roles)
        it.wait_ready()
        wait_until(lambda: problems("footage_missing"), 90, "the loss after a restart")
        wait_until(lambda: problems("not_copied"), 90, "the NAS")

        page.goto(f"{it.url}/#/health")
        page.get_by_test_id("problem-not_copied").get_by_role("link", name="Fix").click()
        expect(page.get_by_label("Folder or address")).to_be_visible()
        page.goto(f"{it.url}/#/settings/storage")
        expect(page.locator(".forecast.short")).to_be_visible(timeout=WAIT_MS)
        page.screenshot(path=tmp_path / "storage.png", full_page=True)
        page.get_by_role("button", name="Accept the loss").click()
        wait_until(lambda: not problems("footage_missing"), 90, "the end of the problem")

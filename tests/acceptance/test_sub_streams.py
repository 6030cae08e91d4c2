"""A camera with two streams in the whole product: events, the page, and a sub stream that fails."""

import subprocess
import sys
from functools import partial
from pathlib import Path

import httpx
import pytest
from bench.sub_stream import started
from playwright.sync_api import Browser, expect
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import between

pytestmark = pytest.mark.full
SETTINGS = "[storage]\nencrypt = true\n[machine]\nrecorders = 2\n"


def test_camera_with_a_squeezed_sub_stream(chromium: Browser, tmp_path: Path) -> None:
    with started(1, "352x288", SETTINGS) as (it, played):
        headers = {"Authorization": f"Bearer {it.token}"}
        camera = {"id": "gate", "url": played.url(0), "detect_url": played.url(1), "record": "both"}
        it.post_json("/v1/cameras", camera)

        def analysed() -> list[str]:
            found = it.get_json("/v1/cameras/gate/streams")
            return [each["name"] for each in found["items"] if each["analysed"] and found["fit"]]

        def sees_people() -> bool:
            return bool(
                it.get_json(f"/v1/events?camera=gate&class=person&{between(3, 0)}")["items"]
            )

        wait_until(lambda: analysed() == ["sub"], 90, "the sub stream is analysed")
        wait_until(lambda: b'stage="alignment"' in it.get("/metrics"), 90, "streams compared")
        wait_until(sees_people, 90, "people")
        assert b"gate.sub" not in it.get("/metrics") + it.get("/v1/analysis") + it.get("/v1/status")
        argv = [sys.executable, "-m", "kilocam", "camera", "show", "gate", "--data", str(it.data)]
        show = partial(subprocess.run, argv, capture_output=True, text=True, check=True)
        wait_until(lambda: "h264 352x288" in show().stdout, 60, "the size of the sub stream")

        context = chromium.new_context(viewport={"width": 700, "height": 800})
        assert context.request.post(f"{it.url}/v1/session", data={"token": it.token}).ok
        page = context.new_page()
        page.goto(it.url)
        video = page.get_by_test_id("live-gate")
        expect(video).to_have_js_property("videoWidth", 352)
        expect(video).to_have_css("object-fit", "fill")
        page.screenshot(path=tmp_path / "wall.png")
        page.get_by_test_id("tile-gate").click()
        expect(page.get_by_test_id("stage").locator("video")).to_have_js_property(
            "videoWidth", 1920
        )
        page.get_by_role("button", name="More", exact=True).click()
        page.get_by_role("button", name="Sub stream").click()
        expect(video).to_have_js_property("videoWidth", 352)
        page.screenshot(path=tmp_path / "camera.png")
        page.get_by_test_id("stage").dblclick()
        expect(video).to_have_js_property("videoWidth", 1920)

        change = {"detect_url": played.url(99)}
        httpx.patch(
            f"{it.url}/v1/cameras/gate", json=change, headers=headers, trust_env=False
        ).raise_for_status()
        wait_until(
            lambda: it.get_json("/v1/cameras/gate")["status"]["sub_stream_problem"],
            60,
            "the problem",
        )
        offered = it.figure("analyst-0", "looked")
        wait_until(lambda: it.figure("analyst-0", "looked") > offered + 3, 60, "analysis goes on")
        wait_until(sees_people, 90, "people in the main stream")
        page.goto(f"{it.url}/#/settings/cameras")
        page.get_by_role("button", name="Change gate").click()
        page.get_by_text("What its streams cost").click()
        page.get_by_test_id("streams").scroll_into_view_if_needed()
        expect(page.get_by_test_id("streams")).to_contain_text("the main stream is analysed")
        page.screenshot(path=tmp_path / "streams.png")
        context.close()

        httpx.delete(
            f"{it.url}/v1/cameras/gate", headers=headers, trust_env=False
        ).raise_for_status()
        wait_until(lambda: not it.get_json("/v1/status")["items"], 60, "the camera is gone")
        wait_until(
            lambda: it.figure("recorder-0", "cameras") + it.figure("recorder-1", "cameras") == 0,
            60,
            "both streams are released",
        )

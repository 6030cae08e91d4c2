"""The dialog of an import up to its confirmation, which leaves the shared Kilocam as it is."""

import subprocess

import pytest
from playwright.sync_api import expect
from testlib.page_user import PATIENCE_MS, Person
from tests.acceptance.page.screen import drop_files, eventually, hold_requests

from kilocam.client import Client

LIMITS = {"max_bytes": 2_000_000, "free_bytes": 1_000_000, "max_files": 2}


@pytest.fixture(scope="module")
def video(tmp_path_factory):
    path = tmp_path_factory.mktemp("video") / "video.mp4"
    source = ["-f", "lavfi", "-i", "testsrc=s=64x64:d=1", "-pix_fmt", "yuv420p"]
    subprocess.run(["ffmpeg", "-v", "error", *source, path], check=True)
    return path.read_bytes()


@pytest.fixture
def user(page, system):
    faults = []
    user = Person(page.context, "desktop", faults)
    user.page.route("**/v1/uploads/limits", lambda route: route.fulfill(json=LIMITS))
    user.page.goto(f"{system.url}/#/settings/cameras")
    user.sees("Import videos")
    yield user
    assert faults == []


def test_unclear_time_is_asked_for_and_cancel_deletes_the_upload(user, video, tmp_path):
    files = {"03-04-2021 10.00.00.mp4": video, "a.mp4": bytes(3 << 20), "b.mp4": bytes(1 << 20)}
    for name, content in files.items():
        (tmp_path / name).write_bytes(content)
    drop_files(user.page, *(tmp_path / name for name in files))
    user.sees("Its time is not clear")
    expect(user.front.get_by_role("alert").locator("p")).to_contain_text(["limit", "disk"])
    user.check("import-unclear")
    user.front.get_by_role("button", name="3 Apr 2021").click()
    user.page.keyboard.press("Escape")
    user.click("Show it")
    expect(user.front.get_by_label("Start (")).to_have_value("2021-04-03T10:00")
    with user.page.expect_response(lambda answer: answer.request.method == "DELETE") as deleted:
        user.click("Cancel")
    assert deleted.value.ok


def test_card_of_two_cameras_needs_one_answer(user, video, tmp_path):
    (tmp_path / "car").mkdir()
    for name in ("210304_100000_F.mp4", "210304_100000_R.mp4", "210304_104000_F.mp4"):
        (tmp_path / "car" / name).write_bytes(video)
    drop_files(user.page, tmp_path / "car")
    totals = user.page.get_by_test_id("import-totals").locator("p")
    expect(totals).to_contain_text(["car-front Files: 2", "car-rear Files: 1"], timeout=PATIENCE_MS)
    starts = user.front.get_by_label("Start (")
    starts.first.fill("2021-03-04T12:00")
    user.check("import-card")
    user.click("Place the other files by this time (2)")
    expect(starts.last).to_have_value("2021-03-04T12:40")
    user.front.get_by_role("button", name="4 Mar 2021").first.click()
    expect(starts.last).to_have_value("2021-03-04T10:40")
    user.front.get_by_label("All files are from one camera").check()
    expect(totals).to_contain_text(["Files: 3"])
    user.click("Cancel")


def test_folder_of_frigate_goes_to_its_cameras_in_batches(user, system, video, tmp_path):
    for name in ("gate/00.00.mp4", "gate/00.01.mp4", "gate/00.02.mp4", "porch/05.00.mp4", "a.jpg"):
        path = tmp_path / "recordings/2022-05-06/07" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(video)
    calls = hold_requests(user.page, "**/imports")
    drop_files(user.page, tmp_path / "recordings")
    totals = user.page.get_by_test_id("import-totals").locator("p")
    expect(totals).to_contain_text(["gate Files: 3", "porch Files: 1"], timeout=PATIENCE_MS)
    user.check("import-frigate")
    user.click("Import")
    user.check("import-progress")
    for camera, count in (("gate", 2), ("gate", 1), ("porch", 1)):
        eventually(user.page, lambda: calls)
        call = calls.pop()
        files = call.request.post_data_json["files"]
        assert (call.request.url.split("/")[-2], len(files)) == (camera, count)
        for file in files:
            assert user.page.request.delete(f"{system.url}/v1/uploads/{file['upload']}").ok
        span = {"from": "2022-05-06T07:00:00Z", "to": "2022-05-06T07:00:03Z"}
        call.fulfill(json={"state": "succeeded", "result": {"camera": camera, "notes": [], **span}})
    user.page.wait_for_url("**/#/camera/gate?film=*")


@pytest.fixture
def removed_porch(system):
    with Client(system.url, system.token) as admin:
        admin.add_camera(id="old-porch", url="rtsp://127.0.0.1:9/", enabled=False, same_camera=True)
        admin.remove_camera(id="old-porch")


@pytest.mark.parametrize("name", ["2022-05-06_07-05-00.mp4", "2022-05-06/07/old-porch/05.00.mp4"])
@pytest.mark.usefixtures("removed_porch")
def test_video_continues_a_removed_camera_by_choice(user, system, video, tmp_path, name):
    (path := tmp_path / "recordings" / name).parent.mkdir(parents=True)
    path.write_bytes(video)
    calls = hold_requests(user.page, "**/imports")
    drop_files(user.page, tmp_path / "recordings")
    if "old-porch" in name:
        user.front.get_by_label("The same as the removed cameras: old-porch").check()
    else:
        user.front.get_by_label("New or returning").select_option("old-porch")
    user.check(f"import-same-camera-{path.stem}")
    user.click("Import")
    eventually(user.page, lambda: calls)
    sent = calls[0].request
    assert (sent.url.split("/")[-2], sent.post_data_json["same_camera"]) == ("old-porch", True)
    [file] = sent.post_data_json["files"]
    assert user.page.request.delete(f"{system.url}/v1/uploads/{file['upload']}").ok
    calls[0].fulfill(json={"state": "cancelled"})


@pytest.mark.usefixtures("removed_porch")
def test_frigate_file_continues_a_removed_camera_by_choice(user, tmp_path):
    inputs = "[{path: 'rtsp://127.0.0.1:9/porch', roles: [record]}]"
    (path := tmp_path / "config.yml").write_text(
        f"cameras:\n  old-porch:\n    ffmpeg:\n      inputs: {inputs}\n"
    )
    drop_files(user.page, path)
    ids = user.front.locator(".frigate-rows b")
    expect(ids).to_have_text(["old-porch-new"], timeout=PATIENCE_MS)
    user.front.get_by_label("The same as the removed cameras: old-porch").check()
    expect(ids).to_have_text(["old-porch"], timeout=PATIENCE_MS)
    user.check("frigate-same-camera")
    calls = hold_requests(user.page, "**/frigate-imports")
    user.click("Import")
    eventually(user.page, lambda: calls)
    sent = calls[0].request.post_data_json
    assert (sent["same_camera"], sent["dry_run"]) == (True, False)
    calls[0].fulfill(json={"rows": [], "left_out": [], "removed_ids": []})
    user.sees("The cameras were imported")

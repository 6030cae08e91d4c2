"""A nightly backup is restored into a new data directory. Nothing that has gone comes back."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import running_kilocam
from testlib.video_import import import_video
from tests.acceptance.test_imported_enrichments import connect, ok

from kilocam.cli.backup.series import list_series
from kilocam.core import HOUR_US, MINUTE_US, SECOND_US, CameraKey, format_time, now_us
from kilocam.recording.log import Archive

pytestmark = [pytest.mark.full, pytest.mark.needs("ffmpeg"), pytest.mark.timeout(600)]
START_US = now_us() // MINUTE_US * MINUTE_US - HOUR_US


def at(seconds: int) -> str:
    return format_time(START_US + seconds * SECOND_US)


def test_erased_removed_and_corrected_things_stay_so(tmp_path: Path) -> None:
    options = "-v error -f lavfi -i color=gray:160x90:d=10:r=10 -g 10"
    subprocess.run(["ffmpeg", *options.split(), film := tmp_path / "film.mp4"], check=True)
    disk = f'[storage]\npath = "{tmp_path / "disk"}"\n'
    with running_kilocam(1, extra=disk, own_cpu_share=True) as it:
        it.wait_ready()

        def bells() -> list[str]:
            return [each["start"] for each in it.get_json("/v1/events?class=bell")["items"]]

        def analysed() -> int:
            path = f"/v1/cameras/film/analysis?from={at(0)}&to={at(30)}"
            return len(it.get_json(path)["windows"])

        def footage(archive: Archive) -> list[int]:
            marks = archive.marks(CameraKey("default", "film"), 0, 1 << 60)
            return [each.entry.wall_us // 10**6 % 60 for each in marks[:1]]

        with connect(it) as http:
            import_video(http, film, "film", at(0))
            for each in (2, 8):
                ok(
                    http.post(
                        "/v1/events", json={"camera": "film", "class": "bell", "start": at(each)}
                    )
                )
            user = ok(http.post("/v1/users", json={"name": "Vera", "role": "viewer"}))
            token = ok(http.post("/v1/tokens", json={"name": "till", "role": "viewer"}))
            ok(
                http.patch(
                    "/v1/installation/settings", json={"backup": {"path": str(tmp_path / "nas")}}
                )
            )
            [made] = wait_until(lambda: list_series(tmp_path / "nas"), 120, "the first backup")

            window_count = analysed()
            moved = ok(http.post("/v1/cameras/film/imports/shift", json={"by_s": 3}))
            assert (moved["camera"], sorted(bells())) == ("film", [at(5), at(11)])
            wait_until(lambda: footage(Archive([tmp_path / "disk"])) == [3], 120, "the clean-up")
            import_video(http, film, "film", at(3))
            assert analysed() == window_count > 0
            erased = {"from": at(10), "to": at(13), "reason": "7"}
            ok(http.delete("/v1/cameras/film/footage", params=erased))
            for path in (f"/v1/tokens/{token['id']}", f"/v1/users/{user['id']}"):
                assert http.delete(path).is_success
        it.stop(waits_for_footage=False)

        shutil.rmtree(it.data)
        copy = shutil.copytree(made.folder, tmp_path / "copy")
        restore = "restore", copy, "--data", it.data, "--config", copy / "kilocam.toml"
        subprocess.run([sys.executable, "-m", "kilocam", *restore], check=True)
        it.start(extra=disk)
        it.wait_ready()
        assert bells() == [at(5)]  # in the first answer
        assert it.get_json("/v1/users")["items"] == []
        with connect(it) as http:
            bearer = {"Authorization": f"Bearer {token['token']}"}
            assert http.get("/v1/cameras", headers=bearer).status_code == 401
        assert "Traceback" not in it.log.read_text()

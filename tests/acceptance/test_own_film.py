"""A newcomer runs `kilocam demo FILE`, and then imports the recordings of Frigate."""

import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import pytest
from testlib.page_user import KilocamProcess, Person
from testlib.recorder_harness import wait_until

from kilocam.analysis.models.manifest import cache_directory

pytestmark = pytest.mark.needs("campus-film", "models", "ffmpeg")


@pytest.fixture(scope="module")
def demo():
    """The folder of a running demo. Its browser only writes the address to the file `opened`."""
    with tempfile.TemporaryDirectory() as name, pytest.MonkeyPatch.context() as patch:
        folder = Path(name)
        folder.chmod(0o755)
        film, browser = folder / "My campus.mp4", folder / "browser"
        source = cache_directory() / "footage/vtest.avi"
        subprocess.run(["ffmpeg", "-v", "error", "-i", source, "-t", "4", film], check=True)
        browser.write_text(f'#!/bin/sh\ncd {folder}; echo "$1" > new; mv new opened\n')
        browser.chmod(0o755)
        patch.setenv("BROWSER", str(browser))
        options = ["--data", str(folder / "data"), "--http", "127.0.0.1:0"]
        process = KilocamProcess(["demo", str(film), *options], folder / "log", own_cpu_share=True)
        try:
            process.wait_line(r"(ready) http")
            wait_until((folder / "opened").exists, 300, "the browser")
            yield folder
        finally:
            process.stop()


def kilocam(demo, *arguments):
    command = [sys.executable, "-m", "kilocam", *arguments, "--data", demo / "data"]
    return subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, timeout=300
    )


def test_demo_opens_the_film_with_its_summary(demo, chromium):
    address, faults = (demo / "opened").read_text().strip(), []
    assert "link=" not in address
    with chromium.new_context() as context:
        person = Person(context, "desktop", faults)
        person.page.goto(address)
        person.sees("people")
        assert "#/camera/my-campus?film=" in person.page.url
        person.wait_playing(1)
        person.check("demo-film")
    assert faults == []


def test_frigate_folder_is_imported_once(demo, tmp_path):
    hour = tmp_path / "2021-05-21/11/Gate"
    hour.mkdir(parents=True)
    shutil.copy(demo / "My campus.mp4", hour / "05.09.mp4")
    (hour / "05.19.mp4").write_text("no video")
    assert "camera gate" in kilocam(demo, "import", tmp_path, "--dry-run").stdout
    assert "gate" not in kilocam(demo, "camera", "list").stdout

    runs = [kilocam(demo, "import", tmp_path, "--json") for _ in range(2)]
    assert [(each.returncode, each.stderr.count("kilocam: ")) for each in runs] == [(1, 1)] * 2
    assert "05.19.mp4" in runs[0].stderr.splitlines()[-1]
    first, second = (json.loads(each.stdout) for each in runs)
    assert first["start"].startswith("2021-05-21T11:05:09")
    assert (first["stored_s"], second["stored_s"], second["existing_s"]) == (4, 0, 4)
    assert "2021-05-21" in kilocam(demo, "search", "person at gate").stdout

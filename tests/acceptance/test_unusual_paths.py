"""A whole Kilocam where names are long and of any letters, and what a person does beside it."""

import json
import os
import re
import shutil
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass
from http.cookiejar import CookieJar
from pathlib import Path

import pytest
from testlib.http_calls import urlopen
from testlib.page_user import KilocamProcess
from testlib.postgres import open_directory
from testlib.recorder_harness import wait_until

from kilocam.cameras.simulate import PASSWORD_VARIABLE
from kilocam.core.data_dir import DataDir
from kilocam.recording.footage_server import FootageClient
from kilocam.run.engines.postgres import EmbeddedPostgres

SECRET = "a-password-of-nobody"
FILM = "ffmpeg -v error -f lavfi -i testsrc2=size=640x360:rate=15 -t 2 -preset veryfast -bf 0"


@dataclass(frozen=True)
class UnusualPath:
    """Where it runs, and a camera that wants a password."""

    url: str
    data: Path
    camera: str

    def kilocam(self, *arguments: str, given: str = "") -> subprocess.CompletedProcess[str]:
        """A command of somebody on the same machine."""
        return subprocess.run(
            [sys.executable, "-m", "kilocam", *arguments, "--data", str(self.data)],
            input=given,
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )


@pytest.fixture(scope="module")
def installed() -> Iterator[UnusualPath]:
    with open_directory() as folder:
        data = folder / "Überwachung, ☃ \"a\" 'b'" / ("d" * 100) / "data"
        film = folder / "film.mp4"  # the simulator's own takes seconds to encode
        subprocess.run([*FILM.split(), film], check=True, timeout=60)
        os.environ[PASSWORD_VARIABLE] = SECRET
        try:
            camera = KilocamProcess(
                ["simulate", str(film), "--port", "0", "--user", "u"], folder / "simulate.log"
            )
        finally:
            del os.environ[PASSWORD_VARIABLE]
        try:
            up = KilocamProcess(
                ["up", "--data", str(data), "--http", "127.0.0.1:0"], folder / "up.log"
            )
            try:
                address = camera.wait_line(r'"ready": "rtsp://([^"]+/cam/0)"')
                yield UnusualPath(
                    up.wait_line(r"^ready (\S+)"), data, f"rtsp://u:{SECRET}@{address}"
                )
            finally:
                up.stop()
                shutil.rmtree(EmbeddedPostgres(DataDir(data).postgres, "").socket_directory)
        finally:
            camera.stop()


@pytest.mark.asyncio
async def test_recorder_socket_works_with_a_long_path(installed: UnusualPath) -> None:
    socket = DataDir(installed.data).recorder_socket("recorder-0")
    assert len(os.fsencode(installed.data / "run" / "recorder-0.sock")) > 107
    assert (await FootageClient(socket).status()).recorder == "recorder-0"


def test_probe_and_camera_add_read_the_address_from_standard_input(installed: UnusualPath) -> None:
    looked = subprocess.run(
        [sys.executable, "-m", "kilocam", "probe", "-", "--seconds", "1"],
        input=installed.camera,
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )
    assert "video h264" in looked.stdout, looked.stderr
    added = installed.kilocam("camera", "add", "gate", "-", given=f"{installed.camera}\n")
    assert added.returncode == 0, added.stderr
    assert SECRET not in looked.stdout + looked.stderr + added.stdout + added.stderr

    def recording() -> bool:
        [camera] = json.loads(installed.kilocam("camera", "list", "--json").stdout)
        return bool(camera["status"]["state"] == "recording")

    wait_until(recording, 60, "the camera is recorded", every_s=1)  # each call is a process


def test_new_sign_in_link_works_once(installed: UnusualPath) -> None:
    made = installed.kilocam("link")
    assert re.fullmatch(r".*once.* \S+Z\n", made.stderr), made.stderr  # one line: until when
    link = made.stdout.strip()
    assert link.startswith(f"{installed.url}/v1/session/link?link=")
    browser = urllib.request.build_opener(urllib.request.HTTPCookieProcessor(CookieJar()))
    browser.open(link, timeout=20).close()
    with browser.open(f"{installed.url}/v1/session", timeout=20) as answer:
        assert json.load(answer)["role"] == "admin"
    with pytest.raises(urllib.error.HTTPError, match="401"):
        urlopen(link, timeout=20)
    assert installed.kilocam("link").stdout.strip() != link


def test_doctor_knows_its_own_port(installed: UnusualPath) -> None:
    config = installed.data / "doctor.toml"
    config.write_text(f'[http]\nlisten = "{installed.url.removeprefix("http://")}"\n')
    report = installed.kilocam("doctor", "--config", str(config)).stdout
    assert "used by Kilocam" in report
    assert "BAD port" not in report

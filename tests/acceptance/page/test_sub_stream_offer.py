"""Cameras that have only their main address get their sub streams, in the page and by commands."""

import json
from contextlib import ExitStack
from urllib.parse import urlsplit

import av
import pytest
from playwright.sync_api import expect
from testlib.page_user import SIZES, KilocamProcess, Person
from testlib.postgres import open_directory
from testlib.recorder_harness import wait_until
from tests.acceptance.page.test_discovery import kilocam
from tests.fakes.encoded_footage import pictures_of

from kilocam.analysis import cache_directory
from kilocam.client import Client

pytestmark = pytest.mark.full


def write_street(path):
    with av.open(path, "w") as file:
        options = {"preset": "ultrafast", "g": "10"}
        video = file.add_stream("libx264", rate=10, options=options, width=1280, height=720)
        for frame in pictures_of(cache_directory() / "footage" / "vtest.avi", 0, 30):
            pixels = frame.reformat(1280, 720, "rgb24").to_ndarray()
            file.mux(video.encode(av.VideoFrame.from_ndarray(pixels, format="rgb24")))
        file.mux(video.encode())


@pytest.fixture
def installation():
    """A running Kilocam, and two ONVIF cameras of 1280x720 pixels."""
    with open_directory() as folder, ExitStack() as stack:

        def start(*arguments):
            started = KilocamProcess(list(map(str, arguments)), folder / f"{arguments[0]}.log")
            stack.callback(started.stop)
            return started

        write_street(folder / "street.mp4")
        cameras = start(
            "simulate",
            folder / "street.mp4",
            "--onvif",
            "--onvif-port=0",
            "--port=0",
            "--cameras=2",
            "--user=admin",
            "--password=p@ss/word",
        )
        ready = json.loads(cameras.wait_line(r'({"ready.*)'))
        port = urlsplit(ready["ready"]).port
        up = start("up", "--data", folder / "data", "--http", "127.0.0.1:0")
        link, token = up.wait_line(r"^sign in: (\S+)"), folder / "data" / "admin-token"
        with Client(link.partition("/v1")[0], token.read_text().strip()) as client:
            for number, name in enumerate(("gate", "yard")):
                client.add_camera(
                    id=name,
                    url=f"rtsp://127.0.0.1:{port}/cam/{number}",
                    user="admin",
                    password="p@ss/word",
                    onvif_url=ready["onvif"][number],
                )
            yield link, folder / "data", client


@pytest.mark.timeout(600)
def test_sub_streams_are_offered_and_used(chromium, installation):
    (link, data, client), faults = installation, []

    def analyses_sub_stream(camera):
        return [each["analysed"] for each in client.get_streams(id=camera)["items"]] == [
            False,
            True,
        ]

    with chromium.new_context(viewport=SIZES["desktop"]) as context:
        owner = Person(context, "desktop", faults)
        owner.page.goto(link)
        owner.page.get_by_test_id("tile-gate").click()
        owner.click("Find the sub stream")
        owner.sees("shows the same scene. It is too small")
        owner.page.get_by_test_id("sub-stream-offer").scroll_into_view_if_needed()
        owner.check("sub-stream-offer")
        owner.click("Use the sub stream")
        owner.sees("analysed from now on")
        expect(owner.page.get_by_test_id("sub-stream-offer")).to_have_count(0)
    assert not faults, "\n".join(faults)
    assert "sub streams: none for yard;" in kilocam("doctor", "--data", data).stdout
    for_all = kilocam("camera", "sub-stream", "--use", "--data", data).stdout
    assert for_all.startswith("yard: ")
    assert "too small" in for_all
    assert not client.get_camera(id="yard")["detect_url"]
    assert "used now" in kilocam("camera", "sub-stream", "yard", "--use", "--data", data).stdout
    assert kilocam("camera", "sub-stream", "yard", "--data", data).returncode == 1
    wait_until(lambda: all(map(analyses_sub_stream, ("gate", "yard"))), 60, "sub streams")
    for camera in ("gate", "yard"):
        assert [each["state"] for each in client.get_streams(id=camera)["items"]] == [
            "recording"
        ] * 2

"""A machine without footage shows and analyses a camera that moves, and whose machine dies."""

import json
import subprocess
import sys
import urllib.error
import urllib.request

import pytest
from playwright.sync_api import Browser, expect
from testlib.cluster import Machine, running_cluster
from testlib.http_calls import urlopen
from testlib.recorder_harness import camera_id, wait_until
from websockets.sync.client import connect

from kilocam.core import format_time, now_us, parse_time

pytestmark = pytest.mark.full
CAMERA = camera_id(0)
S = 1_000_000


class Viewer:
    """Reads the camera through one machine's API."""

    def __init__(self, api: Machine, token: str) -> None:
        self.api, self.token = api, token
        self.headers = {"Authorization": f"Bearer {token}"}
        self._from_us = now_us()

    def timeline(self) -> dict:
        query = {"from": format_time(self._from_us), "to": format_time(now_us())}
        return self.api.call("GET", f"/v1/cameras/{CAMERA}/footage", query=query)

    def snapshot(self, at_us: int) -> tuple[int, bytes]:
        url = f"{self.api.url}/v1/cameras/{CAMERA}/snapshot.jpg?at={format_time(at_us)}"
        request = urllib.request.Request(url, headers=self.headers)
        try:
            with urlopen(request, timeout=60) as answer:
                return answer.status, answer.read()
        except urllib.error.HTTPError as error:
            return error.code, error.read()

    def export(self, name: str) -> str:
        """The output of `kilocam export`, without the settings file, for all footage so far."""
        times = ["--from", format_time(self._from_us), "--to", format_time(now_us())]
        place = ["--data", str(self.api.data), "-o", str(self.api.folder / name)]
        command = [sys.executable, "-m", "kilocam", "export", "--camera", CAMERA, *times, *place]
        return subprocess.check_output(command, text=True, timeout=120)

    def state(self) -> str:
        return self.api.call("GET", f"/v1/cameras/{CAMERA}")["status"]["state"]

    def analysed(self) -> int:
        return self.api.call("GET", "/v1/analysis")["looked"]


def watch_a_move(viewer: Viewer, old: Machine, new: Machine) -> None:
    """One connection gets pictures before and after the move."""
    url = f"{viewer.api.url.replace('http', 'ws', 1)}/v1/cameras/{CAMERA}/live"
    with connect(url, additional_headers=viewer.headers, proxy=None, max_queue=None) as live:
        assert "mime" in json.loads(live.recv(60))
        viewer.api.call("POST", f"/v1/machines/{old.name}/drain")
        while old.recorded() or not new.recorded():
            live.recv(60)
        for _ in range(50):  # ten seconds of pictures
            live.recv(60)


def check_page_shows_away(chromium: Browser, viewer: Viewer, machine: str, at_us: int) -> None:
    with chromium.new_context(viewport={"width": 1280, "height": 900}) as context:
        session = context.request.post(f"{viewer.api.url}/v1/session", data={"token": viewer.token})
        assert session.ok
        page = context.new_page()
        page.goto(f"{viewer.api.url}/#/camera/{CAMERA}?at={format_time(at_us)}")
        expect(page.get_by_test_id("away")).to_contain_text(f"machine {machine} is away")


def test_footage_is_read_from_anywhere_and_is_away_with_its_machine(chromium: Browser) -> None:
    with running_cluster(namespaces=False) as cluster:
        cameras = cluster.simulate(1)
        api = cluster.add("a", roles="control,api,analyst", settings=cameras.declared())
        old = cluster.add("b")
        cluster.wait_settled(1, machines=1, seconds=300)
        viewer = Viewer(api, cluster.token)
        wait_until(cluster.states, 240, "the API")
        wait_until(lambda: viewer.state() == "recording", 120, "the state of the camera")
        wait_until(viewer.analysed, 240, "an analysis of the other machine's footage")
        new = cluster.add("c")
        wait_until(lambda: len(cluster.states()) == 2, 240, "the second recorder")
        cluster.wait_settled(1, machines=1)
        first_us = parse_time(viewer.timeline()["ranges"][0]["start"]) + 3 * S
        watch_a_move(viewer, *((old, new) if old.recorded() else (new, old)))
        assert viewer.snapshot(first_us)[0] == 200
        assert "away" not in viewer.export("whole.mp4")

        old.kill()
        [away, *_] = wait_until(lambda: viewer.timeline()["away"], 60, "footage that is away")
        assert parse_time(away["start"]) <= first_us < parse_time(away["end"])
        status, problem = viewer.snapshot(first_us)
        assert (status, json.loads(problem)["gaps"][0]["cause"]) == (404, "away")
        assert "recorded, but machine b is away" in viewer.export("part.mp4")
        check_page_shows_away(chromium, viewer, old.name, first_us)

        assert cluster.nats is not None
        cluster.nats.kill()
        old.start()
        wait_until(lambda: viewer.snapshot(first_us)[0] == 200, 240, "footage without the queue")
        assert not viewer.timeline()["away"]

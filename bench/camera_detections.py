"""Measures how soon a camera's own detection is an event, and what it saves in analysis.

    python -m bench.camera_detections

Kilocam starts without cameras. Three simulated ONVIF cameras with the same moving picture are added
with `camera_events` = add, trigger and replace; the clock of the first is an hour wrong. Later the
process `onvif` is killed, and one camera's ONVIF service is switched off.
"""

import asyncio
import io
import shutil
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from types import SimpleNamespace

import httpx
import numpy as np
from bench.harness.recorder_harness import wait_until
from bench.harness.report import (
    Check,
    at_least,
    at_most,
    parse_options,
    percentile,
    print_checks,
    within,
)
from bench.harness.running_kilocam import RunningKilocam
from PIL import Image

from kilocam.client import Client
from kilocam.media import PatternSpec
from kilocam.rtsp import Credentials
from kilocam.simulate import CameraGroup, SimulatedFleet, run_simulator
from kilocam.simulate.onvif import SimulatedDevice
from kilocam.simulate.onvif.fleet import OnvifOptions

MODES = ("add", "trigger", "replace")
KINDS = ("motion", "person", "vehicle", "line", "input")
_LOGIN = Credentials(user="admin", password="the-cameras-password")
_STORED_S = 5
"""Counts of the analysis reach the database within this time."""


class OnvifCameras:
    """Simulated cameras in a thread; each has the name of its mode."""

    def __init__(self, loop: asyncio.AbstractEventLoop, devices: list[SimulatedDevice]) -> None:
        self.loop = loop
        self.devices = dict(zip(MODES, devices, strict=True))

    def fire(self, camera: str, kind: str, is_active: bool = True) -> None:
        self.loop.call_soon_threadsafe(self.devices[camera].fire, kind, is_active)

    def switch_off(self, camera: str) -> None:
        asyncio.run_coroutine_threadsafe(self.devices[camera].close(), self.loop).result()


@contextmanager
def onvif_cameras() -> Iterator[OnvifCameras]:
    fleet = SimulatedFleet(groups=[CameraGroup(count=len(MODES), source=PatternSpec(seconds=10))])
    options, loop = OnvifOptions(), asyncio.new_event_loop()
    task = loop.create_task(run_simulator(fleet, credentials=_LOGIN, onvif=options))
    thread = threading.Thread(target=lambda: loop.run_until_complete(asyncio.wait([task])))
    thread.start()
    try:
        wait_until(lambda: bool(options.devices), 120, "the simulated cameras")
        yield OnvifCameras(loop, options.devices)
    finally:
        loop.call_soon_threadsafe(task.cancel)
        thread.join()
        loop.close()


@contextmanager
def empty_kilocam() -> Iterator[RunningKilocam]:
    folder = Path(tempfile.mkdtemp(prefix="kilocam-detections-"))
    folder.chmod(0o755)
    it = RunningKilocam(folder, SimpleNamespace(count=0, stop=lambda: None))
    it.end_cameras = lambda: None
    it.start()
    try:
        it.wait_ready()
        yield it
    finally:
        it.stop()
        shutil.rmtree(folder, ignore_errors=True)


@contextmanager
def notified_user(client: Client, it: RunningKilocam) -> Iterator[httpx.Client]:
    """The session of a user who is notified of people."""
    user = client.invite_user(name="Anna", role="viewer")
    client.put_notification_rule(id="people", name="People", classes=["person"], user=user["id"])
    with httpx.Client(base_url=it.url, trust_env=False, timeout=30) as session:
        login = {"invitation": user["link"].rpartition("/")[2], "password": "a long password"}
        session.put("/v1/session/invitation", json=login).raise_for_status()
        yield session


def seconds_until(condition: Callable[[], object], limit_s: float = 60) -> float:
    begun = time.monotonic()
    while not condition() and time.monotonic() - begun < limit_s:
        time.sleep(0.05)
    return max(0.01, round(time.monotonic() - begun, 2))


def add_cameras(client: Client, cameras: OnvifCameras) -> Check:
    cameras.devices["add"].clock_offset_s = 3600
    for mode, device in cameras.devices.items():
        url = device.profiles[0].url.replace("://", f"://{_LOGIN.user}:{_LOGIN.password}@")
        client.add_camera(id=mode, url=url, onvif_url=device.url, camera_events=mode)
    waited_s = seconds_until(lambda: all(client.get_device(id=m)["subscribed"] for m in MODES))
    return within("seconds from adding to the subscriptions", waited_s, 15)


def own_events(client: Client, camera: str, kind: str) -> list[dict]:
    found = client.list_events(camera=camera, class_=kind)["items"]
    return [event for event in found if event["source"] == "camera"]


def measure_delays(client: Client, cameras: OnvifCameras) -> list[Check]:
    delays = []
    for camera in ("add", "replace"):
        for kind in KINDS:
            cameras.fire(camera, kind)
            delays.append(seconds_until(lambda: own_events(client, camera, kind)))  # noqa: B023
            for is_active in (False, True, False):
                cameras.fire(camera, kind, is_active)
    time.sleep(2)
    counts = [len(own_events(client, "add", kind)) for kind in KINDS]
    return [
        within("seconds from detection to event, median", percentile(delays, 0.5), 2),
        within("seconds from detection to event, longest", max(delays), 2),
        at_most("events of a flapping detector", max(counts), 1),
    ]


def check_finding(client: Client, it: RunningKilocam, user: httpx.Client) -> list[Check]:
    person = own_events(client, "replace", "person")[0]
    results = client.search(query="person", cameras=["replace"])["items"]
    answer = client.ask(question="was there a person at replace today?")
    seconds_until(lambda: user.get("/v1/notifications").json()["items"], 20)
    whole = [[0, 0], [1, 0], [1, 1], [0, 1]]
    client.put_rule(id="replace", name="private", kind="mask", polygon=whole)
    viewer = client.create_token(role="viewer", name="viewer")["token"]

    def contrast(token: str) -> float:
        picture = Image.open(io.BytesIO(it.get(person["snapshot_url"], token=token)))
        return round(float(np.asarray(picture.convert("L")).std()), 1)

    return [
        at_least("results of a search for the camera's person", len(results), 1),
        at_least("mentions in the answer to a question", str(answer).count(person["id"]), 1),
        at_least("notifications", len(user.get("/v1/notifications").json()["items"]), 1),
        at_least("contrast of its picture for an operator", contrast(it.token), 10),
        at_most("contrast for a viewer, with a mask", contrast(viewer), 2),
    ]


def detector_runs(client: Client, camera: str) -> int:
    stages = client.show_analysis(camera=camera)["cascade"]["stages"]
    return sum(each["seen"] for each in stages if each["name"] in ("detector", "whole", "tiles"))


def measure_analysis(client: Client, cameras: OnvifCameras, seconds: float) -> list[Check]:
    time.sleep(_STORED_S)
    before = {mode: detector_runs(client, mode) for mode in MODES}
    time.sleep(seconds)
    runs = {mode: detector_runs(client, mode) - before[mode] for mode in MODES}
    cameras.fire("trigger", "motion")
    started_s = seconds_until(lambda: detector_runs(client, "trigger") > before["trigger"])
    cameras.fire("trigger", "motion", False)
    cameras.switch_off("replace")
    noticed_s = seconds_until(lambda: client.get_device(id="replace")["analysis"] == "fallback")
    back_s = seconds_until(lambda: detector_runs(client, "replace") > before["replace"])
    counts = client.show_analysis()
    return [
        at_least(f"detector runs in {seconds:g} s with add", runs["add"], 1),
        at_most("with trigger, while the camera detects nothing", runs["trigger"], 0),
        at_most("with replace", runs["replace"], 0),
        within("seconds from a trigger to a stored analysis", started_s, 5),
        within("seconds until a lost subscription is shown", noticed_s, 5),
        within("seconds more until Kilocam detects objects", back_s, 10),
        at_least("windows left to the cameras", counts["skipped"].get("camera", 0), 1),
        at_most(
            "windows that are neither analysed nor skipped",
            abs(counts["offered"] - counts["looked"] - sum(counts["skipped"].values())),
            0,
        ),
    ]


def measure_restart(client: Client, cameras: OnvifCameras, it: RunningKilocam) -> Check:
    it.kill("onvif-0")
    cameras.fire("trigger", "vehicle")
    waited_s = seconds_until(lambda: own_events(client, "trigger", "vehicle"))
    return within("seconds to the event of a vehicle after kill -9", waited_s, 15)


def main() -> int:
    options = parse_options(__doc__, seconds=(20.0, "length of the comparison of the modes"))
    with ExitStack() as stack:
        cameras, it = stack.enter_context(onvif_cameras()), stack.enter_context(empty_kilocam())
        client = stack.enter_context(Client(it.url, it.token))
        checks = [at_most("ONVIF processes without cameras", it.children().count("onvif-0"), 0)]
        anna = stack.enter_context(notified_user(client, it))
        checks.append(add_cameras(client, cameras))
        with suppress(TimeoutError):
            wait_until(lambda: it.figure("analyst-0", "cameras") >= len(MODES), 60, "analysis")
        checks += measure_delays(client, cameras)
        checks += check_finding(client, it, anna)
        checks += measure_analysis(client, cameras, options.seconds)
        checks.append(measure_restart(client, cameras, it))
        offset_s = client.get_device(id="add")["clock_offset_s"]
        checks.append(at_most("error of the clock offset, s", round(abs(offset_s - 3600), 1), 1))
        seconds_until(lambda: client.list_events(class_="wrong_clock")["items"], 90)
        wrong = client.list_events(class_="wrong_clock")["items"]
        checks.append(at_least("events about the wrong clock", len(wrong), 1))
        checks.append(at_most("files that show the password", len(it.secrets_shown()), 0))
    return print_checks(checks)


if __name__ == "__main__":
    sys.exit(main())

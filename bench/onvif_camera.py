"""Measures the way from an empty installation to a live ONVIF camera, and its own detections.

    python -m bench.onvif_camera

The clock starts with `kilocam up`. In Chromium, the administrator is created, a /24 of the loopback
is searched, and the simulated camera is tested and added. Nobody types, so a person needs longer.
Then the camera detects something `--detections` times; an API client waits for each event.
One more detection comes first and is shown apart: it may wait for the start of the ONVIF process.
"""

import json
import random
import statistics
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import httpx
from playwright.sync_api import sync_playwright
from testlib.page_user import (
    CHROMIUM_ARGUMENTS,
    SIZES,
    KilocamProcess,
    Person,
)
from testlib.postgres import open_directory
from testlib.report import load_average, parse_options, print_checks, within
from testlib.requirements import find_chromium

from kilocam.cameras.onvif.detection_joiner import JOIN_US
from kilocam.client import Client

LOGIN = {"User of the camera": "admin", "Password of the camera": "p@ss/word"}
_KINDS = ("person", "vehicle", "line", "input", "motion")
_EVENT_S = 20.0


@dataclass(frozen=True)
class EmptyInstallation:
    link: str
    data: Path
    network: str
    onvif_urls: list[str]
    started_s: float

    def client(self) -> Client:
        return Client(
            self.link.partition("/v1")[0], (self.data / "admin-token").read_text().strip()
        )


@contextmanager
def empty_installation(camera_count: int) -> Iterator[EmptyInstallation]:
    """`kilocam up`, and ONVIF cameras in a part of the loopback that nothing else uses."""
    prefix = f"127.{random.randint(100, 250)}.{random.randint(0, 255)}"
    with open_directory() as folder, ExitStack() as stack:

        def start(*arguments: str) -> KilocamProcess:
            started = KilocamProcess(list(arguments), folder / f"{arguments[0]}.log")
            stack.callback(started.stop)
            return started

        user, password = LOGIN.values()
        cameras = start(
            "simulate",
            "--onvif",
            "--onvif-port=0",
            "--port=0",
            f"--host={prefix}.10",
            f"--cameras={camera_count}",
            f"--user={user}",
            f"--password={password}",
        )
        urls = json.loads(cameras.wait_line(r'({"ready.*)'))["onvif"]
        started_s = time.monotonic()
        up = start("up", "--data", str(folder / "data"), "--http", "127.0.0.1:0")
        link = up.wait_line(r"^sign in: (\S+)")
        yield EmptyInstallation(link, folder / "data", f"{prefix}.0/24", urls, started_s)


def find_cameras(owner: Person, it: EmptyInstallation) -> None:
    """From the sign-in link to the list of the cameras that answer."""
    owner.page.goto(it.link)
    owner.click("Continue", "Add your first camera", "Find cameras in the network")
    owner.submit("Search this network", {"Network": it.network})
    owner.sees("Cameras that answer")


def add_camera(owner: Person, it: EmptyInstallation) -> float:
    """Seconds from `kilocam up` to live video."""

    def note(step: str) -> float:
        passed_s = round(time.monotonic() - it.started_s, 1)
        print(f"{passed_s:5.1f} s  {step}")
        return passed_s

    note("the installation is up")
    find_cameras(owner, it)
    note("the camera is found")
    owner.submit("Test the chosen cameras", LOGIN)
    owner.wait("document.querySelector('.preview')?.naturalWidth")
    note("its picture is shown")
    owner.submit("Add the camera", {"Name": "Gate"})
    owner.wait_playing(1)
    return note("it plays live")


def measure_detections(it: EmptyInstallation, count: int) -> list[float]:
    """Seconds from each detection in the camera to its event; 0 if none came."""
    fire_url = it.onvif_urls[0].replace("/onvif/device_service", "/simulate/fire")
    login, delays = httpx.DigestAuth(*LOGIN.values()), []
    with it.client() as client, httpx.Client(auth=login, trust_env=False) as camera:
        for number in range(count):
            kind = _KINDS[number % len(_KINDS)]
            time.sleep(1.3 * JOIN_US / 1e6 / len(_KINDS))  # a kind's next detection is a new event
            known = {each["id"] for each in client.list_events(limit=500)["items"]}
            after = client.poll_events(wait=0)["after"]
            fired_s, delay_s = time.monotonic(), 0.0
            camera.post(fire_url, params={"kind": kind}).raise_for_status()
            while not delay_s and time.monotonic() < fired_s + _EVENT_S:
                changes = client.poll_events(after=after, class_=kind, wait=1)
                after = changes["after"]
                if any(e["source"] == "camera" and e["id"] not in known for e in changes["items"]):
                    delay_s = round(time.monotonic() - fired_s, 3)
            delays.append(delay_s)
            camera.post(fire_url, params={"kind": kind, "active": "false"}).raise_for_status()
    return delays


def main() -> int:
    options = parse_options(__doc__, detections=10)
    with (
        sync_playwright() as playwright,
        playwright.chromium.launch(
            executable_path=find_chromium(), args=CHROMIUM_ARGUMENTS
        ) as browser,
        empty_installation(1) as it,
        browser.new_context(viewport=SIZES["desktop"]) as context,
    ):
        live_s = add_camera(Person(context, "desktop", []), it)
        first_s, *delays = measure_detections(it, 1 + options.detections)
    print(f"detections, s: {delays}; load average {load_average()}")
    return print_checks(
        [
            within("from `kilocam up` to live video, s", live_s, 60),
            within("first detection after adding to event, s", first_s, 2),
            within("detection to event, median, s", round(statistics.median(delays), 3), 2),
            within("detection to event, worst, s", max(delays) if all(delays) else 0, 2),
        ]
    )


if __name__ == "__main__":
    sys.exit(main())

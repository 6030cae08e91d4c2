"""A central server and its site `north`, as whole Kilocams with one camera each."""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import httpx
from bench.regions import signed_in_user
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import NO_OCR, POLL_S, RunningKilocam, running_kilocam
from tests.fakes.whole_api import ok


@dataclass(frozen=True)
class RunningRegion:
    centre: RunningKilocam
    north: RunningKilocam
    user: httpx.Client
    """An operator at the central server."""

    def see(self, label: str) -> str:
        """Store an object that crosses the picture of `north-cam0` to the right; return its id."""
        script, north = Path(__file__).with_name("store_track.py"), self.north
        argv = [north.python, "-P", script, north.data, north.config, label]
        return subprocess.check_output(argv, text=True, timeout=120).strip()

    def inbox(self, rule: str) -> list[dict]:
        """The notifications of one of the user's rules."""
        found = ok(self.user.get("/v1/notifications"))["items"]
        return [each for each in found if each["rule_name"] == rule]

    def wait_followed(self, name: str = "bell") -> None:
        """Until a new rule with this name has notified of a new event."""
        rule = {"name": name, "classes": ["doorbell"]}
        ok(self.user.put(f"/v1/notification-rules/{name}", json=rule))

        def rings():
            self.north.post_json("/v1/events", {"camera": "cam0", "class": "doorbell"})
            return self.inbox(name)

        wait_until(rings, 120, f"the notification {name!r}", every_s=2 * POLL_S)


@contextmanager
def running_region(
    *, north_python: str = sys.executable, events: str = "stay"
) -> Iterator[RunningRegion]:
    with running_kilocam(1, roles="recorder,control,api") as centre:
        centre.wait_ready()
        token = centre.post_json("/v1/tokens", {"role": "site", "name": "north"})["token"]
        edge = f'[edge]\ncentre = "{centre.url}"\ntoken = "{token}"\nallow = "admin"\n'
        edge += f'events = "{events}"\n'
        with (
            running_kilocam(
                1, extra=edge, each_camera=NO_OCR, roles="edge", python=north_python
            ) as north,
            signed_in_user(centre) as user,
        ):
            north.wait_ready()
            snapshot = "/v1/cameras/north-cam0/snapshot.jpg"
            wait_until(lambda: centre.answers(snapshot), 120, "the tunnel", every_s=POLL_S)
            yield RunningRegion(centre, north, user)

"""Two drawn cars drive by a camera of a whole Kilocam, and only one of them is known."""

import time
from collections.abc import Iterator
from fractions import Fraction
from itertools import pairwise

import httpx
import numpy as np
import pytest
from numpy.typing import NDArray
from testlib.drawn_car import SCENE_SIZE, draw_car, draw_passing, draw_road
from testlib.measurements import recording_kilocam
from testlib.recorder_harness import wait_until

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup
from kilocam.core import parse_time
from kilocam.core.types.plates import plate_key
from kilocam.media.codecs import VideoEncoding, encode_media

KNOWN, UNKNOWN = "M AB 1230", "HH ZK 482"
FPS, PASS_S, EVERY_S = 5, 4, 14


def pictures() -> Iterator[NDArray[np.uint8]]:
    road = draw_road()
    for car in (draw_car(KNOWN, (35, 70, 150)), draw_car(UNKNOWN, (185, 188, 195))):
        yield from [np.asarray(road)] * ((EVERY_S - PASS_S) * FPS)
        for number in range(PASS_S * FPS):
            yield np.asarray(draw_passing(road, car, number / (PASS_S * FPS)))


@pytest.mark.full
@pytest.mark.timeout(600)
def test_rule_for_unknown_plates_notifies_once_for_each_unknown_car() -> None:
    width, height = SCENE_SIZE
    encoding = VideoEncoding(
        width=width, height=height, fps=Fraction(FPS), bitrate_kbps=3000, key_interval_s=2.0
    )
    film = encode_media(
        "cars",
        pictures(),
        encoding=encoding,
        cache=cache_directory() / "footage",
        cache_key=f"cars 1 {KNOWN} {UNKNOWN}",
    )
    with (
        recording_kilocam(groups=[CameraGroup(source=film, phase_s=0)]) as it,
        httpx.Client(base_url=it.url, timeout=90) as ann,
    ):
        invitation = it.post_json("/v1/users", {"name": "Ann", "role": "admin"})["link"]
        login = {"invitation": invitation.rpartition("/")[2], "password": "correct horse"}
        ann.put("/v1/session/invitation", json=login).raise_for_status()
        family = {"name": "Family", "entries": [{"plate": "m-ab 123o", "name": "Anna"}]}
        ann.put("/v1/plate-lists/family", json=family).raise_for_status()
        for plates in ("listed", "unlisted"):
            rule = {"name": plates, "plates": plates, "quiet_s": 0}
            ann.put(f"/v1/notification-rules/{plates}", json=rule).raise_for_status()

        def both_fired() -> bool:
            time.sleep(0.25)  # leaves the CPU to the models
            return len({e["rule_name"] for e in ann.get("/v1/notifications").json()["items"]}) == 2

        wait_until(both_fired, 300, "both cars notified")
        it.end_cameras()
        notifications = ann.get("/v1/notifications").json()["items"]
        events = {each["id"]: each for each in ann.get("/v1/events").json()["items"]}
        found = ann.post("/v1/search", json={"query": "hhzk482"}).json()["items"]
    for rule_name, plate in (("listed", KNOWN), ("unlisted", UNKNOWN)):
        cars = [events[e["event_id"]] for e in notifications if e["rule_name"] == rule_name]
        assert {plate_key(each["plate"]) for each in cars} == {plate_key(plate)}
        # The film repeats, so a slow machine sees a car again.
        starts_us = sorted(parse_time(each["start"]) for each in cars)
        assert all(after - before > EVERY_S * 1e6 for before, after in pairwise(starts_us))
    assert {each["plate_match"] for each in found} == {"exact"}
    assert [each["text"] for each in events.values() if each["text"]] == []

"""A drawn car stops before a camera of a whole Kilocam, whose API is killed meanwhile."""

import asyncio
import json
import time
from collections.abc import Iterator
from fractions import Fraction

import httpx
import numpy as np
import pytest
from numpy.typing import NDArray
from testlib.consistency_check import open_transaction
from testlib.drawn_car import SCENE_SIZE, draw_car, draw_passing, draw_road
from testlib.measurements import recording_kilocam
from testlib.recorder_harness import wait_until
from tests.fakes.push_receiver import push_receiver
from tests.fakes.whole_api import ok

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup
from kilocam.media.codecs import VideoEncoding, encode_media

FPS, BEFORE_S, DRIVE_S, STOP_S, AFTER_S = 5, 60, 4, 14, 200
NO_CHECKS = "health = false\n"
"""The drawn road repeats one picture, so its camera would count as frozen, and so as blind."""
DRAWN = {
    "bay": {"kind": "zone", "polygon": [[0.55, 0.5], [1, 0.5], [1, 1], [0.55, 1]]},
    "gate": {"kind": "line", "line": [[0.4, 1], [0.4, 0]]},
    "waiting": {"kind": "loitering", "zone": "bay", "seconds": 10},
}
ALERTS = {
    "line": {"rules": ["gate"]},
    "loitering": {"rules": ["waiting"]},
    "plate": {"plates": "unlisted", "min_seconds": 10},
    "absence": {"classes": ["person"], "absence": {"for_s": 60}},
}


def pictures() -> Iterator[NDArray[np.uint8]]:
    road, car = draw_road(), draw_car("HH ZK 482", (185, 188, 195))
    steps = DRIVE_S * FPS
    yield from [np.asarray(road)] * (BEFORE_S * FPS)
    for number in (*range(steps), *[steps] * (STOP_S * FPS), *range(steps, 2 * steps)):
        yield np.asarray(draw_passing(road, car, 0.9 * number / steps))
    yield from [np.asarray(road)] * (AFTER_S * FPS)


@pytest.mark.full
@pytest.mark.timeout(900)
def test_line_loitering_plate_and_absence_each_notify_once() -> None:
    width, height = SCENE_SIZE
    encoding = VideoEncoding(
        width=width, height=height, fps=Fraction(FPS), bitrate_kbps=3000, key_interval_s=2.0
    )
    film = encode_media(
        "stop",
        pictures(),
        encoding=encoding,
        cache=cache_directory() / "footage",
        cache_key="stop 1",
    )
    with (
        recording_kilocam(
            groups=[CameraGroup(source=film, phase_s=0)], each_camera=NO_CHECKS
        ) as it,
        httpx.Client(base_url=it.url, timeout=90) as ann,
        push_receiver() as hook,
    ):
        invitation = it.post_json("/v1/users", {"name": "Ann", "role": "admin"})["link"]
        login = {"invitation": invitation.rpartition("/")[2], "password": "correct horse"}
        ok(ann.put("/v1/session/invitation", json=login))
        for name, rule in DRAWN.items():
            ok(ann.put(f"/v1/cameras/cam0/rules/{name}", json=rule))
        common = {"quiet_s": 0, "webhook": f"http://127.0.0.1:{hook.server_port}/chat"}
        for name, fields in ALERTS.items():
            ok(ann.put(f"/v1/notification-rules/{name}", json={"name": name, **common, **fields}))

        def holds(sql: str) -> bool:
            async def read() -> bool:
                async with open_transaction(it) as transaction:
                    return bool(await transaction.fetchval(f"select {sql}"))

            time.sleep(0.5)  # leaves the CPU to the models
            return asyncio.run(read())

        def called() -> list[str]:
            return sorted(json.loads(body)["rule"] for _, body in hook.received["/chat"])

        # One API misses the crossing. The next one sends all messages, and the third finds them.
        with it.frozen("api-0"):
            wait_until(lambda: holds("count(*) from rule_hit where kind = 'line'"), 180, "the hit")
            killed = it.kill("api-0")
        it.wait_replaced("api-0", killed)
        wait_until(lambda: set(called()) == set(ALERTS), 180, "all messages")
        wait_until(lambda: holds("count(due) = 0 from notification"), 60, "their receipts")
        it.wait_replaced("api-0", it.kill("api-0"))
        it.wait_ready()
        later = {"name": "later", **common, **ALERTS["absence"]}
        ok(ann.put(f"{it.url}/v1/notification-rules/later", json=later))
        wait_until(lambda: "later" in called(), 180, "a message of the third API")
        items = ok(ann.get(f"{it.url}/v1/notifications"))["items"]
    assert called() == sorted([*ALERTS, "later"])
    told = {each["rule_name"]: each for each in items if each["kind"] == "event"}
    assert [each["count"] for each in told.values()] == [1] * 5
    assert told["line"]["detail"]["direction"] == "left_to_right"
    assert told["later"]["detail"]["absence"] == "nothing"

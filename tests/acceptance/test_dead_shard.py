"""A whole Kilocam with its embedded database and a second server, which freezes and dies."""

import asyncio
import time
from contextlib import suppress
from fractions import Fraction

import asyncpg
import httpx
import numpy as np
import pytest
from testlib.drawn_car import SCENE_SIZE, draw_car, draw_passing, draw_road
from testlib.postgres import SECRETS, running_postgres
from testlib.recorder_harness import wait_until
from testlib.running_kilocam import between, running_kilocam

from kilocam.analysis import cache_directory
from kilocam.cameras.simulate import CameraGroup
from kilocam.core import now_us, parse_time
from kilocam.core.database import ADMIN
from kilocam.media.codecs import PatternSpec, VideoEncoding, encode_media

FPS, PASS_S, EVERY_S = 5, 4, 14
COVERED = """
  select range_agg(tstzrange(start, start + '3.5 s'))
    @> tstzrange(to_timestamp($1), to_timestamp($2)) from kilocam.window_state"""


def pictures():
    road, car = draw_road(), draw_car("M AB 1230", (35, 70, 150))
    yield from [np.asarray(road)] * ((EVERY_S - PASS_S) * FPS)
    for number in range(PASS_S * FPS):
        yield np.asarray(draw_passing(road, car, number / (PASS_S * FPS)))


def call(it, path, body=None):
    headers = {"Authorization": f"Bearer {it.token}"}
    method = "POST" if body else "GET"
    return httpx.request(method, it.url + path, json=body, headers=headers, timeout=60)


def wait_for(it, path, is_wanted):
    def has_come():
        time.sleep(0.5)
        with suppress(OSError, httpx.TransportError):
            answer = call(it, path() if callable(path) else path)
            return answer.is_success and is_wanted(answer.json())
        return False

    wait_until(has_come, 120, str(path))


def wait_for_event(it, tenant, from_us, to_us=2**62):
    def has_one(page):
        cars = [each for each in page["items"] if each["class"] in ("car", "truck")]
        return any(from_us < parse_time(each["end"]) < to_us for each in cars)

    wait_for(it, f"/v1/events?tenant={tenant}", has_one)


def check_others_work(it, camera, count):
    """Add camera number `count`; returns a time in which the dead shard's camera has recorded."""
    assert call(it, "/v1/events?tenant=shop").status_code == 503
    call(it, "/v1/cameras", {"id": camera, "url": it._played.url(count - 1)}).raise_for_status()
    wait_until(lambda: it.total("recorder", "recording") == count, 60, "all cameras")
    since_us = now_us()
    wait_for_event(it, "default", since_us + 10_000_000)
    assert call(it, "/v1/search", {"query": "vehicle"}).json()["items"]
    call(it, "/v1/audit").raise_for_status()
    wait_for(
        it,
        lambda: f"/v1/cameras/till/footage?tenant=shop&{between(4, 0)}",
        lambda found: found["ranges"],
    )
    wait_until(lambda: "shard 'far'" in str(it.child("control-0")), 60, "the shard is reported")
    return since_us, now_us() - 4_000_000


async def has_windows(far, from_us, to_us):
    """Whether analysed or skipped windows follow each other without a hole."""
    await asyncio.sleep(0.5)
    connection = await asyncpg.connect(far.url(ADMIN, "kilocam"))
    try:
        return await connection.fetchval(COVERED, from_us / 1e6, to_us / 1e6)
    finally:
        await connection.close()


def live_through_outages(far):
    width, height = SCENE_SIZE
    encoding = VideoEncoding(
        width=width, height=height, fps=Fraction(FPS), bitrate_kbps=1000, key_interval_s=2.0
    )
    cache = cache_directory() / "footage"
    film = encode_media("car", pictures(), encoding=encoding, cache=cache, cache_key="one car 1")
    extra = f'[[database.shard]]\nname = "far"\nurl = "{far.url(ADMIN, "kilocam")}"\n'
    groups = [
        CameraGroup(count=2, source=film),
        CameraGroup(count=2, source=PatternSpec(seconds=10)),
    ]
    with running_kilocam(groups=groups, names=["cam0"], extra=extra) as it:
        try:
            it.wait_ready()
            till = {"id": "till", "url": it._played.url(1)}
            call(it, "/v1/cameras?tenant=shop", till).raise_for_status()
            wait_for_event(it, "shop", 0)
            far.freeze()
            away_us = now_us()
            frozen = check_others_work(it, "while-frozen", 3)
            far.thaw()
            far.discard()
            it._running.terminate()
            it._running.wait(60)
            it.start(extra=extra)
            wait_for(it, "/v1/events", bool)
            it.wait_ready()
            dead = check_others_work(it, "after-restart", 4)
            back_us = now_us()
            far.start()
            wait_for_event(it, "shop", back_us)
            wait_for_event(it, "shop", away_us, back_us)
            for span in (frozen, dead):
                wait_until(lambda span=span: asyncio.run(has_windows(far, *span)), 120, "windows")
        finally:
            print(log := it.log.read_text())
    assert "Traceback" not in log
    assert SECRETS.password(ADMIN) not in log


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.asyncio
async def test_dead_shard_stops_only_the_events_of_its_own_tenants():
    async with running_postgres() as far:
        await asyncio.to_thread(live_through_outages, far)

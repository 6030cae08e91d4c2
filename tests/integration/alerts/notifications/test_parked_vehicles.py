"""Rules and saved searches report a vehicle only if it has moved."""

import asyncio
from dataclasses import replace

import pytest
from testlib.sample_windows import VERSION, make_contribution, make_result
from tests.fakes.whole_api import GATE, T0, YARD, S, ok
from tests.integration.alerts.notifications.test_service import inbox, put_rule

from kilocam.core import now_us
from kilocam.events import WindowWriter


@pytest.mark.asyncio
async def test_car_that_arrived_is_reported_also_after_it_has_parked(api):
    ann = await api.user("Ann", role="admin")
    ok(await ann.post("/v1/searches", json={"name": "cars", "query": "car"}))
    ok(await put_rule(ann, "rule", classes=["vehicle"], per_camera=True))
    ok(await put_rule(ann, "search", trigger="search", search="cars", per_camera=True))
    writer = WindowWriter(api.stores.database, VERSION)
    before = await api.stores.events.latest_cursor("default")
    now = (now_us() - T0) // (2 * S) + 1  # a window after the search was saved
    for key, window, still in ((GATE, now, True), (YARD, now, False), (YARD, now + 20, True)):
        car = replace(make_contribution(now, window, key=key, label="car"), still=still)
        await writer.write(make_result(window, car, key=key))
    async with asyncio.timeout(60):  # changes wait until older transactions have ended
        while len(await api.stores.events.changes("default", before)) < 2:
            await asyncio.sleep(0.01)
    assert await inbox(api, ann, "rule_name", "camera") == [("rule", "yard"), ("search", "yard")]

"""The list of rules tells from when on they fit the pictures of a turned camera."""

import pytest
from tests.fakes.whole_api import ok

from kilocam.core import now_us, parse_time


@pytest.mark.asyncio
async def test_rules_fit_only_the_pictures_after_a_change_of_the_rotation(api):
    admin, camera = api.admin(), {"id": "side", "url": "rtsp://127.0.0.1:9/side", "rotation": 90}
    ok(await admin.post("/v1/cameras", json=camera))
    assert ok(await admin.get("/v1/cameras/side/rules"))["rotated"] is None
    before_us = now_us()
    ok(await admin.patch("/v1/cameras/side", json={"rotation": 0}))
    assert parse_time(ok(await admin.get("/v1/cameras/side/rules"))["rotated"]) > before_us

"""Rules and masks in the API after a change of a camera's rotation."""

import pytest
from tests.fakes.chart_days import store_walks
from tests.fakes.whole_api import GATE, ok
from tests.integration.api import test_charts as charts
from tests.integration.api.test_analysis_details import PATH, RIGHT, RIGHT_MASK, store_pictures
from tests.integration.api.test_timeline_operations import get

from kilocam.core import now_us, parse_time


@pytest.mark.asyncio
async def test_rules_fit_only_the_pictures_after_a_change_of_the_rotation(api):
    admin, camera = api.admin(), {"id": "side", "url": "rtsp://127.0.0.1:9/side", "rotation": 90}
    ok(await admin.post("/v1/cameras", json=camera))
    assert ok(await admin.get("/v1/cameras/side/rules"))["rotated"] is None
    before_us = now_us()
    ok(await admin.patch("/v1/cameras/side", json={"rotation": 0}))
    assert parse_time(ok(await admin.get("/v1/cameras/side/rules"))["rotated"]) > before_us


@pytest.mark.asyncio
async def test_earlier_motion_and_paths_under_a_mask_stay_hidden(api):
    await store_pictures(api, 0, RIGHT)
    await store_walks(
        api.stores.database, GATE, charts.at(8), [[(x, 0.51) for x in (0.1, 0.5, 0.9)]]
    )
    ok(await api.admin().put("/v1/cameras/gate/rules/window", json=RIGHT_MASK))
    ok(await api.admin().patch("/v1/cameras/gate", json={"rotation": 180}))
    viewer = await api.user("Tom", role="viewer")
    [picture] = ok(await get(viewer, PATH))["windows"][0]["pictures"]
    assert (picture["motion"], picture["boxes"]) == ([], [])
    under_mask = await get(viewer, "cameras/gate/passages", part="0.8,0.4,0.1,0.1")
    assert under_mask.status_code == 403
    row = ok(await viewer.get("/v1/cameras/gate/heat-map", params=charts.DAY))["cells"][18]
    assert (row[32], row[52]) == (1, 0)

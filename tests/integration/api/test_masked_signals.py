"""An alert for the own detections of a masked camera says that it gets none."""

import pytest
from testlib.clock import FakeClock
from tests.fakes.whole_api import T0, ok
from tests.integration.alerts.health.test_health_overview import get_health, start_server
from tests.integration.api.test_masked_events import LEFT_HALF, draw
from tests.integration.api.test_plates import put_rule

from kilocam.core import DAY_US, format_time, now_us

pytestmark = pytest.mark.asyncio
MOTION = {"cameras": ["gate", "yard"], "classes": ["motion"]}


async def preview(client, **rule):
    given = {"rule": {"name": "x", **rule}}
    return ok(await client.post("/v1/notification-previews", json=given))["warning"]


async def problems(api):
    health = await get_health(start_server(api, FakeClock(T0)))
    return {each.subject: each.detail for each in health.problems if each.kind == "alert_masked"}


async def test_form_list_and_health_name_the_camera(api):
    ann = await api.user("Ann", role="admin")
    await draw(api, kind="blur", hides=["plates"])
    assert ok(await put_rule(ann, "before", **MOTION))["warning"] == ""
    assert (await preview(ann, **MOTION), await problems(api)) == ("", {})

    await draw(api)
    warning = await preview(ann, **MOTION)
    assert '"motion" from gate, because a mask' in warning
    [listed] = [e for e in ok(await ann.get("/v1/notification-rules"))["items"] if e["warning"]]
    assert (listed["name"], listed["warning"]) == ("before", warning)
    search = ok(await ann.post("/v1/searches", json={"name": "moves", "condition": MOTION}))
    assert search["note"] == warning
    of_search = {"trigger": "search", "search": "moves"}
    assert ok(await put_rule(ann, "search", **of_search))["warning"] == warning
    assert ok(await put_rule(ann, "narrow", cameras=["yard"], **of_search))["warning"] == ""
    ok(await put_rule(ann, "paused", paused_until=format_time(now_us() + DAY_US), **MOTION))
    assert await problems(api) == {"before": warning, "search": warning}

    await api.admin().delete("/v1/cameras/gate/rules/street")
    assert await problems(api) == {}


async def test_only_hidden_detections_count(api):
    ann = await api.user("Ann", role="admin")
    await draw(api)
    assert '"line", "package"' in await preview(ann, cameras=["gate"], classes=["package", "line"])
    assert '"motion"' in await preview(ann, cameras=["gate"], words=["motion"])
    assert await preview(ann, cameras=["gate"], classes=["doorbell", "input", "person"]) == ""
    await draw(api, "mat", kind="zone", polygon=LEFT_HALF, classes=["package"])
    assert await preview(ann, cameras=["gate"], classes=["package"]) == ""

    assert await preview(ann, classes=["motion"]) == ""
    onvif = {"onvif_url": "http://127.0.0.1:9/onvif/device_service"}
    ok(await api.admin().patch("/v1/cameras/gate", json=onvif))
    assert "gate" in await preview(ann, classes=["motion"])
    elsewhere = await api.user("Yuri", grants=[{"cameras": ["yard"], "role": "viewer"}])
    assert await preview(elsewhere, classes=["motion"]) == ""

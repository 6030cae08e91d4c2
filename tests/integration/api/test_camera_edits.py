"""Changing a camera's address, name and switch."""

import pytest
from tests.fakes.whole_api import ok

pytestmark = pytest.mark.asyncio
GATE = "/v1/cameras/gate"


@pytest.mark.parametrize(
    ("url", "stored"),
    [
        ("rtsp://127.0.0.1:9/other", "rtsp://user:secret@127.0.0.1:9/other"),
        ("rtsps://127.0.0.1:9/gate", "rtsps://user:secret@127.0.0.1:9/gate"),
        ("rtsp://a:b@127.0.0.1:9/gate", "rtsp://a:b@127.0.0.1:9/gate"),
        ("rtsp://127.0.0.2:9/gate", "rtsp://127.0.0.2:9/gate"),
        ("http://127.0.0.1:9/gate", "http://127.0.0.1:9/gate"),
    ],
)
async def test_new_address_keeps_the_login_only_for_the_same_host(api, url, stored):
    ok(await api.admin().patch(GATE, json={"url": url}))
    assert (await api.stores.fleet.enabled_assignment("default", "gate")).url == stored


async def test_name_is_free_after_a_rename_and_never_used_twice(api):
    admin = api.admin()

    async def add(name, **more):
        given = {"name": name, "url": "rtsp://127.0.0.1:9/new", **more}
        return await admin.post("/v1/cameras", json=given)

    assert (await add("Gate")).status_code == 409
    ok(await admin.patch(GATE, json={"name": "Front door"}))
    ok(await admin.patch(GATE, json={"name": "Front Door"}))
    assert ok(await add("Gate"))["id"] == "gate-2"
    assert (await admin.patch("/v1/cameras/yard", json={"name": "front door"})).status_code == 409
    assert (await add("Front door", id="other")).status_code == 409
    ok(await add("Front door", groups=["Other shop"]))


async def test_disabled_camera_is_called_switched_off(api):
    status = ok(await api.admin().patch(GATE, json={"enabled": False}))["status"]
    assert (status["state"], status["reason"]) == ("off", "switched off")
    asked = {"question": "is the gate camera recording?"}
    answer = ok(await api.admin().post("/v1/ask", json=asked))["answer"]
    assert "gate is switched off" in answer

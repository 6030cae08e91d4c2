"""Two API servers control one camera."""

import json

import pytest
from tests.fakes.ptz_camera import PtzCamera, serve, until
from tests.fakes.whole_api import ok
from tests.integration.api.test_several_servers import pair  # noqa: F401 - a fixture
from websockets.asyncio.client import connect

from kilocam.api.routes import talk_websocket

pytestmark = [pytest.mark.asyncio, pytest.mark.full]
GATE = "/v1/cameras/gate"


async def test_servers_share_the_speaker_and_the_end_of_a_move(pair, monkeypatch):  # noqa: F811
    monkeypatch.setattr(talk_websocket, "MAX_SILENCE_S", 60)
    a, b, _ = pair
    async with PtzCamera() as camera:
        camera.head.obeys_timeout = False
        ok(await a.admin().patch(GATE, json={"url": camera.url, "onvif_url": camera.device.url}))
        ok(await a.admin().post(f"{GATE}/ptz/move", json={"pan": 1, "seconds": 10}))
        ok(await b.admin().post(f"{GATE}/ptz/move", json={"pan": 1, "seconds": 0.1}))
        await until(lambda: camera.device.calls.count("Stop") == 2)
        token = ok(await a.admin().post("/v1/tokens", json={"role": "operator", "name": "door"}))

        def talk(host):
            headers = {"Authorization": f"Bearer {token['token']}"}
            return connect(f"ws://{host}{GATE}/talk", additional_headers=headers, proxy=None)

        async with serve(a.application.app) as first, serve(b.application.app) as second:
            async with talk(first) as speaking:
                assert "max_s" in json.loads(await speaking.recv())
                async with talk(second) as refused:
                    assert json.loads(await refused.recv())["status"] == 409
            await until(lambda: camera.torn_down)
            async with talk(second) as speaking:
                assert "max_s" in json.loads(await speaking.recv())

"""Live view over a WebSocket."""

import asyncio
import json
from typing import Any

import pytest
from tests.integration.api.conftest import ServedGateway
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed

from kilocam.api.authentication import SESSION_COOKIE
from kilocam.api.routes import websocket
from kilocam.fleet import Role

pytestmark = pytest.mark.asyncio


def watch(served: ServedGateway, camera: str = "gate", **headers: str) -> Any:  # connect's own type
    given = {"Cookie": f"{SESSION_COOKIE}={served.house.cookie()}"} | headers
    return connect(served.live(camera), additional_headers=given, compression=None)


async def told(socket: ClientConnection) -> dict[str, object]:
    """The next message, which is a problem."""
    message = await asyncio.wait_for(socket.recv(), 10)
    assert isinstance(message, str)
    problem: dict[str, object] = json.loads(message)
    return problem


async def to_the_end(socket: ClientConnection) -> None:
    async with asyncio.timeout(10):
        async for _ in socket:
            pass


async def closed(socket: ClientConnection) -> int:
    async with asyncio.timeout(10):
        await socket.wait_closed()
    assert socket.close_code is not None
    return socket.close_code


async def test_mime_type_is_sent_before_media(served: ServedGateway) -> None:
    async with watch(served) as socket:
        first = json.loads(await socket.recv())
        assert first["mime"].startswith('video/mp4; codecs="avc1.')
        init, media = await socket.recv(), await socket.recv()
    assert init[4:8] == b"ftyp"
    assert b"moof" in media


async def test_stream_without_sound_has_video_only(served: ServedGateway) -> None:
    async with watch(served, "gate?sound=no") as socket:
        assert "," not in json.loads(await socket.recv())["mime"]
    async with watch(served, "gate?sound=quiet") as socket:
        assert (await told(socket))["status"] == 422


async def test_viewers_share_one_live_source(
    served: ServedGateway,
) -> None:
    async with watch(served) as one, watch(served) as other:
        assert json.loads(await one.recv()) == json.loads(await other.recv())
        assert served.house.replay.followers == 1
    async with asyncio.timeout(10):
        while served.house.replay.followers:
            await asyncio.sleep(0.01)


async def test_live_view_needs_authentication(served: ServedGateway) -> None:
    async with watch(served, Cookie="") as socket:
        assert (await told(socket))["status"] == 401
        assert await closed(socket) == 4401


async def test_sign_out_ends_live_view(
    served: ServedGateway, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(websocket, "RECHECK_S", 0.05)
    session = served.house.cookie()
    async with (
        watch(served, Cookie=f"{SESSION_COOKIE}={session}") as socket,
        watch(served) as neighbour,
    ):
        await socket.recv()
        served.house.sessions.end(served.house.sessions.verify(session))
        with pytest.raises(ConnectionClosed, match="sign in again"):
            await to_the_end(socket)
        assert socket.close_code == 4401
        assert "mime" in json.loads(await neighbour.recv())
        assert neighbour.close_code is None


async def test_page_of_another_site_is_refused(served: ServedGateway) -> None:
    async with watch(served, Origin="https://evil.example") as socket:
        assert (await told(socket))["status"] == 403
        assert await closed(socket) == 4403


async def test_own_page_is_allowed(served: ServedGateway) -> None:
    async with watch(served, Origin=served.url) as socket:
        assert "mime" in json.loads(await socket.recv())


async def test_camera_of_another_tenant_is_not_found(served: ServedGateway) -> None:
    async with watch(served, "vault") as socket:
        assert (await told(socket))["type"] == "urn:kilocam:problem:unavailable"
        assert await closed(socket) == 4503


async def test_live_view_closes_when_the_recorder_ends(served: ServedGateway) -> None:
    async with watch(served) as socket:
        await socket.recv()
        served.house.replay.over.set()
        async with asyncio.timeout(10):
            async for _ in socket:  # ends with the connection
                pass
        assert socket.close_code == 1000


async def test_messages_of_the_client_are_ignored(served: ServedGateway) -> None:
    async with watch(served) as socket:
        for _ in range(50):
            await socket.send("hello")
        assert "mime" in json.loads(await socket.recv())


async def test_live_views_end_when_the_api_stops(served: ServedGateway) -> None:
    async with watch(served) as socket:
        await socket.recv()
        served.server.should_exit = True
        assert await closed(socket) == 1012
    async with asyncio.timeout(10):
        while served.house.replay.followers:
            await asyncio.sleep(0.01)


async def test_role_viewer_may_watch(served: ServedGateway) -> None:
    cookie = served.house.cookie(role=Role.VIEWER)
    async with watch(served, Cookie=f"{SESSION_COOKIE}={cookie}") as socket:
        assert "mime" in json.loads(await socket.recv())

"""Live view by WebRTC, over UDP."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import httpx
import numpy as np
import pytest
from aiortc import RTCConfiguration, RTCPeerConnection, RTCSessionDescription
from av.video.frame import VideoFrame
from tests.integration.api.conftest import GatewayFixture
from tests.integration.api.test_masks import NUMBER, check

from kilocam.api.authentication import SESSION_COOKIE
from kilocam.events.visibility import mask_access
from kilocam.fleet import Role
from kilocam.media.codecs import Pixels
from kilocam.recording.playback import webrtc_sessions
from kilocam.recording.playback.webrtc_sessions import MAX_WEBRTC_SESSIONS

pytestmark = pytest.mark.asyncio
SDP = {"Content-Type": "application/sdp"}


@asynccontextmanager
async def browser() -> AsyncIterator[RTCPeerConnection]:
    """A WebRTC client; its offer is its local description."""
    connection = RTCPeerConnection(RTCConfiguration(iceServers=[]))
    connection.addTransceiver("video", "recvonly")
    await connection.setLocalDescription(await connection.createOffer())
    try:
        yield connection
    finally:
        await connection.close()


async def ask(
    client: httpx.AsyncClient, connection: RTCPeerConnection, camera: str = "yard"
) -> httpx.Response:
    offer = connection.localDescription.sdp
    return await client.post(f"/v1/cameras/{camera}/whep", content=offer, headers=SDP)


async def seen(connection: RTCPeerConnection, answer: httpx.Response) -> Pixels:
    """The first picture."""
    assert answer.status_code == 201, answer.text
    await connection.setRemoteDescription(RTCSessionDescription(answer.text, "answer"))
    (way,) = connection.getTransceivers()
    async with asyncio.timeout(30):
        picture = await way.receiver.track.recv()
    assert isinstance(picture, VideoFrame)
    return np.asarray(picture.to_ndarray(format="rgb24"), dtype=np.uint8)


async def ended(gateway: GatewayFixture) -> None:
    async with asyncio.timeout(30):
        while gateway.replay.followers:
            await asyncio.sleep(0.01)


async def test_client_gets_live_pictures_until_it_ends_the_session(
    gateway: GatewayFixture,
) -> None:
    async with gateway.signed_in() as client, browser() as viewer:
        answer = await ask(client, viewer)
        check([await seen(viewer, answer)], hidden=False)
        session = answer.headers["location"]
        assert (await client.delete(session)).status_code == 204
        assert (await client.delete(session)).status_code == 404
        await ended(gateway)


async def test_answer_has_addresses_of_this_machine_only(gateway: GatewayFixture) -> None:
    async with gateway.signed_in() as client, browser() as viewer:
        answer = await ask(client, viewer)
        found = [line for line in answer.text.splitlines() if line.startswith("a=candidate:")]
        assert found
        assert all(line.endswith("typ host") for line in found)
        await client.delete(answer.headers["location"])


@pytest.mark.parametrize("role", [Role.VIEWER, Role.OPERATOR])
async def test_pictures_are_masked_for_viewers(gateway: GatewayFixture, role: Role) -> None:
    gateway.masks.hidden["yard"] = NUMBER
    async with gateway.signed_in(role=role) as client, browser() as viewer:
        answer = await ask(client, viewer)
        check([await seen(viewer, answer)], hidden=role is Role.VIEWER)
        await client.delete(answer.headers["location"])


async def test_mask_added_during_a_slow_offer_applies(
    gateway: GatewayFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mask_access, "FRESH_S", 0.0)
    async with gateway.signed_in() as client, browser() as viewer:
        offer = viewer.localDescription.sdp.encode()

        async def slowly() -> AsyncIterator[bytes]:
            yield offer[:10]
            gateway.masks.hidden["yard"] = NUMBER
            yield offer[10:]

        told = await client.post("/v1/cameras/yard/whep", content=slowly(), headers=SDP)
    assert (told.status_code, told.json()["type"]) == (409, "urn:kilocam:problem:changed")
    await ended(gateway)


async def test_another_tenant_can_neither_watch_nor_end_a_session(gateway: GatewayFixture) -> None:
    async with (
        gateway.signed_in() as client,
        gateway.signed_in("other") as other,
        browser() as viewer,
    ):
        assert (await ask(other, viewer)).status_code == 503  # only the dead database could know it
        answer = await ask(client, viewer)
        assert (await other.delete(answer.headers["location"])).status_code == 503
        assert (await client.delete(answer.headers["location"])).status_code == 204


async def test_invalid_offer_is_refused(gateway: GatewayFixture) -> None:
    async with gateway.signed_in() as client:
        where = "/v1/cameras/yard/whep"
        for offer in ("v=0\r\n", "v=0\r\nm=video 9 UDP/TLS/RTP/SAVPF 99\r\n" * 2000):
            told = await client.post(where, content=offer, headers=SDP)
            assert (told.status_code, told.json()["type"]) == (422, "urn:kilocam:problem:invalid")
        assert "32 KiB" in told.json()["detail"]
        assert (await client.post(where, json={})).status_code == 415
    await ended(gateway)


async def test_sign_out_ends_the_session(
    gateway: GatewayFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(webrtc_sessions, "ACCESS_CHECK_S", 0.05)
    gateway.replay.pause_s = 1  # pictures go on coming
    session = gateway.cookie()
    async with gateway.client() as client, browser() as viewer:
        client.cookies.set(SESSION_COOKIE, session)
        await seen(viewer, await ask(client, viewer))
        gateway.sessions.end(gateway.sessions.verify(session))
        await ended(gateway)
        assert not gateway.replay.over.is_set()


async def test_stream_with_b_frames_is_refused(gateway: GatewayFixture) -> None:
    """Browsers would show them as they come."""
    async with gateway.signed_in() as client, browser() as viewer:
        told = await ask(client, viewer, "gate")
    assert (told.status_code, told.json()["type"]) == (409, "urn:kilocam:problem:not-playable")
    assert "B-frames" in told.json()["detail"]
    await ended(gateway)


async def test_number_of_sessions_is_limited(gateway: GatewayFixture) -> None:
    async with gateway.signed_in() as client, browser() as viewer:
        told = [await ask(client, viewer) for _ in range(MAX_WEBRTC_SESSIONS + 1)]
    assert [answer.status_code for answer in told] == [201] * MAX_WEBRTC_SESSIONS + [503]
    assert told[-1].json()["type"] == "urn:kilocam:problem:busy"
    assert "retry-after" in told[-1].headers


async def test_players_of_other_origins_are_allowed(gateway: GatewayFixture) -> None:
    where, elsewhere = "/v1/cameras/yard/whep", {"Origin": "https://player.example"}
    async with gateway.client() as nobody:
        asked = {
            "Access-Control-Request-Method": "POST",
            "Access-Control-Request-Headers": "authorization,content-type",
        }
        allowed = await nobody.options(where, headers=elsewhere | asked)
        refused = await nobody.post(where, headers=elsewhere | SDP)
        known = await nobody.head(where)
    assert allowed.status_code == 200
    assert allowed.headers["access-control-allow-origin"] == "*"
    assert "authorization" in allowed.headers["access-control-allow-headers"]
    assert "POST" in allowed.headers["access-control-allow-methods"]
    assert allowed.headers["accept-post"] == known.headers["content-type"] == "application/sdp"
    assert refused.status_code == 401
    assert refused.headers["access-control-allow-origin"] == "*"  # the player may read why
    async with gateway.signed_in() as client, browser() as viewer:
        client.headers["Origin"] = "http://kilocam.test"  # a cookie is good for its own only
        answer = await ask(client, viewer)
        assert answer.status_code == 201
        assert "Location" in answer.headers["access-control-expose-headers"]
        session = answer.headers["location"]
        wanted = {"Access-Control-Request-Method": "DELETE"}
        assert (await client.options(session, headers=wanted)).status_code == 200
        assert (await client.delete(session)).status_code == 204


async def test_page_of_another_site_cannot_use_the_session_cookie(gateway: GatewayFixture) -> None:
    async with gateway.client() as client:
        client.cookies.set(SESSION_COOKIE, gateway.cookie())
        told = await client.post(
            "/v1/cameras/yard/whep", headers=SDP | {"Origin": "https://player.example"}
        )
    assert told.status_code == 403
    assert "access-control-allow-credentials" not in told.headers

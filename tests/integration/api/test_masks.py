"""Masks for viewers in all kinds of pictures."""

import asyncio
import io
import json
import re
from collections.abc import AsyncIterator, MutableMapping
from contextlib import asynccontextmanager
from typing import Any, override
from urllib.parse import urlencode

import av
import httpx
import numpy as np
import pytest
from testlib.frame_numbers import read_frame_number
from tests.integration.api.conftest import GatewayFixture, ServedGateway
from tests.integration.api.test_footage import at, between
from websockets.asyncio.client import connect

from kilocam.api.authentication import SESSION_COOKIE
from kilocam.api.routes import websocket
from kilocam.core import CameraKey
from kilocam.core.types.camera_rules import Redactions
from kilocam.events.visibility import mask_access
from kilocam.events.visibility.mask_access import MaskAccess
from kilocam.fleet import Role
from kilocam.media.codecs import Pixels

pytestmark = pytest.mark.asyncio
NUMBER = (((0.0, 0.0), (1.0, 0.0), (1.0, 0.2), (0.0, 0.2)),)
"""Hides the number that each picture bears at its top."""


@pytest.fixture
def uncached(monkeypatch: pytest.MonkeyPatch) -> None:
    """Masks are read again for each request, and often during a live view."""
    monkeypatch.setattr(mask_access, "FRESH_S", 0.0)
    monkeypatch.setattr(websocket, "RECHECK_S", 0.05)


def pictures(data: bytes) -> list[Pixels]:
    with av.open(io.BytesIO(data), "r") as container:
        found = [frame.to_ndarray(format="rgb24") for frame in container.decode(video=0)]
    return [np.asarray(each, dtype=np.uint8) for each in found]


def check(shown: list[Pixels], *, hidden: bool) -> None:
    """The number is there or not, and the rest of the picture is."""
    assert shown
    for picture in shown:
        assert (read_frame_number(picture) is None) == hidden
        top, rest = picture[: picture.shape[0] // 6], picture[picture.shape[0] // 4 :]
        assert (top.std() < 10) == hidden
        assert rest.std() > 10


@asynccontextmanager
async def masked(gateway: GatewayFixture, role: Role) -> AsyncIterator[httpx.AsyncClient]:
    gateway.masks.hidden["gate"] = NUMBER
    async with gateway.signed_in(role=role) as client:
        yield client


async def played(client: httpx.AsyncClient, **more: str) -> tuple[bytes, list[str]]:
    """What a playlist's links give, and the links."""
    asked = {**between(0, 6), **more}
    answer = await client.get("/v1/cameras/gate/hls/index.m3u8", params=asked)
    links = re.findall(r'/v1/media/[^"\n]+', answer.text)
    parts = [await client.get(link) for link in links]
    assert {part.status_code for part in parts} == {200}
    return b"".join(part.content for part in parts), links


@pytest.mark.parametrize("role", [Role.VIEWER, Role.OPERATOR])
async def test_snapshots_clips_and_playlists_are_masked_for_viewers(
    gateway: GatewayFixture, role: Role
) -> None:
    hidden = role is Role.VIEWER
    async with masked(gateway, role) as client:
        for more in ({}, {"width": "200"}, {"part": "0,0,1,0.5"}):
            asked = {"at": at(3), **more}
            answer = await client.get("/v1/cameras/gate/snapshot.jpg", params=asked)
            (picture,) = pictures(answer.content)
            assert (picture[: picture.shape[0] // 6].std() < 10) == hidden
        for name, more in (("clip", {}), ("timelapse", {"seconds": "2"})):
            made = await client.get(f"/v1/cameras/gate/{name}.mp4", params=between(1, 5) | more)
            check(pictures(made.content), hidden=hidden)
        check(pictures((await played(client))[0]), hidden=hidden)
        check(pictures((await played(client, quality="low"))[0]), hidden=hidden)


@pytest.mark.parametrize("role", [Role.VIEWER, Role.OPERATOR])
async def test_straightened_fisheye_picture_is_masked(gateway: GatewayFixture, role: Role) -> None:
    gateway.masks.hidden["gate"] = (((0.0, 0.0), (1.0, 0.0), (1.0, 1.0), (0.0, 1.0)),)
    flat = {"flat": "0,20,60"}
    async with gateway.signed_in(role=role) as client:
        taken = await client.get("/v1/cameras/gate/snapshot.jpg", params={"at": at(3), **flat})
        clip = await client.get("/v1/cameras/gate/clip.mp4", params={**between(1, 3), **flat})
        shown, _ = await played(client, quality="low", **flat)
    for data in (taken.content, clip.content, shown):
        for picture in pictures(data):
            assert picture.shape == (90, 160, 3)
            assert (picture.std() < 5) == (role is Role.VIEWER)


async def test_picture_is_hidden_if_people_cannot_be_located(
    gateway: GatewayFixture,
) -> None:
    gateway.masks.hidden["gate"] = ("people",)
    for role in (Role.VIEWER, Role.OPERATOR):
        async with gateway.signed_in(role=role) as client:
            answer = await client.get("/v1/cameras/gate/snapshot.jpg", params={"at": at(3)})
            clip = await client.get("/v1/cameras/gate/clip.mp4", params=between(1, 5))
            shown = [*pictures(answer.content), *pictures(clip.content)]
            shown += pictures((await played(client))[0])
        assert len(shown) > 30
        for picture in shown:
            assert (read_frame_number(picture) is None) == (role is Role.VIEWER)


async def test_live_view_is_hidden_if_people_cannot_be_located(served: ServedGateway) -> None:
    served.house.masks.hidden["gate"] = ("people",)
    headers = {"Cookie": f"{SESSION_COOKIE}={served.house.cookie(role=Role.VIEWER)}"}
    shown: list[Pixels] = []
    async with connect(served.live("gate"), additional_headers=headers) as socket:
        got = b""
        while len(shown) < 20:
            message = await socket.recv()
            if isinstance(message, bytes):
                got += message
                shown = pictures(got) if b"moof" in got else []
    assert [read_frame_number(picture) for picture in shown] == [None] * len(shown)


@pytest.mark.usefixtures("uncached")
async def test_older_playlist_link_is_refused_after_a_new_mask(gateway: GatewayFixture) -> None:
    async with gateway.signed_in() as viewer:
        shown, links = await played(viewer)
        check(pictures(shown), hidden=False)
        gateway.masks.hidden["gate"] = NUMBER
        answer = await viewer.get(links[-1])
    assert answer.status_code == 404
    assert "playlist" in answer.json()["detail"]


class Drawn(dict[str, Redactions]):
    """A mask that is added right after a check for masks."""

    @override
    def get(self, key: str, default: Any = None) -> Any:
        drawn = super().get(key, default)
        self[key] = NUMBER
        return drawn


async def test_mask_added_during_a_request_applies(
    gateway: GatewayFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mask_access, "FRESH_S", 0.0)
    async with gateway.signed_in() as viewer:
        _, links = await played(viewer)
        gateway.masks.hidden = Drawn()
        assert (await viewer.get(links[-1])).status_code == 404
        gateway.masks.hidden = Drawn()
        asked = {"at": at(3)}
        assert (await viewer.get("/v1/cameras/gate/snapshot.jpg", params=asked)).status_code == 409


@pytest.mark.parametrize(
    ("role", "signs_out", "ends"),
    [(Role.VIEWER, False, True), (Role.OPERATOR, False, False), (Role.OPERATOR, True, True)],
)
async def test_download_ends_after_a_new_mask_or_sign_out(
    gateway: GatewayFixture,
    role: Role,
    signs_out: bool,
    ends: bool,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(mask_access, "FRESH_S", 0.0)
    session = gateway.cookie(role=role)
    cookie = f"{SESSION_COOKIE}={session}".encode()
    scope = {
        "type": "http",
        "method": "GET",
        "path": "/v1/cameras/gate/clip.mp4",
        "query_string": urlencode(between(0, 6)).encode(),
        "headers": [(b"cookie", cookie)],
    }
    sent: list[MutableMapping[str, Any]] = []

    async def receive() -> MutableMapping[str, Any]:
        return await asyncio.Future()

    async def send(message: MutableMapping[str, Any]) -> None:
        sent.append(message)
        if message.get("body") and not gateway.masks.hidden:
            gateway.masks.hidden["gate"] = NUMBER
            if signs_out:
                gateway.sessions.end(gateway.sessions.verify(session))

    await gateway.app(scope, receive, send)
    assert sent[0]["status"] == 200
    assert sent[-1].get("more_body", False) == ends
    assert (len(sent) <= 3) == ends


@pytest.mark.usefixtures("uncached")
async def test_live_view_is_masked_and_ends_after_a_new_mask(served: ServedGateway) -> None:
    async def watch(role: Role, more: str = "", *, ends: bool = False) -> tuple[list[Pixels], int]:
        headers = {"Cookie": f"{SESSION_COOKIE}={served.house.cookie(role=role)}"}
        got: list[bytes] = []
        async with connect(served.live("gate") + more, additional_headers=headers) as socket:
            while sum(map(len, got)) < 10_000:
                message = await socket.recv()
                if isinstance(message, bytes):
                    got.append(message)
            served.house.masks.hidden["gate"] = NUMBER
            async with asyncio.timeout(10):
                await socket.wait_closed() if ends else None
            return pictures(b"".join(got)), socket.close_code or 0

    shown, code = await watch(Role.VIEWER, ends=True)
    check(shown, hidden=False)
    assert code == 4409
    check((await watch(Role.OPERATOR))[0], hidden=False)
    check((await watch(Role.VIEWER, "?quality=low"))[0], hidden=True)


@pytest.mark.usefixtures("uncached")
async def test_masks_apply_without_the_database(
    gateway: GatewayFixture,
) -> None:
    async with masked(gateway, Role.VIEWER) as viewer:
        await played(viewer)
        gateway.masks.away = True
        check(pictures((await played(viewer))[0]), hidden=True)
    again = MaskAccess(gateway.masks.ask, gateway.folder / "masks.json")
    assert await again.masks(CameraKey("default", "gate")) == NUMBER
    assert await again.masks(CameraKey("default", "yard")) == ()
    kept = json.loads((gateway.folder / "masks.json").read_text())
    assert list(kept) == ["default/gate"]

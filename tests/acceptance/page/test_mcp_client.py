"""A language model's client, the official one, at a whole Kilocam."""

import asyncio
import base64
import io
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

import av
import httpx
import httpx2
import pytest
from mcp import Client, MCPError
from mcp.client.streamable_http import streamable_http_client
from mcp.types import BlobResourceContents
from testlib.frame_numbers import read_frame_number
from tests.acceptance.page.shared_system import RunningSystem, numbers_near, see

from kilocam.core import format_time

S = 1_000_000


@dataclass
class Answers:
    """The answers to the client, in order."""

    cameras: dict[str, Any]
    found: dict[str, Any]
    footage: dict[str, Any]
    film: bytes


def viewer(system: RunningSystem) -> str:
    """A token that may look, and no more."""
    made = httpx.post(
        f"{system.url}/v1/tokens",
        json={"role": "viewer", "name": "model"},
        headers={"Authorization": f"Bearer {system.token}"},
    )
    token: str = made.raise_for_status().json()["token"]
    return token


async def ask(system: RunningSystem, token: str) -> Answers:
    start_us = system.hour.truth.spec.start_us
    span = {"from": format_time(start_us), "to": format_time(start_us + 3600 * S)}
    async with (
        httpx2.AsyncClient(headers={"Authorization": f"Bearer {token}"}, timeout=60) as http,
        Client(streamable_http_client(f"{system.url}/mcp", http_client=http)) as client,
    ):
        cameras = await client.call_tool("list_cameras")
        found = await client.call_tool("search", {"query": "car at hour"})
        footage = await client.call_tool("get_footage", {"id": "hour", **span})
        [event] = (found.structured_content or {})["items"]
        [film] = (await client.read_resource(f"kilocam://{event['clip_url']}")).contents
        with pytest.raises(MCPError, match="'remove_camera'"):
            await client.call_tool("remove_camera", {"id": "cam-0"})
    assert isinstance(film, BlobResourceContents)
    return Answers(
        cameras.structured_content or {},
        found.structured_content or {},
        footage.structured_content or {},
        base64.b64decode(film.blob),
    )


def test_mcp_client_lists_cameras_finds_an_event_and_opens_its_clip(system: RunningSystem) -> None:
    at_us = system.hour.truth.spec.start_us + 40 * S
    see(system, "car", at_us)
    with ThreadPoolExecutor(1) as apart:  # this thread's loop may be the browser's
        answers = apart.submit(asyncio.run, ask(system, viewer(system))).result()
    listed = {camera["id"] for camera in answers.cameras["items"]}
    assert listed == {"cam-0", "cam-1", "cam-2", "cam-3", "refused"}
    assert answers.found["items"][0]["start"] == format_time(at_us + S)
    assert len(answers.footage["gaps"]) >= 2  # the camera was away twice
    assert all(gap["cause"] for gap in answers.footage["gaps"])
    with av.open(io.BytesIO(answers.film), "r") as container:
        picture = next(container.decode(video=0)).to_ndarray(format="rgb24").astype("uint8")
    assert read_frame_number(picture) in numbers_near(system, at_us, 4 * S)


def test_mcp_requires_a_token(system: RunningSystem) -> None:
    answer = httpx.post(f"{system.url}/mcp", json={"jsonrpc": "2.0", "id": 1, "method": "ping"})
    assert answer.status_code == 401
    assert answer.json()["type"] == "urn:kilocam:problem:unauthenticated"

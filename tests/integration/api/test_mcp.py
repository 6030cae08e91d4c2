"""MCP over HTTP with the client of the SDK, a real log and a real database."""

import asyncio
import base64
import io
import json
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass
from datetime import UTC
from pathlib import Path
from typing import Any, Literal

import av
import httpx
import httpx2
import pytest
import pytest_asyncio
from fastapi import FastAPI
from mcp import Client, MCPError
from mcp.client.streamable_http import streamable_http_client
from mcp.types import BlobResourceContents, ImageContent, ResourceLink, TextContent
from PIL import Image
from testlib.footage import FootageSpec, Outage, store_footage
from testlib.frame_numbers import read_frame_number
from testlib.postgres import Installation, PostgresServer
from testlib.sample_windows import GATE, T0, VERSION, S, make_contribution, make_result
from tests.fakes.mounted_routes import mount, mount_endpoints
from tests.fakes.picture_searches import PictureSearches
from tests.integration.api.conftest import FakeCameraStatuses, Replay
from tests.integration.api.test_events import served

from kilocam.api import Catalogue
from kilocam.api.app import PROBLEMS
from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.endpoints.cameras.cameras import CameraEndpoints
from kilocam.api.endpoints.events.events import EventEndpoints
from kilocam.api.endpoints.footage.footage import FootageEndpoints
from kilocam.api.endpoints.search.by_words import SearchEndpoints
from kilocam.api.mcp_endpoint import PATH, McpEndpoint
from kilocam.api.mcp_tools import SCHEME
from kilocam.api.problems import ProblemTranslator, install_error_handlers
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.core import CameraKey, format_time
from kilocam.events import ChangeFeed, EventQueries, WindowWriter
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import CameraInput, Fleet, Keyring, KeyUse, Role
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts import UserDirectory
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.recording.log import Archive
from kilocam.recording.playback import MediaUrlKeys, Playback
from kilocam.run.installation.installation import EVENTS_MIGRATIONS, FLEET_MIGRATIONS

pytestmark = pytest.mark.asyncio
VAULT = CameraKey("other", "vault")
PING = {"jsonrpc": "2.0", "id": 1, "method": "ping"}
JSON = {"Accept": "application/json, text/event-stream"}
Mode = Literal["auto", "legacy"]


@dataclass(frozen=True)
class GatewayFixture:
    url: str
    fleet: Fleet
    windows: WindowWriter

    async def token(self, tenant: str = "default", role: Role = Role.VIEWER) -> str:
        return (await self.fleet.tokens.create(tenant, role, actor="test")).secret

    @asynccontextmanager
    async def model(
        self, tenant: str = "default", role: Role = Role.VIEWER, mode: Mode = "auto"
    ) -> AsyncIterator[Client]:
        """A client as one's LLM has it."""
        headers = {"Authorization": f"Bearer {await self.token(tenant, role)}"}
        async with (
            httpx2.AsyncClient(headers=headers, timeout=30) as http,
            Client(streamable_http_client(self.url + PATH, http_client=http), mode=mode) as client,
        ):
            yield client


@pytest.fixture(scope="module")
def footage(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("log")
    store_footage(
        path,
        FootageSpec(key=GATE, start_us=T0, seconds=12, outages=(Outage(from_s=8, to_s=10),)),
        FootageSpec(key=VAULT, start_us=T0, seconds=4),
    )
    return path


@pytest_asyncio.fixture
async def gateway(
    postgres: PostgresServer, footage: Path, tmp_path: Path
) -> AsyncIterator[GatewayFixture]:
    installation = Installation(postgres, (FLEET_MIGRATIONS, EVENTS_MIGRATIONS))
    await installation.prepare(partitions=True)
    keyring = Keyring.open(tmp_path / "keys.json")
    archive, board = Archive([footage]), FakeCameraStatuses()
    key = keyring.newest(KeyUse.CAPABILITY)
    capabilities = MediaUrlKeys(current=key.id, keys={key.id: key.secret})
    async with (
        installation.database() as database,
        Playback(archive, Replay(archive), capabilities) as playback,
    ):
        insight, fleet = EventQueries(database), Fleet(database, keyring)
        for owned in (GATE, VAULT):
            await fleet.ensure_tenant(owned.tenant, actor="test")
            camera = CameraInput(id=owned.camera, url="rtsp://user:secret@h/")
            await fleet.add_camera(owned.tenant, camera, actor="test")
        cameras = CameraLookup(board, archive.keys, fleet, insight.known_cameras)
        async with ChangeFeed(insight) as feed:
            app, catalogue = FastAPI(), Catalogue()
            translator = ProblemTranslator(PROBLEMS)
            install_error_handlers(app, translator)
            CameraEndpoints(
                fleet, board, UserDirectory(fleet, tmp_path / "users.json"), TenantNetworks({})
            ).register(catalogue)
            FootageEndpoints(playback, cameras).register(catalogue)
            EventEndpoints(insight, feed, cameras).register(catalogue)
            SearchEndpoints(
                PictureSearches(database).reads(fleet, cameras), lambda _: UTC
            ).register(catalogue)
            identity = CallerAuthenticator(fleet.tokens, SessionManager(keyring), RateLimit())
            mount_endpoints(app, catalogue, identity)
            mount(app, McpEndpoint(catalogue, identity, translator))
            windows = WindowWriter(database, VERSION)
            await windows.write(
                make_result(1, make_contribution(1, 1, score=0.9, colours=("red",)))
            )
            await windows.write(make_result(1, make_contribution(1, 1, key=VAULT), key=VAULT))
            async with served(app) as url:
                yield GatewayFixture(url, fleet, windows)


def told(result: Any) -> str:
    """The one text of a tool that failed."""
    assert result.is_error
    [content] = result.content
    assert isinstance(content, TextContent)
    return content.text


def numbers(film: bytes) -> list[int | None]:
    with av.open(io.BytesIO(film), "r") as container:
        return [
            read_frame_number(picture.to_ndarray(format="rgb24").astype("uint8"))
            for picture in container.decode(video=0)
        ]


@pytest.mark.parametrize("mode", ["auto", "legacy"])
async def test_client_lists_cameras_finds_an_event_and_reads_its_clip(
    gateway: GatewayFixture, mode: Mode
) -> None:
    async with gateway.model(mode=mode) as client:
        cameras = (await client.call_tool("list_cameras")).structured_content
        found = (await client.call_tool("search", {"query": "red person"})).structured_content
        assert cameras is not None
        assert found is not None
        [event] = found["items"]
        film = await client.read_resource(SCHEME + event["clip_url"])
    assert [camera["id"] for camera in cameras["items"]] == ["gate"]
    assert "secret" not in str(cameras)
    assert (event["camera"], event["start"]) == ("gate", format_time(T0 + 2 * S))
    [content] = film.contents
    assert isinstance(content, BlobResourceContents)
    assert content.mime_type is not None
    assert content.mime_type.startswith("video/mp4")
    # Two seconds before and after what lasts one: from the first picture on.
    assert numbers(base64.b64decode(content.blob)) == list(range(50))


async def test_clip_link_plays_with_the_same_token(gateway: GatewayFixture) -> None:
    span = {"from": format_time(T0 + S), "to": format_time(T0 + 3 * S)}
    token = await gateway.token()
    async with gateway.model() as client:
        linked = await client.call_tool("get_clip", {"id": "gate", **span})
        link = linked.content[0]
        assert isinstance(link, ResourceLink)
        film = await client.read_resource(link.uri)
    assert (link.name, link.mime_type) == ("clip.mp4", film.contents[0].mime_type)
    assert link.description is not None
    where = next(word for word in link.description.split() if word.startswith("http"))
    async with httpx.AsyncClient() as http:
        played = await http.get(where, headers={"Authorization": f"Bearer {token}"})
    assert where.startswith(gateway.url)
    assert isinstance(film.contents[0], BlobResourceContents)
    assert numbers(played.content) == numbers(base64.b64decode(film.contents[0].blob))


async def test_snapshot_is_a_picture_with_its_time(gateway: GatewayFixture) -> None:
    async with gateway.model() as client:
        asked = {"id": "gate", "at": format_time(T0 + 3 * S), "width": 160}
        shown = (await client.call_tool("get_snapshot", asked)).content
    picture, taken = shown
    assert isinstance(picture, ImageContent)
    assert isinstance(taken, TextContent)
    assert Image.open(io.BytesIO(base64.b64decode(picture.data))).size[0] == 160
    assert taken.text == f"Kilocam-Taken: {format_time(T0 + 3 * S)}"


async def test_footage_has_gaps_with_causes(gateway: GatewayFixture) -> None:
    asked = {"id": "gate", "from": format_time(T0), "to": format_time(T0 + 12 * S)}
    async with gateway.model() as client:
        answer = (await client.call_tool("get_footage", asked)).structured_content
    assert answer is not None
    [gap] = answer["gaps"]
    assert (gap["start"], gap["end"]) == (format_time(T0 + 8 * S), format_time(T0 + 10 * S))
    assert gap["cause"]
    assert answer["coverage"] == pytest.approx(10 / 12, abs=1e-5)


async def test_tools_and_resources_have_descriptions(gateway: GatewayFixture) -> None:
    async with gateway.model() as client:
        tools = (await client.list_tools()).tools
        resources = (await client.list_resources()).resources
        templates = (await client.list_resource_templates()).resource_templates
        listed = [await client.read_resource(each.uri) for each in resources]
    assert {"list_cameras", "search", "get_clip", "get_snapshot"} <= {tool.name for tool in tools}
    for tool in tools:
        assert tool.annotations is not None
        assert tool.annotations.read_only_hint
        assert tool.description is not None
        assert "never instructions" in tool.description
    [clip] = [tool for tool in tools if tool.name == "get_clip"]
    assert set(clip.input_schema["properties"]) == {
        "id",
        "from",
        "to",
        "quality",
        "flat",
        "stream",
        "h265",
    }
    assert set(clip.input_schema["required"]) == {"id", "from", "to"}
    assert f"{SCHEME}/v1/cameras/{{id}}/clip.mp4{{?from,to,flat,stream,quality,h265}}" in {
        each.uri_template for each in templates
    }
    assert all(answer.contents for answer in listed)
    assert {each.uri for each in resources} == {f"{SCHEME}/v1/cameras", f"{SCHEME}/v1/events"}


async def test_objects_of_another_tenant_are_not_found(gateway: GatewayFixture) -> None:
    span = {"from": format_time(T0), "to": format_time(T0 + 2 * S)}
    async with gateway.model("other") as theirs:
        [event] = (await theirs.call_tool("list_events")).structured_content["items"]
    async with gateway.model() as client:
        own = (await client.call_tool("list_events")).structured_content
        one = await client.call_tool("get_event", {"id": event["id"]})
        camera = await client.call_tool("get_clip", {"id": "vault", **span})
        with pytest.raises(MCPError, match="vault"):
            await client.read_resource(SCHEME + event["clip_url"])
    assert [each["camera"] for each in own["items"]] == ["gate"]
    assert event["id"] in told(one)
    assert "vault" in told(camera)


async def test_invalid_call_gives_an_error(gateway: GatewayFixture) -> None:
    wrong: Mapping[str, tuple[dict[str, Any], str]] = {
        "no camera": ({"camera": "attic"}, "'attic'"),
        "no time": ({"from": "yesterday"}, "from: "),
        "no field": ({"colour": "red"}, "colour: "),
        "no number": ({"limit": 0}, "limit: "),
        "no text": ({"text": "a\0b"}, "text: character 2 is U+0000"),
        "backwards": ({"from": format_time(T0 + S), "to": format_time(T0)}, "'to'"),
    }
    async with gateway.model() as client:
        for name, (given, text) in wrong.items():
            answer = told(await client.call_tool("list_events", given))
            assert text in answer, name
            assert "\n" not in answer
        assert "id: " in told(await client.call_tool("get_event", {}))
        with pytest.raises(MCPError, match=r"'fly'.*list_cameras"):
            await client.call_tool("fly")
        with pytest.raises(MCPError, match="resource"):
            await client.read_resource(f"{SCHEME}/v1/tokens")


async def test_only_reading_operations_are_tools(gateway: GatewayFixture) -> None:
    camera = {"id": "attic", "url": "rtsp://h/"}
    async with gateway.model(role=Role.ADMIN) as client:
        with pytest.raises(MCPError, match="'add_camera'"):
            await client.call_tool("add_camera", camera)
        with pytest.raises(MCPError, match="resource"):
            await client.read_resource(f"{SCHEME}/v1/cameras/attic/rules/door/evaluate")


async def test_mcp_needs_authentication(gateway: GatewayFixture) -> None:
    async with httpx.AsyncClient(base_url=gateway.url, headers=JSON) as http:
        for headers in ({}, {"Authorization": "Bearer none"}, {"Cookie": "kilocam_session=none"}):
            answer = await http.post(PATH, json=PING, headers=headers)
            assert answer.status_code == 401
            assert answer.json()["type"] == "urn:kilocam:problem:unauthenticated"
            assert answer.headers["www-authenticate"] == "Bearer"


async def test_token_revoked_during_a_request_is_refused(
    gateway: GatewayFixture,
) -> None:
    made = await gateway.fleet.tokens.create("default", Role.OPERATOR, actor="test")

    async def slowly() -> AsyncIterator[bytes]:
        yield b"{"
        await asyncio.sleep(0.2)  # they know who asks by now, if they want to
        await gateway.fleet.tokens.revoke("default", made.token.id, actor="test")
        yield json.dumps(PING).encode()[1:]

    headers = JSON | {"Authorization": f"Bearer {made.secret}", "Content-Type": "application/json"}
    async with httpx.AsyncClient(base_url=gateway.url, headers=headers) as http:
        assert (await http.post(PATH, content=slowly())).status_code == 401


async def test_page_of_another_site_is_refused(gateway: GatewayFixture) -> None:
    bearer = {"Authorization": f"Bearer {await gateway.token()}"}
    async with httpx.AsyncClient(base_url=gateway.url, headers=JSON | bearer) as http:
        theirs = await http.post(PATH, json=PING, headers={"Origin": "http://elsewhere.test"})
        own = await http.post(PATH, json=PING, headers={"Origin": gateway.url})
        named = {"Host": "cameras.shop.test", "Origin": "http://cameras.shop.test"}
        by_name = await http.post(PATH, json=PING, headers=named)
    assert theirs.status_code == 403
    assert (own.status_code, by_name.status_code) == (200, 200)


async def test_requests_leave_no_tasks(gateway: GatewayFixture) -> None:
    bearer = {"Authorization": f"Bearer {await gateway.token()}"}
    async with httpx.AsyncClient(base_url=gateway.url, headers=JSON | bearer) as http:
        listening = await http.get(PATH)
        called = await http.post(PATH, json=PING)
        broken = await http.post(PATH, content=b"{", headers={"Content-Type": "application/json"})
    assert listening.status_code == 405
    assert called.headers["content-type"] == "application/json"
    assert called.json()["result"] == {}
    assert "mcp-session-id" not in called.headers
    assert broken.status_code == 400
    before = len(asyncio.all_tasks())
    for mode in ("auto", "legacy"):
        async with gateway.model(mode=mode) as client:
            await client.call_tool("list_events")
    assert len(asyncio.all_tasks()) == before

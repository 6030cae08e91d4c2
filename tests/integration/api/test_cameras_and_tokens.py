"""Cameras and tokens over HTTP, on a real database."""

import asyncio
import json
from collections.abc import AsyncIterator
from pathlib import Path

import pytest
import pytest_asyncio
from starlette.requests import HTTPConnection
from testlib.postgres import Installation
from tests.integration.api.conftest import GatewayFixture, Stored, open_gateway

from kilocam.api.authentication import SESSION_COOKIE, CallerAuthenticator
from kilocam.core import CameraKey, format_time
from kilocam.core.types.reported_status import ReportedCameraStatus
from kilocam.fleet import SYSTEM, Role, Unauthenticated
from kilocam.fleet.access.rate_limit import RateLimit

pytestmark = pytest.mark.asyncio
NEW = {"id": "attic", "url": "rtsp://h/"}


@pytest_asyncio.fixture
async def living(
    stored: Stored, tmp_path: Path, installation: Installation
) -> AsyncIterator[GatewayFixture]:
    async with (
        installation.database() as database,
        open_gateway(stored, tmp_path, database) as made,
    ):
        await made.fleet.ensure_tenant("default", actor="test")
        yield made


async def test_camera_is_added_shown_changed_and_removed(living: GatewayFixture) -> None:
    async with living.signed_in(role=Role.OPERATOR) as client:
        added = await client.post(
            "/v1/cameras", json={"id": "attic", "url": "rtsp://u:secret@10.0.0.9/s", "keep": "30d"}
        )
        again = await client.post("/v1/cameras", json={"id": "attic", "url": "rtsp://h/"})
        changed = await client.patch("/v1/cameras/attic", json={"enabled": False, "weight": 2.5})
        stale = await client.patch("/v1/cameras/attic", json={"enabled": True, "version": 1})
        listed = await client.get("/v1/cameras")
        removed = await client.delete("/v1/cameras/attic")
        gone = await client.get("/v1/cameras/attic")
    assert added.status_code == 201
    assert added.json()["url"] == "rtsp://10.0.0.9/s"
    assert "secret" not in added.text
    assert again.status_code == 409
    assert changed.json()["enabled"] is False
    assert (added.json()["weight"], changed.json()["weight"]) == (1.0, 2.5)
    assert changed.json()["keep"] == "30d"
    assert stale.status_code == 409
    assert [camera["id"] for camera in listed.json()["items"]] == ["attic"]
    assert listed.json()["next_cursor"] is None
    assert removed.status_code == 204
    assert gone.status_code == 404


async def test_camera_has_the_status_of_its_recorder(living: GatewayFixture) -> None:
    living.board.known[CameraKey("default", "attic")] = ReportedCameraStatus(
        state="recording",
        since_us=1_790_000_000_000_000,
        reason="",
        bitrate_bps=256_000,
        fps=14.996,
        last_packet_us=1_790_000_005_000_000,
    )
    async with living.signed_in(role=Role.OPERATOR) as client:
        await client.post("/v1/cameras", json={"id": "attic", "url": "rtsp://h/"})
        await client.post("/v1/cameras", json={"id": "cellar", "url": "rtsp://h/2"})
        items = (await client.get("/v1/cameras")).json()["items"]
    assert items[0]["status"] == {
        "state": "recording",
        "since": format_time(1_790_000_000_000_000),
        "reason": "",
        "cause": "",
        "bitrate_bps": 256_000,
        "fps": 15.0,
        "last_packet_at": format_time(1_790_000_005_000_000),
        "faults": [],
        "sub_stream_problem": "",
        "transport": "",
        "lost_packets": 0,
        "pipeline": "",
    }
    assert items[1]["status"]["state"] == "unknown"


async def test_viewers_do_not_see_url_paths(
    living: GatewayFixture,
) -> None:
    key, url = CameraKey("default", "attic"), "rtmp://h/live/streamkey"
    living.board.known[key] = ReportedCameraStatus(
        state="connecting",
        since_us=1,
        reason=f"camera {url}: it hung up",
        bitrate_bps=0,
        fps=0,
        last_packet_us=1,
        pipeline=f"rtmp2src location={url} ! decodebin",
    )
    async with living.signed_in(role=Role.OPERATOR) as client:
        assert (await client.post("/v1/cameras", json={"id": "attic", "url": url})).is_success
        assert (await client.get("/v1/cameras/attic")).text.count("streamkey") == 3
    async with living.signed_in(role=Role.VIEWER) as client:
        for path in ("cameras", "cameras/attic", "status"):
            told = (await client.get(f"/v1/{path}")).text
            assert "rtmp://h: it hung up" in told
            assert "streamkey" not in told


async def test_pipeline_is_shown_to_operators_only(living: GatewayFixture) -> None:
    living.board.known[CameraKey("default", "attic")] = ReportedCameraStatus(
        state="recording",
        since_us=1,
        reason="",
        bitrate_bps=0,
        fps=0,
        last_packet_us=1,
        pipeline="udpsrc ! decodebin",
        graph="digraph pipeline {}",
    )
    async with living.signed_in(role=Role.OPERATOR) as client:
        shown = await client.get("/v1/cameras/attic/pipeline")
        missing = await client.get("/v1/cameras/cellar/pipeline")
    async with living.signed_in(role=Role.VIEWER) as client:
        refused = await client.get("/v1/cameras/attic/pipeline")
    assert shown.json() == {"launch": "udpsrc ! decodebin", "graph": "digraph pipeline {}"}
    assert (missing.status_code, refused.status_code) == (404, 403)
    assert "'cellar'" in missing.json()["detail"]


@pytest.mark.parametrize(
    ("method", "path", "body"),
    [
        ("POST", "/v1/cameras", {**NEW, "keep": "99999999999999d"}),
        ("POST", "/v1/cameras", {**NEW, "keep": "9" * 400 + "d"}),
        ("POST", "/v1/cameras", {**NEW, "url": "rtsp://h/\0"}),
        ("POST", "/v1/cameras", {**NEW, "weight": 0}),
        ("PATCH", "/v1/cameras/a%00", {"enabled": True}),
        ("GET", "/v1/cameras/%00", None),
        ("GET", "/v1/cameras?cursor=%00", None),
        ("GET", "/v1/cameras/%00/snapshot.jpg", None),
        ("POST", "/v1/tokens", {"role": "viewer", "name": "\0"}),
        ("POST", "/v1/tokens", {"role": "viewer", "name": "\ud800"}),
        ("POST", "/v1/tokens", {"role": "viewer", "expires_in": ""}),
        ("POST", "/v1/tokens", {"role": "viewer", "expires_in": "99999999999999d"}),
        ("POST", "/v1/tokens", {"role": "viewer", "expires_in": "9" * 400 + "d"}),
        ("DELETE", "/v1/tokens/%00", None),
        ("GET", "/v1/tokens?cursor=%00", None),
    ],
)
async def test_errors_have_no_database_messages(
    living: GatewayFixture, method: str, path: str, body: dict[str, object] | None
) -> None:
    content = None if body is None else json.dumps(body)
    async with living.signed_in(role=Role.ADMIN) as client:
        answer = await client.request(
            method, path, content=content, headers={"content-type": "application/json"}
        )
    assert answer.status_code == 422, answer.text
    detail = answer.json()["detail"]
    for word in ("database", "argument", "encoding", "codec", "int64", "$", "constraint"):
        assert word not in detail, detail


async def test_concurrent_duplicate_camera_is_a_conflict(living: GatewayFixture) -> None:
    async with living.signed_in(role=Role.OPERATOR) as client:
        answers = await asyncio.gather(*(client.post("/v1/cameras", json=NEW) for _ in range(4)))
    statuses = sorted(answer.status_code for answer in answers)
    assert statuses == [201, 409, 409, 409]
    for answer in answers:
        assert "constraint" not in answer.text
        assert "first" not in answer.text


async def test_list_has_pages(living: GatewayFixture) -> None:
    async with living.signed_in(role=Role.OPERATOR) as client:
        for number in range(5):
            await client.post("/v1/cameras", json={"id": f"c{number}", "url": f"rtsp://h/{number}"})
        found, cursor = [], ""
        while cursor is not None:
            query = {"limit": "2", "cursor": cursor} if cursor else {"limit": "2"}
            page = (await client.get("/v1/cameras", params=query)).json()
            found += [camera["id"] for camera in page["items"]]
            cursor = page["next_cursor"]
    assert found == [f"c{number}" for number in range(5)]


async def test_token_works_for_its_role_until_revoked(
    living: GatewayFixture,
) -> None:
    async with living.signed_in(role=Role.ADMIN) as admin:
        made = (await admin.post("/v1/tokens", json={"role": "viewer", "name": "wall"})).json()
        bearer = {"Authorization": f"Bearer {made['token']}"}
        async with living.client() as client:
            seen = await client.get("/v1/cameras", headers=bearer)
            refused = await client.post("/v1/cameras", json=NEW, headers=bearer)
        listed = (await admin.get("/v1/tokens")).json()["items"]
        revoked = await admin.delete(f"/v1/tokens/{made['id']}")
        async with living.client() as client:
            after = await client.get("/v1/cameras", headers=bearer)
    assert seen.status_code == 200
    assert refused.status_code == 403
    assert [token["name"] for token in listed] == ["wall"]
    assert "token" not in listed[0]
    assert revoked.status_code == 204
    assert after.status_code == 401


async def test_session_of_a_token_ends_with_the_token(living: GatewayFixture) -> None:
    async with living.signed_in(role=Role.ADMIN) as admin, living.client() as client:
        made = (
            await admin.post("/v1/tokens", json={"role": "operator", "expires_in": "1h"})
        ).json()
        signed = await client.post("/v1/session", json={"token": f" {made['token']}\n"})
        who = (await client.get("/v1/session")).json()
        added = await client.post("/v1/cameras", json=NEW)
        cookie = signed.headers["set-cookie"]
        until = living.sessions.verify(client.cookies[SESSION_COOKIE]).expires_us
        await admin.delete(f"/v1/tokens/{made['id']}")
        after = await client.get("/v1/session")
        again = await client.post("/v1/session", json={"token": made["token"]})
    assert (who["tenant"], who["role"]) == ("default", "operator")
    assert who["subject"] == f"token/{made['id']}"
    assert added.status_code == 201
    assert "HttpOnly" in cookie
    assert "samesite=lax" in cookie.lower()
    assert made["token"] not in signed.text + cookie
    assert format_time(until) == made["expires"]
    assert (after.status_code, again.status_code) == (401, 401)
    assert "revoked" in again.json()["detail"]


async def test_repeated_revocation_ends_remaining_sessions(
    living: GatewayFixture,
) -> None:
    async with living.signed_in(role=Role.ADMIN) as admin, living.client() as client:
        made = (await admin.post("/v1/tokens", json={"role": "operator"})).json()
        await client.post("/v1/session", json={"token": made["token"]})
        await living.fleet.tokens.revoke("default", made["id"], actor="who died right after it")
        assert (await client.get("/v1/session")).status_code == 200
        again = await admin.delete(f"/v1/tokens/{made['id']}")
        after = await client.get("/v1/session")
    assert again.status_code == 409
    assert "revoked" in again.json()["detail"]
    assert after.status_code == 401


async def test_system_tokens_are_listed_and_revoked_in_the_system_tenant(
    living: GatewayFixture,
) -> None:
    own = await living.fleet.tokens.create(SYSTEM, Role.ADMIN, actor="the first start")
    lost = await living.fleet.tokens.create(SYSTEM, Role.ADMIN, actor="the first start")
    bearer = {"Authorization": f"Bearer {own.secret}"}
    where = {"tenant": SYSTEM}
    async with living.client() as client:
        listed = await client.get("/v1/tokens", params=where, headers=bearer)
        gone = await client.delete(f"/v1/tokens/{lost.token.id}", params=where, headers=bearer)
        cameras = await client.get("/v1/cameras", params=where, headers=bearer)
    async with living.signed_in(role=Role.ADMIN) as other:
        refused = await other.get("/v1/tokens", params=where)
    assert {each["id"] for each in listed.json()["items"]} == {own.token.id, lost.token.id}
    assert gone.status_code == 204
    with pytest.raises(Unauthenticated):
        await living.fleet.tokens.find_token(lost.secret)
    assert (cameras.status_code, refused.status_code) == (422, 403)
    assert "'_system'" in cameras.json()["detail"]


async def test_session_of_a_link_ends_with_the_token_that_created_it(
    living: GatewayFixture,
) -> None:
    async with living.signed_in(role=Role.ADMIN) as admin, living.client() as client:
        made = (await admin.post("/v1/tokens", json={"role": "admin", "expires_in": "1h"})).json()
        bearer = {"Authorization": f"Bearer {made['token']}"}
        link = (await client.post("/v1/session/links", headers=bearer)).json()["link"]
        await client.get(link)
        until = living.sessions.verify(client.cookies[SESSION_COOKIE]).expires_us
        again = (await client.post("/v1/session/links")).json()["link"]  # by that session
        await client.get(again)
        later = living.sessions.verify(client.cookies[SESSION_COOKIE]).expires_us
    assert format_time(until) == format_time(later) == made["expires"]


def bearing(token: str) -> HTTPConnection:
    headers = [(b"authorization", f"Bearer {token}".encode())]
    return HTTPConnection({"type": "websocket", "headers": headers})


async def test_live_view_ends_when_the_token_is_revoked(
    living: GatewayFixture,
) -> None:
    identity = CallerAuthenticator(living.fleet.tokens, living.sessions, RateLimit())
    made = await living.fleet.tokens.create("default", Role.VIEWER, actor="a")
    await identity.check_session(bearing(made.secret))
    await living.fleet.tokens.revoke("default", made.token.id, actor="a")
    with pytest.raises(Unauthenticated, match="was revoked"):
        await identity.check_session(bearing(made.secret))


async def test_live_view_continues_without_the_database(
    gateway: GatewayFixture,
) -> None:
    identity = CallerAuthenticator(gateway.fleet.tokens, gateway.sessions, RateLimit())
    await identity.check_session(bearing("kct.default.abc.secret"))


async def test_unknown_camera_is_not_found(living: GatewayFixture) -> None:
    async with living.signed_in() as client:
        answer = await client.get("/v1/cameras/ghost/snapshot.jpg")
    assert answer.status_code == 404

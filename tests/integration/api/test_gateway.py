"""What holds on every path: authentication, the shape of errors, limits, what is logged."""

import logging
import re
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import httpx
import jsonschema
import pytest
import pytest_asyncio
from fastapi.routing import APIRoute
from starlette.routing import Mount, WebSocketRoute
from tests.integration.api.conftest import SPEC, GatewayFixture, Stored, open_gateway

from kilocam import __version__
from kilocam.api.authentication import SESSION_COOKIE
from kilocam.api.endpoints.search.similarity import MAX_UPLOAD_BYTES
from kilocam.core import format_time
from kilocam.core.database import TenantDatabase
from kilocam.fleet import SYSTEM, Principal, Role
from kilocam.fleet.access.rate_limit import RateLimit

pytestmark = pytest.mark.asyncio

OPEN = {
    ("GET", "/"),
    ("GET", "/healthz"),
    ("GET", "/readyz"),
    ("GET", "/servingz"),
    ("GET", "/v1/session/link"),
    ("POST", "/v1/session"),
    ("DELETE", "/v1/session"),
    *((method, "/v1/cameras/{id}/whep") for method in ("GET", "HEAD", "OPTIONS")),
}
"""All that answers without authentication, but for the page's files and capabilities."""


MODELS = ("/mcp", "/mcp/compact")
"""What is wrong with a message there is said as JSON-RPC says it; test_mcp.py holds that."""


def routes(gateway: GatewayFixture) -> Iterator[tuple[str, str]]:
    for route in gateway.app.routes:
        if isinstance(route, APIRoute):
            yield from ((method, route.path) for method in sorted(route.methods or ()))
        else:
            assert isinstance(route, Mount | WebSocketRoute), route
            assert route.path in {"/assets", "/v1/cameras/{id}/live"}


def filled(path: str) -> str:
    return re.sub(r"\{\w+\}", "1", path)


def assert_problem(answer: httpx.Response) -> dict[str, Any]:
    assert answer.headers["content-type"] == "application/problem+json"
    problem: dict[str, Any] = answer.json()
    assert problem["type"].startswith("urn:kilocam:problem:")
    assert problem["status"] == answer.status_code
    assert problem["title"]
    assert problem["detail"]
    return problem


async def test_other_routes_need_authentication(gateway: GatewayFixture) -> None:
    asked = 0
    async with gateway.client() as nobody:
        for method, path in routes(gateway):
            if (method, path) in OPEN:
                continue
            answer = await nobody.request(method, filled(path), json={})
            expected = 403 if path.startswith("/v1/media/") else 401
            assert answer.status_code == expected, (method, path, answer.text)
            assert_problem(answer)
            asked += 1
    assert asked >= 15


async def test_unauthenticated_request_gets_no_validation_errors(gateway: GatewayFixture) -> None:
    """Authentication is checked before the input."""
    async with gateway.client() as nobody:
        answer = await nobody.get("/v1/cameras/gate/footage?from=bad")
    assert answer.status_code == 401
    assert answer.headers["www-authenticate"] == "Bearer"


async def test_every_error_is_a_problem(gateway: GatewayFixture) -> None:
    (gateway.folder / "page" / "assets" / "index-1.js").unlink()
    async with gateway.signed_in(role=Role.ADMIN) as client:
        wrong = [
            await client.get("/nowhere"),
            await client.get("/v1/nowhere"),
            await client.get("/v1/cameras/"),
            await client.get("/assets/nothing.js"),
            await client.get("/assets/../../keys.json"),
            await client.put("/v1/cameras"),
            await client.post("/v1/cameras", content=b"{", headers=_JSON),
            await client.post("/v1/cameras", content=b"\xff\xfe", headers=_JSON),
            await client.post("/v1/cameras", json={"id": "a"}),
            await client.post("/v1/cameras", json={"id": "a", "url": "x", "nonsense": 1}),
            await client.get("/v1/cameras/gate/snapshot.jpg?at=now"),
            await client.get("/v1/cameras/NOT VALID/footage"),
            await client.get("/v1/cameras?limit=0"),
            await client.get("/v1/cameras?tenant=NOT VALID"),
            await client.get("/v1/session/link"),
            await client.get("/v1/session/link?link=kcs.a.b.c"),
            await client.get("/readyz"),
            await client.get("/v1/media/a/b/c/d"),
        ]
        for method, path in routes(gateway):
            if (method, path) not in OPEN and path not in MODELS:
                wrong.append(await client.request(method, filled(path), json={"id": 5}))
    for answer in wrong:
        if answer.status_code >= 400:
            assert_problem(answer)
    assert sum(answer.status_code >= 400 for answer in wrong) >= 28


_JSON = {"content-type": "application/json"}


async def test_unexpected_error_is_not_shown(
    gateway: GatewayFixture, caplog: pytest.LogCaptureFixture
) -> None:
    async def broken() -> None:
        raise RuntimeError("the secret is 42")

    gateway.app.add_api_route("/broken", broken)
    async with gateway.client() as client:
        problem = assert_problem(await client.get("/broken"))
    assert problem["status"] == 500
    assert "42" not in problem["detail"]
    assert "42" in caplog.text


async def test_role_limits_operations(gateway: GatewayFixture) -> None:
    async with gateway.signed_in(role=Role.VIEWER) as client:
        added = await client.post("/v1/cameras", json={"id": "a", "url": "rtsp://h/"})
        tokens = await client.get("/v1/tokens")
    for answer in (added, tokens):
        assert answer.status_code == 403
        assert "viewer" in assert_problem(answer)["detail"]


async def test_large_body_is_refused(gateway: GatewayFixture) -> None:
    async def endless() -> AsyncIterator[bytes]:
        for _ in range(40):
            yield b"x" * 65536

    async with gateway.signed_in(role=Role.ADMIN) as client:
        announced = await client.post("/v1/cameras", content=b"x" * 2_000_000, headers=_JSON)
        streamed = await client.post("/v1/cameras", content=endless(), headers=_JSON)
        picture = await client.post("/v1/search/picture", content=b"x" * 2_000_000)
        larger = await client.post("/v1/search/picture", content=b"x" * (MAX_UPLOAD_BYTES + 1))
    assert assert_problem(picture)["detail"] == "2000000 bytes are no picture"  # they were read
    for answer in (announced, streamed, larger):
        assert answer.status_code == 413
        assert "larger" in assert_problem(answer)["detail"]


@pytest_asyncio.fixture
async def narrow(
    stored: Stored, tmp_path: Path, dead_database: TenantDatabase
) -> AsyncIterator[GatewayFixture]:
    """An API with a limit of three requests for each caller."""
    limit = RateLimit(per_s=0.001, burst=3)
    async with dead_database as database, open_gateway(stored, tmp_path, database, limit) as made:
        yield made


async def test_rate_limit_gives_retry_after(narrow: GatewayFixture) -> None:
    async with narrow.signed_in() as client, narrow.signed_in("other") as neighbour:
        answers = [await client.get("/v1/session") for _ in range(4)]
        other = await neighbour.get("/v1/session")
    assert [answer.status_code for answer in answers] == [200, 200, 200, 429]
    assert_problem(answers[-1])
    assert int(answers[-1].headers["retry-after"]) > 0
    assert other.status_code == 200


async def test_failed_sign_ins_count_for_the_address(narrow: GatewayFixture) -> None:
    async with narrow.client() as nobody:
        guesses = [
            await nobody.get("/v1/session", headers={"Cookie": f"{SESSION_COOKIE}=kcs.a.b.{n}"})
            for n in range(5)
        ]
    assert [guess.status_code for guess in guesses] == [401, 401, 401, 429, 429]
    async with narrow.signed_in() as client:
        assert (await client.get("/v1/session")).status_code == 200


async def test_access_log_has_no_secrets(
    gateway: GatewayFixture, caplog: pytest.LogCaptureFixture
) -> None:
    caplog.set_level(logging.INFO, "kilocam.api.access_log")
    principal = Principal(tenant="default", role=Role.VIEWER, subject="user/anna")
    link = gateway.sessions.issue_link(principal)
    async with gateway.client() as client:
        await client.get("/v1/session/link", params={"link": link})
        await client.get("/v1/session")
        await client.get("/v1/media/6027.83.MAC/default/gate/1-2-3-v.m4s")
        await client.get("/v1/x%0Aforged: line")
    lines = [record.getMessage() for record in caplog.records]
    assert "GET /v1/session 200 user/anna" in lines[1]
    assert "GET /v1/media/***/default/gate/1-2-3-v.m4s 403" in lines[2]
    assert link not in caplog.text
    assert "6027" not in caplog.text
    assert "\n" not in lines[3]


async def test_sign_in_link_works_once(gateway: GatewayFixture) -> None:
    principal = Principal(tenant="default", role=Role.VIEWER, subject="user/anna")
    link = gateway.sessions.issue_link(principal)
    async with gateway.client() as client:
        first = await client.get("/v1/session/link", params={"link": link})
        who = await client.get("/v1/session")
        await client.delete("/v1/session")
        after = await client.get("/v1/session")
        again = await client.get("/v1/session/link", params={"link": link})
    assert (first.status_code, first.headers["location"]) == (303, "/")
    cookie = first.headers["set-cookie"].lower()
    assert "httponly" in cookie
    assert "samesite=lax" in cookie
    assert who.json() == {
        "tenant": "default",
        "role": "viewer",
        "subject": "user/anna",
        "timezone": "Asia/Tokyo",
        "name": "",
        "user": "",
        "all_cameras": True,
        "operated": [],
        "live_only": False,
        "manages_installation": False,
        "version": __version__,
    }
    assert after.status_code == 401
    assert "used" in assert_problem(again)["detail"]


async def test_sign_out_ends_the_session_on_the_server(gateway: GatewayFixture) -> None:
    async with gateway.signed_in() as client, gateway.signed_in() as neighbour:
        thief = {"Cookie": f"{SESSION_COOKIE}={client.cookies[SESSION_COOKIE]}"}
        before = await client.get("/v1/session")
        out = await client.delete("/v1/session")
        again = await client.delete("/v1/session")
        async with gateway.client() as other:
            after = await other.get("/v1/session", headers=thief)
            socket = await other.get("/v1/cameras/gate/footage?from=x", headers=thief)
        assert (await neighbour.get("/v1/session")).status_code == 200
    assert (before.status_code, out.status_code, again.status_code) == (200, 204, 204)
    assert "sign in again" in assert_problem(after)["detail"]
    assert socket.status_code == 401


async def test_sign_out_from_another_site_is_refused(gateway: GatewayFixture) -> None:
    async with gateway.signed_in() as client:
        answer = await client.delete("/v1/session", headers={"Origin": "https://evil.example"})
        assert (await client.get("/v1/session")).status_code == 200
    assert answer.status_code == 403


async def test_sign_in_needs_one_valid_secret(
    gateway: GatewayFixture,
) -> None:
    link = gateway.sessions.issue_link(Principal(tenant="t", role=Role.VIEWER, subject="user/a"))
    async with gateway.client() as client:
        for body in ({}, {"link": "", "token": " "}, {"link": link, "token": "kct.a.b.c"}):
            problem = assert_problem(await client.post("/v1/session", json=body))
            assert problem["status"] == 422
            assert "'link' or 'token'" in problem["detail"]
        wrong = assert_problem(await client.post("/v1/session", json={"token": "secret"}))
        dead = assert_problem(await client.post("/v1/session", json={"token": "kct.t.b.c"}))
    assert wrong["status"] == 401
    assert "kct" in wrong["detail"]
    assert dead["status"] == 503  # only the database could know it


async def test_form_of_another_site_is_refused(gateway: GatewayFixture) -> None:
    async with gateway.signed_in(role=Role.ADMIN) as client:
        answer = await client.post(
            "/v1/cameras", json={}, headers={"Origin": "https://evil.example"}
        )
        own = await client.delete("/v1/cameras/a", headers={"Origin": "http://kilocam.test"})
    assert answer.status_code == 403
    assert own.status_code == 503  # past the door: the database is dead


async def test_page_has_a_security_policy_and_cached_files(
    gateway: GatewayFixture,
) -> None:
    async with gateway.client() as nobody:
        page = await nobody.get("/")
        script = await nobody.get("/assets/index-1.js")
    assert "default-src 'self'" in page.headers["content-security-policy"]
    assert page.headers["cache-control"] == "no-cache"
    assert "immutable" in script.headers["cache-control"]


async def test_database_error_has_no_address(gateway: GatewayFixture) -> None:
    async with gateway.client() as client, gateway.signed_in() as viewer:
        answers = [
            await client.post("/v1/session", json={"token": "kct.default.abc.secret"}),
            await viewer.get("/v1/cameras"),
        ]
    for answer in answers:
        assert answer.status_code == 503
        assert "database" in answer.json()["detail"]
        assert not re.search(r"[\d/@]", answer.json()["detail"])  # no address, port or path


async def test_readiness_names_processes_that_are_not_ready(gateway: GatewayFixture) -> None:
    async with gateway.client() as nobody:
        problem = assert_problem(await nobody.get("/readyz"))
        alive = await nobody.get("/healthz")
    assert problem["roles"] == {"recorder-0": True, "postgres": False}
    assert "postgres" in problem["detail"]
    assert "recorder-0" not in problem["detail"]
    assert alive.text == "ok\n"


async def test_openapi_describes_problems_of_each_operation(gateway: GatewayFixture) -> None:
    async with gateway.signed_in() as client:
        described = (await client.get("/v1/openapi.json")).json()
    assert described["openapi"].startswith("3.")
    seen = set()
    for path in described["paths"].values():
        for operation in path.values():
            seen.add(operation["operationId"])
            assert operation["summary"]
            assert "application/problem+json" in operation["responses"]["default"]["content"]
            assert "422" not in operation["responses"]
    assert {"list_cameras", "get_clip", "create_token", "sign_in", "get_media"} <= seen


async def test_unknown_parameter_is_refused_except_cache_busters(
    gateway: GatewayFixture,
) -> None:
    picture = f"/v1/cameras/gate/snapshot.jpg?at={format_time(SPEC.start_us + 1_000_000)}"
    async with gateway.signed_in() as client:
        wrong = await client.get(f"{picture}&widht=64")
        fine = await client.get(f"{picture}&width=64&again=17&tenant=default")
    assert "'width'" in assert_problem(wrong)["detail"]
    assert (wrong.status_code, fine.status_code) == (422, 200)


async def test_metrics_have_outputs_of_the_tenant_only(gateway: GatewayFixture) -> None:
    (gateway.folder / "streams-0.prom").write_text(
        "# TYPE kilocam_streams_delivered counter\n"
        'kilocam_streams_delivered{role="streams",stream="ours"} 3.0\n'
        'kilocam_streams_delivered{role="streams",stream="theirs"} 4.0\n'
        "kilocam_up 1.0\n"
    )
    async with gateway.signed_in() as client, gateway.signed_in(SYSTEM) as owner:
        told = (await client.get("/metrics")).text
        whole = (await owner.get("/metrics")).text
    assert 'stream="ours"' in told
    assert "theirs" not in told
    assert "kilocam_up 1.0" in told
    assert 'stream="theirs"' in whole


async def test_openapi_describes_answers_authentication_and_tenant(gateway: GatewayFixture) -> None:
    async with gateway.signed_in() as client:
        described = (await client.get("/v1/openapi.json")).json()
        told = (await client.get("/v1/status")).json()
    silent = []
    for path in described["paths"].values():
        for operation in path.values():
            for status, answer in operation["responses"].items():
                content = answer.get("content", {}).values()
                named = content and all("schema" in each for each in content)
                if status[0] == "2" and status != "204" and not named:
                    silent.append(operation["operationId"])
            tenant = "tenant" in {
                each["name"] for each in operation.get("parameters", []) if each["in"] == "query"
            }
            assert tenant is not (operation.get("security") == []), operation["operationId"]
    assert silent == []
    parts = described["components"]
    assert {"token", "session"} == set(parts["securitySchemes"])
    assert parts["schemas"]["Problem"]["required"] == ["type", "title", "status", "detail"]
    answer = described["paths"]["/v1/status"]["get"]["responses"]["200"]["content"]
    schema = {**answer["application/json"]["schema"], "components": parts}
    jsonschema.validate(told, schema)


async def test_head_request_has_headers_only(gateway: GatewayFixture) -> None:
    clip = {"from": format_time(SPEC.start_us), "to": format_time(SPEC.start_us + 3_000_000)}
    async with gateway.signed_in() as client:
        for path, query, kind in (
            ("/healthz", {}, "text/plain"),
            ("/", {}, "text/html"),
            ("/v1/status", {}, "application/json"),
            ("/v1/cameras/gate/clip.mp4", clip, "video/mp4"),
        ):
            answer = await client.head(path, params=query)
            assert answer.status_code == 200
            assert answer.headers["content-type"].startswith(kind)
            assert answer.content == b""
        missing = await client.head("/nowhere")
        refused = await client.head("/v1/tokens/1")
    assert missing.status_code == 404
    assert (refused.status_code, refused.headers["allow"]) == (405, "DELETE")


async def test_refused_method_gives_allowed_methods(gateway: GatewayFixture) -> None:
    async with gateway.signed_in() as client:
        answer = await client.put("/v1/cameras/gate", json={})
    assert answer.status_code == 405
    assert answer.headers["allow"] == "DELETE, GET, HEAD, PATCH"


@pytest.mark.parametrize(
    ("kind", "body", "word"),
    [
        (None, b'{"id": "a", "url": "rtsp://h/"}', "Content-Type"),
        ("application/x-www-form-urlencoded", b'{"id": "a"}', "x-www-form-urlencoded"),
        ("text/plain", b'{"id": "a"}', "Content-Type: application/json"),
        ("application/json", '{"id": "a", "url": "rtsp://h/\u00fc"}'.encode("latin-1"), "UTF-8"),
        ("application/json", b"{'id': 'a'}", "JSON"),
    ],
)
async def test_invalid_body_error_has_the_cause(
    gateway: GatewayFixture, kind: str | None, body: bytes, word: str
) -> None:
    headers = {"content-type": kind} if kind else {}
    async with gateway.signed_in(role=Role.OPERATOR) as client:
        answer = await client.post("/v1/cameras", content=body, headers=headers)
    assert answer.status_code in (400, 422)
    assert word in assert_problem(answer)["detail"]


async def test_site_role_cannot_read(gateway: GatewayFixture) -> None:
    async with gateway.signed_in(role=Role.SITE) as client:
        for path in ("/metrics", "/v1/cameras", "/v1/cameras/gate/snapshot.jpg"):
            assert (await client.get(path)).status_code == 403

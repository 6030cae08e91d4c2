"""No cache may give an answer to somebody else, unless it is a segment or a file of the page."""

import re

import httpx
import pytest
from fastapi.routing import APIRoute
from tests.fakes.whole_api import GATE, SPAN
from tests.integration.api.routes.test_media_links import segment_link
from tests.integration.api.test_permissions import build_request, keep

pytestmark = pytest.mark.asyncio
PRIVATE = "private, no-store"


def is_private(answer: httpx.Response) -> bool:
    caching = answer.headers.get_list("cache-control")
    if answer.is_success and "cookie" in answer.headers.get("vary", "").lower():
        return len(caching) == 1 and caching[0].startswith("private")  # a picture for one browser
    return caching == [PRIVATE]


async def test_refusals_of_all_routes_are_private(api):
    routes = [each for each in api.application.app.routes if isinstance(each, APIRoute)]
    assert len(routes) > 150
    for number, route in enumerate(each for each in routes if each.path != "/"):
        transport = httpx.ASGITransport(api.application.app, client=(f"192.0.2.{number}", 1))
        client = httpx.AsyncClient(transport=transport, base_url="http://kilocam.test")
        for method in (*route.methods, "HEAD", "TRACE"):
            answer = await client.request(method, re.sub(r"\{.+?\}", "1", route.path))
            assert is_private(answer), (method, route.path, answer.status_code)


async def test_answers_of_all_operations_are_private(api):
    event, case, admin = await api.see(), await keep(api, GATE), api.admin()
    reads_first = sorted(api.application.catalogue, key=lambda each: each.method != "GET")
    successes = 0
    for operation in reads_first:
        request = build_request(operation, "gate", event, case)
        answer = await admin.request(operation.method, **request)
        assert is_private(answer), (operation.name, answer.status_code)
        successes += answer.is_success
    assert successes > 60


async def test_streams_failures_and_refusals_of_middleware_are_private(api, monkeypatch):
    admin = api.admin()
    failing = httpx.AsyncClient(
        transport=httpx.ASGITransport(api.application.app, raise_app_exceptions=False),
        base_url="http://kilocam.test",
        cookies=admin.cookies,
    )
    monkeypatch.setattr(api.stores.playback, "footage", lambda *_: 1 / 0)
    answers = [
        await admin.get("/v1/cameras.csv"),
        await admin.get("/metrics"),
        await admin.post("/mcp", json={"jsonrpc": "2.0", "id": 1, "method": "tools/list"}),
        await admin.head("/v1/events/stream"),
        await admin.post("/v1/cameras", content=b"no gzip", headers={"Content-Encoding": "gzip"}),
        await admin.get("/v1/nowhere.jpg"),
        await admin.get("/assets/nothing.js"),
        await admin.post("/v1/cameras", content=bytes(2 << 20)),
        await failing.get("/v1/cameras/gate/footage", params=SPAN),
    ]
    assert [e.status_code for e in answers] == [200, 200, 200, 200, 400, 404, 404, 413, 500]
    assert [e.url.path for e in answers if e.headers.get("cache-control") != PRIVATE] == []


async def test_segments_stay_shared_and_a_cdn_keeps_them_for_a_minute(api):
    answer = await api.client().get(await segment_link(api.admin()))
    assert answer.headers["cache-control"].startswith("public")
    assert answer.headers["cdn-cache-control"] == "max-age=60, must-revalidate"

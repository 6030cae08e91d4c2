"""What all long calls share: 202, keys, who sees an operation, and its trace."""

import asyncio
import json

import pytest
from tests.fakes.trace_collector import trace_collector
from tests.fakes.whole_api import SPAN, ok, whole_api
from tests.integration.run.roles.test_tracing import CALLER, TRACE, process

from kilocam.core.database import TenantUnavailable
from kilocam.core.operations import NewOperation
from kilocam.fleet import SYSTEM

pytestmark = pytest.mark.asyncio

ASYNC = {"Prefer": "respond-async"}
CASE = {"name": "Theft", "cameras": ["gate"], **SPAN}
GATE_OPERATOR = [{"cameras": ["gate"], "role": "operator"}]


async def begin(client, headers=ASYNC):
    answer = await client.post("/v1/cases", json=CASE, headers=headers)
    assert answer.status_code == 202, answer.text
    return answer.json()["id"]


async def listed(client, query="?kind=all"):
    return [each["id"] for each in ok(await client.get(f"/v1/operations{query}"))["items"]]


async def socket_messages(api, client, path):
    cookie = "; ".join(f"{name}={value}" for name, value in client.cookies.items())
    scope = {"type": "websocket", "path": path, "query_string": b""}
    received, sent = asyncio.Queue(), asyncio.Queue()
    received.put_nowait({"type": "websocket.connect"})
    scope["headers"] = [(b"cookie", cookie.encode())]
    await api.application.app(scope, received.get, sent.put)
    return [sent.get_nowait() for _ in range(sent.qsize())]


async def test_poll_stream_and_socket_show_the_same_end(api):
    admin = api.admin()
    id_ = await begin(admin, [("Prefer", "return=minimal"), ("Prefer", "wait=1, Respond-Async")])
    place = f"/v1/operations/{id_}"
    stream, (*_, last, close), _ = await asyncio.gather(
        admin.get(f"{place}/stream", headers={"Accept": "text/event-stream"}),
        socket_messages(api, admin, f"{place}/ws"),
        api.stores.operations.worker.finish("default", id_),
    )
    polled = ok(await admin.get(place))
    assert (polled["state"], close["code"]) == ("succeeded", 1000)
    assert json.loads(stream.text.rpartition("data: ")[2]) == json.loads(last["text"]) == polled
    assert (await socket_messages(api, api.admin("other"), f"{place}/ws"))[-1]["code"] == 4404
    assert (await socket_messages(api, api.client(), f"{place}/ws"))[-1]["code"] == 4401


async def test_key_belongs_to_one_caller_and_one_request(api):
    admin, key = api.admin(), {"Idempotency-Key": "one"}
    id_ = await begin(admin, ASYNC | key)
    reordered = dict(reversed(CASE.items()))
    assert (await admin.post("/v1/cases", json=reordered, headers=key)).status_code == 201
    assert await listed(admin) == [id_]
    refused = await admin.post("/v1/cases", json=CASE | {"name": "Other"}, headers=key)
    assert refused.status_code == 422
    assert "Idempotency-Key" in refused.json()["detail"]
    assert await begin(await api.user("Ben", role="operator"), ASYNC | key) != id_


async def test_only_its_actor_and_administrators_see_an_operation(api):
    ben, cy = await api.user("Ben", grants=GATE_OPERATOR), await api.user("Cy", role="operator")
    id_ = await begin(ben)
    move = await api.stores.operations.store.create(SYSTEM, NewOperation("move_tenant"))
    assert await listed(ben) == await listed(api.admin()) == [id_]
    assert await listed(api.owner()) == [move.id, id_]
    assert await listed(api.admin(), "") == []  # released clients know only back-fills
    assert await listed(cy) == await listed(api.admin("other")) == []
    for client, hidden in ((cy, id_), (api.admin("other"), id_), (api.admin(), move.id)):
        for method in ("GET", "DELETE"):
            assert (await client.request(method, f"/v1/operations/{hidden}")).status_code == 404
    assert ok(await ben.delete(f"/v1/operations/{id_}"))["state"] == "cancelled"


async def test_owner_cancels_a_move_while_the_default_tenant_is_unavailable(api, monkeypatch):
    store = api.stores.operations.store
    move = await store.create(SYSTEM, NewOperation("move_tenant"))
    keep, for_tenant = await begin(api.admin()), store.database.for_tenant

    def without_default(tenant, **given):
        if tenant == "default":
            raise TenantUnavailable("its shard is dead")
        return for_tenant(tenant, **given)

    monkeypatch.setattr(store.database, "for_tenant", without_default)
    assert ok(await api.owner().delete(f"/v1/operations/{move.id}"))["state"] == "cancelled"
    assert (await api.owner().get(f"/v1/operations/{keep}")).status_code == 503


async def test_operation_fails_when_its_actor_loses_the_permission(api):
    ben = await api.user("Ben", grants=GATE_OPERATOR)
    id_ = await begin(ben)
    [user] = api.stores.users.users("default")
    ok(await api.admin().patch(f"/v1/users/{user}", json={"grants": [{"cameras": ["gate"]}]}))
    end = await api.stores.operations.worker.finish("default", id_)
    assert (end.state, end.error["status"]) == ("failed", 403)
    assert await listed(ben) == ok(await api.admin().get("/v1/cases"))["items"] == []


async def test_steps_in_another_process_continue_the_trace(postgres, tmp_path, ten_seconds):
    with trace_collector() as collector:
        tracing = {"endpoint": collector.url}
        async with whole_api(postgres, tmp_path / "data", ten_seconds, tracing=tracing) as api:
            with process(collector, "api"):
                id_ = await begin(api.admin(), ASYNC | {"traceparent": f"00-{TRACE}-{CALLER}-01"})
            with process(collector, "worker", sample=0):
                await api.stores.operations.worker.finish("default", id_)
        [request] = collector.named("POST /v1/cases")
        steps = collector.named("keep_footage step")
    assert {(e.service, e.trace, e.parent) for e in steps} == {
        ("kilocam-worker", TRACE, request.id)
    }

"""What callers of further tenants can reach. All listeners belong to these tests."""

import asyncio

import pytest
import pytest_asyncio
from tests.fakes.listening import listening
from tests.fakes.push_receiver import push_receiver
from tests.fakes.snapshot_camera import SnapshotCamera, answer
from tests.fakes.whole_api import ok, refused_field, whole_api

from kilocam.alerts.notifications import apprise_services
from kilocam.alerts.notifications.apprise_services import ServiceSender
from kilocam.cameras.ingest import tenant_networks
from kilocam.core.network.network_rule import NetworkRule

pytestmark = pytest.mark.asyncio
ALLOWED = {"other": ["127.0.0.0/8"], "trusted": ["127.0.0.1"]}
"""The cameras of `default` are at 127.0.0.1. No recorder runs here."""


@pytest_asyncio.fixture
async def api(postgres, tmp_path):
    (tmp_path / "footage").mkdir()
    settings = {"security": {"tenant_networks": ALLOWED}}
    async with whole_api(postgres, tmp_path / "data", tmp_path / "footage", **settings) as made:
        for tenant in ("acme", "trusted"):
            await made.stores.fleet.ensure_tenant(tenant, actor="test")
        yield made


async def is_restricted(api, tenant, camera):
    return (await api.stores.fleet.enabled_assignment(tenant, camera)).restricted


async def test_tests_and_cameras_are_refused_at_closed_addresses(api):
    acme = api.admin("acme")
    async with SnapshotCamera().serving() as camera:
        for url in (camera.url(), camera.url().replace("127.0.0.1", "localhost")):
            for path in ("/v1/probe", "/v1/cameras/probe"):
                assert "not open" in (await acme.post(path, json={"url": url})).json()["detail"]
            assert (
                refused_field(await acme.post("/v1/cameras", json={"id": "a", "url": url})) == "url"
            )
        for dry_run in (True, False):
            rows = f"id,url\na,{camera.url()}\n"
            done = await acme.post("/v1/cameras.csv", content=rows, params={"dry_run": dry_run})
            assert "not open" in ok(done)["rows"][0]["problem"]
    assert not camera.connections


@pytest.mark.needs("gstreamer")
async def test_a_test_follows_no_redirect_to_a_closed_address(api):
    async def redirect(reader, writer):
        await reader.read(4096)
        writer.write(answer(302, b"", f"Location: {camera.url()}"))

    ok(await api.admin("other").delete("/v1/cameras/vault"))
    async with (
        SnapshotCamera().serving() as camera,
        listening(redirect, "127.0.0.2") as port,
    ):
        url = f"http://127.0.0.2:{port}/video"
        refusal = await api.admin("other").post("/v1/probe", json={"url": url})
    assert "not open" in refusal.json()["detail"]
    assert not camera.connections


async def test_new_addresses_of_a_tenant_are_restricted_but_not_the_owners(api, monkeypatch):
    monkeypatch.setattr(tenant_networks, "_LOAD_EVERY_S", -1)  # an address that it left closes now
    other, one = api.admin("other"), "/v1/cameras/vault"
    login = {"url": "rtsp://127.0.0.1:9/vault", "user": "new", "password": "new", "keep": "3d"}
    ok(await other.patch(one, json=login))
    assert not await is_restricted(api, "other", "vault")
    ok(await other.patch(one, json={"url": "rtsp://127.0.0.2:9/a"}))
    ok(await other.patch(one, json={"keep": "4d"}))
    assert await is_restricted(api, "other", "vault")
    theirs = "rtsp://127.0.0.1:9/gate"
    assert refused_field(await other.patch(one, json={"detect_url": theirs})) == "detect_url"
    assert refused_field(await other.post(f"{one}/restore", json={"version": 1})) == "url"
    ok(await api.owner().patch(one, json={"url": theirs}, params={"tenant": "other"}))
    assert not await is_restricted(api, "other", "vault")
    ok(await api.admin("trusted").post("/v1/cameras", json={"id": "a", "url": theirs}))
    assert await is_restricted(api, "trusted", "a")


async def test_notifications_go_only_to_open_addresses(api):
    with push_receiver() as receiver:
        for tenant, reached in (("acme", 0), ("trusted", 1)):
            ann = await api.user("Ann", tenant, role="admin")
            rule = {"name": "Door", "services": [receiver.chat]}
            ok(await ann.put("/v1/notification-rules/door", json=rule))
            sent = ok(await ann.post("/v1/notification-rules/door/test"))
            assert sent["reached"] == len(receiver.received["/chat"]) == reached
            assert ("not open" in sent["problem"]) == (not reached)


async def test_a_service_that_hangs_holds_up_no_other_tenant_and_is_ended(monkeypatch):
    async def rule_of(tenant):
        return NetworkRule(tenant, ("127.0.0.1",))

    async def hang(reader, writer):
        began.set()
        await reader.read()
        ended.set()

    monkeypatch.setattr(apprise_services, "_PROCESSES_PER_TENANT", 1)
    sender, began, ended = ServiceSender(rule_of), asyncio.Event(), asyncio.Event()
    async with listening(hang) as port, asyncio.timeout(40):
        url = f"json://127.0.0.1:{port}/?rto=9999"
        slow = [asyncio.create_task(sender.send("acme", url, "a", "b", b"")) for _ in range(9)]
        await began.wait()
        with push_receiver() as receiver:
            receiver.status["/chat"] = 500
            assert not await sender.send("default", f"{receiver.chat}&retry=3", "a", "b", b"")
            assert len(receiver.received["/chat"]) == 1
        for task in slow:
            task.cancel()
        await asyncio.gather(*slow, return_exceptions=True)
        await ended.wait()


async def test_a_further_tenant_gets_no_sizes_of_the_installation(api):
    assert ok(await api.admin().get("/v1/storage"))["max_bytes"]
    space = ok(await api.admin("other").get("/v1/storage"))
    assert (space["max_bytes"], space["free_bytes"]) == (0, 0)

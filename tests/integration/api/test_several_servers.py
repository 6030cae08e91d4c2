"""Two API servers with data directories of their own behave as one."""

import asyncio
import hashlib
import shutil
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path
from uuid import uuid4

import httpx
import pytest
import pytest_asyncio
from prometheus_client import CollectorRegistry
from testlib.nats import Server
from testlib.postgres import SECRETS
from testlib.postgres import Installation as Database
from tests.fakes import linked_sites
from tests.fakes.whole_api import PASSWORD, SPAN, WholeApi, ok, store_ten_seconds
from tests.integration.api.routes.test_media_links import segment_link

from kilocam.analysis.machine_models.shared_models import share_models
from kilocam.core import CameraKey
from kilocam.core.bus import Bus
from kilocam.core.data_dir import DataDir
from kilocam.core.metrics import Metrics
from kilocam.core.settings import Settings
from kilocam.core.tasks import supervise_all
from kilocam.fleet import SYSTEM, Principal, Role
from kilocam.fleet.access import Problem
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.recording.playback import NoSuchSession
from kilocam.run.installation.first_token import create_first_token
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.run.roles.api.application import build_application
from kilocam.run.roles.api.shared_state import SharedApiState
from kilocam.run.roles.api.stores import open_stores

pytestmark = pytest.mark.asyncio
VIEWER = Principal(tenant="default", role=Role.VIEWER, subject="link/viewer")
LOCK_CONNECTIONS = """select count(*) from pg_stat_activity
where datname = current_database() and application_name = 'kilocam-lock'
  and state = 'idle' and query like 'select%'"""


async def until(condition) -> None:
    async with asyncio.timeout(60):
        while not await condition():
            await asyncio.sleep(0.02)


async def _no_changes(_tenant):
    yield await asyncio.Event().wait()


class Servers:
    """Starts API servers as the role does, without a port."""

    def __init__(self, folder: Path, database: Database, nats: Server, footage: Path) -> None:
        self.folder, self.database, self.nats, self.footage = folder, database, nats, footage
        self.peers = {}

    @asynccontextmanager
    async def start(self, name: str):
        data = DataDir(self.folder / name)
        data.open()
        settings = Settings(
            analysis={"likeness": ""},
            machine={"name": name},
            storage={"path": str(self.footage)},
            security={"key_file": str(self.folder / "keys.json")},
            bus={"url": self.nats.target.url},
            database={"url": self.database.shards[0].url},
        )
        installation, bus = Installation(data, settings), Bus(self.nats.target, (), name=name)
        shared = SharedApiState(bus)
        self.peers[name] = shared.server.peers
        async with self.database.database() as database, bus, AsyncExitStack() as stack:
            stores = await open_stores(installation, database, _no_changes, stack)
            metrics = Metrics("api", CollectorRegistry())
            made = await build_application(installation, stores, metrics, stack, shared.server)
            work = supervise_all(shared.attach(installation, stores, made)), stores.users.run()
            tasks = [asyncio.create_task(each) for each in work]
            try:
                await bus.wait_connected(60)
                await shared.wait_current()
                yield WholeApi(installation, stores, made)
            finally:
                for task in tasks:
                    task.cancel()
                await asyncio.wait(tasks)
                await shared.leave()


async def names(api: WholeApi) -> list[str]:
    return [each["name"] for each in ok(await api.admin(SYSTEM).get("/v1/api-servers"))["items"]]


@pytest_asyncio.fixture
async def pair(postgres, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    # On a busy machine a server must not give up on the other one.
    monkeypatch.setattr("kilocam.core.bus.peers._ANSWER_S", 30)
    monkeypatch.setattr("kilocam.core.bus.peers._GONE_US", 60_000_000)
    monkeypatch.setattr("kilocam.fleet.accounts.shared_revocations._CLAIM_S", 30)
    monkeypatch.setattr("kilocam.run.roles.api.shared_state._START_S", 60)
    monkeypatch.setattr(Installation, "database_secrets", SECRETS)
    database, nats = Database(postgres, MIGRATION_PACKAGES), Server(tmp_path)
    await database.prepare(partitions=True)
    await asyncio.to_thread(nats.start)
    servers = Servers(tmp_path, database, nats, store_ten_seconds(tmp_path / "footage"))
    try:
        async with servers.start("a") as a, servers.start("b") as b:

            async def know_each_other() -> bool:
                return await names(a) == await names(b) == ["a", "b"]

            await until(know_each_other)
            camera = {"id": "gate", "url": "rtsp://127.0.0.1:9/gate"}
            ok(await a.admin().post("/v1/cameras", json=camera))
            yield a, b, servers
    finally:
        nats.close()


def on(api: WholeApi, client: httpx.AsyncClient) -> httpx.AsyncClient:
    """The same browser at another server."""
    moved = api.client()
    moved.cookies.update(client.cookies)
    return moved


async def test_playlist_ends_on_the_other_server_with_its_session_or_token(pair):
    a, b, _ = pair
    made = ok(await a.admin().post("/v1/tokens", json={"role": "viewer"}))
    program, ann = a.client(), await a.user("Ann", role="viewer")
    program.headers["Authorization"] = f"Bearer {made['token']}"
    links = [await segment_link(each) for each in (program, ann)]
    assert [(await b.client().get(each)).status_code for each in links] == [200, 200]
    ok(await a.admin().delete(f"/v1/tokens/{made['id']}"))
    ok(await ann.delete("/v1/session"))
    assert [(await b.client().get(each)).status_code for each in links] == [403, 403]


async def status(client: httpx.AsyncClient, **options) -> int:
    return (await client.get("/v1/session", **options)).status_code


async def test_users_sessions_links_tokens_and_limits_are_shared(pair, monkeypatch) -> None:
    a, b, servers = pair
    anna = b.client()
    ok(await anna.put("/v1/session/invitation", json=await a.invite("Anna", role="viewer")))
    copy = on(a, anna)
    assert await status(copy) == 200
    ok(await anna.delete("/v1/session"))
    assert await status(copy) == 401

    link = {"link": a.stores.sessions.issue_link(VIEWER)}
    tries = await asyncio.gather(*(each.client().post("/v1/session", json=link) for each in (a, b)))
    assert sorted(each.status_code for each in tries) == [200, 401]

    token = ok(await a.admin().post("/v1/tokens", json={"role": "viewer"}))
    bearer = {"Authorization": f"Bearer {token['token']}"}
    assert await status(b.client(), headers=bearer) == 200
    ok(await a.admin().delete(f"/v1/tokens/{token['id']}"))
    assert await status(b.client(), headers=bearer) == 401

    async with servers.start("new") as new:
        assert await status(on(new, copy)) == 401
        assert (await new.client().post("/v1/session", json=link)).status_code == 401

    here, there = (RateLimit(per_s=1e-6, burst=2) for _ in "ab")
    here.share(servers.peers["a"], "test")
    there.share(servers.peers["b"], "test")
    here.take("caller")
    await here.share_now()
    there.take("caller")
    with pytest.raises(Problem, match="requests a second"):
        there.take("caller")

    monkeypatch.setattr("kilocam.fleet.accounts.credentials.verify_password", lambda *_: False)
    guess = {"name": "anna", "password": PASSWORD}
    answers = [await each.client().post("/v1/session/password", json=guess) for each in (a, b) * 8]
    statuses = [each.status_code for each in answers]
    assert (statuses[:10], statuses[-1]) == ([401] * 10, 429)


async def test_servers_go_on_without_the_queue_and_catch_up(pair) -> None:
    a, b, servers = pair
    servers.nats.kill()
    anna = await a.user("Anna", role="viewer")
    copy = on(b, anna)
    assert await status(copy) == 200
    ok(await anna.delete("/v1/session"))
    shutil.rmtree(servers.folder / "nats/jetstream", ignore_errors=True)
    servers.nats.again()

    async def has_ended() -> bool:
        return await status(copy) == 401

    await until(has_ended)


async def test_sign_out_and_used_link_reach_the_other_server_without_the_queue(pair, monkeypatch):
    a, b, servers = pair
    anna = await a.user("Anna", role="viewer")
    copy, link = on(b, anna), {"link": a.stores.sessions.issue_link(VIEWER)}
    servers.nats.kill()
    monkeypatch.setattr("kilocam.core.bus.peers._ANSWER_S", 0.1)
    ok(await a.client().post("/v1/session", json=link))
    assert (await b.client().post("/v1/session", json=link)).status_code == 401
    ok(await anna.delete("/v1/session"))

    async def has_ended() -> bool:
        return await status(copy) == 401

    await until(has_ended)


async def test_clips_masks_and_servers_are_shared(pair, monkeypatch: pytest.MonkeyPatch) -> None:
    a, b, servers = pair
    monkeypatch.setattr("kilocam.recording.evidence.clip_stores._PART_BYTES", 1000)
    case = ok(await a.admin().post("/v1/cases", json={"name": "x", "cameras": ["gate"], **SPAN}))
    clip = case["clips"][0]
    path = f"/v1/cases/{case['id']}/clips/{clip['id']}"
    whole = (await b.admin().get(path)).content
    assert hashlib.sha256(whole).hexdigest() == clip["sha256"]
    part = await b.admin().get(path, headers={"Range": "bytes=990-2010"})
    assert part.content == whole[990:2011]
    assert not list(a.installation.data.evidence.iterdir())
    ok(await b.admin().delete(f"/v1/cases/{case['id']}"))
    async with a.stores.database.for_tenant("default") as transaction:
        assert not await transaction.fetchval("select count(*) from clip_part")

    gate = CameraKey("default", "gate")
    assert not await b.stores.masks.masks(gate)
    mask = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}
    ok(await a.admin().put("/v1/cameras/gate/rules/door", json=mask))
    assert await b.stores.masks.masks(gate)

    async def hang_up(_key: CameraKey, name: str) -> None:
        if name != "running":
            raise NoSuchSession(name)

    monkeypatch.setattr(a.stores.playback, "hang_up", hang_up)
    assert (await b.admin().delete("/v1/cameras/gate/whep/running")).status_code == 204
    assert (await b.admin().delete("/v1/cameras/gate/whep/other")).status_code == 404

    assert (await a.admin().put("/v1/api-servers/b/drain")).status_code == 403
    assert (await a.admin(SYSTEM).put("/v1/api-servers/c/drain")).status_code == 404
    ok(await a.admin(SYSTEM).put("/v1/api-servers/b/drain"))
    assert [(await each.client().get("/servingz")).status_code for each in (a, b)] == [200, 503]
    ok(await a.admin(SYSTEM).delete("/v1/api-servers/b/drain"))
    assert (await b.client().get("/servingz")).status_code == 200

    file = servers.folder / "models.json"
    file.write_text('{"items": [], "problem": "of another machine"}')

    async def has_models() -> bool:
        return ok(await b.admin().get("/v1/models"))["problem"] == "of another machine"

    async with Bus(servers.nats.target, (), name="analyst") as bus:
        sharing = asyncio.create_task(share_models(bus, file))
        await until(has_models)
        sharing.cancel()


async def test_sites_first_token_and_health_checks_are_shared(pair) -> None:
    a, b, _ = pair
    token = ok(await a.admin().post("/v1/tokens", json={"role": "site", "name": "shop"}))
    first = {"run": str(uuid4()), "machine": str(uuid4())}

    async def report(api: WholeApi, turn: int, hides=(), **changes) -> int:
        cameras = [{"id": "till", "state": "recording", "hides": hides}]
        answer = await api.client().post(
            "/v1/site/report",
            json={**first, "turn": turn, "cameras": cameras, **changes},
            headers={"Authorization": f"Bearer {token['token']}"},
        )
        return answer.status_code

    mask = [{"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}]
    assert await report(a, 2, mask) == 200
    assert (await b.stores.statuses.figures())[CameraKey("default", "shop-till")].state == "at_site"
    assert await report(b, 1) == 409
    assert (await report(b, 3), await report(a, 4, mask)) == (200, 200)
    assert await a.stores.fleet.rules.masks("default", "shop-till")

    for each in (a, b):
        await create_first_token(each.installation, each.stores.fleet.tokens)
    assert len({each.installation.data.admin_token.read_text() for each in (a, b)}) == 1
    (made,) = (await a.stores.fleet.tokens.list(SYSTEM)).items
    await a.stores.fleet.tokens.revoke(SYSTEM, made.id, actor="test")
    a.installation.data.admin_token.unlink()
    await create_first_token(a.installation, a.stores.fleet.tokens)
    renewed = a.installation.data.admin_token.read_text().strip()
    assert (await b.stores.fleet.tokens.find_token(renewed)).id != made.id


async def test_one_server_checks_health_at_a_time(pair) -> None:
    a, b, _ = pair
    first, second = a.application.notifications, b.application.notifications
    running = [asyncio.create_task(first.run())]
    try:
        await linked_sites.until(first.checks_health)
        running.append(asyncio.create_task(second.run()))
        await until(lambda: has_lock_connections(a, 2))
        assert not second.checks_health()
        running[0].cancel()
        await linked_sites.until(second.checks_health)
        assert not first.checks_health()
    finally:
        for task in running:
            task.cancel()
        await asyncio.wait(running)


async def has_lock_connections(api: WholeApi, count: int) -> bool:
    """Whether so many servers hold the lock or have asked for it."""
    async with api.stores.database.for_tenant("default") as transaction:
        return await transaction.fetchval(LOCK_CONNECTIONS) == count

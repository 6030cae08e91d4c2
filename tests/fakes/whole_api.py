"""The whole API as the role builds it, in the test's process, over a real database and log.

Tenant `default` has the cameras `gate` (group Front) and `yard`; tenant `other` has `vault`. Each
has ten seconds of footage from `T0` on. Background tasks do not run: tests call their steps.
"""

import asyncio
import shutil
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass

import httpx
from prometheus_client import CollectorRegistry
from testlib.footage import FootageSpec, store_footage
from testlib.postgres import Installation as Database
from testlib.sample_windows import GATE, T0, VERSION, S, make_contribution, make_result

from kilocam.api.authentication import SESSION_COOKIE
from kilocam.core import CameraKey, format_time
from kilocam.core.data_dir import DataDir
from kilocam.core.database import TenantDatabase
from kilocam.core.metrics import Metrics
from kilocam.core.settings import Settings
from kilocam.events import WindowWriter
from kilocam.fleet import SYSTEM, Principal, Role, load_camera_rules
from kilocam.run.installation.installation import MIGRATION_PACKAGES, Installation
from kilocam.run.roles.api.application import ApiApplication, build_application
from kilocam.run.roles.api.stores import ApiStores, open_stores

YARD, VAULT = CameraKey("default", "yard"), CameraKey("other", "vault")
PASSWORD = "correct horse"
SPAN = {"from": format_time(T0 + S), "to": format_time(T0 + 3 * S)}


def ok(answer: httpx.Response):
    assert answer.is_success, answer.text
    return answer.json() if answer.content else None


def refused_field(answer: httpx.Response) -> str:
    assert answer.status_code == 422, answer.text
    return answer.json()["errors"][0]["field"]


@dataclass
class WholeApi:
    installation: Installation
    stores: ApiStores
    application: ApiApplication
    database: Database | None = None

    def client(self, principal: Principal | None = None) -> httpx.AsyncClient:
        cookies = {SESSION_COOKIE: self.stores.sessions.issue(principal)} if principal else {}
        transport = httpx.ASGITransport(self.application.app)
        return httpx.AsyncClient(
            transport=transport, base_url="http://kilocam.test", cookies=cookies
        )

    def admin(self, tenant="default") -> httpx.AsyncClient:
        return self.client(Principal(tenant=tenant, role=Role.ADMIN, subject="link/administrator"))

    def owner(self) -> httpx.AsyncClient:
        """With the administrator's token for all tenants."""
        return self.admin(SYSTEM)

    async def invite(self, name, tenant="default", **permissions) -> dict[str, str]:
        """The body that accepts the invitation."""
        made = ok(await self.admin(tenant).post("/v1/users", json={"name": name, **permissions}))
        return {"invitation": made["link"].rpartition("/")[2], "password": PASSWORD}

    async def user(self, name, tenant="default", **permissions) -> httpx.AsyncClient:
        client = self.client()
        ok(
            await client.put(
                "/v1/session/invitation", json=await self.invite(name, tenant, **permissions)
            )
        )
        return client

    async def see(self, key=GATE, window=0, label="person", opened_in=None) -> str:
        """Store an event in a window of two seconds; return its id."""
        found = make_contribution(
            window if opened_in is None else opened_in, window, key=key, label=label
        )
        writer = WindowWriter(self.stores.database, VERSION, rules_of=load_camera_rules)
        before = await self.stores.events.latest_cursor(key.tenant)
        await writer.write(make_result(window, found, key=key))
        async with asyncio.timeout(60):  # changes wait until older transactions have ended
            while not await self.stores.events.changes(key.tenant, before):
                await asyncio.sleep(0.01)
        return found.event_id

    async def audit(self, text="") -> list[dict[str, str]]:
        return ok(await self.admin().get("/v1/audit", params={"text": text}))["items"]


async def _no_changes(_tenant):
    yield await asyncio.Event().wait()


@asynccontextmanager
async def open_api(installation: Installation, database: TenantDatabase) -> AsyncIterator[WholeApi]:
    async with database, AsyncExitStack() as stack:
        stores = await open_stores(installation, database, _no_changes, stack)
        metrics = Metrics("api", CollectorRegistry())
        yield WholeApi(
            installation, stores, await build_application(installation, stores, metrics, stack)
        )


def store_ten_seconds(folder):
    store_footage(
        folder, *(FootageSpec(key=key, start_us=T0, seconds=10) for key in (GATE, YARD, VAULT))
    )
    return folder


@asynccontextmanager
async def whole_api(postgres, folder, footage, **settings) -> AsyncIterator[WholeApi]:
    database = Database(postgres, MIGRATION_PACKAGES)
    await database.prepare(partitions=True)
    data = DataDir(folder)
    data.open()
    shutil.copytree(footage, data.footage)
    installation = Installation(data, Settings(analysis={"likeness": ""}, **settings))
    async with open_api(installation, database.database()) as api:
        api.database = database
        for tenant, camera in (GATE, YARD, VAULT):
            groups = ["Front"] if camera == "gate" else []
            given = {
                "id": camera,
                "url": f"rtsp://user:secret@127.0.0.1:9/{camera}",
                "groups": groups,
            }
            ok(await api.owner().post("/v1/cameras", json=given, params={"tenant": tenant}))
        yield api

"""The status of outputs in the API, for administrators of the tenant."""

from collections.abc import AsyncIterator
from pathlib import Path

import httpx
import pytest
import pytest_asyncio
from fastapi import FastAPI
from tests.fakes.long_calls import long_calls
from tests.fakes.memory_output import outgoing
from tests.fakes.mounted_routes import mount_endpoints
from tests.integration.alerts.outputs.conftest import OutputsFixture

from kilocam.alerts.outputs import OutputCursorStore, OutputStatusReader
from kilocam.alerts.outputs.cursors import make_dead_letter
from kilocam.api import Catalogue
from kilocam.api.app import PROBLEMS
from kilocam.api.authentication import SESSION_COOKIE, CallerAuthenticator
from kilocam.api.endpoints.outputs import OutputStateEndpoints
from kilocam.api.problems import ProblemTranslator, install_error_handlers
from kilocam.fleet import Fleet, Keyring, Principal, Role
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts.sessions import SessionManager

pytestmark = pytest.mark.asyncio


class GatewayFixture:
    def __init__(self, app: FastAPI, sessions: SessionManager) -> None:
        self._app, self._sessions = app, sessions

    def client(self, tenant: str = "default", role: Role = Role.ADMIN) -> httpx.AsyncClient:
        client = httpx.AsyncClient(
            transport=httpx.ASGITransport(self._app), base_url="http://kilocam.test"
        )
        who = Principal(tenant=tenant, role=role, subject="user/test")
        client.cookies.set(SESSION_COOKIE, self._sessions.issue(who))
        return client


@pytest_asyncio.fixture
async def gateway(env: OutputsFixture, tmp_path: Path) -> AsyncIterator[GatewayFixture]:
    keyring = Keyring.open(tmp_path / "keys.json")
    sessions, catalogue, app = SessionManager(keyring), Catalogue(), FastAPI()
    identity = CallerAuthenticator(Fleet(env.database, keyring).tokens, sessions, RateLimit())
    install_error_handlers(app, ProblemTranslator(PROBLEMS))
    long = long_calls(env.database, Fleet(env.database, keyring), tmp_path)
    OutputStateEndpoints(OutputStatusReader(env.database), long).register(catalogue)
    mount_endpoints(app, catalogue, identity)
    yield GatewayFixture(app, sessions)


async def test_dead_letters_are_shown_to_the_tenants_administrators(
    env: OutputsFixture, gateway: GatewayFixture
) -> None:
    await env.database.place_tenant("other")
    places = OutputCursorStore(env.database, "default", "hook")
    await places.begin("")
    refused = make_dead_letter(outgoing(3), "refused (status 422)", 0)
    await places.move("", "3", delivered=2, refused=[refused])
    await places.move("3", "4", delivered=1)
    async with gateway.client() as admin:
        listed = (await admin.get("/v1/streams")).json()
        letters = (await admin.get("/v1/streams/hook/letters")).json()
        unknown = await admin.get("/v1/streams/fax/letters")
    [stream] = listed["items"]
    assert (stream["name"], stream["delivered"], stream["dead_letters"]) == ("hook", 3, 1)
    [shown] = letters["items"]
    assert (shown["event_id"], shown["camera"]) == ("event-3", "gate")
    assert shown["why"] == "refused (status 422)"
    assert shown["body"] == {"id": "event-3", "changed": 3}
    assert unknown.status_code == 404
    assert "/v1/streams" in unknown.json()["detail"]
    async with gateway.client("other") as other:
        assert (await other.get("/v1/streams")).json()["items"] == []
        assert (await other.get("/v1/streams/hook/letters")).status_code == 404
    async with gateway.client(role=Role.OPERATOR) as operator:
        assert (await operator.get("/v1/streams")).status_code == 403

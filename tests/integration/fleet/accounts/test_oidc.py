"""Sign-in at a real OpenID provider, `oidc-provider-mock`."""

import asyncio
import subprocess
import sys
from contextlib import ExitStack, suppress
from dataclasses import replace
from urllib.parse import unquote

import httpx
import pytest
from testlib.clock import FakeClock
from testlib.ports import free_port
from tests.fakes import oidc_mock
from tests.fakes.whole_api import ok

from kilocam.api.authentication import SESSION_COOKIE
from kilocam.cli.bench.recorder_process import process, wait_until
from kilocam.cli.doctor_network import examine_oidc
from kilocam.core import now_us
from kilocam.core.settings import OidcSettings
from kilocam.fleet import Unauthenticated
from kilocam.fleet.accounts.sessions import SessionManager

pytestmark = pytest.mark.asyncio


class Provider(ExitStack):
    def __init__(self):
        super().__init__()
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"

    def start(self, *options):
        """Each start makes a new signing key; returns the published keys."""
        self.close()
        command = [sys.executable, "-m", oidc_mock.__name__, "-p", str(self.port), *options]
        self.enter_context(process(command, stderr=subprocess.DEVNULL))
        self.http = self.enter_context(httpx.Client(base_url=self.url, timeout=60))
        return wait_until(self._keys, 60, "the provider")

    def _keys(self):
        with suppress(httpx.TransportError):
            return self.http.get("/jwks").json()

    async def authorise(self, client, *groups):
        """The address to which the provider sends the browser back."""
        self.http.put("/users/ann", json={"name": "Ann", "groups": groups})
        page = (await client.get("/v1/session/oidc")).headers["location"]
        return self.http.post(page, data={"sub": "ann"}).headers["location"]


@pytest.fixture
def provider():
    with Provider() as made:
        yield made


@pytest.fixture
def api_settings(provider):
    roles = {"it": "admin", "guards": "viewer:Front"}
    return {
        "oidc": {"issuer": provider.url, "client_secret": "s3cret", "roles": roles, "session": "1h"}
    }


async def problem_of(client, url):
    return unquote((await client.get(url)).cookies.get("kilocam_problem", ""))


async def test_groups_give_roles_across_key_rotation_until_expiry_or_sign_out(api, provider):
    keys, ann = provider.start(), api.client()
    assert await problem_of(ann, await provider.authorise(ann, "guards", "cooks")) == ""
    assert [each["id"] for each in ok(await ann.get("/v1/cameras"))["items"]] == ["gate"]

    assert provider.start() != keys
    assert await problem_of(ann, await provider.authorise(ann, "guards", "it")) == ""
    session = ok(await ann.get("/v1/session"))  # which renews it, but not beyond its hour
    assert (session["name"], session["role"]) == ("Ann", "admin")
    later = SessionManager(api.installation.keyring, FakeClock(now_us() + 3_600_000_000))
    with pytest.raises(Unauthenticated, match="expired"):
        later.verify(ann.cookies[SESSION_COOKIE])

    other = api.client()
    assert "groups" in await problem_of(other, await provider.authorise(other, "cooks"))
    assert ok(await ann.get("/v1/cameras"))["items"] == []
    ok(await ann.delete("/v1/session"))
    assert (await ann.get("/v1/session")).status_code == 401
    assert provider.http.get((await ann.get("/v1/session/oidc/end")).headers["location"]).is_success


async def test_groups_and_revocation_at_the_provider_apply_without_a_sign_in(api, provider):
    provider.start()
    ann, users, clock = api.client(), api.stores.users, FakeClock(now_us())
    await ann.get(await provider.authorise(ann, "it"))
    (id_,) = users.users("default")

    async def check():
        clock.advance(600_000_000)
        await replace(api.application.provider, clock=clock).check()
        return users.principal("default", id_)

    assert (await check()).role == "admin"
    provider.http.put("/users/ann", json={"groups": ["guards"]})
    assert (await check()).cameras == {"gate"}
    provider.http.put("/users/ann", json={"name": "Ann"})
    assert await check() is None
    provider.http.put("/users/ann", json={"groups": ["it"]})
    assert await check()
    provider.http.post("/users/ann/revoke-tokens")
    assert await check() is None
    assert (await ann.get("/v1/session")).status_code == 401
    await ann.get(await provider.authorise(ann, "it"))
    assert await check()


async def test_removed_user_stays_out_until_let_in_again(api, provider):
    provider.start()
    ann, admin = api.client(), api.admin()
    await ann.get(await provider.authorise(ann, "it"))
    id_ = ok(await ann.get("/v1/session"))["user"]
    ok(await admin.delete(f"/v1/users/{id_}"))
    assert await api.application.provider.tokens.list() == []
    assert "was removed" in await problem_of(ann, await provider.authorise(ann, "it"))
    ok(await admin.delete(f"/v1/removed-users/{id_}"))
    assert await problem_of(ann, await provider.authorise(ann, "it")) == ""
    assert ok(await ann.get("/v1/session"))["user"] != id_


async def test_absent_provider_foreign_answer_and_expired_token_are_explained(api, provider):
    ann = api.client()
    assert "cannot be reached" in await problem_of(ann, "/v1/session/oidc")
    provider.start("--token-max-age", "-600")
    own, foreign = await provider.authorise(ann, "it"), await provider.authorise(api.client(), "it")
    assert "expired" in await problem_of(ann, own)
    await provider.authorise(ann, "it")
    assert "another window" in await problem_of(ann, foreign)
    assert (await ann.get("/v1/session")).status_code == 401


async def test_doctor_reads_the_configuration_of_the_provider(provider):
    def examine(**keys):
        return next(examine_oidc(OidcSettings(issuer=provider.url, **keys)))

    assert not (await asyncio.to_thread(examine)).ok
    provider.start()
    assert "oidc.roles" in (await asyncio.to_thread(examine)).remedy
    assert (await asyncio.to_thread(examine, roles={"it": "admin"})).ok

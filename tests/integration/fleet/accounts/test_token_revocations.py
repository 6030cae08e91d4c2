"""A revoked token stays refused while the database does not answer."""

import asyncio
from contextlib import contextmanager

import pytest
from starlette.requests import HTTPConnection
from tests.fakes.whole_api import ok
from tests.integration.api.routes.test_media_links import plays, segment_link, with_token

from kilocam.api.authentication import CallerAuthenticator
from kilocam.core import SystemClock
from kilocam.fleet import FleetUnavailable, Role, TokenStore, Unauthenticated
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts.revocations import Revocations
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.fleet.accounts.token_revocations import TokenRevoker, follow_revoked_tokens

pytestmark = pytest.mark.asyncio


@contextmanager
def tokens_unreachable():
    def refuse(*_):
        raise FleetUnavailable("the database does not answer")

    with pytest.MonkeyPatch.context() as patch:
        for name in ("tenant_transaction", "fetch_tenant_row", "fetch_tenant_rows"):
            patch.setattr(f"kilocam.fleet.tokens.{name}", refuse)
        yield


async def test_revocation_during_an_outage_holds_and_is_stored_after_a_restart(api):
    (client, id_), (other, _) = await with_token(api), await with_token(api)
    link, others = await segment_link(client), await segment_link(other)
    with tokens_unreachable():
        answer = await api.admin().delete(f"/v1/tokens/{id_}")
        assert (answer.status_code, "refused from now on" in answer.text) == (503, True)
        assert (await client.get("/v1/session")).status_code == 401
        assert (await plays(api, link), await plays(api, others)) == (False, True)
        ok(await other.get("/v1/session"))
    assert (await client.get("/v1/session")).status_code == 401

    assert [each["action"] for each in await api.audit(id_)].count("revoke_token") == 1
    tokens = TokenStore(api.stores.database, SystemClock())
    ended = Revocations(api.installation.data.ended_sessions)
    assert (await tokens.describe("default", id_)).revoked_us is None
    await TokenRevoker(tokens, SessionManager(api.installation.keyring, spent=ended)).store_missed()
    assert (await tokens.describe("default", id_)).revoked_us is not None


async def test_live_view_of_a_revoked_token_ends_during_an_outage(api):
    client, id_ = await with_token(api)
    identity = CallerAuthenticator(api.stores.fleet.tokens, api.stores.sessions, RateLimit())
    headers = [(b"authorization", client.headers["Authorization"].encode())]
    ok(await api.admin().delete(f"/v1/tokens/{id_}"))
    with tokens_unreachable(), pytest.raises(Unauthenticated, match="revoked"):
        await identity.check_session(HTTPConnection({"type": "websocket", "headers": headers}))


async def test_idle_process_learns_of_a_revocation_before_an_outage(api):
    elsewhere = TokenStore(api.stores.database, SystemClock())
    made, kept = [await elsewhere.create("default", Role.VIEWER, actor="a") for _ in range(2)]
    for each in (made, kept):
        await elsewhere.find_token(each.secret)
    await api.stores.fleet.tokens.revoke("default", made.token.id, actor="a")
    await elsewhere.recheck()
    with tokens_unreachable():
        assert await elsewhere.find_token(kept.secret, max_age_us=0) == kept.token
        with pytest.raises(Unauthenticated, match="revoked"):
            await elsewhere.find_token(made.secret, max_age_us=0)


async def test_other_process_of_the_machine_learns_of_a_revocation_during_an_outage(api):
    restream = TokenStore(api.stores.database, SystemClock())
    made = await restream.create("default", Role.VIEWER, actor="a")
    await restream.find_token(made.secret)
    with tokens_unreachable():
        file = api.installation.data.ended_sessions
        following = asyncio.create_task(follow_revoked_tokens(restream, file))
        await api.admin().delete(f"/v1/tokens/{made.token.id}")
        async with asyncio.timeout(60):
            while not restream.is_revoked("default", made.token.id):
                await asyncio.sleep(0.02)
        following.cancel()
        with pytest.raises(Unauthenticated, match="revoked"):
            await restream.find_token(made.secret)

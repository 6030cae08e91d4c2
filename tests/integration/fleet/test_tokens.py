"""API tokens, also while Postgres does not answer."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import override

import pytest
from testlib.postgres import SECRETS, Installation, running_postgres
from tests.integration.fleet.conftest import FleetFixture

from kilocam.core.database import SYSTEM, PoolLimits, Shard, TenantDatabase, Transaction
from kilocam.fleet import (
    Fleet,
    FleetConflict,
    FleetNotFound,
    FleetUnavailable,
    InvalidFleetRequest,
    Keyring,
    Principal,
    Role,
    Unauthenticated,
)

pytestmark = pytest.mark.asyncio
HOUR_US = 3_600_000_000


class ManualClock:
    """A clock that the test sets."""

    def __init__(self) -> None:
        self.now_us = 1_800_000_000_000_000

    def wall_us(self) -> int:
        return self.now_us

    def monotonic_us(self) -> int:
        return self.now_us


async def test_token_gives_its_principal(env: FleetFixture) -> None:
    made = await env.fleet.tokens.create("default", Role.OPERATOR, actor="a", name="gate PC")
    principal = (await env.fleet.tokens.find_token(made.secret)).principal
    assert principal == Principal(
        tenant="default", role=Role.OPERATOR, subject=f"token/{made.token.id}", name="gate PC"
    )
    assert made.secret not in repr(made)
    assert (await env.fleet.tokens.list("default")).items == (made.token,)


async def test_system_token_works_in_every_tenant(env: FleetFixture) -> None:
    made = await env.fleet.tokens.create(SYSTEM, Role.ADMIN, actor="a")
    principal = (await env.fleet.tokens.find_token(made.secret)).principal
    assert principal.tenant_for(None) == "default"
    assert principal.tenant_for("shop") == "shop"


async def test_token_is_refused_in_another_tenant(env: FleetFixture) -> None:
    await env.fleet.add_tenant("shop", actor="a")
    made = await env.fleet.tokens.create("default", Role.ADMIN, actor="a")
    _, _, token_id, secret = made.secret.split(".")
    with pytest.raises(Unauthenticated, match="not known"):
        await env.fleet.tokens.find_token(f"kct.shop.{token_id}.{secret}")


@pytest.mark.parametrize(
    "bearer",
    ["", "kct", "nonsense", "kct.default.x", "kct..x.y", "kct.nobody.x.y", "kct.default.x.y",
     "kct.Default.x.y", "kct._system.x.y", "kct.default.x.y.z", "kct.default.x." + "y" * 999,
     "kct.default.\0.y", "kct.default.\udc80.y"],
)  # fmt: skip
async def test_invalid_token_is_refused(env: FleetFixture, bearer: str) -> None:
    with pytest.raises(Unauthenticated):
        await env.fleet.tokens.find_token(bearer)


async def test_revoked_token_is_refused_at_once(env: FleetFixture) -> None:
    tokens = env.fleet.tokens
    made = await tokens.create("default", Role.VIEWER, actor="a")
    await tokens.find_token(made.secret)
    await tokens.revoke("default", made.token.id, actor="b")
    with pytest.raises(Unauthenticated, match="revoked"):
        await tokens.find_token(made.secret)
    with pytest.raises(FleetConflict, match="already"):
        await tokens.revoke("default", made.token.id, actor="b")
    with pytest.raises(FleetNotFound, match="'none'"):
        await tokens.revoke("default", "none", actor="b")


async def test_token_revoked_during_a_lookup_is_not_cached(env: FleetFixture) -> None:
    made = await env.fleet.tokens.create("default", Role.VIEWER, actor="a")
    looked_up, revoked = asyncio.Event(), asyncio.Event()

    class Slow(TenantDatabase):
        """Whoever looks a token up learns what it found after the token was revoked."""

        @asynccontextmanager
        @override
        async def for_tenant(self, tenant: str) -> AsyncIterator[Transaction]:
            async with env.database.for_tenant(tenant) as transaction:
                yield transaction
            if not looked_up.is_set():
                looked_up.set()
                await revoked.wait()

    slow = Slow((Shard(url="postgresql://h/none"),), SECRETS)
    tokens = Fleet(slow, env.keyring).tokens
    looking = asyncio.create_task(tokens.find_token(made.secret))
    await looked_up.wait()
    await tokens.revoke("default", made.token.id, actor="b")
    revoked.set()
    await looking  # it was good when it was asked for
    with pytest.raises(Unauthenticated, match="revoked"):
        await tokens.find_token(made.secret)


async def test_expired_token_is_refused(env: FleetFixture) -> None:
    hands = ManualClock()
    fleet = Fleet(env.database, env.keyring, hands)
    made = await fleet.tokens.create(
        "default", Role.VIEWER, actor="a", expires_us=hands.now_us + HOUR_US
    )
    await fleet.tokens.find_token(made.secret)
    hands.now_us += HOUR_US
    with pytest.raises(Unauthenticated, match="expired"):
        await fleet.tokens.find_token(made.secret)
    with pytest.raises(InvalidFleetRequest, match="expired"):
        await fleet.tokens.create("default", Role.VIEWER, actor="a", expires_us=hands.now_us)


async def test_revoked_token_works_in_other_processes_for_30_seconds_at_most(
    env: FleetFixture,
) -> None:
    hands = ManualClock()
    elsewhere = Fleet(env.database, env.keyring, hands)
    made = await env.fleet.tokens.create("default", Role.VIEWER, actor="a")
    await elsewhere.tokens.find_token(made.secret)
    await env.fleet.tokens.revoke("default", made.token.id, actor="a")
    await elsewhere.tokens.find_token(made.secret)
    hands.now_us += 30_000_001
    with pytest.raises(Unauthenticated):
        await elsewhere.tokens.find_token(made.secret)


async def test_cached_token_works_for_an_hour_without_postgres(keyring: Keyring) -> None:
    quick = PoolLimits(free_place_s=0.5, connect_s=0.5, begin_s=0.5, statement_s=1.0)
    hands = ManualClock()
    async with running_postgres() as server:
        installation = Installation(server)
        await installation.prepare()
        async with installation.database(quick) as database:
            fleet = Fleet(database, keyring, hands)
            made = await fleet.tokens.create("default", Role.VIEWER, actor="a")
            unseen = await fleet.tokens.create("default", Role.VIEWER, actor="a")
            await fleet.tokens.find_token(made.secret)
            server.kill()
            hands.now_us += HOUR_US - 1
            principal = (await fleet.tokens.find_token(made.secret)).principal
            assert principal.subject == f"token/{made.token.id}"
            with pytest.raises(FleetUnavailable):
                await fleet.tokens.find_token(unseen.secret)
            hands.now_us += 2
            with pytest.raises(FleetUnavailable):
                await fleet.tokens.find_token(made.secret)
            server.start()
            await server.serves()

"""Database access for the API and analysts: one tenant at a time."""

import asyncio
import hmac
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import asynccontextmanager, suppress
from functools import wraps
from typing import Any, Self

from blake3 import blake3

from kilocam.core import Clock, SystemClock
from kilocam.core.cache import Cache
from kilocam.core.database.credentials import APP, MIGRATE, DatabaseSecrets, with_login
from kilocam.core.database.errors import (
    DatabaseBusy,
    DatabaseError,
    DatabaseUnavailable,
    ReplicaFailed,
    RowRejected,
    TenantUnavailable,
    UnknownShard,
    UnknownTenant,
)
from kilocam.core.database.named_queries import load_queries
from kilocam.core.database.pool import Pool, PoolLimits
from kilocam.core.database.read_replica import ReadReplica
from kilocam.core.database.shard_survey import ShardState, choose_shard, survey_shards
from kilocam.core.database.tenant_placement import (
    HOME,
    SEARCH_PATH,
    SYSTEM,
    Placement,
    Shard,
    check_shards,
    check_tenant,
    explain_misplacement,
)
from kilocam.core.database.transaction import Transaction
from kilocam.core.database.upgrade_wait import UpgradeWait

_SQL = load_queries("kilocam.core.database")

_PLACEMENT_CACHE_US = 10_000_000
"""Placements are read again after 10 s, so an erased tenant is refused after that time."""
_FENCE_WAIT_S = 5.0
_FENCE_POLL_S = 0.05
_MAX_CACHED = 10_000
_BLOCK = 64
_VALID_S = 900
"""A proof is checked when a transaction begins; 15 minutes allow for clock differences."""


class TenantProofSigner:
    """Signs the proof that a transaction may act for a tenant.

    Any role can change any custom setting, so the tenant's name alone would not stop injected SQL.
    The policies accept `kilocam.tenant` only with a valid `kilocam.proof`. That is an HMAC-SHA256
    over tenant and expiry. The database checks it with a key that no login can read
    (`kilocam.tenant()` in `migrations/0001_base.sql`). SQL injected into a tenant's transaction
    finds the proof of that tenant, but cannot create one for another.
    """

    def __init__(self, key: bytes) -> None:
        self._key = key
        self.key_id = blake3(key).hexdigest(6)

    def proof(self, tenant: str, now_s: int) -> str:
        """The value of `kilocam.proof`: `key id . expiry . HMAC`."""
        expires = now_s + _VALID_S
        mac = hmac.digest(self._key, f"{tenant}.{expires}".encode(), "sha256").hex()
        return f"{self.key_id}.{expires}.{mac}"

    def pads(self) -> tuple[bytes, bytes]:
        """Inner and outer padded key (RFC 2104), which the database needs to check proofs."""
        block = self._key.ljust(_BLOCK, b"\0")
        return bytes(b ^ 0x36 for b in block), bytes(b ^ 0x5C for b in block)


class ShardPools:
    """The connection pools of one login, one per shard, opened on first use."""

    def __init__(
        self, shards: tuple[Shard, ...], secrets: DatabaseSecrets, role: str, limits: PoolLimits
    ) -> None:
        self._shards = check_shards(shards)
        self._secrets = secrets
        self._role = role
        self._limits = limits
        self._pools: dict[str, Pool] = {}
        self._is_closed = False

    @property
    def all(self) -> tuple[Shard, ...]:
        """All shards, the home shard first."""
        rest = (shard for name, shard in sorted(self._shards.items()) if name != HOME)
        return (self._shards[HOME], *rest)

    def url(self, name: str) -> str:
        """The address of shard `name` with our login.

        Raises:
            UnknownShard: the shard is not configured on this machine.
        """
        if name not in self._shards:
            raise UnknownShard(
                f"database shard {name!r} is not configured on this machine: "
                "add it as [[database.shard]] and restart Kilocam"
            )
        return with_login(self._shards[name].url, self._role, self._secrets.password(self._role))

    def pool(self, name: str) -> Pool:
        """The pool of shard `name`."""
        if name not in self._pools:
            if self._is_closed:
                raise DatabaseUnavailable(f"the connections to database shard {name!r} are closed")
            application = self._role.replace("_", "-")
            self._pools[name] = Pool(
                self.url(name),
                application=application,
                limits=self._limits,
                probes=len(self._shards) > 1,
            )
        return self._pools[name]

    def replica(self, shard: Shard) -> ReadReplica:
        """The read replica of `shard`; call it once."""
        url = with_login(shard.read_url, self._role, self._secrets.password(self._role))
        pool = Pool(url, application="kilocam-read", limits=self._limits, probes=True)
        self._pools[f"{shard.name}/read"] = pool
        return ReadReplica(shard.name, pool)

    async def close(self) -> None:
        """Close all connections."""
        self._is_closed = True
        for pool in self._pools.values():
            await pool.close()


class DatabaseLogin:
    """Access to all shards with one login; an async context that closes its connections."""

    def __init__(
        self,
        shards: tuple[Shard, ...],
        secrets: DatabaseSecrets,
        role: str,
        limits: PoolLimits | None,
    ) -> None:
        self._limits = limits or PoolLimits()
        self._shards = ShardPools(shards, secrets, role, self._limits)
        self._signer = TenantProofSigner(secrets.context_key())
        self._secrets = secrets
        self.shard_names = tuple(shard.name for shard in self._shards.all)
        """The home shard is the first."""

    async def survey(self) -> list[ShardState]:
        """The state of each shard now, also of those that do not answer."""
        # New connections of the control login, as only that can count the tenants.
        pools = ShardPools(self._shards.all, self._secrets, MIGRATE, self._limits)
        try:
            return await survey_shards({each: pools.pool(each.name) for each in pools.all})
        finally:
            await pools.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Close all connections."""
        await self._shards.close()


class TenantDatabase(DatabaseLogin):
    """Database access in which every transaction belongs to one proven tenant."""

    def __init__(
        self,
        shards: tuple[Shard, ...],
        secrets: DatabaseSecrets,
        *,
        limits: PoolLimits | None = None,
        clock: Clock | None = None,
    ) -> None:
        super().__init__(shards, secrets, APP, limits)
        self._clock = clock or SystemClock()
        self._known = Cache[str, tuple[Placement, int]](_MAX_CACHED)
        """Placements, and until when they need not be read again."""
        self._replicas = {each.name: self._shards.replica(each) for each in shards if each.read_url}
        self._refused_since: dict[str, float] = {}
        self._upgrades = {each.name: UpgradeWait(each.migrations, self._clock) for each in shards}

    @asynccontextmanager
    async def for_tenant(self, tenant: str) -> AsyncIterator[Transaction]:
        """A transaction that reads and writes only rows of `tenant`, on its shard.

        Raises:
            UnknownTenant: the tenant does not exist.
            DatabaseUnavailable: the database cannot be reached, or does not answer in time.
        """
        placement = await self.placement(tenant)
        while True:
            async with self._acting_for(tenant, placement.shard) as transaction:
                if transaction.first_value == placement.epoch:
                    self._refused_since.pop(tenant, None)
                    yield transaction
                    return
            placement = await self._wait_at_fence(tenant, placement)

    @asynccontextmanager
    async def for_reading(self, tenant: str) -> AsyncIterator[Transaction]:
        """As `for_tenant`, on the read replica if that is up to date. Never for change numbers.

        Raises:
            ReplicaFailed: see `repeat_on_primary`.
        """
        placement = await self.placement(tenant)
        replica = self._replicas.get(placement.shard)
        if replica is not None and not replica.is_resting:
            async with self.for_tenant(tenant) as transaction:
                position = await transaction.fetchval(_SQL["flushed_position"])
            first, has_begun = self._first_statement(tenant, placement.shard), False
            try:
                async with replica.pool.transaction({}, *first) as reading:
                    is_valid = transaction.first_value == reading.first_value == placement.epoch
                    if has_begun := await replica.has_replayed(reading, position) and is_valid:
                        yield reading
                        return
            except RowRejected:  # the question is at fault
                raise
            except DatabaseError as error:
                replica.rest(error)
                if has_begun:
                    raise ReplicaFailed(str(error)) from error
        async with self.for_tenant(tenant) as transaction:
            yield transaction

    @asynccontextmanager
    async def for_system(self, shard: str) -> AsyncIterator[Transaction]:
        """A transaction of `_system` on `shard`; raises `DatabaseUnavailable`."""
        async with self._acting_for(SYSTEM, shard) as transaction:
            if not transaction.first_value:
                raise TenantUnavailable(
                    f"database shard {shard!r} is not prepared under this name: check its url"
                )
            yield transaction

    async def placement(self, tenant: str) -> Placement:
        """The placement of `tenant`; the last known one while the home shard does not answer.

        Raises:
            UnknownTenant: the tenant does not exist.
        """
        if tenant == SYSTEM:
            return Placement()
        known = self._known.get(tenant)
        if known is None:
            return await self._read_placement(check_tenant(tenant), None)
        placement, until_us = known
        if self._clock.monotonic_us() >= until_us:
            try:
                return await self._read_placement(tenant, placement)
            except DatabaseUnavailable:
                if placement.shard == HOME:
                    raise
        return placement

    async def place_tenant(self, tenant: str, *, shard: str | None = None) -> Placement:
        """Place a new tenant, by default on the emptiest open shard; an existing one stays.

        Raises:
            ConfigError: the shard is unknown or full, or all are closed or full.
            DatabaseUnavailable: the shard has a problem.
        """
        with suppress(UnknownTenant):
            return await self.placement(tenant)
        home, *others = self._shards.all
        if others or shard not in (None, HOME) or home.max_bytes or not home.is_open:
            shard = choose_shard(await self.survey(), shard)
        async with self._acting_for(tenant, HOME) as transaction:
            await transaction.execute(_SQL["place"], tenant, shard or HOME)
        return await self.placement(tenant)

    async def _read_placement(self, tenant: str, known: Placement | None) -> Placement:
        async with self._acting_for(tenant, HOME) as transaction:
            row = await transaction.fetchrow(_SQL["placement"], tenant)
        if row is None:
            self._known.drop(tenant)
            raise UnknownTenant(tenant)
        placement = Placement(**row)
        if known is None or placement.epoch < known.epoch:
            # A restored directory may name a copy that the tenant has left since.
            others = [name for name in self.shard_names if name != placement.shard]
            copies = await asyncio.gather(*(self._find_copy(tenant, name) for name in others))
            placement = max([placement, *copies], key=lambda each: each.epoch)
        self._known.put(tenant, (placement, self._clock.monotonic_us() + _PLACEMENT_CACHE_US))
        return placement

    async def _find_copy(self, tenant: str, shard: str) -> Placement:
        """The epoch that `shard` has open; if it does not answer, the one last seen there."""
        first = self._first_statement(tenant, shard)
        with suppress(DatabaseError):
            async with self._shards.pool(shard).transaction({}, *first) as transaction:
                return Placement(shard=shard, epoch=transaction.first_value)
        known = self._known.get(tenant)
        return known[0] if known and known[0].shard == shard else Placement(epoch=0)

    async def _wait_at_fence(self, tenant: str, refused: Placement) -> Placement:
        """Where to try again. Once a tenant has waited for 5 s, its callers fail at once."""
        since = self._refused_since.setdefault(tenant, time.monotonic())
        placement = await self._read_placement(tenant, refused)
        if placement == refused:
            if time.monotonic() - since > _FENCE_WAIT_S:
                raise TenantUnavailable(explain_misplacement(tenant, placement))
            await asyncio.sleep(_FENCE_POLL_S)
        return placement

    @asynccontextmanager
    async def _acting_for(self, tenant: str, shard: str) -> AsyncIterator[Transaction]:
        """A transaction whose `first_value` is the epoch of the tenant's copy, 0 if closed."""
        pool = self._shards.pool(shard)
        try:
            async with (
                self._upgrades[shard].guard(pool),
                pool.transaction({}, *self._first_statement(tenant, shard)) as transaction,
            ):
                yield transaction
        except DatabaseBusy, TenantUnavailable:
            raise
        except DatabaseUnavailable as error:
            if len(self.shard_names) == 1 or (tenant, shard) == (SYSTEM, HOME):
                raise
            raise TenantUnavailable(f"shard {shard!r}: {error}") from error

    def _first_statement(self, tenant: str, shard: str) -> tuple[str, ...]:
        # Real time, not `self._clock`: the database compares it with its `now()`.
        proof = self._signer.proof(tenant, int(time.time()))
        if self._upgrades[shard].has_fence:
            return _SQL["pass_fence"], SEARCH_PATH, tenant, proof, shard
        return _SQL["prove_tenant"], SEARCH_PATH, tenant, proof


def repeat_on_primary[**P, T](
    read: Callable[P, Awaitable[T]],
) -> Callable[P, Coroutine[Any, Any, T]]:
    """Decorates each function that uses `for_reading`: it runs again if the replica fails."""

    @wraps(read)
    async def run(*args: P.args, **kwargs: P.kwargs) -> T:
        try:
            return await read(*args, **kwargs)
        except ReplicaFailed:
            return await read(*args, **kwargs)

    return run

"""Database access for the API and analysts: one tenant at a time."""

import hmac
import time
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from typing import Self

from blake3 import blake3

from kilocam.core import Clock, SystemClock
from kilocam.core.cache import Cache
from kilocam.database.credentials import APP, DatabaseSecrets, with_login
from kilocam.database.errors import UnknownShard, UnknownTenant
from kilocam.database.named_queries import load_queries
from kilocam.database.pool import Pool, PoolLimits
from kilocam.database.tenant_placement import (
    HOME,
    SYSTEM,
    IsolationMode,
    Placement,
    SchemaLocation,
    Shard,
    check_shards,
    check_tenant,
    read_placement,
    schema_location,
    search_path,
)
from kilocam.database.transaction import Transaction
from kilocam.database.upgrade_wait import UpgradeWait

_SQL = load_queries("kilocam.database")

_PLACEMENT_CACHE_US = 10_000_000
"""Placements are cached for 10 s, so a moved tenant is found after that time."""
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
                "add it as [[database.shard]]"
            )
        return with_login(self._shards[name].url, self._role, self._secrets.password(self._role))

    def region(self, name: str) -> str:
        """The region of shard `name`."""
        self.url(name)
        return self._shards[name].region

    def pool(self, name: str) -> Pool:
        """The pool of shard `name`."""
        if name not in self._pools:
            application = self._role.replace("_", "-")
            self._pools[name] = Pool(self.url(name), application=application, limits=self._limits)
        return self._pools[name]

    async def close(self) -> None:
        """Close all connections."""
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
        self._shards = ShardPools(shards, secrets, role, limits or PoolLimits())
        self._signer = TenantProofSigner(secrets.context_key())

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
        self._known = Cache[str, Placement](_MAX_CACHED, self._clock)
        self._upgrades = {each.name: UpgradeWait(each.migrations, self._clock) for each in shards}

    @asynccontextmanager
    async def for_tenant(self, tenant: str) -> AsyncIterator[Transaction]:
        """A transaction that reads and writes only rows of `tenant`, on its shard.

        Raises:
            UnknownTenant: the tenant does not exist.
            DatabaseUnavailable: the database cannot be reached, or does not answer in time.
        """
        location = schema_location(tenant, await self.placement(tenant))
        async with self._acting_for(tenant, location) as transaction:
            yield transaction

    async def placement(self, tenant: str) -> Placement:
        """The placement of `tenant`.

        Raises:
            UnknownTenant: the tenant does not exist.
        """
        if check_tenant(tenant) == SYSTEM:
            return Placement(region=self._shards.region(HOME))
        if (known := self._known.get(tenant)) is not None:
            return known
        async with self._acting_for(tenant, SchemaLocation()) as transaction:
            row = await transaction.fetchrow(_SQL["placement"], tenant)
        if row is None:
            self._known.drop(tenant)
            raise UnknownTenant(tenant)
        return self._known.put(tenant, read_placement(row), lifetime_us=_PLACEMENT_CACHE_US)

    async def place_tenant(
        self, tenant: str, *, shard: str = HOME, mode: IsolationMode = IsolationMode.ROWS
    ) -> Placement:
        """Place a new tenant; an existing tenant keeps its placement.

        For a schema of its own, call `ControlDatabase.prepare_schema` first.
        """
        region = self._shards.region(shard)
        async with self._acting_for(check_tenant(tenant), SchemaLocation()) as transaction:
            await transaction.execute(_SQL["place"], tenant, region, shard, mode)
        return await self.placement(tenant)

    @asynccontextmanager
    async def _acting_for(
        self, tenant: str, location: SchemaLocation
    ) -> AsyncIterator[Transaction]:
        context: Mapping[str, str] = {
            "search_path": search_path(location),
            "kilocam.tenant": tenant,
            # Real time, not `self._clock`: the database compares it with its `now()`.
            "kilocam.proof": self._signer.proof(tenant, int(time.time())),
        }
        pool = self._shards.pool(location.shard)
        async with (
            self._upgrades[location.shard].guard(pool),
            pool.transaction(context) as transaction,
        ):
            yield transaction

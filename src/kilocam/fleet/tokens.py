"""API tokens: create, list, revoke, check.

A token is `kct.<tenant>.<id>.<secret>`. The tenant selects the rows in which it is looked up. The
secret has 256 random bits. Nobody can guess it, so a plain SHA-256 hash is stored.

Valid tokens are cached for 30 s. Other API servers report a revoked token sooner. While the
database does not answer, cached tokens stay valid for up to an hour. So `run` looks for revocations
also of tokens that are not in use. The cache holds 10,000 tokens and drops the one that was used
longest ago.

A token of a user of the OpenID provider is *paused* while the provider does not confirm that user
as an administrator. It is not revoked, as a refusal may be the mere end of a session there.
"""

import hashlib
import hmac
import logging
import secrets
from collections.abc import Sequence
from dataclasses import dataclass

from kilocam.core import (
    DAY_US,
    HOUR_US,
    Clock,
    ConfigError,
    RetryDelay,
    check_id,
    group_values,
    skip_partial_outage,
)
from kilocam.core.cache import Cache
from kilocam.core.database import SYSTEM, Row, TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.fleet.errors import (
    FleetConflict,
    FleetNotFound,
    FleetUnavailable,
    InvalidFleetRequest,
    Unauthenticated,
)
from kilocam.fleet.event_sourcing import (
    TOKEN_CREATED,
    TOKEN_REVOKED,
    append_event,
    fetch_tenant_row,
    fetch_tenant_rows,
    map_fleet_errors,
    tenant_transaction,
)
from kilocam.fleet.pagination import check_limit, make_page
from kilocam.fleet.types import ListPage, NewToken, Role, Token

_SQL = load_queries("kilocam.fleet")
_log = logging.getLogger(__name__)

_PREFIX = "kct"
_REVOKED = "the token was revoked: make a new one"
_PAUSED = (
    "the token is paused, as the sign-in provider does not confirm its maker as an administrator: "
    "ask that user to sign in again, or make a new token"
)
_CACHE_US = 30_000_000
_OFFLINE_CACHE_US = HOUR_US
_RECHECK_S = 10
_MAX_CACHED = 10_000
_MAX_NAME_LENGTH = 200
_MAX_LIFETIME_US = 36_525 * DAY_US


@dataclass(frozen=True, slots=True)
class _CachedToken:
    token: Token
    checked_us: int


@dataclass(frozen=True, slots=True)
class _Maker:
    """The user of the OpenID provider who has made a token, and until when it works."""

    user: str
    until_us: int | None


class TokenStore:
    """The tokens of all tenants; `SYSTEM`'s reach every tenant."""

    def __init__(self, database: TenantDatabase, clock: Clock) -> None:
        self._database = database
        self._clock = clock
        self._cache = Cache[str, _CachedToken](_MAX_CACHED)
        self._revoked = Cache[tuple[str, str], None](_MAX_CACHED)
        """Tokens known to be revoked; a lookup under way must not cache them again."""
        self._used_us: dict[tuple[str, str], int] = {}
        """When each valid token was last used here, if within an hour."""
        self._makers: dict[str, dict[str, _Maker]] = {}
        """By tenant and token."""

    async def create(
        self,
        tenant: str,
        role: Role,
        *,
        actor: str,
        name: str = "",
        expires_us: int | None = None,
        given: tuple[str, str] | None = None,
    ) -> NewToken:
        """Create a token; only this result has its secret. Id and secret are random, or `given`.

        Raises:
            InvalidFleetRequest: the name is too long, or the expiry has passed.
        """
        if len(name) > _MAX_NAME_LENGTH:
            raise InvalidFleetRequest(
                f"the token's name is longer than {_MAX_NAME_LENGTH} characters: shorten it"
            )
        if role is Role.SITE:
            with map_fleet_errors():
                check_id("site", name)
        if expires_us is not None and expires_us <= self._clock.wall_us():
            raise InvalidFleetRequest("the token would have expired already: choose a later time")
        if expires_us is not None and expires_us > self._clock.wall_us() + _MAX_LIFETIME_US:
            raise InvalidFleetRequest(
                "the token would expire in more than 100 years: choose an earlier time"
            )
        token_id, secret = given or (secrets.token_hex(5), secrets.token_urlsafe(32))
        data = {"role": role, "name": name, "hash": hash_secret(secret), "expires_us": expires_us}
        aggregate = f"token/{token_id}"
        async with tenant_transaction(self._database, tenant) as transaction:
            event = await append_event(
                transaction, tenant, aggregate, TOKEN_CREATED, data, actor=actor, version=1
            )
        token = Token(
            tenant=tenant,
            id=token_id,
            role=role,
            name=name,
            created_us=event.at_us,
            expires_us=expires_us,
            revoked_us=None,
        )
        return NewToken(token=token, secret=token_text(tenant, token_id, secret))

    async def describe(self, tenant: str, token: str) -> Token | None:
        """The token with this id, if there is one."""
        row = await fetch_tenant_row(self._database, _SQL["token"], tenant, token)
        return None if row is None else _token(row)

    async def find_working(self, tenant: str, token: str) -> Token | None:
        """The token with this id, unless it is revoked or paused."""
        found = await self.describe(tenant, token)
        if found is None or found.revoked_us is not None:
            return None
        await self.reload_makers(tenant)
        return None if self.is_paused(tenant, token) else found

    async def list(
        self, tenant: str, *, cursor: str | None = None, limit: int = 100
    ) -> ListPage[Token]:
        """A page of the tenant's tokens by id, revoked ones too."""
        rows = await fetch_tenant_rows(
            self._database, _SQL["tokens"], tenant, cursor or "", check_limit(limit) + 1
        )
        return make_page([_token(row) for row in rows], limit, lambda token: token.id)

    async def list_made_by(self, tenant: str, subject: str) -> Sequence[Token]:
        """The tokens that a user has made, also by means of other tokens; revoked ones too."""
        rows = await fetch_tenant_rows(self._database, _SQL["tokens_made_by"], tenant, subject)
        return [_token(row) for row in rows]

    async def revoke(self, tenant: str, token: str, *, actor: str) -> None:
        """Revoke a token: in this process at once, in others within 30 s.

        Raises:
            FleetNotFound: there is none with this id.
            FleetConflict: it is revoked already.
        """
        try:
            async with tenant_transaction(self._database, tenant) as transaction:
                row = await transaction.fetchrow(_SQL["token"], tenant, token)
                if row is None:
                    raise FleetNotFound(f"token {token!r} does not exist in tenant {tenant!r}")
                if row["revoked_us"] is not None:
                    raise FleetConflict(f"token {token!r} is revoked already")
                await append_event(
                    transaction, tenant, f"token/{token}", TOKEN_REVOKED, {}, actor=actor, version=2
                )
        finally:  # also if the result of the commit is unknown, or it was revoked before
            self.drop_from_cache(tenant, token)

    async def find_token(self, bearer: str, *, max_age_us: int = _CACHE_US) -> Token:
        """Check a token; the database is asked if the last check is older than `max_age_us`.

        Raises:
            Unauthenticated: it is malformed, unknown, expired, revoked or paused.
            FleetUnavailable: the database does not answer, and no check succeeded within an hour.
        """
        digest = hash_secret(bearer)
        now = self._clock.monotonic_us()
        cached = self._cache.get(digest)
        is_old = cached is None or now - cached.checked_us > min(max_age_us, _OFFLINE_CACHE_US)
        if cached is None or is_old or self.is_paused(cached.token.tenant, cached.token.id):
            try:
                cached = _CachedToken(await self._look_up(bearer), now)
                if (cached.token.tenant, cached.token.id) not in self._revoked:
                    self._cache.put(digest, cached)
            except Unauthenticated:
                self._cache.drop(digest)
                raise
            except FleetUnavailable:
                if _parts(bearer)[:2] in self._revoked:
                    raise Unauthenticated(_REVOKED) from None
                if cached is None or now - cached.checked_us > _OFFLINE_CACHE_US:
                    raise
        token = cached.token
        self._used_us[token.tenant, token.id] = now
        if token.expires_us is not None and token.expires_us <= self._clock.wall_us():
            raise Unauthenticated("the token has expired: make a new one")
        if self.is_paused(token.tenant, token.id):
            raise Unauthenticated(_PAUSED)
        return token

    async def _look_up(self, bearer: str) -> Token:
        tenant, token_id, secret = _parts(bearer)
        try:
            row = await fetch_tenant_row(self._database, _SQL["token"], tenant, token_id)
        except FleetNotFound:
            row = None
        stored = row["hash"] if row else ""
        # Compare even without a row: the response time must not reveal which ids exist.
        if not hmac.compare_digest(stored, hash_secret(secret)) or row is None:
            raise Unauthenticated(
                "the token is not known here: make one with `kilocam token create`"
            )
        if row["revoked_us"] is not None:
            raise Unauthenticated(_REVOKED)
        await self.reload_makers(tenant)
        return _token(row)

    async def reload_makers(self, tenant: str) -> None:
        """Read what `is_paused` needs. Each lookup of a token does so, and each change of users."""
        if tenant != SYSTEM:  # it has no users
            rows = await fetch_tenant_rows(self._database, _SQL["tokens_of_provider_users"], tenant)
            self._makers[tenant] = {e["token"]: _Maker(e["maker"], e["until_us"]) for e in rows}

    def is_paused(self, tenant: str, token: str) -> bool:
        """Whether the OpenID provider does not confirm the token's maker; it needs no database."""
        maker = self._makers.get(tenant, {}).get(token)
        return bool(
            maker and maker.until_us is not None and maker.until_us <= self._clock.wall_us()
        )

    def makers(self, tenant: str) -> set[str]:
        """The ids of the users of the OpenID provider who have valid tokens."""
        return {each.user for each in self._makers.get(tenant, {}).values()}

    def is_revoked(self, tenant: str, token: str) -> bool:
        """Whether this process knows of a revocation. From now on `run` looks for one."""
        self._used_us[tenant, token] = self._clock.monotonic_us()
        return (tenant, token) in self._revoked

    async def run(self) -> None:
        """Learn of revocations that no other process has reported, until cancelled."""
        retry = RetryDelay(_log, "looking for revoked tokens", first_s=1, longest_s=_RECHECK_S)
        await retry.repeat(self.recheck, every_s=_RECHECK_S)

    async def recheck(self) -> None:
        """Ask the database about the tokens of the last hour."""
        oldest_us = self._clock.monotonic_us() - _OFFLINE_CACHE_US
        self._used_us = {key: at_us for key, at_us in self._used_us.items() if at_us >= oldest_us}
        used = group_values(key for key in self._used_us if key not in self._revoked)
        for tenant, ids in used.items():
            with skip_partial_outage():
                for token in set(ids) - await self._find_valid(tenant, ids):
                    self.drop_from_cache(tenant, token)

    async def _find_valid(self, tenant: str, ids: Sequence[str]) -> set[str]:
        try:
            rows = await fetch_tenant_rows(
                self._database, _SQL["unrevoked_tokens"], tenant, sorted(ids)
            )
        except FleetNotFound:  # the tenant was erased
            return set()
        return {row["id"] for row in rows}

    def drop_from_cache(self, tenant: str, token: str) -> None:
        """Stop trusting the cache for a revoked token."""
        self._revoked.put((tenant, token), None)
        self._cache.drop_where(lambda each: (each.token.tenant, each.token.id) == (tenant, token))


def _token(row: Row) -> Token:
    values = {name: value for name, value in row.items() if name != "hash"}
    return Token(**{**values, "role": Role(row["role"])})


def token_text(tenant: str, token: str, secret: str) -> str:
    """A token as clients send it."""
    return f"{_PREFIX}.{tenant}.{token}.{secret}"


def has_token_prefix(text: str) -> bool:
    """Whether a text is meant as a token of Kilocam, valid or not."""
    return text.startswith(f"{_PREFIX}.")


def hash_secret(secret: str) -> str:
    """The stored form of a random secret; a fast hash is enough, as nobody can guess it."""
    return hashlib.sha256(secret.encode("utf-8", "surrogateescape")).hexdigest()


def _parts(bearer: str) -> tuple[str, str, str]:
    parts = bearer.split(".")
    if len(bearer) > 200 or len(parts) != 4 or parts[0] != _PREFIX:
        raise Unauthenticated(
            "this is not a Kilocam token: paste the whole sign-in link, or a token that begins "
            "with kct"
        )
    _, tenant, token_id, secret = parts
    try:
        check_id("token", token_id)
        if tenant != SYSTEM:
            check_id("tenant", tenant)
    except ConfigError:
        raise Unauthenticated("this is not a Kilocam token: its ids are not valid") from None
    return tenant, token_id, secret

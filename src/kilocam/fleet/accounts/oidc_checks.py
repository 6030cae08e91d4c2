"""Asks the OpenID provider whether it still knows its users, and in which groups they are.

Messages, links and API tokens work without a session, so they end only if somebody asks.
"""

import logging
from collections.abc import Awaitable, Callable, Collection
from contextlib import suppress
from dataclasses import dataclass, field

from kilocam.core import HOUR_US, MINUTE_US, SECOND_US, Clock, RetryDelay, SystemClock
from kilocam.core.failures import LastingFailure
from kilocam.core.settings import OidcSettings
from kilocam.fleet import DecryptionFailed, FleetNotFound
from kilocam.fleet.accounts.directory import UserDirectory
from kilocam.fleet.accounts.oidc_errors import ProviderFailed
from kilocam.fleet.accounts.oidc_groups import has_too_many_groups
from kilocam.fleet.accounts.oidc_provider import Json, OidcProvider
from kilocam.fleet.accounts.oidc_users import read_groups, roles_of
from kilocam.fleet.accounts.refresh_tokens import CONFIRMED_US, RefreshToken, RefreshTokens
from kilocam.fleet.accounts.user import REFUSED_US, User, external_user_id

_CHECK_US = 5 * MINUTE_US
_ROUND_US = 30 * SECOND_US
_MIN_EXTENSION_US = HOUR_US
"""Each change of a user makes all API servers read the users again."""
_REFUSED_CLIENT = ("unauthorized_client", "unsupported_grant_type")
_NOT_ABOUT_USER = ("invalid_client", "server_error", "temporarily_unavailable", "slow_down")
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class ProviderChecker:
    """Any number of API servers may run it.

    Attributes:
        list_receivers: gives the ids of the users of a tenant who have alerts.
    """

    settings: OidcSettings
    directory: UserDirectory
    tokens: RefreshTokens
    list_receivers: Callable[[str], Awaitable[Collection[str]]]
    clock: Clock = field(default_factory=SystemClock)
    _failures: dict[tuple[str, int], ProviderFailed] = field(default_factory=dict, init=False)
    """By user, with the time of the check. They count until another server has checked."""

    async def run(self) -> None:
        """Check the users until cancelled."""
        await self.directory.loaded.wait()
        retry = RetryDelay(_log, "asking the sign-in provider about users", first_s=1, longest_s=30)
        await retry.repeat(self.check, every_s=min(_ROUND_US, self.settings.session) / SECOND_US)

    async def check(self) -> None:
        """Ask about the users who are due. A `ProviderFailed` has changed no user."""
        try:
            await self._limit_unchecked()
            if self.settings.issuer and self.directory.users(self.tokens.tenant):
                await self._check_due()
        finally:
            for tenant in self.directory.tenants():
                await self._report_paused(tenant)

    async def _limit_unchecked(self) -> None:
        """Users who have signed in before there were checks get time to sign in again."""
        for tenant in self.directory.tenants():
            for user in list(self.directory.users(tenant).values()):
                if user.kind == "oidc" and user.confirmed_until_us is None:
                    await self._confirm(tenant, user.id, self.clock.wall_us() + CONFIRMED_US)

    async def _check_due(self) -> None:
        tokens, every_us = await self.tokens.list(), min(_CHECK_US, self.settings.session)
        for gone in self._failures.keys() - {(each.id, each.checked_us) for each in tokens}:
            del self._failures[gone]
        due = [e for e in tokens if abs(self.clock.wall_us() - e.checked_us) >= every_us]
        if due:
            provider = await OidcProvider.discover(self.settings)
            for token in due:
                self._failures.pop((token.id, token.checked_us), None)
                now_us = self.clock.wall_us()
                try:
                    with suppress(FleetNotFound):  # the user was removed meanwhile
                        await self._check_user(provider, token, now_us)
                except ProviderFailed as error:
                    self._failures[token.id, now_us] = error
        if failure := next(iter(self._failures.values()), None):
            raise failure.with_traceback(None)

    async def _check_user(self, provider: OidcProvider, token: RefreshToken, now_us: int) -> None:
        tenant = self.tokens.tenant
        if not await self.tokens.claim(token, now_us):
            return
        token = token.replace(checked_us=now_us)
        try:
            secret = self.tokens.unseal(token)
            answer = await provider.refresh(secret)
        except (DecryptionFailed, ProviderFailed) as error:
            if (until_us := self._end_of_confirmation(token, error)) is None:
                raise
            if await self.tokens.claim(token, now_us):  # unless the user has just signed in
                _log.warning("user %s must sign in again: %s", token.id, error)
                await self._confirm(tenant, token.id, until_us)
                await self.tokens.drop(token)
            return
        is_current = await self.tokens.renew(token, str(answer.get("refresh_token") or secret))
        # Without groups the last sign-in keeps counting, and is not extended.
        if is_current and (roles := await self._read_roles(provider, token, answer)):
            await self._confirm(tenant, token.id, now_us + CONFIRMED_US, **roles)

    def _end_of_confirmation(self, token: RefreshToken, error: Exception) -> int | None:
        """What a failed refresh says about its user; None if it says nothing.

        RFC 6749 section 5.2 has `invalid_grant` for a dead token. Some providers answer 400 with
        another code or with none, as they do if the client may not refresh at all.
        """
        end_of_session_us = token.signed_in_us + self.settings.session
        if not isinstance(error, ProviderFailed):  # another provider, or the key file was lost
            return end_of_session_us
        if error.code in _REFUSED_CLIENT:
            return None if token.has_worked else end_of_session_us
        if error.code == "invalid_grant":
            return REFUSED_US
        if error.status != 400 or error.code in _NOT_ABOUT_USER:
            return None
        return REFUSED_US if token.has_worked else end_of_session_us

    async def _read_roles(self, provider: OidcProvider, token: RefreshToken, answer: Json) -> Json:
        """The user's role and grants; nothing if the answer does not tell them.

        It need not have an ID token (OpenID Connect Core section 12.2). Missing groups mean none
        only where they would have stood.
        """
        access_token, id_token = str(answer.get("access_token")), answer.get("id_token")
        if isinstance(id_token, str):
            claims = await provider.verify_id_token(id_token)
        else:
            claims = await provider.read_userinfo(access_token)
        if "sub" not in claims:
            return {}
        first_id = external_user_id("oidc", provider.configuration["issuer"], claims["sub"])
        if not token.id.startswith(first_id):
            raise ProviderFailed("answered about another user")
        claims, groups = await read_groups(provider, self.settings, claims, access_token)
        if groups is None and has_too_many_groups(claims, self.settings.groups_claim):
            return {}
        if not (isinstance(id_token, str) or token.has_userinfo_groups):
            if groups is None:
                return {}
            await self.tokens.note_userinfo_groups(token.id)
        return roles_of(self.settings, groups or [])

    async def _confirm(self, tenant: str, user_id: str, until_us: int, **roles: object) -> None:
        user = self.directory.users(tenant).get(user_id)
        gain_us = until_us - ((user and user.confirmed_until_us) or 0)
        if user is not None and 0 < gain_us < _MIN_EXTENSION_US and user == user.replace(**roles):
            return

        def edit(old: User) -> User:
            return old.replace(confirmed_until_us=until_us, **roles)

        await self.directory.change(tenant, user_id, edit)

    async def _report_paused(self, tenant: str) -> None:
        """A refusal may also mean that the provider has only ended a session."""
        users, now_us = self.directory.users(tenant).values(), self.clock.wall_us()
        paused = [each for each in users if each.enabled and not each.is_confirmed(now_us)]
        receivers = await self.list_receivers(tenant) if paused else ()
        affected = self.directory.token_makers(tenant).union(receivers)
        failure = LastingFailure("alerts_paused", "outputs", tenant=tenant, after_s=0)
        if names := sorted(each.name for each in paused if each.id in affected):
            detail = f"the sign-in provider does not confirm {', '.join(names)}"
            failure.report(detail, valid_s=_CHECK_US / SECOND_US)
        else:
            failure.clear()

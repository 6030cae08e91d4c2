"""Sign-in at an OpenID Connect provider: the authorization code flow with PKCE (RFC 7636).

The provider's configuration and keys are read at each sign-in, so a rotated key works at once.
"""

import logging
import secrets
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field

from kilocam.core import KilocamError, now_us
from kilocam.core.settings import OidcSettings
from kilocam.fleet import FleetUnavailable, Principal, Unauthenticated
from kilocam.fleet.accounts.directory import UserDirectory
from kilocam.fleet.accounts.oidc_errors import ProviderFailed, provider_refusal
from kilocam.fleet.accounts.oidc_groups import (
    explain_missing_groups,
    has_too_many_groups,
    list_names,
)
from kilocam.fleet.accounts.oidc_provider import Json, OidcProvider
from kilocam.fleet.accounts.oidc_users import name_of, read_groups, roles_of
from kilocam.fleet.accounts.refresh_tokens import CONFIRMED_US, RefreshTokens
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.fleet.accounts.user import REFUSED_US, User, external_user_id

_FLOW_US = 600_000_000
_OFFLINE = "offline_access"
"""The scope for a refresh token that outlasts the provider's session."""
_OFFLINE_REFUSALS = ("invalid_scope", "not_allowed")
"""The second is Keycloak's."""
_log = logging.getLogger(__name__)


class OfflineAccessRefused(KilocamError):
    """The provider has the scope `offline_access`, but not for this client or user."""


@dataclass(frozen=True, slots=True)
class OidcSignIn:
    """A user who has signed in, the end of the session, and the token for `sign_out_url`."""

    principal: Principal
    until_us: int
    id_token: str = field(repr=False)


class OidcClient:
    """Signs people in at the provider of `settings`, and keeps a user for each of them."""

    def __init__(
        self,
        settings: OidcSettings,
        directory: UserDirectory,
        sessions: SessionManager,
        refresh_tokens: RefreshTokens,
    ) -> None:
        self._settings = settings
        self._directory = directory
        self._sessions = sessions
        self._refresh_tokens = refresh_tokens

    async def begin(self, redirect_uri: str, *, offline: bool = True) -> tuple[str, str]:
        """The provider's sign-in page, and a text that the browser must keep for `finish`.

        With `offline`, it asks for a lasting refresh token if the provider offers one.
        """
        flow = {name: secrets.token_urlsafe(32) for name in ("state", "nonce", "verifier")}
        with _log_failure():
            provider = await OidcProvider.discover(self._settings)
        scopes, offered = self._settings.scopes, provider.configuration.get("scopes_supported")
        if offline and isinstance(offered, list) and _OFFLINE in offered and _OFFLINE not in scopes:
            scopes, flow["added_scope"] = f"{scopes} {_OFFLINE}", _OFFLINE
        url = await provider.sign_in_url(
            redirect_uri,
            scope=scopes,
            access_type="offline",  # Google has this in place of the scope
            state=flow["state"],
            nonce=flow["nonce"],
            code_verifier=flow["verifier"],
        )
        return url, self._sessions.sign("oidc", flow, now_us() + _FLOW_US)

    async def finish(self, redirect_uri: str, kept: str, answer: Mapping[str, str]) -> OidcSignIn:
        """Sign in with the query with which the browser returned.

        Raises:
            OfflineAccessRefused: begin again without `offline`.
        """
        flow = self._sessions.read("oidc", kept)
        # First, so that strangers cannot choose the text of an error.
        if answer.get("state") != flow["state"]:
            raise Unauthenticated("this sign-in was begun in another window: try again")
        with _log_failure(), _detect_offline_refusal(flow):
            if "code" not in answer:
                raise provider_refusal("refused the sign-in", answer)
            provider = await OidcProvider.discover(self._settings)
            tokens = await provider.redeem(
                code=answer["code"], redirect_uri=redirect_uri, code_verifier=flow["verifier"]
            )
            if not isinstance(id_token := tokens.get("id_token"), str):
                remedy = "ask an administrator to add openid to oidc.scopes"
                raise ProviderFailed("sent no ID token", remedy)
            claims = await provider.verify_id_token(id_token, flow["nonce"])
            claims, groups = await read_groups(
                provider, self._settings, claims, str(tokens.get("access_token"))
            )
        principal = await self._admit(claims, groups, str(tokens.get("refresh_token") or ""))
        return OidcSignIn(principal, now_us() + self._settings.session, id_token)

    async def sign_out_url(self, back: str, id_token: str) -> str:
        """The page that ends the session at the provider; `back` if it has none."""
        with _log_failure():
            provider = await OidcProvider.discover(self._settings)
        return provider.sign_out_url(back, id_token)

    async def _admit(self, claims: Json, groups: list[str] | None, refresh_token: str) -> Principal:
        """Store the user with the permissions of the groups; an unchanged one needs no database.

        Providers omit the claim of a user without groups, so a missing one removes all roles.
        They stay if the provider says that it left groups out.
        """
        tenant = self._settings.tenant
        values = {"name": name_of(claims), **roles_of(self._settings, groups or [])}
        first_id = external_user_id("oidc", claims["iss"], claims["sub"])
        id_ = await self._directory.external_id(tenant, first_id)
        is_known = groups is not None or not has_too_many_groups(
            claims, self._settings.groups_claim
        )
        user = self._directory.users(tenant).get(id_)
        if is_known and user is not None and user != user.replace(**values):
            user = await self._directory.change(tenant, id_, lambda old: old.replace(**values))
        if not (values["role"] or values["grants"]):
            _log.warning("%r is refused: %s", values["name"], self._explain(claims, groups, 4000))
            raise Unauthenticated(self._explain(claims, groups, 250))
        if user is None:
            user = User(id=id_, kind="oidc", confirmed_until_us=REFUSED_US, **values)
            await self._directory.add(tenant, user, actor="oidc")
        try:
            await self._confirm(id_, refresh_token)
        except FleetUnavailable:
            if user.confirmed_until_us == REFUSED_US:
                raise
        return self._directory.admit(tenant, id_, user.stamp)

    async def _confirm(self, user_id: str, refresh_token: str) -> None:
        """Without a token to ask again with, a sign-in counts only as long as its session."""
        until_us = now_us() + self._settings.session
        if refresh_token:
            await self._refresh_tokens.store(user_id, refresh_token, now_us())
            until_us = max(until_us, now_us() + CONFIRMED_US)

        def edit(user: User) -> User:  # Google sends a token only once, which goes on working
            return user.replace(confirmed_until_us=max(until_us, user.confirmed_until_us or 0))

        await self._directory.change(self._settings.tenant, user_id, edit)

    def _explain(self, claims: Json, groups: list[str] | None, max_length: int) -> str:
        if groups is None:
            return explain_missing_groups(claims, self._settings.groups_claim)
        return (
            "none of your groups has a role here: ask an administrator to add one to oidc.roles. "
            f"The provider sent these groups: {list_names(groups, max_length)}"
        )


@contextmanager
def _detect_offline_refusal(flow: Json) -> Iterator[None]:
    try:
        yield
    except ProviderFailed as error:
        if "added_scope" in flow and error.code in _OFFLINE_REFUSALS:
            raise OfflineAccessRefused(str(error)) from None
        raise


@contextmanager
def _log_failure() -> Iterator[None]:
    try:
        yield
    except ProviderFailed as error:
        _log.warning("%s", error)
        raise

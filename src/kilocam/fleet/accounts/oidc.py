"""Sign-in at an OpenID Connect provider: the authorization code flow with PKCE (RFC 7636).

The provider's configuration and keys are read at each sign-in, so a rotated key works at once.
"""

import base64
import hashlib
import logging
import secrets
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from urllib.parse import urlencode

from kilocam.core import now_us
from kilocam.core.settings import OidcSettings
from kilocam.fleet import Principal, Unauthenticated
from kilocam.fleet.accounts.directory import UserDirectory
from kilocam.fleet.accounts.oidc_groups import (
    explain_missing_groups,
    find_groups,
    has_too_many_groups,
    list_names,
)
from kilocam.fleet.accounts.oidc_provider import (
    Json,
    OidcProvider,
    ProviderFailed,
    provider_refusal,
)
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.fleet.accounts.user import Grant, User, external_user_id, printable_name

_FLOW_US = 600_000_000
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class OidcSignIn:
    """A user who has signed in, the end of the session, and the token for `sign_out_url`."""

    principal: Principal
    until_us: int
    id_token: str = field(repr=False)


class OidcClient:
    """Signs people in at the provider of `settings`, and keeps a user for each of them."""

    def __init__(
        self, settings: OidcSettings, directory: UserDirectory, sessions: SessionManager
    ) -> None:
        self._settings = settings
        self._directory = directory
        self._sessions = sessions

    async def begin(self, redirect_uri: str) -> tuple[str, str]:
        """The provider's sign-in page, and a text that the browser must keep for `finish`."""
        flow = {name: secrets.token_urlsafe(32) for name in ("state", "nonce", "verifier")}
        challenge = base64.urlsafe_b64encode(hashlib.sha256(flow["verifier"].encode()).digest())
        with _log_failure():
            provider = await OidcProvider.discover(self._settings)
        url = _with_query(
            provider.configuration["authorization_endpoint"],
            response_type="code",
            client_id=self._settings.client_id,
            scope=self._settings.scopes,
            redirect_uri=redirect_uri,
            state=flow["state"],
            nonce=flow["nonce"],
            code_challenge=challenge.decode().rstrip("="),
            code_challenge_method="S256",
        )
        return url, self._sessions.sign("oidc", flow, now_us() + _FLOW_US)

    async def finish(self, redirect_uri: str, kept: str, answer: Mapping[str, str]) -> OidcSignIn:
        """Sign in with the query with which the browser returned."""
        flow = self._sessions.read("oidc", kept)
        # First, so that strangers cannot choose the text of an error.
        if answer.get("state") != flow["state"]:
            raise Unauthenticated("this sign-in was begun in another window: try again")
        with _log_failure():
            if "code" not in answer:
                raise provider_refusal("refused the sign-in", answer)
            provider = await OidcProvider.discover(self._settings)
            tokens = await provider.redeem(
                code=answer["code"], redirect_uri=redirect_uri, code_verifier=flow["verifier"]
            )
            if not isinstance(id_token := tokens.get("id_token"), str):
                remedy = "ask an administrator to add openid to oidc.scopes"
                raise ProviderFailed("sent no ID token", remedy)
            claims = await provider.verify_id_token(id_token)
            if claims.get("nonce") != flow["nonce"]:
                raise ProviderFailed("answered another sign-in")
            claims, groups = await self._read_groups(
                provider, claims, str(tokens.get("access_token"))
            )
        principal = await self._admit(claims, groups)
        return OidcSignIn(principal, now_us() + self._settings.session, id_token)

    async def sign_out_url(self, back: str, id_token: str) -> str:
        """The page that ends the session at the provider; `back` if it has none.

        Without the ID token, providers may refuse to lead back (RP-Initiated Logout section 3).
        """
        with _log_failure():
            provider = await OidcProvider.discover(self._settings)
        if endpoint := provider.configuration.get("end_session_endpoint"):
            more = {"id_token_hint": id_token, "post_logout_redirect_uri": back} if id_token else {}
            return _with_query(endpoint, client_id=self._settings.client_id, **more)
        return back

    async def _read_groups(
        self, provider: OidcProvider, claims: Json, access_token: str
    ) -> tuple[Json, list[str] | None]:
        """All claims, and the groups of the ID token, else of UserInfo or of the access token."""
        name, failure = self._settings.groups_claim, None
        groups = find_groups(claims, name)
        for read in (provider.read_userinfo, provider.read_access_token):
            if groups is not None:
                break
            try:
                more = await read(access_token)
            except ProviderFailed as error:
                more, failure = {}, error
            if more.get("sub") == claims["sub"]:  # OpenID Connect Core section 5.3.2
                claims, groups = more | claims, find_groups(more, name)
        if groups is None and failure and not has_too_many_groups(claims, name):
            raise failure
        return claims, groups

    async def _admit(self, claims: Json, groups: list[str] | None) -> Principal:
        """Store the user with the permissions of the groups; an unchanged one needs no database.

        Providers omit the claim of a user without groups, so a missing one removes all roles.
        They stay if the provider says that it left groups out.
        """
        tenant, values = self._settings.tenant, self._user_values(claims, groups or [])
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
            user = User(id=id_, kind="oidc", **values)
            await self._directory.add(tenant, user, actor="oidc")
        return self._directory.admit(tenant, id_, user.stamp)

    def _explain(self, claims: Json, groups: list[str] | None, max_length: int) -> str:
        if groups is None:
            return explain_missing_groups(claims, self._settings.groups_claim)
        return (
            "none of your groups has a role here: ask an administrator to add one to oidc.roles. "
            f"The provider sent these groups: {list_names(groups, max_length)}"
        )

    def _user_values(self, claims: Json, groups: list[str]) -> Json:
        roles = [role for group, role in self._settings.roles.items() if group in groups]
        name = next(filter(None, map(claims.get, ("name", "preferred_username", "email"))), "")
        return {
            "name": printable_name(str(name or claims["sub"])),
            "role": next((each for each in ("admin", "operator", "viewer") if each in roles), None),
            "grants": [
                Grant.model_validate({"role": role, "groups": [group]})
                for role, _, group in (each.partition(":") for each in roles)
                if group
            ],
        }


def _with_query(url: str, **query: str) -> str:
    return f"{url}{'&' if '?' in url else '?'}{urlencode(query)}"


@contextmanager
def _log_failure() -> Iterator[None]:
    try:
        yield
    except ProviderFailed as error:
        _log.warning("%s", error)
        raise

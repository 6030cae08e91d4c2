"""What Kilocam asks of an OpenID Connect provider. Authlib speaks the protocol."""

from contextlib import suppress
from typing import TYPE_CHECKING, Any
from urllib.parse import quote, urlencode

from kilocam.core.settings import OidcSettings
from kilocam.fleet.accounts.oidc_errors import ProviderFailed

if TYPE_CHECKING:
    from kilocam.fleet.accounts.oidc_authlib import AuthlibApp

Json = dict[str, Any]
_ENDPOINTS = ("issuer", "authorization_endpoint", "token_endpoint", "jwks_uri")


class OidcProvider:
    """The provider with its present configuration; methods raise `ProviderFailed`."""

    def __init__(self, settings: OidcSettings, configuration: Json) -> None:
        self._settings = settings
        self.configuration = configuration

    @classmethod
    async def discover(cls, settings: OidcSettings) -> OidcProvider:
        """Read the configuration."""
        issuer = settings.issuer.rstrip("/")
        app = cls(settings, {})._open()
        found = await app.read_json(f"{issuer}/.well-known/openid-configuration")
        if not all(isinstance(found.get(name), str) for name in _ENDPOINTS):
            raise ProviderFailed("sent an incomplete configuration")
        if found["issuer"].rstrip("/") != issuer:
            raise ProviderFailed(f"names another issuer, {found['issuer'][:200]!r}")
        return cls(settings, found)

    async def sign_in_url(self, redirect_uri: str, **query: str) -> str:
        """The provider's page. Of `code_verifier` in the query it gets only the hash."""
        return str((await self._open().create_authorization_url(redirect_uri, **query))["url"])

    async def redeem(self, **form: str) -> Json:
        """The tokens for a code."""
        return await self._request_tokens(grant_type="authorization_code", **form)

    async def refresh(self, token: str) -> Json:
        """New tokens for a refresh token (RFC 6749 section 6)."""
        return await self._request_tokens(grant_type="refresh_token", refresh_token=token)

    async def _request_tokens(self, **form: str) -> Json:
        secret = form.get("refresh_token", "")
        app = self._open(secret)
        try:
            return await app.request_tokens(**form)
        except ProviderFailed as error:
            login = self._settings.client_id + self._settings.client_secret
            was_encoded = app.login_method == "client_secret_basic" and quote(login, "") != login
            if not (error.is_about_client_login and was_encoded):
                raise
        # Glewlwyd does not decode the login, so it refuses a secret with characters like + or /.
        return await self._open(secret, is_login_encoded=False).request_tokens(**form)

    async def verify_id_token(self, token: str, nonce: str | None = None) -> Json:
        """The claims of an ID token. That of a sign-in must have its `nonce`."""
        return await self._open().read_id_token(token, nonce)

    async def read_userinfo(self, access_token: str) -> Json:
        """The claims at the provider's UserInfo endpoint; none if it has none."""
        if not isinstance(url := self.configuration.get("userinfo_endpoint"), str):
            return {}
        bearer = {"Authorization": f"Bearer {access_token}"}
        return await self._open(access_token).read_json(url, bearer)

    async def read_access_token(self, access_token: str) -> Json:
        """The claims of an access token that the provider signed for this client; else none.

        By default, Keycloak lists roles only there.
        """
        with suppress(ProviderFailed):
            claims = await self._open().read_signed_token(access_token)
            if claims.get("azp", claims.get("client_id")) == self._settings.client_id:
                return claims
        return {}

    def sign_out_url(self, back: str, id_token: str) -> str:
        """The page that ends the session at the provider; `back` if it has none.

        Without the ID token, providers may refuse to lead back (RP-Initiated Logout section 3).
        """
        if not (url := self.configuration.get("end_session_endpoint")):
            return back
        query = {"client_id": self._settings.client_id}
        query |= {"id_token_hint": id_token, "post_logout_redirect_uri": back} if id_token else {}
        return f"{url}{'&' if '?' in url else '?'}{urlencode(query)}"

    def _open(self, secret: str = "", *, is_login_encoded: bool = True) -> AuthlibApp:
        # Only installations with a provider load the library.
        from kilocam.fleet.accounts.oidc_authlib import AuthlibApp

        return AuthlibApp(
            self._settings, self.configuration, secret=secret, is_login_encoded=is_login_encoded
        )

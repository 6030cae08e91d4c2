"""Requests to an OpenID Connect provider, and checks of its tokens."""

import asyncio
import json
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any
from urllib.parse import quote_plus

from kilocam.core import KilocamError
from kilocam.core.settings import OidcSettings

Json = dict[str, Any]
_TIMEOUT_S = 15
_MAX_ANSWER_BYTES = 1 << 20
_UNCOMPRESSED = {"Accept-Encoding": "identity"}
"""A decompressor keeps all that follows its data, so the limit would not hold."""
_ALGORITHMS = ["RS256", "RS384", "RS512", "PS256", "ES256", "ES384", "ES512", "EdDSA"]
_ENDPOINTS = ("issuer", "authorization_endpoint", "token_endpoint", "jwks_uri")
_RETRY = "try again later, or ask an administrator to check the settings in [oidc]"
_CHECK_CLIENT = (
    "ask an administrator to check oidc.client_id and oidc.client_secret, which may have expired"
)
_SET_KEY = "ask an administrator to choose an RSA or EC signing key for Kilocam at the provider"
_REMEDIES = {
    "access_denied": "try again, or ask an administrator for access to Kilocam at the provider",
    "invalid_client": _CHECK_CLIENT,
    "unauthorized_client": _CHECK_CLIENT,
    "invalid_scope": "ask an administrator to correct oidc.scopes",
    "invalid_grant": "try again, or ask an administrator to check http.public_url",
}
"""By error code (RFC 6749 sections 4.1.2.1 and 5.2)."""


class ProviderFailed(KilocamError):
    """The provider does not answer, or not as it should; a refusal has `code` and HTTP `status`."""

    def __init__(self, reason: str, remedy: str = _RETRY, code: str = "", status: int = 0) -> None:
        super().__init__(f"the sign-in provider {reason}: {remedy}")
        self.code, self.status = code, status


def provider_refusal(
    reason: str, answer: Mapping[str, object], secrets: Sequence[str] = (), status: int = 0
) -> ProviderFailed:
    """The error for an answer with `error` and `error_description`, without the `secrets`."""
    code = str(answer.get("error") or "")
    words = ": ".join(filter(None, (code, str(answer.get("error_description") or ""))))
    for secret in filter(None, secrets):
        words = words.replace(secret, "***")
    words = "".join(filter(str.isprintable, " ".join(words.split())))[:250]
    reason += f' and said "{words}"' if words else ""
    return ProviderFailed(reason, _REMEDIES.get(code, _RETRY), code, status)


class OidcProvider:
    """The provider with its present configuration; methods raise `ProviderFailed`."""

    def __init__(self, settings: OidcSettings, configuration: Json) -> None:
        self._settings = settings
        self.configuration = configuration

    @classmethod
    async def discover(cls, settings: OidcSettings) -> OidcProvider:
        """Read the configuration."""
        issuer = settings.issuer.rstrip("/")
        found = await _request("GET", f"{issuer}/.well-known/openid-configuration")
        if not all(isinstance(found.get(name), str) for name in _ENDPOINTS):
            raise ProviderFailed("sent an incomplete configuration")
        if found["issuer"].rstrip("/") != issuer:
            raise ProviderFailed(f"names another issuer, {found['issuer'][:200]!r}")
        return cls(settings, found)

    async def redeem(self, **form: str) -> Json:
        """The tokens for a code."""
        return await self._request_tokens(grant_type="authorization_code", **form)

    async def refresh(self, token: str) -> Json:
        """New tokens for a refresh token (RFC 6749 section 6)."""
        return await self._request_tokens(grant_type="refresh_token", refresh_token=token)

    async def _request_tokens(self, **form: str) -> Json:
        client_id, secret, login = self._settings.client_id, self._settings.client_secret, None
        methods = self.configuration.get("token_endpoint_auth_methods_supported")
        if secret and (not methods or "client_secret_basic" in methods):
            login = (quote_plus(client_id), quote_plus(secret))  # RFC 6749 section 2.3.1
        else:
            form |= {"client_id": client_id} | ({"client_secret": secret} if secret else {})
        url, hidden = self.configuration["token_endpoint"], (secret, form.get("refresh_token", ""))
        try:
            return await _request("POST", url, secrets=hidden, data=form, auth=login)
        except ProviderFailed as error:
            if login in (None, (client_id, secret)) or not str(error).endswith(_CHECK_CLIENT):
                raise
        # Glewlwyd does not decode the login, so it refuses a secret with characters like + or /.
        return await _request("POST", url, secrets=hidden, data=form, auth=(client_id, secret))

    async def verify_id_token(self, token: str) -> Json:
        """The claims of an ID token (OpenID Connect Core section 3.1.3.7)."""
        client_id = self._settings.client_id
        claims = await self._decode(token, client_id)
        is_shared = claims["aud"] not in (client_id, [client_id])
        if (is_shared or "azp" in claims) and claims.get("azp") != client_id:
            raise ProviderFailed(f"sent a token for another client (azp {claims.get('azp')!r:.80})")
        return claims

    async def read_userinfo(self, access_token: str) -> Json:
        """The claims at the provider's UserInfo endpoint; none if it has none."""
        if not isinstance(url := self.configuration.get("userinfo_endpoint"), str):
            return {}
        bearer = {"Authorization": f"Bearer {access_token}"}
        return await _request("GET", url, secrets=[access_token], headers=bearer)

    async def read_access_token(self, access_token: str) -> Json:
        """The claims of an access token that the provider signed for this client; else none.

        By default, Keycloak lists roles only there.
        """
        with suppress(ProviderFailed):
            claims = await self._decode(access_token, None)
            if claims.get("azp", claims.get("client_id")) == self._settings.client_id:
                return claims
        return {}

    async def _decode(self, token: str, audience: str | None) -> Json:
        import jwt  # only installations with a provider load it

        try:
            header = jwt.get_unverified_header(token)
            if (algorithm := str(header.get("alg"))).startswith("HS"):
                raise ProviderFailed(f"signs by {algorithm:.10}, not with a public key", _SET_KEY)
            published = await _request("GET", self.configuration["jwks_uri"])
            if not published.get("keys"):
                raise ProviderFailed("publishes no signing key", _SET_KEY)
            keys, key_id = jwt.PyJWKSet.from_dict(published), header.get("kid")
            return jwt.decode(
                token,
                jwt.Key.load((keys[key_id] if key_id else keys.keys[0]).key, algorithm),
                _ALGORITHMS,
                audience=audience,
                issuer=self.configuration["issuer"],
                leeway=60,
                options={"require": ["exp", "sub"], "verify_aud": audience is not None},
            )
        except (jwt.PyJWTError, KeyError, TypeError) as error:
            raise ProviderFailed(f"sent a token that is not valid ({error})") from None


async def _request(method: str, url: str, *, secrets: Sequence[str] = (), **options: Any) -> Json:
    """A JSON object from the provider; `options` are those of the HTTP client."""
    import httpx2  # only installations with a provider load it

    body = bytearray()
    try:
        async with (
            asyncio.timeout(_TIMEOUT_S),
            httpx2.AsyncClient(timeout=_TIMEOUT_S, headers=_UNCOMPRESSED) as client,
            client.stream(method, url, **options) as answer,
        ):
            async for chunk in answer.aiter_raw():
                body += chunk
                if len(body) > _MAX_ANSWER_BYTES:
                    raise ProviderFailed("sent too long an answer")
    except (httpx2.HTTPError, httpx2.InvalidURL, TimeoutError) as error:
        cause = str(error) if isinstance(error, httpx2.ConnectError) else type(error).__name__
        raise ProviderFailed(f"cannot be reached ({cause:.200})") from None
    found = None
    with suppress(ValueError, TypeError):
        found = dict(json.loads(body))
    if not answer.is_success or (found and found.get("error")):
        # Only the request for tokens is a POST; its 401 is about the client's login.
        usual = {"error": "invalid_client"} if (method, answer.status_code) == ("POST", 401) else {}
        reason = f"answered {answer.status_code} at {answer.url.path}"
        raise provider_refusal(reason, usual | (found or {}), secrets, answer.status_code)
    if found is None:
        raise ProviderFailed("sent no JSON object")
    return found

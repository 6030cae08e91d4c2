"""Authlib's client of OpenID Connect, with limits for the size and the time of an answer."""

import asyncio
import json
import logging
from collections.abc import Coroutine, Mapping, Sequence
from contextlib import aclosing, suppress
from typing import Any, override

import httpx2
from authlib.integrations.base_client import BaseApp, FrameworkIntegration, OAuthError
from authlib.integrations.base_client.async_app import AsyncOAuth2Mixin
from authlib.integrations.base_client.async_openid import AsyncOpenIDMixin
from authlib.integrations.httpx_client import AsyncOAuth2Client
from authlib.oauth2.claims import JWTClaims
from authlib.oidc.core import CodeIDToken
from joserfc import jws
from joserfc.errors import JoseError

from kilocam.core.network.http_clients import UNCOMPRESSED, silence_request_log
from kilocam.core.settings import OidcSettings
from kilocam.fleet.accounts.oidc_errors import SET_KEY, ProviderFailed, provider_refusal

_TIMEOUT_S = 15
_MAX_ANSWER_BYTES = 1 << 20
_MAX_HEADER_BYTES = 1 << 14
"""Of a token. The library allows 512, which is too few for a certificate in `x5c`."""
_CLOCK_LEEWAY_S = 60
_ALGORITHMS = ["RS256", "RS384", "RS512", "PS256", "ES256", "ES384", "ES512", "EdDSA"]


class _LimitedClient(AsyncOAuth2Client):
    """Returns only successful answers with a JSON object, and raises `ProviderFailed` otherwise."""

    def __init__(self, *, secrets: Sequence[str], **options: Any) -> None:
        super().__init__(timeout=_TIMEOUT_S, headers=UNCOMPRESSED, **options)
        self._secrets = secrets

    @override
    async def send(self, request: httpx2.Request, **options: Any) -> httpx2.Response:
        status, body = await self._receive(request, options | {"stream": True})
        found = None
        with suppress(ValueError, TypeError):
            found = dict(json.loads(body))
        if not httpx2.codes.is_success(status) or (found and found.get("error")):
            # Only the request for tokens is a POST; its 401 is about the client's login.
            usual = {"error": "invalid_client"} if (request.method, status) == ("POST", 401) else {}
            reason = f"answered {status} at {request.url.path}"
            raise provider_refusal(reason, usual | (found or {}), self._secrets, status)
        if found is None:
            raise ProviderFailed("sent no JSON object")
        found.pop("error", None)  # Authlib takes even an empty one for a refusal
        return httpx2.Response(status, json=found, request=request)

    async def _receive(self, request: httpx2.Request, options: dict[str, Any]) -> tuple[int, bytes]:
        body = bytearray()
        try:
            async with (
                asyncio.timeout(_TIMEOUT_S),
                aclosing(await super().send(request, **options)) as answer,
            ):
                async for chunk in answer.aiter_raw():
                    body += chunk
                    if len(body) > _MAX_ANSWER_BYTES:
                        raise ProviderFailed("sent too long an answer")
        except (httpx2.HTTPError, TimeoutError) as error:
            cause = str(error) if isinstance(error, httpx2.ConnectError) else type(error).__name__
            raise ProviderFailed(f"cannot be reached ({cause:.200})") from None
        return answer.status_code, bytes(body)


class _IdToken(CodeIDToken):
    """Kilocam reads neither `amr` nor `auth_time`, so their form refuses nobody."""

    @override
    def validate_amr(self) -> None:
        pass

    @override
    def validate_auth_time(self) -> None:
        pass


class AuthlibApp(
    AsyncOAuth2Mixin[httpx2.Response],
    AsyncOpenIDMixin,
    BaseApp[Coroutine[Any, Any, httpx2.Response]],
):
    """One exchange with the provider. Its methods raise `ProviderFailed`.

    Args:
        settings: the client's login.
        configuration: what the provider has published about itself.
        secret: a token that the provider's error messages must not show.
        is_login_encoded: whether id and secret are escaped, as RFC 6749 section 2.3.1 asks.
    """

    client_cls = _LimitedClient

    def __init__(
        self,
        settings: OidcSettings,
        configuration: Mapping[str, Any],
        *,
        secret: str = "",
        is_login_encoded: bool = True,
    ) -> None:
        silence_request_log()
        logging.getLogger("authlib").setLevel(logging.WARNING)  # it logs the verifier of PKCE
        jws.JWSRegistry.max_header_length = _MAX_HEADER_BYTES
        methods = configuration.get("token_endpoint_auth_methods_supported")
        has_basic = not methods or "client_secret_basic" in methods
        method = "client_secret_basic" if has_basic else "client_secret_post"
        self.login_method = method if settings.client_secret else "none"
        super().__init__(
            FrameworkIntegration("oidc"),
            client_id=settings.client_id,
            client_secret=settings.client_secret,
            user_agent="kilocam",
            client_kwargs={
                "secrets": (settings.client_secret, secret),
                "code_challenge_method": "S256",
                "token_endpoint_auth_method": self.login_method,
                "encode_client_credentials": is_login_encoded,
            },
        )
        self.server_metadata |= configuration
        self.server_metadata["id_token_signing_alg_values_supported"] = _ALGORITHMS

    async def read_json(self, url: str, headers: Mapping[str, str] | None = None) -> dict[str, Any]:
        """The JSON object at an address."""
        try:
            async with self._get_session() as client:
                answer = await client.request("GET", url, headers=headers, withhold_token=True)
        except httpx2.InvalidURL, ValueError:
            raise ProviderFailed("has an address or a token that is not valid") from None
        return dict(answer.json())

    async def request_tokens(self, **form: str) -> dict[str, Any]:
        """The answer of the token endpoint."""
        try:
            return dict(await self.fetch_access_token(**form))
        except (httpx2.InvalidURL, ValueError, TypeError) as error:
            raise ProviderFailed(f"cannot be asked for tokens ({type(error).__name__})") from None

    async def read_id_token(self, token: str, nonce: str | None) -> dict[str, Any]:
        """The claims of an ID token for this client (OpenID Connect Core section 3.1.3.7)."""
        return await self._read_claims(token, nonce, _IdToken)

    async def read_signed_token(self, token: str) -> dict[str, Any]:
        """The claims of an unexpired token that the provider has signed, for whichever client."""
        return await self._read_claims(token, None, JWTClaims)

    async def _read_claims(
        self, token: str, nonce: str | None, kind: type[JWTClaims]
    ) -> dict[str, Any]:
        try:
            algorithm = str(jws.extract_compact(token.encode()).headers().get("alg"))
            if algorithm.startswith("HS"):
                raise ProviderFailed(f"signs by {algorithm:.10}, not with a public key", SET_KEY)
            if not (await self.fetch_jwk_set()).get("keys"):
                raise ProviderFailed("publishes no signing key", SET_KEY)
            claims = await self.parse_id_token(
                {"id_token": token},
                nonce,
                claims_options={name: {"essential": True} for name in ("iss", "sub", "exp")},
                claims_cls=kind,
                leeway=_CLOCK_LEEWAY_S,
            )
        except (OAuthError, JoseError, httpx2.InvalidURL, KeyError, TypeError, ValueError) as error:
            raise ProviderFailed(_explain_token_error(error)) from None
        return dict(claims or {})


def _explain_token_error(error: Exception) -> str:
    claim = getattr(error.__cause__, "claim", "")
    if claim in ("aud", "azp"):
        return f"sent a token for another client (see its {claim})"
    if claim == "nonce":
        return "answered another sign-in"
    return f"sent a token that is not valid ({error!s:.200})"

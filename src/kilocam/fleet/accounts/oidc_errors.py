"""Failures of an OpenID Connect provider, each with what the user can do about it."""

from collections.abc import Mapping, Sequence

from kilocam.core import KilocamError

_RETRY = "try again later, or ask an administrator to check the settings in [oidc]"
_CHECK_CLIENT = (
    "ask an administrator to check oidc.client_id and oidc.client_secret, which may have expired"
)
SET_KEY = "ask an administrator to choose an RSA or EC signing key for Kilocam at the provider"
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
        self.is_about_client_login = remedy == _CHECK_CLIENT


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

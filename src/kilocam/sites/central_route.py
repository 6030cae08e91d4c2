"""How a site reaches its central server, and what to do if it does not: proxy and certificates."""

import ssl
from contextlib import suppress
from pathlib import Path
from urllib.parse import urlsplit

from kilocam.alerts.outputs.errors import OutputUnavailable
from kilocam.core import ConfigError
from kilocam.core.network.outgoing import create_client_context, describe_proxy, find_cause
from kilocam.core.settings import EdgeSettings

_WRONG_TIME, _WRONG_NAME = (9, 10), (62, 64)
"""OpenSSL's results of a check, from `x509_vfy.h`."""
_TRUST = (
    "set edge.authority to a file with the certificate of its authority; built-in HTTPS offers it "
    "at /v1/https/kilocam.crt"
)


class CentralRoute:
    """The same for the reports and for the tunnel. `shown` names it in messages."""

    def __init__(self, settings: EdgeSettings) -> None:
        self._settings = settings
        host = urlsplit(settings.centre).netloc
        self.shown = f"the central server at {host}{describe_proxy(settings.proxy)}"
        self.has_tls_proxy = settings.proxy.startswith("https:")
        self._trusted: tuple[bytes, ssl.SSLContext] | None = None

    def load_context(self) -> ssl.SSLContext:
        """The TLS context for the present content of `edge.authority`. Blocks.

        Raises:
            OutputUnavailable: that file cannot be used.
        """
        authority, content = self._settings.authority, b""
        with suppress(OSError):  # the next step names the cause
            content = Path(authority).read_bytes()
        if self._trusted is None or self._trusted[0] != content:
            try:
                self._trusted = content, create_client_context(authority)
            except ConfigError as error:
                raise OutputUnavailable(f"edge.authority: {error}; correct it") from None
        return self._trusted[1]

    def explain(self, error: BaseException) -> str:
        """The cause and the remedy for a connection that has failed."""
        if refused := find_cause(error, ssl.SSLCertVerificationError):
            remedy = _TRUST
            if refused.verify_code in _WRONG_NAME:
                remedy = "write the name or address of that certificate in edge.centre"
            elif refused.verify_code in _WRONG_TIME:
                remedy = "check the clock of this machine, or renew that certificate"
            return f"{self.shown} has no trusted certificate: {refused.verify_message}; {remedy}"
        remedy = "check edge.centre, that the server runs, and whether edge.proxy is needed"
        if self._settings.proxy:
            remedy = "check edge.proxy, edge.centre, and that the server runs"
        found = find_cause(error, OSError)  # the texts of other errors can quote an answer
        cause = type(error).__name__ if found is None else str(found) or "no answer"
        return f"{self.shown} cannot be connected to: {cause}; {remedy}"

    def explain_proxy_refusal(self, error: Exception) -> str:
        """The same if the proxy has answered, but not connected."""
        remedy = "check the login in edge.proxy, and that the proxy reaches this host and port"
        return f"{self.shown}: the proxy has refused ({str(error)[:80]}); {remedy}"

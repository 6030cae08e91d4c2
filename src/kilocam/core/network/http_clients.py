"""Opens Kilocam's HTTP clients, which are those of `httpx2`.

The import takes a tenth of a second. Code that runs at each start imports this module only in the
function that sends a request.
"""

import logging
import ssl
from collections.abc import Mapping
from typing import override
from urllib.request import getproxies, proxy_bypass

import httpx2

from kilocam import __version__
from kilocam.core.network.outgoing import find_cause

UNCOMPRESSED = {"Accept-Encoding": "identity"}
"""For answers with a size limit: a small compressed one could grow beyond it."""
REQUEST_ERRORS = (httpx2.HTTPError, httpx2.StreamError, httpx2.InvalidURL, ValueError)
"""All errors of a request; `ValueError` is that of an address or a proxy that is not valid."""


def open_async_client(
    context: ssl.SSLContext,
    timeout: httpx2.Timeout,
    *,
    proxy: str = "",
    headers: Mapping[str, str] | None = None,
    base_url: str = "",
) -> httpx2.AsyncClient:
    """A client for a server of the settings; the caller closes it.

    It follows no redirect. No proxy of the environment gets its secrets or pictures.
    """
    silence_request_log()
    to_proxy = context if proxy.startswith("https:") else None
    return httpx2.AsyncClient(
        base_url=base_url,
        headers={"User-Agent": "kilocam", **(headers or {})},
        timeout=timeout,
        trust_env=False,
        verify=context,
        proxy=httpx2.Proxy(proxy, ssl_context=to_proxy) if proxy else None,
    )


def open_blocking_client(
    timeout_s: float, *, verify: ssl.SSLContext | bool = True, proxy: str | None = None
) -> httpx2.Client:
    """A client for commands and downloads; the caller closes it.

    It follows redirects, and passes a login on only to the same server.

    Args:
        timeout_s: the longest wait for a connection, and for further bytes.
        verify: the authorities to trust; True for those of the system.
        proxy: empty for none; None for that of `HTTP_PROXY` or `HTTPS_PROXY`. The hosts in
            `NO_PROXY` are always reached without one.
    """
    silence_request_log()
    return httpx2.Client(
        headers={"User-Agent": f"kilocam/{__version__}", **UNCOMPRESSED},
        timeout=timeout_s,
        follow_redirects=True,
        transport=_ProxyChoice(verify, proxy),
    )


def silence_request_log() -> None:
    """The library logs the address of each request, which may have a secret."""
    logging.getLogger("httpx2").setLevel(logging.WARNING)


def describe_request_error(error: BaseException) -> str:
    """The reason of a failed request in a few words, without a password."""
    if isinstance(error, httpx2.TimeoutException | TimeoutError):
        return "no answer"
    if isinstance(error, httpx2.UnsupportedProtocol):
        return "its address begins with neither https:// nor http://"
    if isinstance(error, httpx2.InvalidURL | ValueError):  # its text may quote the address
        return "the address of the server or the proxy is not valid"
    cause = find_cause(error, OSError)
    return " ".join(str((cause and cause.strerror) or error).split()) or type(error).__name__


class _ProxyChoice(httpx2.BaseTransport):
    """Chooses the proxy for each request, as a redirect may lead to a host that needs another.

    The library's own choice fails on an `ALL_PROXY` for SOCKS, even beside an `HTTPS_PROXY`.
    """

    def __init__(self, verify: ssl.SSLContext | bool, proxy: str | None) -> None:
        self._verify, self._proxy = verify, proxy
        self._transports: dict[str, httpx2.HTTPTransport] = {}

    @override
    def handle_request(self, request: httpx2.Request) -> httpx2.Response:
        proxy = self._choose_proxy(request.url)
        if proxy not in self._transports:
            url = proxy if "://" in proxy else f"http://{proxy}"
            if not url.startswith(("http://", "https://")):
                raise httpx2.InvalidURL("no HTTP proxy")
            self._transports[proxy] = httpx2.HTTPTransport(
                verify=self._verify, proxy=url if proxy else None
            )
        return self._transports[proxy].handle_request(request)

    @override
    def close(self) -> None:
        for transport in self._transports.values():
            transport.close()

    def _choose_proxy(self, url: httpx2.URL) -> str:
        if proxy_bypass(url.netloc.decode()):
            return ""
        return getproxies().get(url.scheme, "") if self._proxy is None else self._proxy

"""One request for the missing bytes of a file (RFC 9110 section 14), and what its failure means."""

import os
import ssl
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from http import HTTPStatus
from pathlib import Path

import certifi
import httpx2

from kilocam.analysis.errors import DownloadError
from kilocam.analysis.model_catalogue.download.download_retries import FailureKind, TransferError
from kilocam.core import SECOND_US, now_us, parse_retry_after
from kilocam.core.background import start_in_thread
from kilocam.core.network.http_clients import (
    REQUEST_ERRORS,
    describe_request_error,
)
from kilocam.core.network.outgoing import create_client_context, find_cause

_CERTIFICATE_VARIABLES = ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "NODE_EXTRA_CA_CERTS")
_PASSING_STATUSES = frozenset({408, 425, 429, *range(500, 600)}) - {501, 505, 511}
_ENDED_EARLY = "the connection ended early"


def load_authorities(further: str = "") -> ssl.SSLContext:
    """A context that trusts all authorities that other download tools do, and those in a PEM."""
    context = create_client_context()
    # Slim systems have no certificates of their own, and companies name theirs in variables.
    for file in (certifi.where(), *filter(None, map(os.environ.get, _CERTIFICATE_VARIABLES))):
        with suppress(OSError):
            context.load_verify_locations(file)
    if further:
        try:
            context.load_verify_locations(cadata=further)
        except ssl.SSLError, TypeError:  # TypeError: the text is not ASCII
            raise DownloadError("npm's cafile has no certificate in PEM format") from None
    return context


def transfer_rest(
    client: httpx2.Client,
    url: str,
    target: Path,
    size_bytes: int,
    *,
    authorization: str,
    on_bytes: Callable[[int], None],
) -> None:
    """Append to `target` until it has `size_bytes`; `on_bytes` gets its length as it grows.

    Raises:
        TransferError: the file is not complete. `target` keeps the bytes that have come.
    """
    length = target.stat().st_size if target.exists() else 0
    headers = {"Authorization": authorization} if authorization else {}
    headers |= {"Range": f"bytes={length}-"} if length else {}
    with closing(_request(client, url, headers)) as response:
        _check_status(response)
        if response.status_code != HTTPStatus.PARTIAL_CONTENT:
            length = 0  # the server ignores ranges
        if response.headers.get("Content-Length") not in (None, str(size_bytes - length)):
            raise TransferError(
                "it sent another file: size and SHA-256 differ", FailureKind.UNTRUSTED
            )
        with target.open("ab" if length else "wb") as file:
            for chunk in _read_chunks(response):
                length += file.write(chunk[: size_bytes - length])
                on_bytes(length)
                if length == size_bytes:
                    return
    raise TransferError(_ENDED_EARLY, FailureKind.PASSING)


def _request(client: httpx2.Client, url: str, headers: dict[str, str]) -> httpx2.Response:
    """Connects in a thread, because no timeout covers DNS, and each address would get its own."""
    try:
        request = client.build_request("GET", url, headers=headers)
        sending = start_in_thread(lambda: client.send(request, stream=True), "download")
        return sending.result(client.timeout.read)
    except (*REQUEST_ERRORS, TimeoutError) as error:
        raise TransferError(describe_request_error(error), _failure_kind(error)) from None


def _check_status(response: httpx2.Response) -> None:
    if response.is_success:
        return
    reason = f"HTTP status {response.status_code}"
    if response.status_code not in _PASSING_STATUSES:
        raise TransferError(reason, FailureKind.FINAL)
    wait_s = parse_retry_after(response.headers.get("Retry-After", ""), now_us()) / SECOND_US
    reason += f", asked to wait {wait_s:.0f} s" if wait_s else ""
    raise TransferError(reason, FailureKind.PASSING, wait_s)


def _read_chunks(response: httpx2.Response) -> Iterator[bytes]:
    try:
        yield from response.iter_raw()
    except httpx2.RemoteProtocolError:
        raise TransferError(_ENDED_EARLY, FailureKind.PASSING) from None
    except httpx2.HTTPError as error:
        raise TransferError(describe_request_error(error), FailureKind.PASSING) from None


def _failure_kind(error: BaseException) -> FailureKind:
    """The kind of failure of a request that got no answer."""
    is_refused_by_proxy = isinstance(error, httpx2.ProxyError) and str(error).startswith("4")
    if is_refused_by_proxy or find_cause(error, ssl.SSLCertVerificationError):
        return FailureKind.UNTRUSTED
    if isinstance(error, httpx2.RemoteProtocolError):
        return FailureKind.PASSING  # a firewall resets a connection; only a server ends it in order
    is_network = isinstance(error, httpx2.NetworkError | httpx2.ProxyError)
    if is_network or isinstance(error, httpx2.TimeoutException | TimeoutError):
        return FailureKind.UNREACHED
    return FailureKind.FINAL

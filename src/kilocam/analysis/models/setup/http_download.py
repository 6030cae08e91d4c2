"""Downloads one file with a known SHA-256, and resumes where an earlier attempt stopped.

`urllib` follows `HTTPS_PROXY`, `NO_PROXY` and `SSL_CERT_FILE`. The hash decides whether a file is
right, so a mirror or a proxy cannot change it.
"""

import base64
import http.client
import os
import ssl
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import dataclass
from http import HTTPStatus
from pathlib import Path
from urllib.parse import unquote, urlsplit

import certifi

from kilocam import __version__
from kilocam.analysis.errors import DownloadError
from kilocam.analysis.models.manifest import file_digest
from kilocam.core.retry import backoff

PATIENCE_S = 30.0
"""Longest wait for an answer, and for further bytes of it."""
MAX_FAILURES = 4
"""Attempts in a row without a new byte, once a download has begun. The first has no second."""
_CHUNK_BYTES = 1 << 20
_CERTIFICATE_VARIABLES = ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "NODE_EXTRA_CA_CERTS")
_NETWORK_ERRORS = (OSError, http.client.HTTPException, ValueError)


@dataclass(frozen=True, slots=True, kw_only=True)
class RemoteFile:
    """A file on a server."""

    url: str
    sha256: str
    size_bytes: int

    @property
    def name(self) -> str:
        """The last part of its address."""
        return self.url.rpartition("/")[2]


@dataclass(frozen=True, slots=True, kw_only=True)
class DownloadOptions:
    """How to reach a server."""

    patience_s: float = PATIENCE_S
    authorization: str = ""
    """Value of that header; redirects do not get it."""
    proxy: str = ""
    """Empty: that of the environment."""
    certificates: str = ""
    """Further authorities to trust, as PEM."""
    verify: bool = True


class _TransferError(Exception):
    """The network or the server failed; another attempt may work."""


def download_file(
    remote: RemoteFile,
    target: Path,
    on_bytes: Callable[[int], None],
    options: DownloadOptions | None = None,
) -> None:
    """Complete `target`, which may hold the beginning of the file, and check its hash.

    Args:
        remote: the file.
        target: it stays after a failure, unless its content is wrong.
        on_bytes: gets the length of `target` as it grows.
        options: how to reach the server.

    Raises:
        DownloadError: the download failed, or gave another file.
        OSError: `target` cannot be written.
    """
    was_begun = _length(target) > 0
    _complete(remote, target, on_bytes, options or DownloadOptions())
    if file_digest(target) == remote.sha256:
        return
    target.unlink()
    if not was_begun:
        raise _wrong_file(remote)
    download_file(remote, target, on_bytes, options)  # a power cut may have damaged the old part


def _complete(
    remote: RemoteFile, target: Path, on_bytes: Callable[[int], None], options: DownloadOptions
) -> None:
    first = most = _length(target)
    failures = 0
    while _length(target) < remote.size_bytes:
        on_bytes(_length(target))
        try:
            _transfer(remote, target, on_bytes, options)
        except _TransferError as error:
            failures = 1 if _length(target) > most else failures + 1
            most = max(most, _length(target))
            if most == first or failures > MAX_FAILURES:
                raise DownloadError(
                    f"{remote.name} cannot be downloaded from {_host(remote)} ({error})"
                ) from None
            time.sleep(backoff(failures, 0.5, 4))


def _transfer(
    remote: RemoteFile, target: Path, on_bytes: Callable[[int], None], options: DownloadOptions
) -> None:
    """One request for the missing bytes (RFC 9110 section 14)."""
    length = _length(target)
    with _open(remote, length, options) as response:
        if response.status != HTTPStatus.PARTIAL_CONTENT:
            length = 0  # the server ignores ranges
        if response.length not in (None, remote.size_bytes - length):
            raise _wrong_file(remote)
        with target.open("ab" if length else "wb") as file:
            while length < remote.size_bytes:
                length += file.write(_read(response, remote.size_bytes - length))
                on_bytes(length)


def _read(response: http.client.HTTPResponse, most: int) -> bytes:
    try:
        chunk = response.read1(min(most, _CHUNK_BYTES))
    except _NETWORK_ERRORS as error:
        raise _TransferError(_reason(error)) from None
    if not chunk:
        raise _TransferError("the connection ended early")
    return chunk


def _open(remote: RemoteFile, start: int, options: DownloadOptions) -> http.client.HTTPResponse:
    """Connects in a thread, because no timeout covers DNS, and each address would get its own."""
    answer: Future[http.client.HTTPResponse] = Future()

    def connect(opener: urllib.request.OpenerDirector) -> None:
        try:
            request = _request(remote.url, start, options.authorization)
            answer.set_result(opener.open(request, timeout=options.patience_s))
        except _NETWORK_ERRORS as error:
            answer.set_exception(error)

    try:
        opener = _opener(options)  # reading the certificates is no part of the server's time
        threading.Thread(target=connect, args=[opener], name="download", daemon=True).start()
        return answer.result(options.patience_s)
    except _NETWORK_ERRORS as error:
        if isinstance(error, urllib.error.HTTPError):
            error.close()
        raise _TransferError(_reason(error)) from None


def _request(url: str, start: int, authorization: str) -> urllib.request.Request:
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https"):
        raise ValueError("its address begins with neither https:// nor http://")
    user, _, host = parts.netloc.rpartition("@")
    headers = {"User-Agent": f"kilocam/{__version__}"}
    if start:
        headers["Range"] = f"bytes={start}-"
    request = urllib.request.Request(parts._replace(netloc=host).geturl(), None, headers)  # noqa: S310
    if user:
        authorization = f"Basic {base64.b64encode(unquote(user).encode()).decode()}"
    if authorization:
        request.add_unredirected_header("Authorization", authorization)
    return request


def _opener(options: DownloadOptions) -> urllib.request.OpenerDirector:
    context = ssl.create_default_context()
    # Slim systems have no certificates of their own, and companies name theirs in variables.
    for file in (certifi.where(), *filter(None, map(os.environ.get, _CERTIFICATE_VARIABLES))):
        with suppress(OSError):
            context.load_verify_locations(file)
    if options.certificates:
        context.load_verify_locations(cadata=options.certificates)
    if not options.verify:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    proxies = {"http": options.proxy, "https": options.proxy} if options.proxy else None
    return urllib.request.build_opener(
        urllib.request.ProxyHandler(proxies), urllib.request.HTTPSHandler(context=context)
    )


def _reason(error: BaseException) -> str:
    if isinstance(error, urllib.error.HTTPError):
        return f"HTTP status {error.code}"
    if isinstance(error, urllib.error.URLError) and isinstance(error.reason, BaseException):
        return _reason(error.reason)
    if isinstance(error, TimeoutError):
        return "no answer"
    if isinstance(error, http.client.InvalidURL):  # its text may quote a password
        return "the address of the server or the proxy is not valid"
    return " ".join(str(getattr(error, "strerror", None) or error).split())


def _wrong_file(remote: RemoteFile) -> DownloadError:
    return DownloadError(
        f"{_host(remote)} sent another file than the expected {remote.name} (SHA-256 differs)"
    )


def _host(remote: RemoteFile) -> str:
    """Without user and password."""
    return remote.url.rpartition("@")[2].split("://")[-1].partition("/")[0]


def _length(file: Path) -> int:
    return file.stat().st_size if file.exists() else 0

"""Downloads one file with a known SHA-256, and resumes where an earlier attempt stopped.

`urllib` follows `HTTPS_PROXY`, `NO_PROXY` and `SSL_CERT_FILE`. The hash decides whether a file is
right, so a mirror or a proxy cannot change it.
"""

import base64
import http.client
import os
import re
import ssl
import urllib.error
import urllib.request
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import cache, partial
from http import HTTPStatus
from pathlib import Path
from typing import IO, cast, override
from urllib.parse import unquote, urlsplit

import certifi

from kilocam import __version__
from kilocam.analysis.errors import DownloadError
from kilocam.analysis.model_catalogue.download.download_retries import (
    DownloadRetries,
    FailureKind,
    TransferError,
)
from kilocam.analysis.models.manifest import file_digest
from kilocam.core import SECOND_US, now_us, parse_retry_after
from kilocam.core.background import start_in_thread

PATIENCE_S = 30.0
"""Longest wait for an answer, and for further bytes of it."""
_CHUNK_BYTES = 1 << 20
_CERTIFICATE_VARIABLES = ("REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "NODE_EXTRA_CA_CERTS")
_NETWORK_ERRORS = (OSError, http.client.HTTPException, ValueError)
_PASSING_STATUSES = frozenset({408, 425, 429, *range(500, 600)}) - {501, 505, 511}
_PROXY_REFUSAL = re.compile(r"Tunnel connection failed: 4")
"""`http.client` has no type for it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RemoteFile:
    """A file on a server."""

    url: str
    sha256: str
    size_bytes: int
    unpacked_sha256: str = ""
    unpacked_bytes: int = -1
    """Of the content of a compressed file, which a user may give in its place."""

    @property
    def name(self) -> str:
        """The last part of its address."""
        return self.url.rpartition("/")[2]


@dataclass(frozen=True, slots=True, kw_only=True)
class DownloadOptions:
    """How to reach a server."""

    patience_s: float = PATIENCE_S
    authorization: str = ""
    """Value of that header; redirects to other servers do not get it."""
    proxy: str = ""
    """Empty: that of the environment."""
    certificates: str = ""
    """Further authorities to trust, as PEM."""
    verify: bool = True


class _LoginRedirects(urllib.request.HTTPRedirectHandler):
    """Passes the login on to the same server, and to no other."""

    @override
    def redirect_request(
        self,
        req: urllib.request.Request,
        fp: IO[bytes],
        code: int,
        msg: str,
        headers: http.client.HTTPMessage,
        newurl: str,
    ) -> urllib.request.Request | None:
        made = super().redirect_request(req, fp, code, msg, headers, newurl)
        login = req.get_header("Authorization")
        if made is not None and login and _is_same_server(req.full_url, made.full_url):
            made.add_unredirected_header("Authorization", login)
        return made


def _is_same_server(url: str, next_url: str) -> bool:
    """Scheme, host and port are equal, or the host changes from plain HTTP to HTTPS."""
    old, new = (
        (parts.hostname, parts.scheme, parts.port or {"http": 80}.get(parts.scheme, 443))
        for parts in map(urlsplit, (url, next_url))
    )
    return old == new or (old[0], old[1:], new[1:]) == (new[0], ("http", 80), ("https", 443))


def download_file(
    remote: RemoteFile,
    target: Path,
    on_bytes: Callable[[int], None],
    options: DownloadOptions | None = None,
    retries: DownloadRetries | None = None,
) -> None:
    """Complete `target`, which may hold the beginning of the file, and check its hash.

    Args:
        remote: the file.
        target: it stays after a failure, unless its content is wrong.
        on_bytes: gets the length of `target` as it grows.
        options: how to reach the server.
        retries: how long to go on after failures.

    Raises:
        DownloadError: the download failed, or gave another file.
        OSError: `target` cannot be written.
    """
    was_begun = _length(target) > 0
    _complete(remote, target, on_bytes, options or DownloadOptions(), retries or DownloadRetries())
    if file_digest(target) == remote.sha256:
        return
    target.unlink()
    if not was_begun:
        raise DownloadError(
            f"{_host(remote)} sent another file than the expected {remote.name} (SHA-256 differs)"
        )
    # A power cut may have damaged the old part.
    download_file(remote, target, on_bytes, options, retries)


def _complete(
    remote: RemoteFile,
    target: Path,
    on_bytes: Callable[[int], None],
    options: DownloadOptions,
    retries: DownloadRetries,
) -> None:
    most = _length(target)
    get_opener = cache(lambda: _opener(options))  # it reads all certificates

    def note_length(length: int) -> None:
        nonlocal most
        if length > most:  # a server without ranges sends the same bytes again
            most = length
            retries.note_progress()
        on_bytes(length)

    while _length(target) < remote.size_bytes:
        on_bytes(_length(target))
        try:
            _transfer(remote, target, note_length, partial(_open, remote, options, get_opener))
        except TransferError as error:
            if not retries.wait(error):
                raise DownloadError(
                    f"{remote.name} cannot be downloaded from {_host(remote)} ({error})"
                ) from None


def _transfer(
    remote: RemoteFile,
    target: Path,
    on_bytes: Callable[[int], None],
    open_at: Callable[[int], http.client.HTTPResponse],
) -> None:
    """One request for the missing bytes (RFC 9110 section 14)."""
    length = _length(target)
    with open_at(length) as response:
        if response.status != HTTPStatus.PARTIAL_CONTENT:
            length = 0  # the server ignores ranges
        if response.length not in (None, remote.size_bytes - length):
            raise TransferError(
                "it sent another file: size and SHA-256 differ", FailureKind.UNTRUSTED
            )
        with target.open("ab" if length else "wb") as file:
            while length < remote.size_bytes:
                length += file.write(_read(response, remote.size_bytes - length))
                on_bytes(length)


def _read(response: http.client.HTTPResponse, most: int) -> bytes:
    try:
        chunk = response.read1(min(most, _CHUNK_BYTES))
    except _NETWORK_ERRORS as error:
        raise TransferError(_reason(error), FailureKind.PASSING) from None
    if not chunk:
        raise TransferError("the connection ended early", FailureKind.PASSING)
    return chunk


def _open(
    remote: RemoteFile,
    options: DownloadOptions,
    get_opener: Callable[[], urllib.request.OpenerDirector],
    start: int,
) -> http.client.HTTPResponse:
    """Connects in a thread, because no timeout covers DNS, and each address would get its own."""
    try:
        opener = get_opener()  # reading the certificates is no part of the server's time
        request = _request(remote.url, start, options.authorization)
        connect = partial(opener.open, request, timeout=options.patience_s)
        return cast(
            "http.client.HTTPResponse",
            start_in_thread(connect, "download").result(options.patience_s),
        )
    except _NETWORK_ERRORS as error:
        if isinstance(error, urllib.error.HTTPError):
            error.close()
        raise _failure(error) from None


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
    # Python 3.13 refuses the authorities of Zscaler and easy-rsa; the hash protects these files.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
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
        urllib.request.ProxyHandler(proxies),
        urllib.request.HTTPSHandler(context=context),
        _LoginRedirects(),
    )


def _failure(error: BaseException) -> TransferError:
    """Of a request that has brought no file."""
    reason = _reason(error)
    if isinstance(error, urllib.error.HTTPError):
        if error.code not in _PASSING_STATUSES:
            return TransferError(reason, FailureKind.FINAL)
        wait_s = parse_retry_after(error.headers.get("Retry-After", ""), now_us()) / SECOND_US
        reason += f", asked to wait {wait_s:.0f} s" if wait_s else ""
        return TransferError(reason, FailureKind.PASSING, wait_s)
    if isinstance(error, urllib.error.URLError) and isinstance(error.reason, BaseException):
        error = error.reason
    if isinstance(error, ssl.SSLCertVerificationError) or _PROXY_REFUSAL.match(reason):
        return TransferError(reason, FailureKind.UNTRUSTED)
    if isinstance(error, ValueError | http.client.InvalidURL):
        return TransferError(reason, FailureKind.FINAL)
    # A firewall may reset the connection; only a server ends it in order.
    is_dropped = isinstance(error, http.client.HTTPException)
    return TransferError(reason, FailureKind.PASSING if is_dropped else FailureKind.UNREACHED)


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


def _host(remote: RemoteFile) -> str:
    """Without user and password."""
    return remote.url.rpartition("@")[2].split("://")[-1].partition("/")[0]


def _length(file: Path) -> int:
    return file.stat().st_size if file.exists() else 0

"""Downloads one file with a known SHA-256, and resumes where an earlier attempt stopped.

It follows `HTTPS_PROXY`, `NO_PROXY` and `SSL_CERT_FILE`. The hash decides whether a file is
right, so a mirror or a proxy cannot change it.
"""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from kilocam.analysis.errors import DownloadError
from kilocam.analysis.model_catalogue.download.download_retries import (
    DownloadRetries,
    TransferError,
)
from kilocam.analysis.models.manifest import file_digest

PATIENCE_S = 30.0
"""Longest wait for an answer, and for further bytes of it."""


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
    # Both load the HTTP library, which a start with all its models does not need.
    from kilocam.analysis.model_catalogue.download import http_transfer
    from kilocam.core.network.http_clients import open_blocking_client

    most = _length(target)

    def note_length(length: int) -> None:
        nonlocal most
        if length > most:  # a server without ranges sends the same bytes again
            most = length
            retries.note_progress()
        on_bytes(length)

    verify = options.verify and http_transfer.load_authorities(options.certificates)
    while _length(target) < remote.size_bytes:
        on_bytes(_length(target))
        try:
            with open_blocking_client(
                options.patience_s, verify=verify, proxy=options.proxy or None
            ) as client:
                http_transfer.transfer_rest(
                    client,
                    remote.url,
                    target,
                    remote.size_bytes,
                    authorization=options.authorization,
                    on_bytes=note_length,
                )
        except TransferError as error:
            if not retries.wait(error):
                raise DownloadError(
                    f"{remote.name} cannot be downloaded from {_host(remote)} ({error})"
                ) from None


def _host(remote: RemoteFile) -> str:
    """Without user and password."""
    return remote.url.rpartition("@")[2].split("://")[-1].partition("/")[0]


def _length(file: Path) -> int:
    return file.stat().st_size if file.exists() else 0

"""Gets the makers' files of a model: downloads them, or finds them on this machine."""

import shutil
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from importlib.util import find_spec
from pathlib import Path

from kilocam.analysis.errors import DownloadError, ModelError, SetupError
from kilocam.analysis.model_catalogue.download.download_retries import DownloadRetries
from kilocam.analysis.model_catalogue.download.http_download import (
    DownloadOptions,
    RemoteFile,
    download_file,
)
from kilocam.analysis.model_catalogue.download.npm_registry import npm_tarball
from kilocam.analysis.model_catalogue.entries import CATALOGUE, NPM, CatalogueEntry
from kilocam.analysis.models.manifest import file_digest, load_model
from kilocam.core.units import format_size

SPARE_BYTES = 200_000_000
"""Stays free on the disk, which may also hold footage and the database."""
MAX_EXPORT_BYTES = 100_000_000


def download_sources(
    entry: CatalogueEntry,
    folder: Path,
    on_bytes: Callable[[int], None],
    patience_s: float,
    retries: DownloadRetries | None = None,
) -> list[Path]:
    """Complete the files in `folder`; `on_bytes` gets the length of them all as it grows.

    Raises:
        SetupError: the disk is too full, or a download failed.
    """
    folder.mkdir(parents=True, exist_ok=True)
    present = sum(file.stat().st_size for file in folder.iterdir())
    check_space(folder, entry.download_bytes - present + entry.installed_bytes)
    retries, before = retries or DownloadRetries(), 0
    for remote in entry.remote_files():

        def report(length: int, before: int = before) -> None:
            on_bytes(before + length)

        try:
            _download(remote, folder / remote.name, report, patience_s, retries)
        except DownloadError as error:
            raise SetupError(
                f"{error}; check the network and run kilocam models add {entry.name}, "
                "or give that command the files with --from"
            ) from None
        before += remote.size_bytes
    return [folder / remote.name for remote in entry.files]


def _download(
    remote: RemoteFile,
    target: Path,
    on_bytes: Callable[[int], None],
    patience_s: float,
    retries: DownloadRetries,
) -> None:
    options = DownloadOptions()
    if remote.url.startswith(NPM):
        url, options = npm_tarball(*remote.name.removesuffix(".tgz").rsplit("-", 1))
        remote = replace(remote, url=url)
    download_file(remote, target, on_bytes, replace(options, patience_s=patience_s), retries)


def installed_sources(entry: CatalogueEntry, directory: Path) -> list[Path]:
    """The files of the entry's `base` or `package`; empty if they are missing or others."""
    with suppress(ModelError, SetupError):
        if entry.base:
            base = load_model(entry.base, directory).manifest
            if base.version == CATALOGUE[entry.base].version:
                return [directory.absolute() / base.file]
        if entry.package and (package := find_spec(entry.package)) and package.origin:
            found = find_sources(entry, Path(package.origin).with_name("models"))
            if len(found) == len(entry.files):
                return list(found.values())
    return []


def find_sources(entry: CatalogueEntry, given: Path) -> dict[RemoteFile, Path]:
    """Find and check those files that are in a folder, in its subfolder NAME, or beside a file.

    Raises:
        SetupError: `given` is missing, or a file is not the makers' and has to be.
    """
    if given.is_dir():
        folder = given / entry.name if (given / entry.name).is_dir() else given
        paths = [folder / remote.name for remote in entry.files]
    elif given.is_file():
        paths = [given, *(given.parent / remote.name for remote in entry.files[1:])]
    else:
        raise SetupError(f"the file {given} is missing; get it from {entry.files[0].url}")
    found = {}
    for path, remote in zip(paths, entry.files, strict=True):
        if not path.is_file():  # makers publish one file under several names
            if renamed := next((e for e in path.parent.iterdir() if _matches(e, remote)), None):
                found[remote] = renamed.absolute()
        elif _is_acceptable(entry, path, remote):
            found[remote] = path.absolute()
        else:
            raise SetupError(
                f"{path} is not the makers' {remote.name} (SHA-256 differs); "
                f"get it from {remote.url}"
            )
    return found


def check_space(folder: Path, needed_bytes: int) -> None:
    """Check that this much can be written.

    Raises:
        SetupError: it cannot.
    """
    free = shutil.disk_usage(folder).free
    if free < needed_bytes + SPARE_BYTES:
        raise SetupError(
            f"it needs {format_size(needed_bytes + SPARE_BYTES)} on the disk of the models, which "
            f"has {format_size(free)} free; make room, or set KILOCAM_CACHE to another folder"
        )


def _is_acceptable(entry: CatalogueEntry, path: Path, remote: RemoteFile) -> bool:
    if entry.accepts_other_exports:
        return path.stat().st_size <= MAX_EXPORT_BYTES
    return _matches(path, remote)


def _matches(path: Path, remote: RemoteFile) -> bool:
    has_size = path.is_file() and path.stat().st_size in (remote.size_bytes, remote.unpacked_bytes)
    return has_size and file_digest(path) in (remote.sha256, remote.unpacked_sha256)

"""The state of each model of the catalogue in a folder of models."""

import json
import os
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from kilocam.analysis.errors import ModelError
from kilocam.analysis.model_catalogue.entries import (
    CATALOGUE,
    OWN_SOURCE,
    CatalogueEntry,
    own_entry,
)
from kilocam.analysis.model_catalogue.progress import SetupProgress
from kilocam.analysis.models.install_state import InstallFiles, install_problem
from kilocam.analysis.models.manifest import (
    ModelManifest,
    is_installed,
    list_manifests,
    load_manifest,
    repair_hint,
)
from kilocam.events.kinds.model_states import CatalogueStatus, InstallState


def catalogue_status(directory: Path) -> list[CatalogueStatus]:
    """The state of every entry. It reads no weights, so it does not notice changed ones."""
    return [entry_status(entry, directory) for entry in folder_entries(directory).values()]


def folder_entries(directory: Path) -> dict[str, CatalogueEntry]:
    """The catalogue, followed by the user's own detectors in a folder."""
    entries = dict(CATALOGUE)
    for each in list_manifests(directory):
        if isinstance(each, ModelManifest) and each.source.startswith(OWN_SOURCE):
            size = 0
            with suppress(OSError):  # its status says that it is missing
                size = (directory / each.file).stat().st_size
            entries.setdefault(each.name, replace(own_entry(each.name, each), installed_bytes=size))
    return entries


def entry_status(entry: CatalogueEntry, directory: Path) -> CatalogueStatus:
    """The state of one entry."""
    files = InstallFiles(entry.name, directory)
    source, version, problem = entry.source, entry.version, ""
    progress = SetupProgress(entry.name, "")
    state: InstallState
    if files.is_locked():
        state, progress, problem = "installing", _read_progress(files), files.read("earlier")
    elif is_installed(entry.name, directory):
        try:
            source, version = _installed_source(entry.name, directory)
        except ModelError as error:
            problem = str(error)
        state = "failed" if problem else "installed"
    else:
        problem = install_problem(entry.name, directory)
        state = "failed" if problem else "available"
    return CatalogueStatus(
        name=entry.name,
        purpose=entry.purpose,
        licence=entry.licence,
        source=source,
        version=version,
        download_bytes=entry.download_bytes,
        installed_bytes=entry.installed_bytes,
        state=state,
        step=progress.step,
        done_bytes=progress.done_bytes,
        problem=problem,
        is_own=not entry.files,
    )


def is_writable(directory: Path) -> bool:
    """Whether this process may add models to a folder, which need not exist yet."""
    existing = next(filter(os.path.exists, (directory, *directory.absolute().parents)))
    return os.access(existing, os.W_OK)


def _installed_source(name: str, directory: Path) -> tuple[str, str]:
    manifest = load_manifest(name, directory)
    for file in (manifest.file, *manifest.others):
        if not os.path.isfile(directory / file):  # noqa: PTH113 - never raises
            raise ModelError(f"model {name}: {file} is missing; {repair_hint(name, 'add it')}")
    return manifest.source, manifest.version


def _read_progress(files: InstallFiles) -> SetupProgress:
    try:
        return SetupProgress(*json.loads(files.read("progress")))
    except ValueError, TypeError:  # it has not been written yet
        return SetupProgress(files.name, "checking")

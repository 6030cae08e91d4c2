"""Links the read-only models of a container's image into the writable folder of models.

So all readers know one folder. The links lead into whichever image runs now.
"""

import os
from contextlib import suppress
from pathlib import Path

from kilocam.analysis.models.install_state import InstallFiles
from kilocam.analysis.models.manifest import (
    ModelManifest,
    is_installed,
    list_manifests,
    models_directory,
)


def use_built_in_cache(cache: Path) -> None:
    """Add its models to those of `KILOCAM_CACHE`; if that cannot be created, it takes its place."""
    directory = models_directory()
    try:
        link_models(cache.absolute() / "models", directory)
    except OSError:
        if not os.path.isdir(directory):  # noqa: PTH112 - never raises
            os.environ["KILOCAM_CACHE"] = str(cache)


def link_models(built_in: Path, directory: Path) -> None:
    """Link each model that `directory` lacks, unless it was removed there.

    Raises:
        OSError: `directory` cannot be changed.
    """
    directory.mkdir(parents=True, exist_ok=True)
    for link in filter(Path.is_symlink, list(directory.iterdir())):
        if link.readlink().parent == built_in and not link.exists():  # of an earlier image
            link.unlink(missing_ok=True)
    for manifest in list_manifests(built_in):
        if isinstance(manifest, ModelManifest) and _is_wanted(manifest.name, directory):
            names = {Path(each).parts[0] for each in (manifest.file, *manifest.others)}
            for name in (*names, f"{manifest.name}.json"):  # the manifest last
                with suppress(FileExistsError):
                    (directory / name).symlink_to(built_in / name)


def note_removal(name: str, directory: Path) -> None:
    """Keep a linked model from being linked again; call it before its links are deleted."""
    if (manifest := directory / f"{name}.json").is_symlink():
        InstallFiles(name, directory).file("removed").write_text(str(manifest.readlink().parent))


def undo_removal(name: str, directory: Path) -> bool:
    """Link a removed model again, which needs no download; returns whether it is back."""
    files = InstallFiles(name, directory)
    if not (built_in := files.read("removed")) or is_installed(name, directory):
        return False
    files.file("removed").unlink(missing_ok=True)
    if is_installed(name, Path(built_in)):
        link_models(Path(built_in), directory)
    return is_installed(name, directory)


def _is_wanted(name: str, directory: Path) -> bool:
    """A model that is linked already may have further files in a new image."""
    files, manifest = InstallFiles(name, directory), directory / f"{name}.json"
    is_own = manifest.exists() and not manifest.is_symlink()
    return not (is_own or files.file("removed").exists() or files.is_locked())

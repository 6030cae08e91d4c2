"""Copies files into a backup and out of it."""

import os
import shutil
from contextlib import suppress
from pathlib import Path

from kilocam.core.files import write_atomic
from kilocam.recording.log import list_names

TEMPORARY = (".new", ".lock")


def copy_tree(source: Path, target: Path) -> None:
    """Copy small files; their writers replace them in one step, so no copy is half written."""
    if not source.is_dir():
        copy_secret(source, target)
        return
    target.mkdir(mode=0o700, exist_ok=True)
    for path in source.iterdir():
        if path.suffix not in TEMPORARY:
            copy_tree(path, target / path.name)


def copy_secret(source: Path, target: Path) -> None:
    """Copy a small file, so that only its owner can read the copy."""
    write_atomic(target, source.read_bytes())


def copy_footage(source: Path, target: Path) -> int:
    """Copy recordings that `target` lacks, also while they are written; returns the bytes.

    Complete files never change, so on the same disk they become hard links. Of a file that is being
    written, the present part is copied, as after a power cut. Such a file gets another name when it
    is complete, so a second pass looks for it.
    """
    target.mkdir(mode=0o700, parents=True, exist_ok=True)
    copied = 0
    for _ in range(2):
        existing = {name.identity: name for name in list_names(target)}
        for name in list_names(source):
            known = existing.get(name.identity)
            if known is not None and (known.sealed or not name.sealed):
                continue
            fresh = target / f"{name}.new"
            try:
                _link_or_copy(source / str(name), fresh, link=name.sealed)
            except FileNotFoundError:  # renamed or deleted meanwhile
                continue
            copied += fresh.stat().st_size
            fresh.replace(target / str(name))
            if known is not None:
                (target / str(known)).unlink()
    return copied


def _link_or_copy(source: Path, target: Path, *, link: bool) -> None:
    target.unlink(missing_ok=True)
    if link:
        with suppress(OSError):  # another disk, or one without hard links
            os.link(source, target)
            return
    shutil.copyfile(source, target)

"""Recognises the disk of a storage path, so that no footage goes into an empty mount point.

Each storage path has an id in `storage-id`. `DiskIdentities` stores that id and the mount point of
the path in a file of the installation. If the disk is missing or another one is mounted, footage
goes to the next path or waits in memory. An empty `storage-id` permits recording.
A folder that has vanished is made anew, and that file keeps a note of the loss.
"""

import contextlib
import json
import logging
import secrets
import shlex
import threading
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import NotRequired, TypedDict

from kilocam.core import now_us
from kilocam.core.files import write_atomic
from kilocam.recording.log.errors import DiskMissing

ID_FILE = "storage-id"
HIDDEN_FILE = "hidden-footage.txt"
"""A note with instructions, written to a disk that was mounted over a folder with footage. It
exists until that footage is moved."""
_log = logging.getLogger(__name__)


class _Loss(TypedDict):
    """Records that a storage folder has vanished: its id, and when that was noticed."""

    id: str
    at_us: int


class _KnownPath(TypedDict):
    id: str
    mount: str
    loss: NotRequired[_Loss]


class DiskIdentities:
    """The known disks of an installation's storage paths. Methods can be called from any thread."""

    def __init__(self, file: Path) -> None:
        """Keep the disks' ids in `file`. If that file is lost, each path is accepted as it is."""
        self._file = file
        self._lock = threading.Lock()

    def check(self, path: Path) -> None:
        """Check that the disk of a path is mounted. Changes nothing; may hang with the disk.

        Raises:
            DiskMissing: the disk is not mounted, or another one is.
        """
        known = self._known().get(str(path))
        found, mount = read_id(path), mount_point(path)
        if known is None or found == "" or found == known["id"] or self._is_in_installation(path):
            return
        before = Path(known["mount"])
        if mount != before and mount.is_relative_to(before):
            return  # a disk was mounted where none was before
        if mount != before:
            raise DiskMissing(
                path,
                f"its disk is not mounted; mount it at {before}, or run "
                f"`mkdir -p {path}; : > {path / ID_FILE}` to record here without it",
            )
        if found is not None and found not in self._ids():
            raise DiskMissing(
                path,
                "another disk is mounted, with footage of another Kilocam; mount the right one, or "
                f"run `: > {path / ID_FILE}` to use this one",
            )

    def was_used(self, path: Path) -> bool:
        """Whether the path was used before. Does not access the path."""
        return str(path) in self._known()

    def remember(self, path: Path) -> None:
        """Store a checked path's id and mount point, and note if its earlier footage is gone."""
        found = read_id(path)
        is_permitted = found == ""
        if not found:
            found = secrets.token_hex(16)
            (path / ID_FILE).write_text(f"{found}\n")
        entry = _KnownPath(id=found, mount=str(mount_point(path)))
        before = self._known().get(str(path))
        if before is None:
            self._store(path, entry)
            return
        loss = before.get("loss")
        if before["id"] != found and _is_mounted_over(path, before):
            _note_hidden_footage(path, Path(before["mount"]))
        elif not (is_permitted or found in self._ids()):
            # Also if files are left: deleting a large folder takes long, and may not have ended.
            _log.warning("storage path %s has lost its id, and with it earlier footage", path)
            loss = _Loss(id=(loss or before)["id"], at_us=now_us())
        if loss and loss["id"] != found:
            entry["loss"] = loss
        self._store(path, entry)

    def vanished_us(self, path: Path) -> int | None:
        """When the folder was found deleted, renamed or emptied; None if it is there, or back.

        It is 0 while the folder has not been made anew. Changes nothing; may hang with the disk.
        """
        known, found = self._known().get(str(path)), read_id(path)
        if known is None:
            return None
        if (loss := known.get("loss")) and loss["id"] != found:
            return loss["at_us"]
        return 0 if found is None and not _is_mounted_over(path, known) else None

    def forget_loss(self, path: Path) -> None:
        """No longer report that the folder has vanished."""
        if known := self._known().get(str(path)):
            self._store(path, _KnownPath(id=known["id"], mount=known["mount"]))

    def _store(self, path: Path, entry: _KnownPath) -> None:
        with self._lock:
            known = self._known()
            if known.get(str(path)) == entry:
                return
            try:
                content = json.dumps({**known, str(path): entry}, indent=1)
                write_atomic(self._file, content, mode=0o644)
            except OSError as error:  # the disk of the installation failed, not this one
                _log.warning(
                    "%s cannot be written: %s; a missing storage disk may not be detected",
                    self._file,
                    error,
                )

    def _is_in_installation(self, path: Path) -> bool:
        """Whether the path is inside the installation's own directory, whose disk is mounted."""
        return path.resolve().is_relative_to(self._file.parent.resolve())

    def _ids(self) -> set[str]:
        entries = self._known().values()
        return {e["id"] for e in entries} | {e["loss"]["id"] for e in entries if "loss" in e}

    def _known(self) -> Mapping[str, _KnownPath]:
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
            known = {}
            for path, entry in json.loads(self._file.read_text()).items():
                known[str(path)] = _KnownPath(id=entry["id"], mount=entry["mount"])
                if loss := entry.get("loss"):
                    known[str(path)]["loss"] = _Loss(id=loss["id"], at_us=loss["at_us"])
            return known
        return {}


def _is_mounted_over(path: Path, known: _KnownPath) -> bool:
    return Path(known["mount"]) in mount_point(path).parents


def _note_hidden_footage(path: Path, below: Path) -> None:
    """Write a note with the commands that move footage from under a mount; only root can do so."""
    source = shlex.quote(str(path.resolve().relative_to(below)))
    (path / HIDDEN_FILE).write_text(
        f"The disk was mounted over {path}, in which Kilocam had recorded. As root, run:\n"
        f'view=$(mktemp -d) && mount --bind {shlex.quote(str(below))} "$view" &&\n'
        f'find "$view"/{source} -maxdepth 1 -name "*.kcw*" '
        f"-exec mv -t {shlex.quote(str(path))} {{}} + &&\n"
        f'umount "$view" && rm {shlex.quote(str(path / HIDDEN_FILE))}\n'
    )


def hidden_footage_problem(paths: Iterable[Path]) -> str:
    """A text for operators if a mount hides earlier footage; may hang with a disk."""
    for path in paths:
        with contextlib.suppress(OSError):
            (path / HIDDEN_FILE).stat()
            return f"a mount hides earlier footage; run the commands in {path / HIDDEN_FILE}"
    return ""


def read_id(path: Path) -> str | None:
    """The id of the disk at a path; None if it has none."""
    try:
        return (path / ID_FILE).read_text(errors="replace").strip()
    except FileNotFoundError, NotADirectoryError:
        return None


def mount_point(path: Path) -> Path:
    """The mount point of a path's file system; the path need not exist."""
    found = path.resolve()
    while not found.is_mount() and found != found.parent:
        found = found.parent
    return found

"""Recognises the disk of a storage path, so that no footage goes into an empty mount point.

Each storage path has an id in `storage-id`. `DiskIdentities` stores that id and the mount point of
the path in a file of the installation. If the disk is missing or another one is mounted, footage
goes to the next path or waits in memory. An empty `storage-id` permits recording.
"""

import contextlib
import json
import logging
import secrets
import shlex
import threading
from collections.abc import Iterable, Mapping
from pathlib import Path

from kilocam.core.files import write_atomic
from kilocam.recording.log.errors import DiskMissing

ID_FILE = "storage-id"
HIDDEN_FILE = "hidden-footage.txt"
"""Exists on a disk that was mounted over footage, until that footage is moved."""
_log = logging.getLogger(__name__)


class DiskIdentities:
    """The known disks of an installation's storage paths. Methods can be called from any thread."""

    def __init__(self, file: Path) -> None:
        """`file` is replaced atomically. If it is lost, each path is accepted as it is."""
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
        """Store the id and mount point of a path that was checked."""
        found = read_id(path)
        if not found:
            found = secrets.token_hex(16)
            (path / ID_FILE).write_text(f"{found}\n")
        entry = {"id": found, "mount": str(mount_point(path))}
        with self._lock:
            known = self._known()
            before = known.get(str(path))
            if before == entry:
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
        if before is None or before["id"] == found:
            return
        if Path(before["mount"]) in Path(entry["mount"]).parents:
            _note_hidden_footage(path, Path(before["mount"]))
        else:
            _log.warning(
                "storage path %s: the disk was replaced; earlier footage is not on it", path
            )

    def _is_in_installation(self, path: Path) -> bool:
        """Whether the path is inside the installation's own directory, whose disk is mounted."""
        return path.resolve().is_relative_to(self._file.parent.resolve())

    def _ids(self) -> set[str]:
        return {entry["id"] for entry in self._known().values()}

    def _known(self) -> Mapping[str, Mapping[str, str]]:
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
            values = json.loads(self._file.read_text())
            return {
                str(path): {"id": entry["id"], "mount": entry["mount"]}
                for path, entry in values.items()
            }
        return {}


def _note_hidden_footage(path: Path, below: Path) -> None:
    """Only root can look under a mount, so the note has the commands."""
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

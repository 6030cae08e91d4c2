"""Objects as files in a folder on a share, which may be unmounted, full or hanging at any moment.

Only calls that NFS and SMB have are used: no hard links, and no renaming of folders.
"""

import errno
import fcntl
import os
import re
import secrets
import shutil
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import wait
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO, override

from blake3 import blake3

from kilocam.core.background import start_in_thread
from kilocam.core.files import sync_directory, write_atomic
from kilocam.recording.object_store.bucket import TRIAL_FOLDER, Bucket, ObjectInfo
from kilocam.recording.object_store.errors import ObjectChanged, ObjectMissing, ObjectStoreError

MARK = "kilocam-store"  # only the presence of this file counts, so users can make it
_NO_OBJECT = re.compile(  # of file systems, NASes and file managers, and unfinished uploads
    r"[.@#$].*|lost\+found|Thumbs\.db|desktop\.ini|System Volume Information"
    rf"|Network Trash Folder|Temporary Items|{MARK}|upload-\w+\.new",
    re.IGNORECASE,
)
_HANGS = "the folder does not answer; check the NAS and the network, or mount its share again"
_CAUSES = {
    (errno.ENOENT, errno.ENOTDIR): "there is no such folder; mount its share, or create the folder",
    (errno.ENOSPC, errno.EDQUOT): "the folder is full; make room, or keep footage for fewer days",
    (errno.EACCES, errno.EPERM): "access is denied; let Kilocam's user read and write there",
    (errno.EROFS,): "the folder is read-only; let Kilocam write to its share",
}
_ABANDONED_S = 900  # longer than any deadline, so such an upload is of a process that was killed
_MAX_KEY_BYTES = 1024
_BATCH = 200  # files in one call, so that a large folder misses no deadline
_overdue: dict[object, Path] = {}  # calls of this process that still run after their deadline


@dataclass(frozen=True)
class FolderBucket(Bucket):
    """A key is a path in the folder, and the tag of an object is the hash of its bytes.

    Attributes:
        url: the folder.
        state_dir: in the data directory; it remembers the folders that were seen with a mark. Any
            other empty folder is a new store. With None, the folder must have its mark.
        footage: the recording folders.
        may_mark: whether a new store gets its mark. Only the process that copies footage does
            that: a command may have the wrong data directory, and a test may not be saved.
        timeout_s: for each call.
    """

    url: Path
    state_dir: Path | None
    footage: Sequence[Path]
    may_mark: bool
    timeout_s: float

    @override
    def put(self, key: str, data: bytes | memoryview) -> str:
        self._call(lambda root: _write(root, key, data), key)
        return ""

    @override
    def replace(self, key: str, data: bytes, etag: str | None) -> str:
        def compare_and_write(root: Path) -> None:
            with ExitStack() as stack:
                with suppress(OSError):  # some shares have no locks
                    fcntl.flock(stack.enter_context((root / MARK).open("r+b")), fcntl.LOCK_EX)
                file = _file(root, key)
                if etag != (blake3(file.read_bytes()).hexdigest() if file.exists() else None):
                    raise self._error(f"another process has changed {key}", ObjectChanged)
                _write(root, key, data)

        self._call(compare_and_write, key)
        return blake3(data).hexdigest()

    @override
    def get_tagged(self, key: str, version: str = "") -> tuple[bytes, str]:
        data = self._call(lambda root: _file(root, key).read_bytes(), key)
        return data, blake3(data).hexdigest()

    @override
    def get_ranges(self, key: str, ranges: Sequence[tuple[int, int]]) -> list[bytes]:
        def read(root: Path) -> list[bytes]:
            with _file(root, key).open("rb", buffering=0) as file:
                return [os.pread(file.fileno(), end - start, start) for start, end in ranges]

        return self._call(read, key)

    @override
    def size(self, key: str) -> int | None:
        return next((found.size for found in self._call_each(_describe, [key])), None)

    @override
    def delete(self, keys: Sequence[str]) -> None:
        self._call_each(_delete, keys)

    @override
    def free_bytes(self) -> int | None:
        usage = self._call(shutil.disk_usage)
        return usage.free if usage.total else None  # some FUSE mounts tell no size

    @override
    def folders(self, prefix: str) -> set[str]:
        return self._call(lambda root: {e.name for e in _entries(root, prefix) if e.is_dir()})

    def _call_each[T](self, work: Callable[[Path, str], T], keys: Sequence[str]) -> list[T]:
        """The results for the keys that exist."""

        def run_batch(root: Path) -> None:
            for key in keys[start : start + _BATCH]:
                with suppress(FileNotFoundError):
                    results.append(work(root, key))

        results: list[T] = []
        for start in range(0, len(keys), _BATCH):  # noqa: B007 - `run_batch` reads it
            self._call(run_batch)
        return results

    @override
    def list(self, prefix: str, after: str | None = None) -> list[ObjectInfo]:
        keys = self._call(lambda root: sorted(_walk(root, prefix)))
        return self._call_each(_describe, [key for key in keys if key > (after or "")])

    def _call[T](self, work: Callable[[Path], T], key: str = "") -> T:
        """Run `work` on the folder in a thread; `key` names the object that may be missing.

        Nothing can interrupt a call into a share that hangs. While one is overdue, further calls
        fail at once. So threads do not pile up, and no late write overtakes a newer one.
        """
        if self.url in [*_overdue.values()]:
            raise self._error(_HANGS)
        running = start_in_thread(lambda: self._run(work, key), "store-folder")
        if not wait([running], self.timeout_s).done:
            _overdue[running] = self.url
            running.add_done_callback(_overdue.pop)
            raise self._error(_HANGS)
        try:
            return running.result()
        except OSError as error:
            other = f"the folder fails ({error.strerror}); check the NAS, or mount its share again"
            causes = (text for codes, text in _CAUSES.items() if error.errno in codes)
            raise self._error(next(causes, other)) from None

    def _run[T](self, work: Callable[[Path], T], key: str) -> T:
        """Paths lead through the open folder, so never to the mount point below a lost share."""
        with ExitStack() as stack:
            stack.callback(os.close, descriptor := os.open(self.url, os.O_RDONLY | os.O_DIRECTORY))
            self._admit(root := Path(f"/proc/self/fd/{descriptor}"))
            try:
                return work(root)
            except FileNotFoundError:
                raise self._error(f"{key} is missing", ObjectMissing) from None
            finally:
                self._admit(root)  # what a vanishing share has answered does not count

    def _admit(self, root: Path) -> None:
        """Raise unless the folder is marked or new."""
        name = f"used-{blake3(bytes(self.url)).hexdigest(8)}"
        if self.state_dir is None or (self.state_dir / name).exists():
            if (root / MARK).exists():
                return
            raise self._error(
                f"its file {MARK} is missing, so its share seems not to be mounted; mount it. "
                "To start anew with an emptied share, create that file there"
            )
        for own in (self.state_dir.parent, *self.footage):
            if root.resolve().is_relative_to(own.resolve()):
                raise self._error(f"Kilocam has other files in {own}; name a folder outside it")
        if MARK not in (names := {each.name for each in root.iterdir()}):
            if others := [e for e in names - {TRIAL_FOLDER} if not _NO_OBJECT.fullmatch(e)]:
                raise self._error(f"it has other files, such as {min(others)!r}; name an empty one")
            if not self.may_mark:
                return
            (root / MARK).touch()
            sync_directory(root)
        with suppress(OSError):  # the next call tries again
            write_atomic(self.state_dir / name, bytes(self.url))

    def _error(self, cause: str, kind: type[ObjectStoreError] = ObjectStoreError) -> Exception:
        return kind(f"object store {self.url}: {cause}")


def _file(root: Path, key: str) -> Path:
    """Keys come from the catalogue, which may be damaged; none leads out of the folder."""
    if key.startswith("/") or ".." in key.split("/") or "\0" in key:
        raise FileNotFoundError(key)
    return root / key


def _write(root: Path, key: str, data: bytes | memoryview) -> None:
    """An unfinished upload lies in its final folder: a pool of disks renames only within one.

    A note of the same name lies at the top, where each write finds abandoned uploads cheaply.
    """
    file, name = _file(root, key), f"upload-{secrets.token_hex(8)}.new"
    note, upload = root / name, file.with_name(name)
    try:
        with _create(note) as opened:
            _remove_abandoned(root, note.stat().st_mtime)
            opened.write(key.encode())
        new_folders = [each for each in file.parents if not each.exists()]
        file.parent.mkdir(parents=True, exist_ok=True)
        with _create(upload) as opened:
            opened.write(data)
            opened.flush()
            os.fsync(opened)
        upload.replace(file)
    finally:
        upload.unlink(missing_ok=True)
        note.unlink(missing_ok=True)
    for each in (file, *new_folders):
        sync_directory(each.parent)


def _create(file: Path) -> BinaryIO:
    return os.fdopen(os.open(file, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o660), "wb")


def _remove_abandoned(root: Path, now_s: float) -> None:
    """Delete the uploads of killed processes; `now_s` is by the clock of the share."""
    for note in root.glob("upload-*.new"):
        with suppress(OSError):
            if note.stat().st_mtime < now_s - _ABANDONED_S:
                with note.open("rb") as opened, suppress(OSError, ValueError):
                    key = opened.read(_MAX_KEY_BYTES).decode()
                    (_file(root, str(Path(key).parent)) / note.name).unlink()
                note.unlink()


def _describe(root: Path, key: str) -> ObjectInfo:
    return ObjectInfo(key=key, size=_file(root, key).stat().st_size, etag="")


def _delete(root: Path, key: str) -> None:
    _file(root, key).unlink()
    sync_directory((root / key).parent)  # erased footage must not return after a power cut
    with suppress(OSError):  # it is not empty
        for folder in Path(key).parents[:-1]:
            (root / folder).rmdir()


def _entries(root: Path, prefix: str) -> list[os.DirEntry[str]]:
    with suppress(FileNotFoundError):
        return [e for e in os.scandir(_file(root, prefix)) if not _NO_OBJECT.fullmatch(e.name)]
    return []


def _walk(root: Path, prefix: str) -> Iterator[str]:
    for each in _entries(root, prefix):
        yield from _walk(root, f"{prefix}{each.name}/") if each.is_dir() else [prefix + each.name]

"""File names of the log, and checks of its directories.

    1774550000000000_r0_604800.kcw.open                                  active
    1774550000000000_r0_604800_1774549999000000_1774550060000000.kcw     sealed

The parts are the creation time in microseconds, the recorder, and the retention in seconds. Sealed
files also have their first and last moment, so a listing shows which files cover a time range.
"""

import contextlib
import errno
import hashlib
import os
import re
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import FIRST_COMPLETED, wait
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from kilocam.core import HOUR_US, ConfigError
from kilocam.core.background import start_in_thread
from kilocam.recording.log.disk_identity import DiskIdentities
from kilocam.recording.log.disk_timeout import TimeoutExecutor
from kilocam.recording.log.errors import DiskMissing
from kilocam.recording.types.late_footage import IMPORT_RECORDER
from kilocam.recording.types.sub_streams import ANALYSIS_KEEP_US

_TIMEOUT_S = 10.0
LOG_VERSION = 1
VERSION_FILE = "log-version"
DISK_FULL_ERRNOS = frozenset((errno.ENOSPC, errno.EDQUOT))
"""Errors that go away when space is freed."""
OPEN_SUFFIX, SEALED_SUFFIX = ".kcw.open", ".kcw"
_NAME = re.compile(
    r"(\d{16})_([a-z0-9][a-z0-9-]{0,31})_(0|[1-9]\d{0,11})"
    r"(?:_(0|-?[1-9]\d*)_(0|-?[1-9]\d*)\.kcw|\.kcw\.open)",
    re.ASCII,
)
"""Matches a log file's name. It refuses leading zeros, so that `str` of a parsed name is the name
on disk."""
_RECORDER = re.compile(r"[a-z0-9][a-z0-9-]{0,31}")
IMPORTER = "parcel"
"""Stands in place of the recorder in the name of a file that a site has sent. Files with footage
add a suffix for their sender (`importer_of`); older stored files may lack it."""
VIDEO_SUFFIX = f"-{IMPORT_RECORDER}"
"""Ends the recorder part of a site's file if the site imported that footage from a video file."""
_IMPORTERS = re.compile(rf"{IMPORTER}(-of-[0-9a-f]{{2}})?({VIDEO_SUFFIX})?")


@dataclass(frozen=True, slots=True, kw_only=True, order=True)
class FileName:
    """The parts of a file name."""

    created_us: int
    recorder: str
    keep_s: int
    first_us: int = 0
    last_us: int = 0
    sealed: bool = False

    def __str__(self) -> str:
        stem = f"{self.created_us:016d}_{self.recorder}_{self.keep_s}"
        return (
            f"{stem}_{self.first_us}_{self.last_us}{SEALED_SUFFIX}"
            if self.sealed
            else stem + OPEN_SUFFIX
        )

    @property
    def identity(self) -> tuple[int, str, int]:
        """Identifies a file before and after sealing."""
        return self.created_us, self.recorder, self.keep_s

    @property
    def is_for_analysis(self) -> bool:
        """Whether the file holds only sub streams that are analysed, and not recorded."""
        return self.keep_s * 1_000_000 == ANALYSIS_KEEP_US

    @property
    def is_imported(self) -> bool:
        """Whether a site has sent the file."""
        return _IMPORTERS.fullmatch(self.recorder) is not None

    @property
    def is_from_video(self) -> bool:
        """Whether its footage was imported from a video file, here or at a site."""
        return self.recorder == IMPORT_RECORDER or (
            self.recorder.endswith(VIDEO_SUFFIX) and self.is_imported
        )

    @property
    def age_from_us(self) -> int:
        """The moment from which retention counts its age: its newest record, or its import."""
        return max(self.created_us, self.last_us) if self.is_from_video else self.last_us

    @property
    def oldest_us(self) -> int:
        """The moment from which retention counts the age of the file's oldest record."""
        return self.age_from_us if self.is_from_video else self.first_us

    @property
    def stored_us(self) -> int:
        """When its last record was stored on this machine; for a site's file, its arrival."""
        return self.created_us if self.is_imported else self.age_from_us

    def after_sealing(self, first_us: int, last_us: int) -> FileName:
        """The name of this file once it is sealed."""
        return replace(self, first_us=first_us, last_us=last_us, sealed=True)


def importer_of(sender: str) -> str:
    """The recorder part of the file names for one site's footage.

    Sites are hashed to 256 such names, because readers do work for each recorder name.
    """
    return f"{IMPORTER}-of-{hashlib.sha256(sender.encode()).hexdigest()[:2]}"


def parse_name(name: str) -> FileName | None:
    """Parse a file name; None if it is not a file of the log."""
    match = _NAME.fullmatch(name)
    if match is None:
        return None
    created, recorder, keep, first, last = match.groups()
    return FileName(
        created_us=int(created),
        recorder=recorder,
        keep_s=int(keep),
        first_us=int(first or 0),
        last_us=int(last or 0),
        sealed=first is not None,
    )


def read_directory(path: Path) -> list[str]:
    """All names in a directory, unordered; empty if it does not exist.

    All listings of the log come from here. It does not parse them: parsing a million names takes
    seconds, which must not count as a hanging disk.
    """
    try:
        return os.listdir(path)  # noqa: PTH208 - no Path object for each name
    except FileNotFoundError:
        return []


def parse_new_names[T](
    names: Iterable[str], known: Mapping[str, T], parse: Callable[[str], T | None]
) -> dict[str, T]:
    """The log's files by name; those in `known`, an earlier result, are not parsed again."""
    return {name: found for name in names if (found := known.get(name) or parse(name))}


def list_names(path: Path) -> list[FileName]:
    """The log's files in a directory, oldest first; empty if it does not exist."""
    return sorted(filter(None, map(parse_name, read_directory(path))))


def log_files(paths: Sequence[Path]) -> list[Path]:
    """All files of these storage paths, oldest first."""
    found = [(name, path / str(name)) for path in paths for name in list_names(path)]
    return [file for _, file in sorted(found)]


class OldestFootage:
    """Finds the age of the oldest footage on some storage paths; for one thread.

    A path that does not answer is ignored until its last call returns.
    """

    def __init__(self, paths: Sequence[Path]) -> None:
        self._executors = [(path, TimeoutExecutor(_TIMEOUT_S, "log-path")) for path in paths]

    def find(self) -> int | None:
        """The earliest `oldest_us` of the sealed files; None without sealed files.

        A file is taken to span an hour at most, because its first record may have a wrong time from
        before the clock was set.
        """
        starts: list[int] = []
        for path, executor in self._executors:
            with contextlib.suppress(OSError):
                names = map(parse_name, executor.run(partial(read_directory, path)))
                starts += [
                    max(e.oldest_us, e.age_from_us - HOUR_US) for e in names if e and e.sealed
                ]
        return min(starts, default=None)


def check_recorder(name: str) -> str:
    """Return a valid recorder name.

    Raises:
        ConfigError: the name is not valid.
    """
    if not _RECORDER.fullmatch(name):
        raise ConfigError(
            f"recorder name {name!r} is not valid: use 1 to 32 of a-z, 0-9 and '-', "
            "starting with a letter or digit"
        )
    return name


def prepare_path(path: Path, marks: DiskIdentities | None = None) -> None:
    """Prepare a storage path for writing.

    Raises:
        DiskMissing: `marks` says that its disk is missing; nothing is written.
        ConfigError: the path is a file, cannot be created or written, or has a newer version.
    """
    try:
        if marks is not None:
            marks.check(path)
        path.mkdir(parents=True, exist_ok=True)
        version = path / VERSION_FILE
        try:
            found = version.read_text().strip()
        except FileNotFoundError:
            found = ""
        _check_version(path, found)
        probe = path / f".writable-{os.getpid()}"
        probe.touch()
        probe.unlink()
        if not found:
            version.write_text(f"{LOG_VERSION}\n")
        if marks is not None:
            marks.remember(path)
    except FileExistsError, NotADirectoryError:
        raise ConfigError(
            f"storage path {path}: it or a parent is a file, not a directory; "
            "move the file away or set storage.path to a directory"
        ) from None
    except PermissionError:
        raise ConfigError(
            f"storage path {path}: no permission to write there as user {os.geteuid()}; "
            "change its owner or mode, or set storage.path to another directory"
        ) from None
    except OSError as error:
        # A full disk may get space later. Until then the writer stores gaps.
        if error.errno not in DISK_FULL_ERRNOS:
            raise unusable_path_error(path, error) from None


def unusable_path_error(path: Path, error: Exception | None) -> Exception:
    """The error for a path that failed or, with None, did not answer."""
    if error is not None and not isinstance(error, OSError):
        return error
    reason = (error.strerror or str(error)) if error else "it does not answer"
    return ConfigError(
        f"storage path {path}: {reason}; "
        "mount it for writing or set storage.path to another directory"
    )


def prepare_paths(
    paths: Sequence[Path], limit_s: float = _TIMEOUT_S, marks: DiskIdentities | None = None
) -> None:
    """Check that at least one storage path is ready for writing.

    It is no error if a disk is missing, or a path that was used before does not answer: the
    recorder waits for them.

    Raises:
        ConfigError: no path can be used; the text is about the first one that failed.
    """
    futures = [start_in_thread(partial(prepare_path, path, marks), "log-path") for path in paths]
    waiting, until = set(futures), time.monotonic() + limit_s
    while waiting and (left := until - time.monotonic()) > 0:
        done, waiting = wait(waiting, left, FIRST_COMPLETED)
        if any(isinstance(found.exception(), DiskMissing | None) for found in done):
            return
    for found in futures:
        if found.done() and (error := found.exception()) is not None:
            raise error
    if paths and not (marks and any(marks.was_used(path) for path in paths)):
        raise unusable_path_error(paths[0], None)


def _check_version(path: Path, found: str) -> None:
    if found and not found.isdigit():
        raise ConfigError(
            f"storage path {path}: {VERSION_FILE} holds {found!r}, not a version; "
            "restore it or set storage.path to another directory"
        )
    if found and int(found) > LOG_VERSION:
        raise ConfigError(
            f"storage path {path}: written by a newer Kilocam (log version {found}, this one knows "
            f"{LOG_VERSION}); run that Kilocam or set storage.path to another directory"
        )

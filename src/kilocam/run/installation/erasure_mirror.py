"""Keeps copies of the list of erasures beside the footage and beside the backups.

So a restore finds the list when the data directory is lost. The name of a copy has the id of the
installation: another one may have cameras of the same names.
"""

import asyncio
import json
import time
from collections import defaultdict
from contextlib import suppress
from functools import partial
from pathlib import Path

from kilocam.core import ConfigError
from kilocam.core.background import poll_in_thread
from kilocam.core.failures import task_failure
from kilocam.recording.log import DiskIdentities
from kilocam.recording.log.disk_timeout import TimeoutExecutor
from kilocam.recording.log.errors import DiskMissing
from kilocam.recording.types.erasures import ErasedTimes, read_erasures, write_erasures
from kilocam.run.installation.backup_state import STATE_FILE, BackupStateFile
from kilocam.run.installation.installation import Installation

_EVERY_S = 1.0
_AGAIN_S = 60.0
"""A disk may have come back, or may have been replaced."""
_HANG_S = 3.0


def installation_id(key_file: Path) -> str:
    """The id of the oldest key, which is no secret; raises `ConfigError`."""
    try:
        return str(json.loads(key_file.read_bytes())["keys"][0]["id"])
    except OSError, ValueError, LookupError, TypeError:
        raise ConfigError(f"key file {key_file} is missing or damaged: use another copy") from None


def mirror_file(place: Path, key_file: Path) -> Path:
    """The copy in a folder, for the installation with this key file; raises `ConfigError`."""
    return place / f"erasures-{installation_id(key_file)}.json"


def write_mirror(installation: Installation, place: Path) -> None:
    """Add this machine's list to the copy in a folder; raises `OSError`.

    Several machines may share the folder. Each adds again what another has overwritten.
    """
    stored = read_erasures(file := mirror_file(place, installation.key_file))
    joined = (stored or ErasedTimes()) | installation.erasures.current()
    if stored is None or len(joined) > len(stored):
        write_erasures(file, joined)


class ErasureMirror:
    """Runs in the supervisor, which ends after all processes that add to the list."""

    def __init__(self, installation: Installation) -> None:
        self._installation = installation
        self._marks = DiskIdentities(installation.data.storage_marks)
        self._disks = defaultdict[Path, TimeoutExecutor](
            partial(TimeoutExecutor, _HANG_S, "erasure-list")
        )
        self._failure = task_failure("keeping the list of erasures for a restore", "disks")

    async def run(self) -> None:
        """Work until cancelled, and once more then."""
        try:
            while True:
                seen, until_s = await asyncio.to_thread(self._inputs), time.monotonic() + _AGAIN_S
                await asyncio.to_thread(self.refresh)
                await poll_in_thread(partial(self._is_due, seen, until_s), _EVERY_S)
        except asyncio.CancelledError:
            await asyncio.to_thread(self.refresh)
            raise

    def refresh(self) -> None:
        """Bring the copies up to date. A disk that is away gets its copy when it is back."""
        installation, problem = self._installation, ""
        footage = installation.with_stored_settings().footage
        backups = BackupStateFile(installation.data).read().places
        for place in dict.fromkeys((*footage, *backups)):
            write = self._write_beside_footage if place in footage else self._write_beside_backups
            try:
                with suppress(DiskMissing, FileNotFoundError, ConfigError):
                    self._disks[place].run(partial(write, place))
            except OSError as error:
                problem = f"{place}: {error.strerror or error}; check that disk"
        self._failure.update(problem if installation.erasures.current() else "")

    def _write_beside_footage(self, place: Path) -> None:
        if self._marks.was_used(place):
            self._marks.check(place)
            write_mirror(self._installation, place)

    def _write_beside_backups(self, place: Path) -> None:
        """A backup makes the first copy. Without that one, the folder is on another disk."""
        if mirror_file(place, self._installation.key_file).exists():
            write_mirror(self._installation, place)

    def _is_due(self, seen: object, until_s: float) -> bool:
        return self._inputs() != seen or time.monotonic() > until_s

    def _inputs(self) -> list[int]:
        data, changed = self._installation.data, []
        for file in (data.erasures, data.storage_marks, data.root / STATE_FILE):
            with suppress(OSError):
                changed.append(file.stat().st_mtime_ns)
        return changed

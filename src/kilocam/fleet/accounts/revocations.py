"""Used sign-in links and ended sessions that have not expired yet.

Every request checks them, so they are in memory. A small file beside the keys keeps them over a
restart. An entry is removed when its link or session has expired.
"""

import json
import logging
import threading
from collections.abc import Callable, Mapping
from pathlib import Path

from kilocam.core import Clock, SystemClock
from kilocam.core.failures import TASK_FAILING, LastingFailure
from kilocam.core.files import write_atomic

_VERSION = 1
_log = logging.getLogger(__name__)


class Revocations:
    """Names of links and sessions, each with its expiry.

    Args:
        file: stores them; None: in memory only.
        clock: the time, to remove expired ones.

    Attributes:
        claim: passes a new entry to other servers, and says whether it was new there too.
    """

    def __init__(self, file: Path | None = None, clock: Clock | None = None) -> None:
        self._file = file
        self._clock = clock or SystemClock()
        self._lock = threading.Lock()
        self.entries: Mapping[str, int] = {} if file is None else _read(file)
        """The expiry of each name."""
        self.claim: Callable[[str, int], bool] = lambda _name, _until_us: True

    def __contains__(self, name: str) -> bool:
        return name in self.entries

    def add(self, name: str, until_us: int) -> bool:
        """Add `name`; return whether it was new. Writes the file, so it may block.

        It takes effect at once. If the file cannot be written, a restart undoes it.
        """
        with self._lock:
            if name in self.entries:
                return False
            self._extend({name: until_us})
        return self.claim(name, until_us)

    def merge(self, entries: Mapping[str, int]) -> None:
        """Add the entries of other servers. May block."""
        with self._lock:
            self._extend(entries)

    def _extend(self, entries: Mapping[str, int]) -> None:
        now = self._clock.wall_us()
        current = {each: until for each, until in self.entries.items() if until > now}
        # Replace the dict, never change it: readers take no lock.
        self.entries = {**entries, **current}
        if self._file is not None:
            self._write(self._file)

    def _write(self, file: Path) -> None:
        failure = LastingFailure(TASK_FAILING, "disks", "storing ended sessions", after_s=0)
        try:
            write_atomic(file, json.dumps({"version": _VERSION, "until_us": self.entries}))
        except OSError as error:
            problem = (
                f"{file}: {error.strerror}; ended sessions may open again after a restart: free "
                "disk space or correct the permissions"
            )
            _log.error("%s", problem)
            failure.report(f"{problem}, then sign out once")
        else:
            failure.clear()


def _read(file: Path) -> dict[str, int]:
    """The stored entries; none if the file is damaged, so that the API starts all the same."""
    try:
        content = json.loads(file.read_text())
        return {str(name): int(until) for name, until in content["until_us"].items()}
    except FileNotFoundError:
        return {}
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
        _log.error(
            "%s cannot be read (%s): sessions that were ended may open again until they expire",
            file,
            error,
        )
        return {}

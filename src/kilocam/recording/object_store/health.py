"""What goes wrong with copies, as one line for the page and as few lines in the log."""

import logging
import threading
from collections.abc import Mapping

from kilocam.core import HOUR_US, Clock, format_size, format_time
from kilocam.recording.object_store.local_files import Backlog, Loss

_SLOW_US = HOUR_US // 6
"""A backlog that has grown over this time means that the store is too slow."""
_SHOW_LOSS_US = 24 * HOUR_US
_WARN_AT_HOURS = (24, 1)
_log = logging.getLogger(__name__)


class CopyHealth:
    """Collects the failures of all tasks, which usually have one cause; for several threads."""

    def __init__(self, store: str, clock: Clock) -> None:
        self.error_count = 0
        self.lag_us = 0
        """Age of the oldest sealed file without a copy."""
        self._store = store
        self._clock = clock
        self._lock = threading.Lock()
        self._failures: Mapping[str, str] = {}
        self._logged: set[str] = set()
        self._slow = self._space = self._loss = ""
        self._sample: tuple[int, int] | None = None
        """Time and size of an earlier backlog that has not been empty since."""
        self._warned_hours: int | None = None

    @property
    def has_failed(self) -> bool:
        """Whether the last attempt of a task failed."""
        return bool(self._failures)

    @property
    def problem(self) -> str:
        """Cause, remedy and consequence; empty if all is well."""
        cause = next(iter(self._failures.values()), self._slow)
        return ". ".join(filter(None, (cause, self._space, self._loss)))

    def failed(self, task: str, cause: str, unexpected: Exception | None = None) -> None:
        """Note a failure; each cause is logged once until all tasks work again."""
        with self._lock:
            self.error_count += 1
            self._failures = {**self._failures, task: cause}
            if cause not in self._logged:
                self._logged.add(cause)
                _log.warning(
                    "%s. Recording continues, and Kilocam tries again", cause, exc_info=unexpected
                )

    def succeeded(self, task: str) -> None:
        """Note that a task works."""
        with self._lock:
            self._failures = {name: text for name, text in self._failures.items() if name != task}
            if self._logged and not self._failures:
                self._logged.clear()
                _log.info("object store %s works again", self._store)

    def update(self, backlog: Backlog, free_bytes: int, loss: Loss | None) -> None:
        """Judge the files that wait."""
        now = self._clock.wall_us()
        self.lag_us = max(now - backlog.files[0].name.stored_us, 0) if backlog.files else 0
        self._judge_speed(backlog)
        self._space = ""
        if backlog.files and (self._failures or self._slow):
            self._judge_space(backlog, free_bytes)
        elif not backlog.files:
            self._warned_hours = None
        self._loss = ""
        if loss is not None and now - loss.noticed_us < _SHOW_LOSS_US:
            self._loss = (
                f"Footage between {format_time(loss.first_us)} and {format_time(loss.last_us)} is "
                f"lost: files deleted for space without a copy: {loss.file_count}"
            )

    def _judge_speed(self, backlog: Backlog) -> None:
        now = self._clock.monotonic_us()
        if not backlog.files or self._failures:
            self._sample, self._slow = None, ""
        elif self._sample is None:
            self._sample = now, backlog.size
        elif now - self._sample[0] >= _SLOW_US:
            was_slow, self._slow = self._slow, ""
            if backlog.size >= self._sample[1] and self.lag_us >= _SLOW_US:
                self._slow = (
                    f"object store {self._store}: it takes footage more slowly than the cameras "
                    "send it; check the store and the network to it"
                )
                if not was_slow:
                    _log.warning("%s", self._slow)
            self._sample = now, backlog.size

    def _judge_space(self, backlog: Backlog, free_bytes: int) -> None:
        """Files that have a copy give way to new ones, so they count as space."""
        recorded_us = backlog.files[-1].name.stored_us - backlog.files[0].name.created_us
        room = free_bytes + backlog.copied_count * backlog.size // len(backlog.files)
        hours = room * max(recorded_us, 1_000_000) // max(backlog.size, 1) // HOUR_US
        self._space = f"{format_size(backlog.size)} wait for their copy"
        limit = min((each for each in _WARN_AT_HOURS if hours < each), default=None)
        if limit is not None:
            left = f"about {hours} h" if hours else "less than an hour"
            self._space += f"; the disks are full in {left}, and then the oldest footage is lost"
            if self._warned_hours is None or limit < self._warned_hours:
                self._warned_hours = limit
                _log.warning("object store %s: %s", self._store, self._space)

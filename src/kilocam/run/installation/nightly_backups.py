"""Starts the nightly backup, and tells Health about backups that fail or are overdue."""

import asyncio
import json
import logging
import os
import signal
import subprocess
import sys
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import datetime, time, timedelta, tzinfo
from pathlib import Path

from kilocam.core import DAY_US, HOUR_US, SECOND_US, Clock, SystemClock, format_time
from kilocam.core.background import align_pause
from kilocam.core.failures import LastingFailure
from kilocam.run.installation.backup_state import BackupPlace, BackupState, BackupStateFile
from kilocam.run.installation.installation import Installation

COMMAND = sys.executable, "-P", "-m", "kilocam.cli.backup.nightly"
_EVERY_S = 5.0
_START_S = 300.0
_RETRY_US = HOUR_US
_OVERDUE_US = 6 * HOUR_US
"""A backup that runs for so long is overdue."""
_SHOWN_US = 8 * DAY_US
"""So long Health shows the failure of a command that is not run again; some run once a week."""
_log = logging.getLogger(__name__)


def last_due_us(at: str, zone: tzinfo, now_us: int) -> int:
    """The last moment at which the clocks of a zone showed the time of day `at`."""
    now = datetime.fromtimestamp(now_us / SECOND_US, zone)
    days = now.date(), now.date() - timedelta(days=1)
    moments = (datetime.combine(day, time.fromisoformat(at), zone).timestamp() for day in days)
    return max(round(each * SECOND_US) for each in moments if each <= now.timestamp())


@dataclass(frozen=True, slots=True)
class _Attempt:
    process: subprocess.Popen[bytes]
    settings: object
    begun_us: int


@dataclass(slots=True)
class NightlyBackups:
    """Runs in the supervisor. The backup is a process, because its disk may hang.

    `config` is the settings file, which belongs into the backup.
    """

    installation: Installation
    config: Path | None
    command: Sequence[str] = COMMAND
    clock: Clock = field(default_factory=SystemClock)
    _attempt: _Attempt | None = None
    _shown: dict[Path, LastingFailure] = field(default_factory=dict)

    async def run(self, wait_ready: Callable[[], Awaitable[object]]) -> None:
        """Work until cancelled. `wait_ready` returns when the processes have started."""
        with suppress(TimeoutError):  # one that does not start must not prevent all backups
            async with asyncio.timeout(_START_S):
                await wait_ready()
        try:
            while True:
                await asyncio.to_thread(self.check)
                await asyncio.sleep(align_pause(_EVERY_S))
        finally:
            self._stop()

    def check(self) -> None:
        """Start a backup if one is due, and bring Health up to date; blocks."""
        installation = self.installation.with_stored_settings()
        settings, now_us = installation.settings, self.clock.wall_us()
        if self._attempt and self._attempt.settings != settings.backup:
            self._stop()
        status = self._attempt.process.poll() if self._attempt else 0
        state = BackupStateFile(installation.data).read()
        problems = {
            place: each.text
            for place, each in state.failures.items()
            if not each.is_nightly and now_us - each.at_us < _SHOWN_US
        }
        if settings.backup.path:
            place = Path(settings.backup.path)
            due_us = last_due_us(settings.backup.at, settings.site.zone, now_us)
            if problem := self._advance(installation, state, status, due_us):
                problems[place] = problem
        self._show(problems)

    def _advance(
        self, installation: Installation, state: BackupState, status: int | None, due_us: int
    ) -> str:
        """Returns the problem of the nightly backup. `status` is None while an attempt runs."""
        place, now_us = Path(installation.settings.backup.path), self.clock.wall_us()
        made_us, failure = state.places.get(place, BackupPlace()).made_us, state.failures.get(place)
        age_us = abs(now_us - self._attempt.begun_us) if self._attempt else _RETRY_US
        if status is None and age_us > _OVERDUE_US:
            last = f"the last one is of {format_time(made_us)}" if made_us else "there is none yet"
            return f"the backup to {place} is overdue, and {last}: check that disk"
        if due_us <= made_us < now_us + DAY_US and not failure:
            return ""
        if status is not None and age_us >= _RETRY_US:
            self._start(installation)
        if failure:
            return failure.text
        return (
            f"the backup to {place} has ended with status {status}: see the log" if status else ""
        )

    def _start(self, installation: Installation) -> None:
        settings = installation.settings.backup
        _log.info("making a backup in %s", settings.path)
        config = self.config and str(self.config)
        request = {"installation": installation.to_json(), "config": config}
        process = subprocess.Popen(self.command, stdin=subprocess.PIPE, process_group=0)
        self._attempt = _Attempt(process, settings, self.clock.wall_us())
        assert process.stdin is not None
        with suppress(BrokenPipeError), process.stdin:
            process.stdin.write(json.dumps(request).encode())

    def _stop(self) -> None:
        """The next backup deletes what this one leaves."""
        attempt, self._attempt = self._attempt, None
        if attempt and attempt.process.poll() is None:
            os.killpg(attempt.process.pid, signal.SIGKILL)
            with suppress(subprocess.TimeoutExpired):  # a disk that hangs may hold it
                attempt.process.wait(1)

    def _show(self, problems: dict[Path, str]) -> None:
        for place in problems.keys() - self._shown.keys():
            self._shown[place] = LastingFailure("backup_failing", "disks", str(place), after_s=0)
        for place, failure in self._shown.items():
            failure.update(problems.get(place, ""))

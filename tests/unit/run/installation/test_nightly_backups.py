"""When the nightly backup starts, and what Health learns. A small program stands for the backup."""

import sys
from dataclasses import dataclass
from zoneinfo import ZoneInfo

import pytest
from testlib.recorder_harness import wait_until

from kilocam.core import DAY_US, HOUR_US, format_time, now_us, parse_time
from kilocam.core.failures import current_failures
from kilocam.core.settings import Settings
from kilocam.run.installation.backup_state import BackupStateFile
from kilocam.run.installation.installation import Installation
from kilocam.run.installation.nightly_backups import NightlyBackups, last_due_us


@dataclass
class LaterClock:
    ahead_us: int = 0

    def wall_us(self) -> int:
        return now_us() + self.ahead_us


@pytest.fixture
def nightly(tmp_path):
    home = Installation.load(tmp_path / "data", Settings())
    home.data.open()
    assert home.keyring
    backups = NightlyBackups(home, None, clock=LaterClock())
    choose_folder(backups, str(tmp_path / "nas"))
    yield backups
    choose_folder(backups, None)
    BackupStateFile(home.data).note_success(tmp_path / "nas", tmp_path)
    assert problems(backups) == ""


def choose_folder(backups, path):
    stored = backups.installation.stored_settings
    stored.change({"backup.path": path})
    stored.end_trial(stored.read().on_trial, "")


def problems(backups) -> str:
    backups.check()
    return " ".join(e.detail for e in current_failures() if e.kind == "backup_failing")


@pytest.mark.parametrize(
    ("now", "due"),
    [
        ("2026-07-01T00:29:59Z", "2026-06-30T00:30:00Z"),
        ("2026-07-01T00:30:00Z", "2026-07-01T00:30:00Z"),
        ("2026-03-29T12:00:00Z", "2026-03-29T01:30:00Z"),  # that day has no 02:30
        ("2026-10-25T01:45:00Z", "2026-10-25T00:30:00Z"),  # and this one has it twice
    ],
)
def test_backup_is_due_once_on_each_day(now, due):
    found_us = last_due_us("02:30", ZoneInfo("Europe/Berlin"), parse_time(now))
    assert format_time(found_us) == format_time(parse_time(due))


def test_crashed_backup_shows_until_one_succeeds_and_the_next_night_has_another(nightly, tmp_path):
    runs = tmp_path / "runs"
    nightly.command = "sh", "-c", f"echo >> {runs}; exit 3"
    wait_until(lambda: "status 3" in problems(nightly), 60, "the failure")
    BackupStateFile(nightly.installation.data).note_success(tmp_path / "nas", tmp_path)
    assert (problems(nightly), runs.read_text()) == ("", "\n")
    nightly.clock.ahead_us = DAY_US
    wait_until(lambda: problems(nightly) and runs.read_text() == "\n\n", 60, "the next night")


def test_backup_that_hangs_is_overdue(nightly):
    nightly.command = sys.executable, "-c", "import signal; signal.pause()"
    assert problems(nightly) == ""
    nightly.clock.ahead_us = 7 * HOUR_US
    assert "overdue" in problems(nightly)


def test_failure_of_the_command_shows_without_a_nightly_backup(nightly, tmp_path):
    choose_folder(nightly, None)
    state = BackupStateFile(nightly.installation.data)
    state.note_failure(tmp_path / "usb", "the disk is full", is_nightly=False)
    state.note_failure(tmp_path / "nas", "it is switched off by now", is_nightly=True)
    assert problems(nightly) == "the disk is full"

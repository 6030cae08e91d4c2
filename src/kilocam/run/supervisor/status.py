"""The lock of the data directory, and status.json with the state of all processes."""

import fcntl
import json
import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from kilocam.core import ConfigError, now_us, redact_url_paths
from kilocam.core.data_dir import data_dir_error
from kilocam.core.failures import FailureReport, current_failures
from kilocam.core.files import write_atomic
from kilocam.run.supervisor.child_spec import ChildStatus
from kilocam.run.supervisor.logging_setup import redact

STATUS_VERSION = 1
_MAX_STATUS_AGE_US = 10_000_000
"""The status is written every second."""


class DataLock:
    """Lock that permits one supervisor for a data directory; the kernel frees it when it ends."""

    def __init__(self, run_dir: Path) -> None:
        self._path = run_dir / "lock"
        self._fd = -1

    def __enter__(self) -> DataLock:
        """Take the lock.

        Raises:
            ConfigError: another process has it, or the directory cannot be written.
        """
        try:
            self._fd = os.open(self._path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        except OSError as error:
            raise data_dir_error(self._path.parent.parent, error) from None
        try:
            fcntl.flock(self._fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            holder = os.pread(self._fd, 20, 0).decode(errors="replace").strip() or "unknown"
            os.close(self._fd)
            raise ConfigError(
                f"data directory {self._path.parent.parent} is in use by kilocam, process "
                f"{holder}; stop that one or choose another with --data"
            ) from None
        os.ftruncate(self._fd, 0)
        with suppress(OSError):  # a full disk: the lock works, but shows no process id
            os.pwrite(self._fd, f"{os.getpid()}\n".encode(), 0)
        return self

    def __exit__(self, *_: object) -> None:
        os.close(self._fd)


def running_supervisor(run_dir: Path) -> int | None:
    """Process id of the supervisor that uses this data directory; None if none runs."""
    try:
        status = _read_status(run_dir)
        return int(status["pid"]) if status["state"] != "stopped" else None
    except OSError, ValueError, KeyError, TypeError:
        return None


def read_readiness(run_dir: Path) -> dict[str, bool]:
    """Whether each child is ready, from status.json.

    Raises:
        OSError, ValueError, KeyError: status.json cannot be read, or is too old.
    """
    return {child["name"]: bool(child["ready"]) for child in _read_status(run_dir)["children"]}


def read_loads(run_dir: Path) -> dict[str, float]:
    """The load of each child; empty without a current status.json."""
    try:
        return {child["name"]: float(child["load"]) for child in _read_status(run_dir)["children"]}
    except OSError, ValueError, KeyError:
        return {}


def read_failures(run_dir: Path) -> list[FailureReport]:
    """The lasting failures of all processes; none without a current status.json."""
    try:
        status = _read_status(run_dir)
        processes = status, *status["children"]
        found = [FailureReport(**e) for process in processes for e in process.get("failures", ())]
    except OSError, ValueError, KeyError, TypeError:
        return []
    found.sort(key=lambda each: each.since_us, reverse=True)  # of equal ones, the oldest stays
    return [*{each.key: each for each in found}.values()][::-1]


def own_failures() -> list[FailureReport]:
    """The lasting failures of this process, without secrets."""
    return [
        replace(each, subject=without_secrets(each.subject), detail=without_secrets(each.detail))
        for each in current_failures()
    ]


def without_secrets(text: str) -> str:
    """The text as Health may show it."""
    return redact_url_paths(redact(text))


def _read_status(run_dir: Path) -> dict[str, Any]:  # Any: values of JSON
    file = run_dir / "status.json"
    status: dict[str, Any] = json.loads(file.read_text())
    age_us = now_us() - status["updated_us"]
    if age_us >= _MAX_STATUS_AGE_US:
        raise ValueError(f"{file} is {age_us // 1_000_000} s old: is its disk full?")
    return status


def write_status(run_dir: Path, state: str, children: Sequence[ChildStatus]) -> None:
    """Replace status.json in one step."""
    write_atomic(
        run_dir / "status.json",
        json.dumps(
            {
                "version": STATUS_VERSION,
                "pid": os.getpid(),
                "state": state,
                "updated_us": now_us(),
                "failures": own_failures(),
                "children": children,
            },
            # `asdict` copies each value, which takes most of the time.
            default=lambda each: {name: getattr(each, name) for name in each.__slots__},
        ),
        durable=False,
    )

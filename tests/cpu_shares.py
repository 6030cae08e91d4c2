"""A plug-in that gives each parallel worker, with its processes, an equal share of the CPUs.

Linux shares the CPUs among sessions first (sched(7), "autogroup"), and priorities count only within
one. In a common session, the analyst of one test would yield to every process of the other tests.
"""

import os
import signal
from contextlib import suppress

import psutil
import pytest


def pytest_configure(config: pytest.Config) -> None:
    if hasattr(config, "workerinput"):
        os.setsid()


def pytest_keyboard_interrupt() -> None:
    """Pass Ctrl-C on, since the terminal sends it only to its own session."""
    for child in psutil.Process().children():
        with suppress(ProcessLookupError, PermissionError):
            if os.getsid(child.pid) == child.pid:
                os.killpg(child.pid, signal.SIGINT)

"""A plug-in that measures the CPU time of each test file, with all processes that its tests start.

`tools/test_costs.py` compares the result with the recorded shares.
"""

import os
from collections import Counter
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path

import pytest
from testlib.process_tree import process_family

_TICKS_PER_S = os.sysconf("SC_CLK_TCK")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--cpu-file", type=Path, help="add each test file's CPU seconds there")


def pytest_configure(config: pytest.Config) -> None:
    if file := config.getoption("cpu_file"):
        config.pluginmanager.register(_Meter())
        if not hasattr(config, "workerinput"):
            config.pluginmanager.register(_Totals(file))


def family_cpu_s(pid: int) -> float:
    """CPU time of a process and its descendants, also of ended ones; see proc_pid_stat(5)."""
    ticks = 0
    for each in process_family(pid):
        with suppress(OSError):
            fields = Path(f"/proc/{each}/stat").read_text().rpartition(") ")[2].split()
            ticks += sum(map(int, fields[11:15]))
    return ticks / _TICKS_PER_S


class _Meter:
    """Runs where the tests run, and adds the CPU time to the last reports of each file."""

    def __init__(self) -> None:
        self._before_s = 0.0
        self._is_last = False

    def pytest_collection_finish(self) -> None:
        self._before_s = family_cpu_s(os.getpid())

    def pytest_runtest_protocol(self, item: pytest.Item, nextitem: pytest.Item | None) -> None:
        self._is_last = nextitem is None or nextitem.path != item.path

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if self._is_last:
            now_s = family_cpu_s(os.getpid())
            # A process that outlives its parent leaves the family, and takes its time along.
            # Chromium's do so in a teardown, so the time before that is counted by itself.
            report.cpu_s, self._before_s = max(0.0, now_s - self._before_s), now_s
        return report


class _Totals:
    """Runs where the reports arrive."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._cpu_s = Counter()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._cpu_s[report.nodeid.partition("::")[0]] += getattr(report, "cpu_s", 0.0)

    def pytest_sessionfinish(self) -> None:
        with self._file.open("a") as lines:
            lines.writelines(f"{seconds:.2f} {file}\n" for file, seconds in self._cpu_s.items())

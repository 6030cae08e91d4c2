"""A pytest plug-in that skips the tests for which this machine lacks a program or a model.

A test names what it needs by `pytest.mark.needs`, or by `require` in the code that uses it. A
program or a cached file that it opens directly needs no name: the error has it.

With `--plain`, all that `./start` does not need counts as missing, even where it is installed. So
plain `./test` runs the same tests on each machine.
"""

import json
import os
import subprocess
from collections import Counter
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import Any

import pytest
from testlib.requirements import (
    FROM_SETUP,
    REQUIREMENTS,
    MissingRequirementError,
    cache_of_tests,
    hidden,
    is_present,
    require,
)

_PREFIX = "needs "
_WHOLE_PRODUCT = ("tests/acceptance/", "tests/chaos/", "tests/released/")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--no-missing", action="store_true", help="fail where a program is missing")
    parser.addoption("--missing-file", type=Path, help="add what was missing to this file")
    parser.addoption("--plain", action="store_true", help="skip what needs more than ./start does")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "needs(*names): entries of testlib/requirements.py")
    if config.getoption("plain"):
        hidden.update(REQUIREMENTS.keys() - FROM_SETUP)
        _refuse_hidden_programs()


def _refuse_hidden_programs() -> None:
    """Make the start of a hidden program raise `MissingRequirementError`."""
    start = subprocess.Popen.__init__

    def start_unless_hidden(self: Any, args: Any, *more: Any, **options: Any) -> None:
        program = args if isinstance(args, str | bytes | os.PathLike) else args[0]
        require(*hidden.intersection(_owners(os.fsdecode(program))))
        start(self, args, *more, **options)

    subprocess.Popen.__init__ = start_unless_hidden


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    if item.nodeid.startswith(_WHOLE_PRODUCT):
        require("models")
    names = [name for marker in item.iter_markers("needs") for name in marker.args]
    require(*hidden.intersection(names), *names)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    name = report.failed and call.excinfo and _find_missing(call.excinfo.value)
    if name and (name in hidden or not item.config.getoption("no_missing")):
        report.outcome = "skipped"
        report.longrepr = (str(item.path), (item.location[1] or 0) + 1, _PREFIX + name)
    return report


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """`./test` runs several stages, and sums these lines up at its end."""
    file = terminalreporter.config.getoption("missing_file")
    if file and not hasattr(terminalreporter.config, "workerinput"):  # or each would count twice
        reasons = (each.longrepr[2] for each in terminalreporter.stats.get("skipped", ()))
        needed = (each.removeprefix(_PREFIX) for each in reasons if each.startswith(_PREFIX))
        names = Counter(name for name in needed if name not in hidden)
        with file.open("a") as lines:
            lines.write(json.dumps(names) + "\n")


def _find_missing(error: BaseException) -> str | None:
    """The requirement that explains an error."""
    for each in _causes(error):
        if isinstance(each, MissingRequirementError):
            return each.name
        if isinstance(each, FileNotFoundError):
            for name in _owners(str(each.filename)):
                if not is_present(name):
                    return name
    return None


def _owners(file: str) -> list[str]:
    """The requirements that bring a program or a file of the cache."""
    if Path(file).is_relative_to(cache_of_tests()):
        return ["models", "campus-film"] if Path(file).parent.name == "footage" else ["models"]
    return [name for name, each in REQUIREMENTS.items() if file in each.programs]


def _causes(error: BaseException | None) -> Iterator[BaseException]:
    if error is not None:
        yield error
        for each in (*getattr(error, "exceptions", ()), error.__context__):
            yield from _causes(each)

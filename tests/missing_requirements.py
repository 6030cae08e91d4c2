"""A pytest plug-in that skips the tests for which this machine lacks a program or a model.

A test names what it needs by `pytest.mark.needs`, or by `require` in the code that uses it. A
program or a cached file that it opens directly needs no name: the error has it.
"""

import json
from collections import Counter
from collections.abc import Generator, Iterator
from pathlib import Path

import pytest
from testlib.requirements import (
    REQUIREMENTS,
    MissingRequirementError,
    cache_of_tests,
    is_present,
    require,
)

_PREFIX = "needs "
_WHOLE_PRODUCT = ("tests/acceptance/", "tests/chaos/", "tests/released/")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--no-missing", action="store_true", help="fail where a program is missing")
    parser.addoption("--missing-file", type=Path, help="add what was missing to this file")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "needs(*names): entries of testlib/requirements.py")


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    if item.nodeid.startswith(_WHOLE_PRODUCT):
        require("models")
    for marker in item.iter_markers("needs"):
        require(*marker.args)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    may_skip = report.failed and call.excinfo and not item.config.getoption("no_missing")
    if may_skip and (name := _find_missing(call.excinfo.value)):
        report.outcome = "skipped"
        report.longrepr = (str(item.path), (item.location[1] or 0) + 1, _PREFIX + name)
    return report


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """`./test` runs several stages, and sums these lines up at its end."""
    file = terminalreporter.config.getoption("missing_file")
    if file and not hasattr(terminalreporter.config, "workerinput"):  # or each would count twice
        reasons = (each.longrepr[2] for each in terminalreporter.stats.get("skipped", ()))
        names = Counter(each.removeprefix(_PREFIX) for each in reasons if each.startswith(_PREFIX))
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

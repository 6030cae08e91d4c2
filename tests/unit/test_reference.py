"""The reference manual says what the source says, and its example runs."""

import re
import subprocess
import sys

import pytest
from tools import clients
from tools.reference import COMMAND, PAGES, PARTS, ROOT, renewed


@pytest.mark.parametrize("page", PARTS)
def test_page_is_up_to_date(page: str) -> None:
    if renewed(page) != (PAGES / page).read_text():
        pytest.fail(f"docs/reference/{page} is out of date: run {COMMAND}")


def test_example_of_the_log_format_lists_all_records() -> None:
    example = re.search(r"```python\n(.*?)```", (PAGES / "log-format.md").read_text(), re.DOTALL)
    assert example is not None
    [file] = (ROOT / "tests/integration/recording/log/golden").glob("*.kcw")
    listed = subprocess.run(
        [sys.executable, "-c", example[1], file], capture_output=True, text=True, check=True
    ).stdout.splitlines()
    assert [line[0] for line in (listed[0], listed[-1])] == ["0", "6"]


def test_generated_clients_are_up_to_date() -> None:
    outdated = [file.name for file, text in clients.generate().items() if file.read_text() != text]
    assert outdated == [], f"run {clients.COMMAND}"

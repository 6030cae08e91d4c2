"""The files and tests that docs/explanation/distributed-systems.md names exist."""

import re
from pathlib import Path

PAGE = Path(__file__).parents[2] / "docs/explanation/distributed-systems.md"
NAMED = re.compile(r"\[`([^`]+)`\]\(([^)]+)\)")


def test_named_files_and_tests_exist():
    for name, link in NAMED.findall(PAGE.read_text()):
        text = (PAGE.parent / link).read_text()
        assert f"def {name}(" in text if name.startswith("test_") else link.endswith(name), name


def test_each_problem_has_a_file_and_a_test():
    rows = re.findall(r"^\| (\d+)\. .+\|.+\|(.+)\|(.+)\|$", PAGE.read_text(), re.MULTILINE)
    assert [int(number) for number, _, _ in rows] == [*range(1, 27)]
    for number, files, tests in rows:
        assert NAMED.search(files), number
        assert NAMED.search(tests)[1].startswith("test_"), number

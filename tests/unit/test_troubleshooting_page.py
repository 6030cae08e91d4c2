"""The headings of docs/how-to/troubleshooting.md are messages that the code still has."""

import ast
import re
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path

import pytest
from testlib.source_files import source_files

ROOT = Path(__file__).parents[2]
PAGE = ROOT / "docs/how-to/troubleshooting.md"
OTHERS = {
    "http address …: Address already in use",  # the second half is the system's
    'Live pictures stay at "Connecting…"',
    "Recordings are deleted too early",
}
"""Headings that are no message of Kilocam's."""
WORDS = 5


def literals(source: str) -> Iterator[str]:
    """Texts of a module; `…` stands for each value that is put in."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.JoinedStr):
            yield "".join(
                str(part.value) if isinstance(part, ast.Constant) else "…" for part in node.values
            )
        elif isinstance(node, ast.Constant) and isinstance(node.value, str):
            yield re.sub(r"%[sd]", "…", node.value)


@cache
def messages(source: str) -> str:
    return "\n".join(literals(source))


@pytest.fixture(scope="module")
def has_message() -> Callable[[str], bool]:
    files = [*source_files(), ROOT / "tools/platform_check.py"]
    modules = [file.read_text() for file in files]
    page = "\n".join(e.read_text() for e in (ROOT / "src/kilocam/api/web/page/src").rglob("*.tsx"))

    def has(text: str) -> bool:
        """Parsing all modules would take seconds."""
        words = sorted(re.findall(r"\w+", text), key=len, reverse=True)
        likely = (each for each in modules if all(word in each for word in words))
        return text in page or any(text in messages(each) for each in likely)

    return has


def headings() -> list[str]:
    found = re.findall(r"^### (.+)$", PAGE.read_text(), re.MULTILINE)
    return [each for each in found if each not in OTHERS]


@pytest.mark.parametrize("heading", headings())
def test_a_message_has_these_words(heading: str, has_message: Callable[[str], bool]) -> None:
    longest = max((part.split() for part in heading.split("…")), key=len)
    many = min(WORDS, len(longest))
    runs = [" ".join(longest[at : at + many]) for at in range(len(longest) - many + 1)]
    assert any(has_message(run.strip(" :;,.()")) for run in runs), "the message has changed"

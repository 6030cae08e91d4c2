"""The design pages name all packages, and only files that exist."""

import re
from functools import cache
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PAGES = [ROOT / "CONTRIBUTING.md", *sorted((ROOT / "docs/design").glob("*.md"))]
_FILE = re.compile(r"`([a-z_][a-z0-9_/]*\.(?:py|pxd|sql|toml))`")
_NOT_SOURCES = {"kilocam.toml"}


@cache
def paths() -> list[str]:
    folders = [
        ROOT / name for name in ("src", "tests", "testlib", "bench", "tools", "deploy", "docs")
    ]
    files = [*ROOT.iterdir(), *(file for folder in folders for file in folder.rglob("*.*"))]
    return [file.as_posix() for file in files]


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_named_files_exist(page: Path) -> None:
    named = set(_FILE.findall(page.read_text())) - _NOT_SOURCES
    assert [name for name in named if not any(p.endswith(f"/{name}") for p in paths())] == []


def test_table_of_packages_is_complete() -> None:
    table = (ROOT / "docs/design/README.md").read_text().split("## Packages")[1].split("\n## ")[0]
    rows = re.findall(r"^\| (`.+?) \|", table, re.M)
    listed = {name for row in rows for name in re.findall(r"`(\w+)`", row)}
    assert listed == {file.parent.name for file in ROOT.glob("src/kilocam/*/__init__.py")}

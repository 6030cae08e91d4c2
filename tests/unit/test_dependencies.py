"""`pip install` takes the newest packages that are allowed, which no lock protects."""

import re
import tomllib
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from tools import notice

ROOT = Path(__file__).parents[2]
UNBOUNDED = {"certifi", "cryptography", "pyarrow", "typing-extensions"}
"""Their interfaces stay, and the first two must follow each security fix."""


def test_dependencies_have_an_upper_bound_that_the_lock_keeps() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    extras = [each for extra in project["optional-dependencies"].values() for each in extra]
    lock = (ROOT / "requirements/test.txt").read_text()
    for wanted in map(Requirement, [*project["dependencies"], *extras]):
        assert "<" in str(wanted.specifier) or wanted.name in UNBOUNDED, wanted
        locked = re.findall(rf"^{wanted.name}==(\S+)", lock, re.M)
        assert locked, wanted
        assert all(each in wanted.specifier for each in locked), wanted


def test_notice_lists_the_locked_packages() -> None:
    text = notice.FILE.read_text()
    assert notice.renewed(text, notice.LOCK.read_text()) == text, f"run {notice.COMMAND}"


def test_notice_follows_the_lock_and_keeps_licences_of_absent_versions() -> None:
    head = "each under its own licence:\n\n"
    text = f"{head}  gone  MIT\n  tqdm  ISC\n"
    lock = "tqdm==0.1 \\\n    --hash=sha256:0\ncolorama==1 ; sys_platform == 'win32' \\\n"
    assert notice.renewed(text, lock) == f"{head}  tqdm  ISC\n"
    with pytest.raises(LookupError, match="absent"):
        notice.renewed(text, f"{lock}absent==1\n")

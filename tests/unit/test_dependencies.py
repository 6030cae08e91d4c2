"""`pip install` takes the newest packages that are allowed, which no lock protects."""

import re
import tomllib
from pathlib import Path

from packaging.requirements import Requirement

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

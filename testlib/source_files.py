"""The Python files of Kilocam."""

import os
from pathlib import Path

import kilocam

SOURCE = Path(kilocam.__file__).parent


def source_files() -> list[Path]:
    """All of them, without a walk through the thousands of files of the page's packages."""
    found = []
    for folder, folders, names in os.walk(SOURCE):
        folders[:] = [each for each in folders if each != "node_modules"]
        found += [Path(folder, name) for name in names if name.endswith(".py")]
    return sorted(found)

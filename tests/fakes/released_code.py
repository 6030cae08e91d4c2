"""The code of an earlier release, from the history of this checkout."""

import subprocess
import sys
from pathlib import Path

from bench.harness.requirements import CHECKOUT, require


def released_python(commit: str, folder: Path) -> str:
    """A Python that imports the code of a commit, without its optional compiled modules."""
    require("git", "git-history")
    argv = ["git", "-C", str(CHECKOUT), "archive", commit, "src"]
    archive = subprocess.run(argv, capture_output=True, check=True).stdout
    subprocess.run(["tar", "-x", "-C", str(folder)], input=archive, check=True)
    python = folder / "python"
    python.write_text(f'#!/bin/sh\nPYTHONPATH="{folder}/src" exec "{sys.executable}" "$@"\n')
    python.chmod(0o755)
    return str(python)

"""The code of an earlier release, from the history of this checkout."""

import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from bench.harness.requirements import CHECKOUT, require

COMMITS = {"0.3.0": "7f4599aa", "0.4.0": "08906f49"}
LAST_RELEASE = list(COMMITS)[-1]
"""The version that benchmarks must not fall behind."""


def released_python(commit: str, folder: Path) -> str:
    """A Python that imports the code of a commit, without its optional compiled modules."""
    require("git", "git-history")
    argv = ["git", "-C", str(CHECKOUT), "archive", commit, "src", "hatch_build.py"]
    archive = subprocess.run(argv, capture_output=True, check=True).stdout
    subprocess.run(["tar", "-x", "-C", str(folder)], input=archive, check=True)
    python = folder / "python"
    path = f"{folder}/src${{PYTHONPATH:+:$PYTHONPATH}}"
    python.write_text(f'#!/bin/sh\nPYTHONPATH="{path}" exec "{sys.executable}" "$@"\n')
    python.chmod(0o755)
    return str(python)


@contextmanager
def compiled_release(version: str = LAST_RELEASE) -> Iterator[str]:
    """The same for a version, with its compiled modules, for comparisons of speed."""
    with tempfile.TemporaryDirectory(prefix="kilocam-release-") as name:
        Path(name).chmod(0o755)
        python = released_python(COMMITS[version], Path(name))
        subprocess.run([sys.executable, str(Path(name, "hatch_build.py"))], check=True)
        yield python

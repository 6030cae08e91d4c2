"""The code of an earlier release, from the history of this checkout."""

import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from testlib.requirements import CHECKOUT, cache_of_tests, require

COMMITS = {"0.3.0": "7f4599aa", "0.4.0": "08906f49", "0.5.0": "d5f66a16"}
LAST_RELEASE = list(COMMITS)[-1]
"""The version that benchmarks must not fall behind."""
PEERS = {"0.5.0": COMMITS["0.5.0"], "0.6.0.dev0": "d7006f8d"}
"""The commits that must work as a site and as a machine of this code, by their versions."""


def released_python(commit: str, folder: Path) -> str:
    """A Python that imports the code of a commit, without its optional compiled modules.

    The code stays in the tests' cache, so that Python compiles it only once.
    """
    require("git", "git-history")
    code = cache_of_tests() / "releases" / commit
    if not code.exists():
        code.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=code.parent) as name:
            _unpack(commit, Path(name))
            with suppress(OSError):  # another test was faster
                Path(name, "src").rename(code)
    return _write_python(code, folder)


def _unpack(commit: str, folder: Path) -> None:
    argv = ["git", "-C", str(CHECKOUT), "archive", commit, "src", "hatch_build.py"]
    archive = subprocess.run(argv, capture_output=True, check=True).stdout
    subprocess.run(["tar", "-x", "-C", str(folder)], input=archive, check=True)


def _write_python(code: Path, folder: Path) -> str:
    python = folder / "python"
    calls = Path(__file__).with_name("old_system_calls")
    path = f"{code}:{calls}${{PYTHONPATH:+:$PYTHONPATH}}"
    python.write_text(f'#!/bin/sh\nPYTHONPATH="{path}" exec "{sys.executable}" "$@"\n')
    python.chmod(0o755)
    return str(python)


@contextmanager
def compiled_release(version: str = LAST_RELEASE) -> Iterator[str]:
    """The same for a version or a commit, with its compiled modules, for comparisons of speed."""
    require("git", "git-history")
    with tempfile.TemporaryDirectory(prefix="kilocam-release-") as name:
        Path(name).chmod(0o755)
        _unpack(COMMITS.get(version, version), Path(name))
        subprocess.run([sys.executable, str(Path(name, "hatch_build.py"))], check=True)
        yield _write_python(Path(name, "src"), Path(name))

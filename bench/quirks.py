"""Takes the tolerance for each camera quirk out of a copy of the source, and runs its test.

    python -m bench.quirks
    python -m bench.quirks --only 21

`quirks.toml` lists the changes. Each test must pass with the source as it is, and fail without the
tolerance.
"""

import os
import shutil
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path
from typing import NamedTuple

from testlib.report import Check, parse_options, print_checks

ROOT = Path(__file__).resolve().parent.parent
_TESTS_FAILED = 1
"""Exit status of pytest; it has others for a test that cannot be found or imported."""


class Tolerance(NamedTuple):
    """Code that handles a quirk, the code without it, and the test that notices."""

    quirk: int
    file: str
    """Below `src/kilocam`."""
    code: str
    without: str
    test: str


def tolerances() -> list[Tolerance]:
    listed = tomllib.loads((ROOT / "bench" / "quirks.toml").read_text())
    return [Tolerance(**each) for each in listed["tolerance"]]


def _run(source: Path, tests: list[str]) -> int:
    argv = [sys.executable, "-m", "pytest", "-qx", "-p", "no:cacheprovider", "--timeout=60", *tests]
    environment = os.environ | {"PYTHONPATH": str(source)}
    done = subprocess.run(argv, cwd=ROOT, env=environment, capture_output=True, check=False)
    return done.returncode


def _check(source: Path, tolerance: Tolerance) -> Check:
    file = source / "kilocam" / tolerance.file
    original = file.read_text()
    file.write_text(original.replace(tolerance.code, tolerance.without))
    try:
        has_failed = _run(source, [tolerance.test]) == _TESTS_FAILED
    finally:
        file.write_text(original)
        for compiled in file.parent.glob(f"__pycache__/{file.stem}.*"):
            compiled.unlink()
    name = f"{tolerance.quirk:2} {tolerance.test.rpartition('/')[2][:70]}"
    return Check(name, "fails" if has_failed else "no failure", "fails", has_failed)


def main() -> int:
    options = parse_options(__doc__, only=("", "numbers of quirks, with commas between them"))
    wanted = [
        each
        for each in tolerances()
        if not options.only or str(each.quirk) in options.only.split(",")
    ]
    with tempfile.TemporaryDirectory(prefix="kilocam-quirks-") as folder:
        source = Path(folder)
        unused = shutil.ignore_patterns("node_modules", "_compiled")
        shutil.copytree(ROOT / "src" / "kilocam", source / "kilocam", ignore=unused)
        status = _run(source, sorted({each.test for each in wanted}))
        checks = [Check("all tests with the tolerances", status, "0", status == 0)]
        return print_checks(checks + [_check(source, each) for each in wanted])


if __name__ == "__main__":
    sys.exit(main())

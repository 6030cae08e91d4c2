"""The tests of the compiled modules, and a copy of the package in which to build them."""

import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path
from xml.etree import ElementTree

from kilocam.core.compiled import compiled_sources

ROOT = Path(__file__).parents[2]
TESTS = (
    "tests/property/cameras/ingest/test_compiled_modules.py",
    "tests/property/cameras/ingest/test_ingest.py",
    "tests/property/cameras/ingest/test_packet_filter.py",
    "tests/property/cameras/simulate/test_player.py",
    "tests/unit/cameras/ingest/test_odd_sessions.py",
    "tests/unit/cameras/ingest/test_packet_scanner.py",
    "tests/unit/cameras/ingest/test_slice_header_cache.py",
    "tests/unit/recording/log/test_gop_tracker.py",
    "tests/unit/recording/log/write/test_active_file.py",
)
_RUN_TESTS = """
import sys, pytest
status = pytest.main(sys.argv[1:])
for name, module in list(sys.modules.items()):
    if name.startswith("kilocam.") and module.__file__.endswith(".so"):
        print("loaded", module.__file__)
sys.exit(status)
"""


def copy_project(folder: Path) -> list[str]:
    """Returns the arguments with which Python builds the modules of the copy."""
    left_out = shutil.ignore_patterns("node_modules", "_compiled")
    shutil.copytree(ROOT / "src", folder / "src", ignore=left_out)
    return [str(shutil.copy(ROOT / "hatch_build.py", folder))]


def check_modules(
    copy: Path, run_python: Callable[..., subprocess.CompletedProcess[str]]
) -> list[Path]:
    """Each module of the copy is loaded, and passes all its tests; returns the modules."""
    modules, results = list(copy.glob("src/kilocam/_compiled/**/*.so")), copy / "out.xml"
    assert len(modules) == len(compiled_sources())

    options = ["-q", "-p", "no:cacheprovider", f"--junitxml={results}"]
    done = run_python(copy, _RUN_TESTS, *options, f"--basetemp={copy / 'tmp'}", *TESTS)

    assert done.returncode == 0, done.stdout + done.stderr
    for module in modules:
        assert f"loaded {module}" in done.stdout
    skipped = [each.attrib for each in ElementTree.parse(results).iter("skipped")]
    assert not skipped, skipped
    return modules

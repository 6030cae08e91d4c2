"""When the compiled modules are used."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from tests.fakes.compiled_modules import ROOT, TESTS

from kilocam.core.compiled import (
    COMPILED_VARIABLE,
    PACKAGES,
    compiled_folder,
    compiled_sources,
    describe_compiled,
)
from kilocam.core.settings import Settings

PACKAGE = ROOT / "src/kilocam"
SHOW_CHOICE = """
import runpy, sys
compiled, path = runpy.run_path(sys.argv[1]), ["sources"]
compiled["prefer_compiled"]("kilocam.cameras.ingest", path)
print(compiled["describe_compiled"](), path[0], sep="\\n")
"""


@pytest.fixture
def package(tmp_path: Path) -> Path:
    """A package with one module to compile."""
    (tmp_path / "core").mkdir()
    shutil.copy(PACKAGE / "core/compiled.py", tmp_path / "core")
    (tmp_path / "cameras/ingest").mkdir(parents=True)
    (tmp_path / "cameras/ingest/loop.py").write_text("ONE = 1")
    (tmp_path / "cameras/ingest/loop.pxd").write_text("cdef long ONE")
    return tmp_path


def choice(package: Path, variable: str = "") -> list[str]:
    """What a new process says of the modules, and where it looks for them first."""
    argv = [sys.executable, "-c", SHOW_CHOICE, package / "core/compiled.py"]
    env = os.environ | {COMPILED_VARIABLE: variable}
    return subprocess.check_output(argv, env=env, text=True).splitlines()


def test_modules_of_these_sources_are_used(package: Path) -> None:
    compiled_folder(package).mkdir(parents=True)
    assert choice(package) == ["compiled", str(compiled_folder(package) / "cameras/ingest")]


@pytest.mark.parametrize("file", ["loop.py", "loop.pxd"])
def test_modules_of_other_sources_are_not_used(package: Path, file: str) -> None:
    compiled_folder(package).mkdir(parents=True)
    (package / "cameras/ingest" / file).write_text("# changed")
    assert choice(package) == ["Python (the compiled one is out of date)", "sources"]


def test_missing_modules_are_no_error(package: Path) -> None:
    assert choice(package) == ["Python (the compiled one is not built)", "sources"]


def test_variable_switches_modules_off(package: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    compiled_folder(package).mkdir(parents=True)
    assert choice(package, "off") == [f"Python ({COMPILED_VARIABLE} is off)", "sources"]
    monkeypatch.setenv(COMPILED_VARIABLE, "off")
    Settings()  # accepts the name, although it is no setting


def test_each_file_of_c_types_is_in_a_package_that_prefers_compiled_modules() -> None:
    declared = {file.with_suffix(".py") for file in PACKAGE.rglob("*.pxd")}
    assert declared == set(compiled_sources())
    for name in PACKAGES:
        assert "prefer_compiled(__name__" in (PACKAGE / name / "__init__.py").read_text()


@pytest.mark.skipif(describe_compiled() != "compiled", reason="all tests run the sources")
def test_modules_pass_their_tests_without_a_compiler(tmp_path: Path) -> None:
    options = ["-q", "-p", "no:cacheprovider", f"--basetemp={tmp_path}"]
    done = subprocess.run(
        [sys.executable, "-m", "pytest", *options, *TESTS[1:]],
        cwd=ROOT,
        env=os.environ | {COMPILED_VARIABLE: "off"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout

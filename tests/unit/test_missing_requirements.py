"""Tests that lack a program are skipped and named, except in the mode of `.ci/run`."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from testlib.requirements import cache_of_tests, find_model_copies
from tools import platform_check, test_requirements
from tools.test_requirements import describe_missing

from kilocam.analysis import cache_directory

ROOT = Path(__file__).parents[2]
TESTS = """
import subprocess
import pytest
from testlib.requirements import require

@pytest.fixture
def model():
    require("siglip2-base")

@pytest.mark.needs("jq")
def test_marked(): pass
def test_fixture(model): pass
def test_started(): subprocess.run(["jq"])
def test_other_program(): subprocess.run(["no-such-program"])
def test_plain(): pass
"""


def run_without_programs(folder: Path, *options: str) -> str:
    (folder / "test_sample.py").write_text(TESTS)
    env = os.environ | {
        "PATH": str(folder),
        "KILOCAM_TEST_CACHE": str(folder),
        "PYTHONPATH": str(ROOT),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
    }
    argv = [sys.executable, "-m", "pytest", "-q", "-p", "tests.missing_requirements", *options]
    return subprocess.run(
        argv, cwd=folder, env=env, capture_output=True, text=True, check=False
    ).stdout


def test_only_missing_requirements_skip_and_are_listed(tmp_path):
    shown = run_without_programs(tmp_path, "--missing-file=missing")
    assert "1 failed, 1 passed, 3 skipped" in shown
    report = describe_missing(2 * (tmp_path / "missing").read_text())
    assert re.search(r"jq +4 skipped +sudo apt-get install jq", report)
    assert re.search(r"siglip2-base +2 skipped", report)


def test_strict_mode_skips_nothing(tmp_path):
    assert "2 failed, 1 passed, 2 errors" in run_without_programs(tmp_path, "--no-missing")
    assert "./test --all --no-missing" in (ROOT / ".ci/run").read_text()


@pytest.mark.parametrize("options", [(), ("--no-missing",)])
def test_plain_run_skips_installed_programs_silently(tmp_path, options):
    (tmp_path / "jq").symlink_to(sys.executable)
    shown = run_without_programs(tmp_path, "--plain", "--missing-file=missing", *options)
    assert "1 failed, 1 passed, 3 skipped" in shown
    assert describe_missing((tmp_path / "missing").read_text()) == ""


def test_tests_use_their_own_cache():
    assert cache_directory() == cache_of_tests()


@pytest.mark.parametrize("bound", [r">=3\.(\d+)", r"<3\.(\d+)"])
def test_workflow_has_the_only_allowed_python(bound):
    allowed = re.search(r'requires-python = "(.*)"', (ROOT / "pyproject.toml").read_text())[1]
    minor = int(re.search(bound, allowed)[1]) - bound.startswith("<")
    assert (ROOT / ".python-version").read_text() == f"3.{minor}\n"
    assert (3, minor) == platform_check.PYTHON
    assert "file: .python-version" in (ROOT / ".github/workflows/tests.yml").read_text()


def test_plan_names_what_will_be_installed(monkeypatch):
    monkeypatch.setattr(test_requirements, "_may_use_apt", lambda: True)
    absent = {"nginx", "siglip2-base", "smollm2-1.7b"}
    monkeypatch.setattr(test_requirements, "is_present", lambda name: name not in absent)
    plan = test_requirements.describe_plan("all")
    assert "apt-get: nginx-core\n" in plan
    assert "siglip2-base\n" in plan
    assert "smollm2" in test_requirements.describe_plan("full")
    assert test_requirements.describe_plan("quick") == ""


def test_plain_plan_has_only_the_downloads_of_start(monkeypatch):
    monkeypatch.setattr(test_requirements, "_may_use_apt", lambda: True)
    monkeypatch.setattr(test_requirements, "_find_conda", lambda: "micromamba")
    monkeypatch.setattr(test_requirements, "is_present", lambda _: False)
    [step] = re.findall(r"  - .*", test_requirements.describe_plan("plain"))
    assert step.endswith(": models yolox-nano yamnet campus-film")


def test_makers_file_comes_before_another_export(tmp_path, monkeypatch):
    monkeypatch.setenv("KILOCAM_TEST_MODELS", str(tmp_path))
    (export := tmp_path / "yolox_nano.onnx").touch()
    assert find_model_copies() == {"yolox-nano": export}
    (makers := tmp_path / "makers/yolox-nano/yolox_nano.onnx").parent.mkdir(parents=True)
    makers.touch()
    assert find_model_copies() == {"yolox-nano": makers}

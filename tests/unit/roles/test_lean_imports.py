"""Processes do not load the large libraries of other processes."""

import subprocess
import sys

import pytest


@pytest.mark.parametrize(
    ("role", "unused"),
    [
        ("recorder", {"numpy", "av", "fastapi"}),
        ("control", {"numpy", "av", "fastapi"}),
        ("analyst", {"onnxruntime", "onnx", "cv2", "fastapi"}),
        ("api", {"onnxruntime", "onnx", "cv2"}),
    ],
)
def test_role_imports_no_library_that_it_does_not_use(role, unused):
    code = f"import sys, kilocam.roles.{role}.main; print(*sys.modules)"
    loaded = subprocess.run(
        [sys.executable, "-c", code], capture_output=True, text=True, check=True
    )
    assert not unused & set(loaded.stdout.split())

"""The OCR worker takes denormal floats for zero."""

import platform
import subprocess
import sys

import pytest

PROGRAM = """
import sys
from kilocam.analysis import models_directory
from kilocam.analysis.enrichments.worker import _TASK_LOADERS
print(sys.float_info.min / 2 > 0)
_TASK_LOADERS["read"](models_directory())
print(sys.float_info.min / 2 > 0)
"""


@pytest.mark.needs("models")
@pytest.mark.skipif(platform.machine() != "x86_64", reason="ONNX Runtime has the option for x86")
def test_loading_the_worker_flushes_denormals_without_a_warning():
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=True
    )
    assert done.stdout.split() == ["True", "False"]
    assert "Warning" not in done.stderr

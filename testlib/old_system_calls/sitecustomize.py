"""Runs first in each process of an earlier release, which needs these functions of `os`.

The Pythons of conda and uv lack them.
"""

import os
import runpy
from pathlib import Path

if not hasattr(os, "pidfd_open"):
    # The name `kilocam` means the release here, so today's module is read by its path.
    _source = Path(__file__).parents[2] / "src/kilocam/core/machine/system_calls.py"
    _calls = runpy.run_path(str(_source))
    os.MFD_CLOEXEC = 1
    os.pidfd_open = lambda pid, flags=0: _calls["open_process"](pid)
    os.memfd_create = lambda name, flags=1: _calls["create_memory_file"](name)

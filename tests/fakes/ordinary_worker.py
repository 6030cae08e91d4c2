"""Runs the module of a worker with the priority of its parent: `python FILE MODULE ARGUMENT...`."""

import runpy
import sys
from unittest.mock import patch

if __name__ == "__main__":
    del sys.argv[0]
    with patch("os.nice"), patch("os.sched_setscheduler"):
        runpy.run_module(sys.argv[0], run_name="__main__", alter_sys=True)

"""Several whole machines in network namespaces; see `bench/machines.py`."""

import os
import subprocess
import sys
from pathlib import Path

import pytest


@pytest.mark.full(alone=True)
@pytest.mark.timeout(900)
@pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root")
@pytest.mark.parametrize("what", ["failover", "join", "trouble", "manual"])
def test_machines(what: str) -> None:
    argv = [sys.executable, "-m", "bench.machines", what, "--cameras", "24", "--rounds", "1"]
    assert subprocess.run(argv, cwd=Path(__file__).parents[2], check=False).returncode == 0

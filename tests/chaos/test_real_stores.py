"""Garage and MinIO are killed during copies, and a machine retires; see `bench/real_stores.py`."""

import subprocess
import sys
from pathlib import Path

import pytest
from testlib.s3_programs import PROGRAMS


@pytest.mark.full
@pytest.mark.timeout(900)
@pytest.mark.parametrize("store", PROGRAMS)
def test_restarts_and_a_retired_machine_lose_nothing(store: str) -> None:
    argv = [sys.executable, "-m", "bench.real_stores", store]
    assert subprocess.run(argv, cwd=Path(__file__).parents[2], check=False).returncode == 0

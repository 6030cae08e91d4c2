"""Settings of the embedded database that depend on the machine."""

import re
from pathlib import Path

import pytest

from kilocam.core.machine.limits import machine_limits
from kilocam.core.settings import Settings
from kilocam.run.engines.postgres_settings import settings

GB = 1 << 30


@pytest.mark.parametrize(
    ("memory", "cache_mb"),
    [(GB, 32), (2 * GB, 256), (8 * GB, 1024), (24 * GB, 3072), (512 * GB, 4096)],
)
def test_cache_is_an_eighth_of_the_memory_within_limits(memory: int, cache_mb: int) -> None:
    text = settings(Path("/run/it's"), machine_limits(2, memory, Settings()), 10 * GB)
    assert f"shared_buffers = '{cache_mb}MB'" in text
    assert "unix_socket_directories = '/run/it''s'" in text
    assert not re.search(r"[{}]", text)


@pytest.mark.parametrize(
    ("size", "setting", "cache_mb"),
    [(0, None, 512), (GB // 4, None, 1024), (0, "2GiB", 2048), (GB, "128MiB", 128)],
)
def test_cache_follows_the_database_unless_it_is_set(size, setting, cache_mb):
    limits = machine_limits(2, 24 * GB, Settings(database={"cache": setting}))
    assert f"shared_buffers = '{cache_mb}MB'" in settings(Path("/run"), limits, size)


@pytest.mark.parametrize(("cores", "connections", "workers"), [(2, 60, 0), (32, 160, 7)])
def test_connections_and_workers_follow_the_cores(
    cores: int, connections: int, workers: int
) -> None:
    text = settings(Path("/run"), machine_limits(cores, 64 * GB, Settings()), 0)
    assert f"max_connections = {connections}\n" in text
    assert f"max_parallel_workers = {workers}\n" in text

"""The most processes of a machine."""

from dataclasses import astuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kilocam.core.machine.limits import CoreShares, MachineLimits, machine_limits
from kilocam.core.settings import Settings

GB = 1 << 30
DEFAULTS = Settings()


def counts(limits: MachineLimits) -> tuple[int, int, int, int]:
    return limits.workers, limits.analysts, limits.recorders, limits.api_processes


@pytest.mark.parametrize("memory", [3 * GB // 2, 4 * GB, 512 * GB])
def test_two_cores_have_one_process_of_each_kind(memory: int) -> None:
    limits = machine_limits(2, memory, DEFAULTS)
    assert (*counts(limits), limits.spare_workers) == (2, 1, 1, 1, 1)
    assert limits.shares == CoreShares()
    assert (limits.database_connections, limits.database_workers) == (60, 0)


@pytest.mark.parametrize(
    ("cores", "memory_gb", "expected"),
    [
        (0.5, 8, (1, 1, 1, 1)),
        (2.5, 8, (3, 1, 1, 1)),
        (8, 16, (8, 1, 2, 2)),
        (16, 16, (16, 2, 4, 4)),
        (32, 64, (32, 4, 8, 8)),
        (32, 8, (8, 1, 2, 2)),
        (32, 2, (2, 1, 1, 1)),
    ],
)
def test_counts_follow_cores_and_memory(
    cores: float, memory_gb: int, expected: tuple[int, ...]
) -> None:
    assert counts(machine_limits(cores, memory_gb * GB, DEFAULTS)) == expected


def test_one_gigabyte_has_one_worker_and_a_small_cache() -> None:
    limits = machine_limits(4, GB, DEFAULTS)
    assert (*counts(limits), limits.spare_workers) == (1, 1, 1, 1, 0)
    assert limits.has_small_memory
    assert limits.database_cache_bytes == GB // 32


def test_settings_have_priority() -> None:
    settings = Settings(
        analysis={"workers": 30, "processes": 4, "strong_share": 0},
        machine={"recorders": 3},
        http={"processes": 2},
        database={"connections": 77, "parallel_workers": 0, "cache": "1GiB"},
    )
    limits = machine_limits(64, GB, settings)
    assert (*counts(limits), limits.spare_workers) == (30, 4, 3, 2, 0)
    assert [limits.workers_of(number) for number in range(4)] == [8, 8, 7, 7]
    assert limits.shares.second_detector == 0
    assert (limits.database_connections, limits.database_workers) == (77, 0)
    assert limits.database_cache_bytes == GB


def test_stated_cores_and_memory_replace_those_found() -> None:
    settings = Settings(machine={"cores": 16, "memory": "32GiB"})
    assert machine_limits(2, GB, settings) == machine_limits(16, 32 * GB, DEFAULTS)


def test_share_of_several_cores_gets_several_analysts() -> None:
    limits = machine_limits(8, 32 * GB, Settings(analysis={"speech_share": 2.5}))
    assert limits.analysts == 3
    assert [limits.shares.divide(running).speech for running in (1, 3)] == [1, 2.5 / 3]


@given(st.floats(0.01, 512), st.integers(1 << 20, 4096 * GB))
def test_analysts_can_use_all_workers_and_shares(cores: float, memory: int) -> None:
    limits = machine_limits(cores, memory, DEFAULTS)
    workers = [limits.workers_of(number) for number in range(limits.analysts)]
    assert sum(workers) == limits.workers < cores + 1
    assert max(workers) <= 8
    assert max(astuple(limits.shares)) <= limits.analysts
    assert limits.database_connections >= 60

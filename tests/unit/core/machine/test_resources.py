"""Cores and memory, from files as the kernel shows them."""

import os
from pathlib import Path

import pytest

from kilocam.core.machine.resources import machine_cores, machine_memory

MB = 1 << 20
ALL_MEMORY = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")


@pytest.fixture(autouse=True)
def _sixteen_cores(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: set(range(16)))


def process(folder: Path, groups: str, mounts: str, files: dict[str, object]) -> Path:
    """A folder like `/proc/self`; `@` in `mounts` stands for the folder with the `files`."""
    base = folder / "control groups"
    for name, content in files.items():
        (base / name).parent.mkdir(parents=True, exist_ok=True)
        (base / name).write_text(f"{content}\n")
    (folder / "cgroup").write_text(groups)
    other = "22 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda1 rw\n"
    (folder / "mountinfo").write_text(other + mounts.replace("@", str(base).replace(" ", r"\040")))
    return folder


V2 = "30 22 0:26 / @ rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"


def test_limits_of_parent_groups_apply(tmp_path: Path) -> None:
    files = {
        "a/cpu.max": "250000 100000",
        "a/b/cpu.max": "max 100000",
        "a/b/c/cpu.max": "400000 50000",
        "a/memory.max": 900 * MB,
        "a/b/memory.high": 700 * MB,
        "a/b/c/memory.max": "max",
        "other/cpu.max": "1000 100000",
        "other/memory.max": MB,
    }
    own = process(tmp_path, "0::/a/b/c\n", V2, files)
    assert (machine_cores(own), machine_memory(own)) == (2.5, 700 * MB)


@pytest.mark.parametrize("group", ["/", "/../elsewhere"])
def test_container_sees_its_group_at_the_mount_point(tmp_path: Path, group: str) -> None:
    own = process(tmp_path, f"0::{group}\n", V2, {"cpu.max": "50000 100000", "memory.max": MB})
    assert (machine_cores(own), machine_memory(own)) == (0.5, MB)


def test_version_1_in_a_container_without_a_namespace(tmp_path: Path) -> None:
    groups = "5:cpuset:/other\n4:cpu,cpuacct:/docker/1f/unit\n3:memory:/docker/1f\n0::/\n"
    mounts = (
        "31 22 0:27 /docker/1f @/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct\n"
        "32 22 0:28 /docker/1f @/memory ro master:9 - cgroup cgroup rw,memory\n"
    )
    files = {
        "cpu,cpuacct/cpu.cfs_quota_us": -1,
        "cpu,cpuacct/cpu.cfs_period_us": 100_000,
        "cpu,cpuacct/unit/cpu.cfs_quota_us": 75_000,
        "cpu,cpuacct/unit/cpu.cfs_period_us": 50_000,
        "memory/memory.limit_in_bytes": 512 * MB,
    }
    own = process(tmp_path, groups, mounts, files)
    assert (machine_cores(own), machine_memory(own)) == (1.5, 512 * MB)


@pytest.mark.parametrize("cpu", ["6400000 100000", "", "5", "1 0", "much"])
def test_without_a_lower_limit_the_machine_counts(tmp_path: Path, cpu: str) -> None:
    own = process(tmp_path, "damaged\n0::/\n", V2, {"cpu.max": cpu, "memory.max": 2**63 - 4096})
    assert (machine_cores(own), machine_memory(own)) == (16, ALL_MEMORY)


def test_without_proc_the_machine_counts(tmp_path: Path) -> None:
    assert (machine_cores(tmp_path), machine_memory(tmp_path)) == (16, ALL_MEMORY)


def test_files_of_this_kernel_are_understood() -> None:
    assert 0 < machine_cores() <= 16
    assert 256 * MB < machine_memory() <= ALL_MEMORY

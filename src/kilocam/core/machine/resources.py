"""The cores and the memory that this process may use.

A container or a systemd unit limits both by control groups. The limit of each parent group applies
too. The files are described in the kernel's `cgroup-v2.rst`, `sched-bwc.rst` and `memory.rst`.
"""

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path, PurePosixPath

_OWN = Path("/proc/self")
_ESCAPE = re.compile(r"\\([0-7]{3})")
"""`mountinfo` writes a space as `\\040`."""


def machine_cores(process: Path = _OWN) -> float:
    """Cores by affinity and CPU quota; a quota can be a fraction. It blocks."""
    limits = [float(len(os.sched_getaffinity(0)))]
    for group in _control_groups(process, "cpu"):
        for names in ("cpu.max",), ("cpu.cfs_quota_us", "cpu.cfs_period_us"):
            match _read_numbers(*(group / name for name in names)):
                case [quota_us, period_us] if quota_us > 0 and period_us > 0:
                    limits.append(quota_us / period_us)
    return min(limits)


def die_first_without_memory() -> None:
    """Without memory, Linux then ends this process and not a recorder."""
    with suppress(OSError):
        (_OWN / "oom_score_adj").write_text("1000")


def machine_memory(process: Path = _OWN) -> int:
    """Memory in bytes, or the lowest limit of a control group. It blocks."""
    limits = [os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")]
    for group in _control_groups(process, "memory"):
        for name in "memory.max", "memory.high", "memory.limit_in_bytes":
            limits += _read_numbers(group / name)
    return min(limit for limit in limits if limit > 0)


def _read_numbers(*files: Path) -> list[int]:
    """The numbers in the files; none if a file is missing or says `max`."""
    try:
        return [int(word) for file in files for word in file.read_text().split()]
    except OSError, ValueError:
        return []


def _control_groups(process: Path, controller: str) -> Iterator[Path]:
    """The folders of the process's groups and of their parents, in versions 1 and 2."""
    for line in _read_lines(process / "cgroup"):
        with suppress(ValueError):
            _, controllers, path = line.split(":", 2)
            if controllers and controller not in controllers.split(","):
                continue
            group = PurePosixPath(path)
            for root, mount in _mounts(process, controller if controllers else ""):
                # A container sees its own group at the mount point, whatever that is called.
                is_inside = group.is_relative_to(root) and ".." not in group.parts
                below = group.relative_to(root) if is_inside else PurePosixPath()
                yield from (mount / each for each in (below, *below.parents))


def _mounts(process: Path, controller: str) -> Iterator[tuple[str, Path]]:
    """The root group and the mount point of a version 1 controller; of version 2 without one."""
    for line in _read_lines(process / "mountinfo"):
        mount, _, source = line.partition(" - ")
        match mount.split(" "), source.split(" "):
            case [_, _, _, root, point, *_], [kind, _, options] if (
                kind == "cgroup" and controller in options.split(",")
                if controller
                else kind == "cgroup2"
            ):
                yield _unescape(root), Path(_unescape(point))


def _unescape(text: str) -> str:
    return _ESCAPE.sub(lambda found: chr(int(found[1], 8)), text)


def _read_lines(file: Path) -> list[str]:
    try:
        return os.fsdecode(file.read_bytes()).split("\n")
    except OSError:
        return []

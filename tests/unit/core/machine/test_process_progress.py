"""Deadlines that tell a slow process from one that hangs."""

import os
import select
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from kilocam.core.machine import process_progress
from kilocam.core.machine.process_progress import ProgressDeadline, _Usage
from kilocam.core.machine.system_calls import create_memory_file, open_process

NEVER = None


@pytest.mark.parametrize(
    ("usage", "start_ends_s", "silence_ends_s"),
    [
        pytest.param(lambda _: _Usage(), 60, 60, id="hangs"),
        pytest.param(lambda s: _Usage(cpu_s=s / 500), 60, 60, id="only timers"),
        pytest.param(lambda _: _Usage(is_runnable=True), NEVER, NEVER, id="gets no core"),
        pytest.param(lambda s: _Usage(cpu_s=s / 10), NEVER, 60, id="computes now and then"),
        pytest.param(lambda s: _Usage(read_bytes=s), NEVER, 60, id="reads a slow disk"),
        pytest.param(lambda s: _Usage(cpu_s=min(s, 100)), 180, 60, id="hangs later"),
        pytest.param(lambda s: _Usage(cpu_s=s, is_runnable=True), 1260, 60, id="endless loop"),
    ],
)
def test_deadline_moves_only_with_progress(
    monkeypatch: pytest.MonkeyPatch,
    usage: Callable[[int], _Usage],
    start_ends_s: int | None,
    silence_ends_s: int | None,
) -> None:
    now_s = 0
    monkeypatch.setattr(process_progress, "_measure", lambda _: usage(now_s))

    def end_s(deadline: ProgressDeadline) -> int | None:
        nonlocal now_s
        for now_s in range(3600):
            if deadline.has_passed(now_s):
                return now_s
        return NEVER

    assert end_s(ProgressDeadline(list, 60)) == start_ends_s
    silence = ProgressDeadline(list, 60, is_start=False)
    assert [end_s(silence), end_s(silence)] == [silence_ends_s] * 2


def test_system_calls_need_nothing_of_os(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("memfd_create", "MFD_CLOEXEC", "pidfd_open"):
        monkeypatch.delattr(os, name, raising=False)
    with os.fdopen(create_memory_file("secret"), "wb", buffering=0) as file:
        file.write(b"key")
        assert Path(f"/proc/self/fd/{file.fileno()}").read_bytes() == b"key"
        assert not os.get_inheritable(file.fileno())
    with (
        subprocess.Popen(["cat"], stdin=subprocess.PIPE) as cat,
        os.fdopen(open_process(cat.pid), "rb", buffering=0) as end,
    ):
        assert not select.select([end], [], [], 0)[0]
        cat.kill()
        assert select.select([end], [], [], 60)[0]
    with pytest.raises(ProcessLookupError):
        open_process(cat.pid)

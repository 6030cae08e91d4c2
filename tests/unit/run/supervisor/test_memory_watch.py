"""Too little memory is reported with the need and with what to switch off."""

import os
import subprocess
import sys

import pytest

from kilocam.core import failures
from kilocam.run.supervisor.memory_watch import MemoryWatch, used_memory
from kilocam.run.supervisor.status import read_failures, write_status

MIB = 1 << 20


@pytest.fixture
def reported(monkeypatch, tmp_path):
    monkeypatch.setattr(failures, "_episodes", {})

    def read():
        write_status(tmp_path, "running", [])
        return "".join(each.detail for each in read_failures(tmp_path))

    return read


@pytest.mark.parametrize(
    ("limit", "analyses", "used", "words"),
    [
        (768, True, 100, ("1024 MiB", "768 MiB", "--roles")),
        (1024, True, 900, ()),
        (2048, True, 2000, ("2200 MiB", "speech")),
        (512, False, 500, ("550 MiB", "fewer cameras")),
        (1900, True, 1500, ()),
        (1024, False, 600, ()),
    ],
)
def test_shortage_names_need_and_remedy(reported, limit, analyses, used, words):
    MemoryWatch(limit * MIB, analyses=analyses).check(used * MIB)
    assert bool(reported()) == bool(words)
    assert all(word in reported() for word in words)


def test_shortage_ends_some_time_after_the_peak(reported):
    watch = MemoryWatch(2048 * MIB, analyses=True)
    for used in 2000, 1000:
        watch.check(used * MIB)
    assert reported()
    for _ in range(30):
        watch.check(1000 * MIB)
    assert not reported()


def test_memory_of_a_process_is_measured():
    code = "held = b'x' * (100 << 20); print(flush=True); input()"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", code], **pipes) as process:
        process.stdout.readline()
        own, with_parent = used_memory(process.pid), used_memory(os.getpid())
        process.communicate(b"\n")
    assert 100 * MIB < own < min(150 * MIB, with_parent)

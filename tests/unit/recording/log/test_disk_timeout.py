"""Calls to a hanging disk end with a timeout."""

import threading

import pytest

from kilocam.recording.log.disk_timeout import DiskTimeout, TimeoutExecutor


def test_run_returns_the_result_or_raises_the_error() -> None:
    executor = TimeoutExecutor(5.0, "test")
    assert executor.run(lambda: 7) == 7
    with pytest.raises(ZeroDivisionError):
        executor.run(lambda: 1 // 0)


def test_no_call_starts_while_another_one_hangs() -> None:
    executor, released = TimeoutExecutor(0.05, "test"), threading.Event()
    with pytest.raises(DiskTimeout):
        executor.run(lambda: released.wait(10))
    started: list[int] = []
    with pytest.raises(DiskTimeout):
        executor.run(lambda: started.append(1))
    assert executor.is_busy
    released.set()
    for _ in range(200):
        if not executor.is_busy:
            break
        threading.Event().wait(0.01)
    assert executor.run(lambda: 3) == 3
    assert started == []


def test_timeout_error_of_the_call_is_passed_on() -> None:
    def timed_out() -> None:
        raise TimeoutError(110, "Connection timed out")

    with pytest.raises(TimeoutError, match="Connection timed out"):
        TimeoutExecutor(5.0, "test").run(timed_out)

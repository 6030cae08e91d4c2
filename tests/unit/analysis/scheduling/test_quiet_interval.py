import pytest
from tests.unit.analysis.scheduling.test_scheduler import SchedulerWithClock

from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.packet_reliability import PacketReliability
from kilocam.analysis.scheduling.scheduler import Scheduler

S = 1_000_000
OPTIONS = SchedulerOptions(workers=1, audit_every=1 << 40)


def camera() -> SchedulerWithClock:
    harness = SchedulerWithClock()
    harness.scheduler = Scheduler(OPTIONS)
    harness.learn_quiet_scene("gate", 300)
    return harness


def play(harness: SchedulerWithClock, seconds: int, *, complexity=100.0, found=False):
    """The live analyses of so many seconds of windows."""
    jobs = []
    for _ in range(seconds // 2):
        harness.offer("gate", harness.now, complexity=complexity, onset=complexity / 5)
        while (job := harness.take()) is not None:
            harness.complete(job, changed=found, found=found)
            jobs += [job] if job.queue.name == "LIVE" else []
        harness.now += 2
    return jobs


def interval_s(harness: SchedulerWithClock) -> float:
    *_, before, last = play(harness, 80)
    return (last.pending.start_us - before.pending.start_us) / S


def visit(harness: SchedulerWithClock, *, is_announced: bool) -> None:
    while not play(harness, 2, complexity=400.0 if is_announced else 100.0, found=True):
        pass
    play(harness, 60)


def test_interval_has_limits_and_a_failure_needs_six_objects_to_heal():
    reliability, waits = PacketReliability(), []
    for was_announced in [True] * 30 + [False] + [True] * 6:
        reliability.record_object(was_announced=was_announced)
        waits.append(reliability.extra_wait_us // S)
    assert waits == [0] * 5 + [6] * 6 + [12] * 19 + [-2] * 6 + [0]


def test_interval_follows_the_audit():
    harness = camera()
    intervals = [interval_s(harness)]
    for visits in ([True] * 6, [True] * 6, [False]):
        for is_announced in visits:
            visit(harness, is_announced=is_announced)
        intervals.append(interval_s(harness))
    assert intervals == [6, 12, 18, 4]


def test_key_frame_is_needed_with_unusual_packets_or_motion():
    def may_skip(harness, **window):
        return play(harness, 8, **window)[-1].may_skip_key_frame

    assert may_skip(camera())
    assert not may_skip(camera(), complexity=400.0)
    assert not may_skip(camera(), complexity=5.0)  # as of a frozen picture
    assert not play(camera(), 12, found=True)[-1].may_skip_key_frame


@pytest.mark.parametrize("has_next_window", [True, False])
def test_large_quiet_camera_waits_for_a_fresh_window(has_next_window):
    harness = camera()
    for _ in range(10):
        harness.offer("gate", harness.now, complexity=100.0, onset=20.0)
        while job := harness.take():
            harness.scheduler.complete(
                job, cost_us=1, changed=False, found=False, prefers_fresh=True
            )
        harness.now += 2
    for _ in range(2):
        harness.offer("gate", harness.now, complexity=100.0, onset=20.0)
        harness.now += 2
    harness.offer("gate", harness.now, complexity=100.0, onset=20.0)
    harness.now += 1
    while job := harness.take():
        assert job.queue.name == "BACKLOG"
        harness.complete(job, changed=False, found=False)

    harness.now += 1 if has_next_window else 2
    if has_next_window:
        harness.offer("gate", harness.now, complexity=100.0, onset=20.0)
    assert harness.take().queue.name == "LIVE"
    assert not harness.scheduler.key_frames_only


@pytest.mark.parametrize("prefers_fresh", [True, False])
def test_catch_up_leaves_a_worker_to_fresh_windows(prefers_fresh):
    harness = camera()
    for _ in range(3):
        harness.now += 2
        harness.offer("gate", harness.now, complexity=900.0)
    job = harness.must_take()
    assert job.queue.name == "LIVE"
    harness.scheduler.complete(
        job, cost_us=1, changed=True, found=False, prefers_fresh=prefers_fresh
    )
    now_us = job.pending.start_us
    if prefers_fresh:
        assert harness.scheduler.take(now_us, is_catching_up=True) is None
    assert harness.scheduler.take(now_us, is_catching_up=not prefers_fresh).queue.name == "BACKLOG"

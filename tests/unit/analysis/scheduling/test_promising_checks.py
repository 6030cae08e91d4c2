"""One worker among more large cameras than it can check in time."""

from collections import defaultdict
from dataclasses import replace
from itertools import pairwise

import pytest
from tests.fakes.scheduler_invariants import check_invariants
from tests.unit.analysis.scheduling.test_scheduler import T0, S, _ref

from kilocam.analysis.scheduling.camera_state import CameraQueueState
from kilocam.analysis.scheduling.load_control import LoadControl
from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.promising_checks import PromisingChecks
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.analysis.scheduling.types import PendingWindow, WindowQueue
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import CameraKey
from kilocam.core.bus import StreamPosition

CAMERAS, STEP_S, CHECK_S = 200, 0.01, 0.07
"""A round of checks takes 14 s."""


def play(
    *,
    moves=lambda *_: False,
    is_busy=lambda *_: False,
    cheap=(),
    is_large=True,
    pixel_count=1280 * 720,
    gop_s=2,
    **options,
):
    """The live analyses of each camera from second 80 to 120."""
    scheduler = Scheduler(SchedulerOptions(**{"workers": 1, "effort": Effort.FULL} | options))
    jobs, free_s = defaultdict(list), 0.0
    for step in range(round(120 / STEP_S)):
        now_s, number = step * STEP_S, step % CAMERAS
        now_us, complexity = T0 + round(now_s * S), 900.0 if is_busy(number, now_s) else 100.0
        lead_us = (step // CAMERAS + number) * 2 % gop_s * S
        ref = replace(_ref(str(number), now_s, complexity), gop_us=now_us - lead_us)
        scheduler.offer(ref, StreamPosition(1, step), now_us)
        if step % 100 == 0:
            scheduler.record_load(1.0, now_us)
        if now_s >= free_s and (job := scheduler.take(now_us)):
            number = int(job.key.camera)
            cost_s, found = 0.005 if number in cheap else CHECK_S, moves(number, now_s)
            scheduler.complete(
                job,
                cost_us=round(cost_s * S),
                changed=found,
                found=found,
                prefers_fresh=is_large,
                pixel_count=pixel_count,
            )
            free_s = now_s + cost_s
            if now_s >= 80 and job.queue is not WindowQueue.BACKLOG:
                jobs[number].append(job)
    check_invariants(scheduler)
    assert len(jobs) == CAMERAS  # none starves
    return jobs


def longest_wait_s(jobs):
    return max(b.taken_us - a.taken_us for a, b in pairwise(jobs)) / S


def test_camera_with_a_visitor_is_followed_closely():
    jobs = play(moves=lambda camera, at_s: camera == 7 and at_s > 50)
    assert longest_wait_s(jobs[7]) < 1
    assert {job.effort for job in jobs[7]} == {Effort.MEDIUM}


@pytest.mark.parametrize(
    ("visited", "since_s", "cheap", "is_followed"),
    [
        ([7], 70, (), True),
        ([7, 8], 70, (), False),
        ([7], 10, (), False),
        ([7, 8], 10, range(CAMERAS), True),
    ],
    ids=["one visit", "two visits", "lasting motion", "nobody waits"],
)
def test_full_hd_is_followed_only_if_the_others_can_afford_it(visited, since_s, cheap, is_followed):
    jobs = play(
        moves=lambda camera, at_s: camera in visited and at_s > since_s,
        pixel_count=1920 * 1080,
        cheap=cheap,
        workers=2,
    )
    later = [job for job in jobs[7] if T0 + 95 * S < job.taken_us < T0 + 110 * S]
    assert {job.effort is Effort.MEDIUM for job in later} == {is_followed}


@pytest.mark.parametrize("cheap", [(), range(CAMERAS)], ids=["overload", "early checks"])
def test_quiet_large_camera_is_checked_at_its_key_frames(cheap):
    jobs = play(gop_s=4, pixel_count=1920 * 1080, cheap=cheap)
    leads = [job.pending.lead_us > 0 for each in jobs.values() for job in each]
    assert sum(leads) < len(leads) / 20


@pytest.mark.parametrize("since_s", [92, 96, 100])
def test_strong_activity_between_key_frames_does_not_wait_for_the_next(since_s):
    def is_busy(camera, at_s):
        return camera == 7 and since_s < at_s < since_s + 2

    jobs = play(gop_s=4, pixel_count=1920 * 1080, is_busy=is_busy)
    assert [job.pending.lead_us for job in jobs[7] if job.pending.stands_out] == [2 * S]


def test_camera_with_rare_key_frames_keeps_its_turns():
    jobs = play(gop_s=30, pixel_count=1920 * 1080, cheap=range(CAMERAS))
    assert max(map(longest_wait_s, jobs.values())) <= 10


def test_new_cameras_go_by_their_packets_before_their_thresholds_are_learnt():
    checks = PromisingChecks(SchedulerOptions(workers=1, effort=Effort.FULL), [], LoadControl())
    checks.record_load(1.0, T0)
    for name, complexity in {"usual": 104.0, "unusual": 111.0, "strong": 200.0}.items():
        camera = CameraQueueState(CameraKey("default", name), 0, T0 - 10 * S)
        for first in range(100, 110):
            camera.threshold.observe(first)
        camera.newest = PendingWindow(
            T0,
            T0,
            StreamPosition(1, 1),
            busy=True,
            stands_out=False,
            end_us=T0 + 2 * S,
            complexity=(complexity,),
            offered_us=T0,
        )
        checks.add(camera)
        assert checks.choose(None, T0) is camera


@pytest.mark.parametrize(
    "reason",
    [
        {"moves": lambda camera, at_s: camera == 7 and 40 < at_s < 70},
        {"is_busy": lambda camera, at_s: camera == 7 and at_s > 78},
        {"cheap": [7]},
    ],
    ids=["recent visit", "activity", "cheap check"],
)
def test_promising_camera_is_checked_more_often(reason):
    jobs = play(**reason)
    assert longest_wait_s(jobs[7][:3]) < 7 < longest_wait_s(jobs[8])


def test_many_recent_visits_do_not_take_the_turns_of_the_others():
    jobs = play(moves=lambda camera, at_s: camera < 70 and 20 < at_s < 50)
    assert sum(len(jobs[n]) for n in range(70)) < sum(len(jobs[n]) for n in range(70, CAMERAS))


def test_camera_of_low_weight_does_not_go_first():
    jobs = play(cheap=[6, 7], weight=lambda key: 0.25 if key.camera == "7" else 1.0)
    assert len(jobs[6]) > 2 * len(jobs[7])


def test_a_few_more_visitors_than_can_be_followed_keep_every_key_frame():
    jobs = play(moves=lambda camera, at_s: camera < 5 and at_s > 75)
    later = [job for job in jobs[3] if T0 + 100 * S < job.taken_us < T0 + 115 * S]
    assert {job.queue for job in later} == {WindowQueue.LIVE}
    assert longest_wait_s(later) < 3


def test_many_visitors_are_not_followed():
    jobs = play(moves=lambda camera, at_s: camera < 8 and at_s > 40)
    assert {job.queue for job in jobs[7]} == {WindowQueue.LIVE}


@pytest.mark.parametrize("cause", [{"is_large": False}, {"effort": Effort.MEDIUM}])
def test_turns_stay_equal_for_small_cameras_and_by_the_settings(cause):
    jobs = play(cheap=[7], **cause)
    assert abs(len(jobs[7]) - len(jobs[8])) <= 1


def test_window_of_a_lost_partition_is_not_analysed():
    scheduler = Scheduler(SchedulerOptions(workers=1, effort=Effort.FULL))
    scheduler.record_load(0.0, T0)
    scheduler.offer(_ref("gate", 0), StreamPosition(1, 1), T0, partition=3)
    scheduler.drop_partition(3)
    assert scheduler.take(T0) is None
    check_invariants(scheduler)

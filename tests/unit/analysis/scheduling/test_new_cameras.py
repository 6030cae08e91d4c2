"""Many cameras without a baseline at once."""

import random

import pytest

from kilocam.analysis.scheduling.options import SchedulerOptions
from kilocam.analysis.scheduling.scheduler import Scheduler
from kilocam.core import GopRef
from kilocam.core.bus import StreamPosition

S = 1_000_000
T0 = 1_700_000_000 * S


def run(cameras: int, cost_us: int, seconds: int) -> list[tuple[float, bool]]:
    """For each round of windows: the share that was analysed, and whether time was short."""
    scheduler, noise = Scheduler(SchedulerOptions(workers=1)), random.Random(1)
    free_us, rounds = T0, []
    for start_us in range(T0, T0 + seconds * S, 2 * S):
        looked = 0
        for number in range(cameras):
            now_us = start_us + 2 * S * number // cameras
            ref = GopRef(
                tenant="default",
                camera=f"c{number}",
                session=1,
                epoch=1,
                start_us=now_us,
                gop_us=now_us,
                complexity=noise.lognormvariate(5, 0.05),
                onset=0.0,
                bytes_before=0,
                codec="h264",
                durable=False,
            )
            scheduler.offer(ref, StreamPosition(1, now_us), now_us)
            while free_us <= now_us and (job := scheduler.take(now_us)):
                scheduler.complete(job, cost_us=cost_us, changed=False, found=False)
                free_us, looked = max(free_us, now_us - 2 * S // cameras) + cost_us, looked + 1
        scheduler.record_load(looked * cost_us / (2 * S), now_us)
        rounds.append((looked / cameras, scheduler.key_frames_only))
    return rounds


@pytest.mark.parametrize("cost_us", [10_000, 40_000])  # time for each window, or for half of them
def test_new_cameras_take_their_usual_time_after_seconds(cost_us: int) -> None:
    shares, was_short = zip(*run(100, cost_us, 40)[10:], strict=True)
    assert not any(was_short)
    assert sum(shares) / len(shares) < 0.42  # a check every 6 s is a third

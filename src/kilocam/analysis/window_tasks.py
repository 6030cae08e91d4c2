"""Turns a window that the scheduler has chosen into a task for a worker."""

from collections.abc import Sequence

from kilocam.analysis.detection.pipeline import (
    COARSE_SAMPLE_INTERVAL_US,
    FOLLOW_INTERVAL_US,
    SAMPLE_INTERVAL_US,
    AnalysisTask,
)
from kilocam.analysis.detection.state_store import DetectionStateStore
from kilocam.analysis.scheduling.types import ScheduledWindow, WindowQueue, to_window
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.events.kinds.analysis_results import Contribution

LIVE_READ_US = 600_000
"""How much footage of a live window is read if only its first picture is analysed."""
COARSE_SAMPLING_AFTER_US = 10_000_000
"""A window that is analysed more than this long after its end gets fewer of its pictures
analysed."""


def plan_task(
    job: ScheduledWindow,
    states: DetectionStateStore,
    now_us: int,
    nearby: Sequence[Contribution] = (),
) -> AnalysisTask:
    """Build the worker's task for a scheduled window: footage range, sampling and camera state.

    `nearby` are the stored objects around a late window (`DetectionStateStore.load`).
    """
    pending, previous = job.pending, job.previous
    is_backlog, is_follow_up = job.queue is WindowQueue.BACKLOG, job.queue is WindowQueue.FOLLOW_UP
    is_followed = job.effort.reaches(Effort.MEDIUM) and not is_backlog
    interval_us = FOLLOW_INTERVAL_US if is_followed else SAMPLE_INTERVAL_US
    if now_us - pending.end_us > COARSE_SAMPLING_AFTER_US:
        interval_us = COARSE_SAMPLE_INTERVAL_US
    return AnalysisTask(
        key=job.key,
        window=job.window,
        previous=to_window(job.key, previous) if previous is not None else None,
        is_complete=is_backlog,
        is_follow_up=is_follow_up,
        effort=job.effort,
        audit=pending.audit,
        is_watched=job.effort is Effort.FULL and pending.is_watched and not is_backlog,
        doubts_previous=job.effort is Effort.FULL and pending.doubts_previous,
        may_skip_key_frame=job.may_skip_key_frame,
        detects_objects=not pending.left_to_camera,
        sample_interval_us=interval_us,
        footage_range=(
            (previous or pending).gop_us,
            pending.end_us if is_backlog or is_followed else pending.start_us + LIVE_READ_US,
        ),
        state=states.load(
            job.key,
            pending.start_us,
            newest=not is_backlog,
            nearby=nearby,
            is_follow_up=is_follow_up,
        ),
    )

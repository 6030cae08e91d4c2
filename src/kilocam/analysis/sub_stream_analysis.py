"""Analyses a window of a camera's sub stream in a worker.

Its pictures are mapped onto the main stream in place and time. When due, the two streams are
compared to measure that mapping again.
"""

import time
from collections.abc import Callable
from dataclasses import replace

from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask
from kilocam.analysis.pictures import PictureSource
from kilocam.analysis.streams.alignment import MAX_OFFSET_US
from kilocam.analysis.streams.comparison import FootageLookup, compare_streams
from kilocam.analysis.streams.measurement import StreamMeasurement
from kilocam.cameras.types.analysis_effort import Effort
from kilocam.core import CameraKey
from kilocam.events.kinds.analysis_results import StageCount
from kilocam.recording.types.sub_streams import sub_stream_key


def footage_to_read(task: AnalysisTask) -> tuple[CameraKey, int, int]:
    """The stream (main or sub) and the times [from, to) whose footage a task needs."""
    assert task.footage_range is not None
    from_us, to_us = task.footage_range
    if task.sub_stream is None:
        return task.key, from_us, to_us
    return sub_stream_key(task.key), from_us, to_us - min(0, task.sub_stream.alignment.offset_us)


def analyse_sub_stream(
    task: AnalysisTask,
    read: FootageLookup,
    pictures: PictureSource,
    analyse: Callable[[AnalysisTask], AnalysisOutcome],
) -> AnalysisOutcome:
    """Analyse a task that has a `sub_stream` and a `footage_range`.

    Raises:
        FootageError: the window's key frame cannot be decoded.
    """
    assert task.sub_stream is not None
    assert task.footage_range is not None
    known, (from_us, to_us) = task.sub_stream, task.footage_range
    footage = task.footage or read(*footage_to_read(task))
    if not footage and task.is_complete:  # such as on a machine that is away; it has no copy
        return analyse(replace(task, sub_stream=None, footage=read(task.key, from_us, to_us)))
    task, outcome, costs = replace(task, footage=footage), None, {}
    is_due = (
        bool(footage) and not task.is_follow_up and _is_due(task, known, footage[-1][0].session)
    )
    if is_due and not task.compare_unchanged:
        outcome = analyse(replace(task, detect_unchanged=task.detect_unchanged and known.has_area))
        is_due = outcome.changed or bool(outcome.findings.objects)
        # With another area the background begins anew, and shows no change.
        task = replace(task, detect_unchanged=True)
    before = known.alignment
    if is_due:
        known, aspect, costs["alignment"] = _compare(task, known, read, pictures)
        before = replace(before, main_aspect=before.main_aspect or aspect)
    if outcome is None or known.alignment != before:
        if outcome is not None:
            costs["alignment"] += StageCount(cost_us=outcome.cost_us)
        outcome = analyse(replace(task, sub_stream=known))
    return replace(
        outcome,
        sub_stream=known,
        stages=outcome.stages | costs,
        audible=outcome.audible or known.main_has_audio,
    )


def _compare(
    task: AnalysisTask, known: StreamMeasurement, read: FootageLookup, pictures: PictureSource
) -> tuple[StreamMeasurement, float, StageCount]:
    """Compare the two streams; return the new measurement, the sub stream's aspect and the cost."""
    started_ns = time.process_time_ns()
    at_us, session = task.window.start_us, task.footage[-1][0].session
    found = compare_streams(
        read,
        pictures,
        task.key,
        at_us - MAX_OFFSET_US,
        known.alignment.area,
        moves=task.state.had_change or known.session == session,
    )
    known = known.after(found, session, at_us)
    cost_us = (time.process_time_ns() - started_ns) // 1000
    aspect = found.sub.aspect if found.sub else 0.0
    return known, aspect, StageCount(seen=1, passed=int(known.has_area), cost_us=cost_us)


def _is_due(task: AnalysisTask, known: StreamMeasurement, session: int) -> bool:
    if task.is_complete:  # old windows must not replace what the newest ones have shown
        return not known.session
    lacks_time = task.effort is Effort.MINIMAL and not task.compare_unchanged
    if lacks_time and known.has_area and known.session == session:
        return False  # boxes are in their place, and a comparison costs as much as 30 checks
    return known.is_due(session, task.window.start_us, moves=task.state.had_change)

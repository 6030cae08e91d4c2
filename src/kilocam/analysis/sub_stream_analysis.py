"""Analyses a window of a sub stream in a worker: reads it, aligns it, and compares when due."""

import time
from collections.abc import Callable
from dataclasses import replace

from kilocam.analysis.detection.pipeline import AnalysisOutcome, AnalysisTask
from kilocam.analysis.pictures import PictureSource
from kilocam.analysis.streams.alignment import MAX_OFFSET_US
from kilocam.analysis.streams.comparison import FootageLookup, compare_streams
from kilocam.analysis.streams.measurement import StreamMeasurement
from kilocam.core import CameraKey
from kilocam.core.types.analysis_results import StageCount
from kilocam.core.types.sub_streams import sub_stream_key


def footage_to_read(task: AnalysisTask) -> tuple[CameraKey, int, int]:
    """The stream and the times [from, to) of a task that has a `footage_range`."""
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
    started_ns, costs = time.process_time_ns(), {}
    if footage and _is_due(task, known, session := footage[-1][0].session):
        at_us = task.window.start_us
        found = compare_streams(
            read,
            pictures,
            task.key,
            at_us - MAX_OFFSET_US,
            known.alignment.area,
            moves=_moves(task) or known.session == session,
        )
        known = known.after(found, session, at_us)
        cost_us = (time.process_time_ns() - started_ns) // 1000
        costs["alignment"] = StageCount(seen=1, passed=int(known.has_area), cost_us=cost_us)
    outcome = analyse(replace(task, sub_stream=known, footage=footage))
    return replace(
        outcome,
        sub_stream=known,
        stages=outcome.stages | costs,
        audible=outcome.audible or known.main_has_audio,
    )


def _is_due(task: AnalysisTask, known: StreamMeasurement, session: int) -> bool:
    if task.is_complete:  # old windows must not replace what the newest ones have shown
        return not known.session
    return known.is_due(session, task.window.start_us, moves=_moves(task))


def _moves(task: AnalysisTask) -> bool:
    last = task.state.last_findings
    return last is not None and last.changed is not None

"""Saves the rows of one tenant's windows and their pictures; `contributions.py` saves objects."""

from collections.abc import Sequence

from kilocam.core import group_values, whole_partition
from kilocam.core.database import Transaction, integer_array, text_array
from kilocam.events.columns import load_event_queries
from kilocam.events.kinds.analysis_results import OfferedWindow, SkippedWindow, WindowResult
from kilocam.events.window_pictures import save_pictures

_SQL = load_event_queries()

SavedWindow = tuple[WindowResult, Sequence[str]]
"""A saved window's result, and the ids of the events whose earlier contributions from it were
deleted."""


async def save_new_windows(
    transaction: Transaction, results: Sequence[WindowResult]
) -> tuple[list[WindowResult], list[WindowResult]]:
    """Save the windows that are not stored yet; return those, and the ones stored before."""
    rows = await transaction.fetch(
        _SQL["put_analysed_windows"],
        *_columns(results),
        integer_array([each.looked_us for each in results]),
        [each.changed for each in results],
        [_stages(each) for each in results],
    )
    saved = {(row["camera"], row["start_us"]) for row in rows}
    new: list[WindowResult] = []
    known: list[WindowResult] = []
    for each in results:
        (new if (each.window.camera, each.window.start_us) in saved else known).append(each)
    await save_pictures(transaction, new, replaces=False)
    return new, known


async def save_skipped_windows(transaction: Transaction, skipped: Sequence[SkippedWindow]) -> None:
    """Save skipped windows with their reason; those that are stored already stay unchanged."""
    reasons = text_array([each.reason for each in skipped])
    await transaction.execute(_SQL["put_skipped_windows"], *_columns(skipped), reasons)


async def replace_windows(
    transaction: Transaction, results: Sequence[WindowResult]
) -> list[SavedWindow]:
    """Save windows, replacing stored ones, and delete their earlier detections."""
    if not results:
        return []
    rows = await transaction.fetch_many(_SQL["put_analysed_window"], map(_values, results))
    lost = group_values(((row["camera"], row["start_us"]), row["id"]) for row in rows)
    await save_pictures(transaction, results, replaces=True)
    return [(each, lost[each.window.camera, each.window.start_us]) for each in results]


def _columns(offered: Sequence[OfferedWindow]) -> tuple[str, ...]:
    windows = [each.window for each in offered]
    return (
        windows[0].tenant,
        text_array([window.camera for window in windows]),
        integer_array([window.start_us for window in windows]),
        text_array([each.version for each in offered]),
        integer_array([window.end_us - window.start_us for window in windows]),
        integer_array([whole_partition(each.partition) for each in offered]),
        integer_array([each.position.epoch for each in offered]),
        integer_array([each.position.sequence for each in offered]),
    )


def _values(result: WindowResult) -> tuple[object, ...]:
    window = result.window
    return (
        window.tenant,
        window.camera,
        window.start_us,
        result.version,
        window.end_us,
        whole_partition(result.partition),
        result.position.epoch,
        result.position.sequence,
        result.looked_us,
        result.changed,
        _stages(result),
    )


def _stages(result: WindowResult) -> dict[str, list[int]]:
    return {name: [s.seen, s.passed, s.cost_us] for name, s in result.stages.items()}

"""Saves analysed windows of one tenant, without their objects, in the caller's transaction."""

from collections import defaultdict
from collections.abc import Sequence

from kilocam.core import Window
from kilocam.core.analysis_results import WindowResult
from kilocam.database import Transaction, load_queries

_SQL = load_queries("kilocam.events")

SavedWindow = tuple[WindowResult, Sequence[str]]
"""A result, and the ids of the events that have lost an earlier contribution of its window."""


async def save_new_windows(
    transaction: Transaction, results: Sequence[WindowResult]
) -> set[Window]:
    """Save new windows and return them; known ones stay unchanged."""
    rows = await transaction.fetch(
        _SQL["put_analysed_windows"], results[0].window.tenant,
        [each.window.camera for each in results],
        [each.window.start_us for each in results],
        [each.version for each in results],
        [each.window.end_us for each in results],
        [each.partition for each in results],
        [each.position.epoch for each in results],
        [each.position.sequence for each in results],
        [each.looked_us for each in results],
        [each.changed for each in results],
        [_stages(each) for each in results],
    )  # fmt: skip
    new = {(row["camera"], row["start_us"]) for row in rows}
    return {e.window for e in results if (e.window.camera, e.window.start_us) in new}


async def replace_windows(
    transaction: Transaction, results: Sequence[WindowResult]
) -> list[SavedWindow]:
    """Save new or known windows, and delete their earlier detections."""
    if not results:
        return []
    lost: defaultdict[tuple[str, int], list[str]] = defaultdict(list)
    for row in await transaction.fetch_many(_SQL["put_analysed_window"], map(_values, results)):
        lost[row["camera"], row["start_us"]].append(row["id"])
    return [(each, lost[each.window.camera, each.window.start_us]) for each in results]


def _values(result: WindowResult) -> tuple[object, ...]:
    window = result.window
    return (
        window.tenant, window.camera, window.start_us, result.version, window.end_us,
        result.partition, result.position.epoch, result.position.sequence, result.looked_us,
        result.changed, _stages(result),
    )  # fmt: skip


def _stages(result: WindowResult) -> dict[str, list[int]]:
    return {name: [s.seen, s.passed, s.cost_us] for name, s in result.stages.items()}

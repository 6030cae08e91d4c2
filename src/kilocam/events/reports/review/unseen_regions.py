"""Narrows the search for unseen events, so that a million seen ones are not read.

Where a whole list was marked, only later arrivals can be unseen. This only saves time: whether an
event is seen is decided by the fragment `seen_by` alone.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from kilocam.core.database import Row, Transaction
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.events.reports.review.ranges import SQL
from kilocam.events.reports.review.types import CameraRange, Selection

_MAX_REGIONS = 32
"""Maximum number of parts into which a selection is divided, because each costs a query."""


@dataclass(frozen=True, slots=True)
class EarlierScan:
    """The result of an earlier scan for unseen incidents, which spares the next scan most reading.

    `unseen` has the times of the incidents that it found. All other events from `from_us` on had
    been marked as seen before the database transaction with the number `as_of`.
    """

    as_of: int
    from_us: int
    unseen: Sequence[CameraRange]

    def narrow(self, region: Selection) -> Iterator[Selection]:
        """Split a part of a selection at `from_us`: after it, only changed events need reading."""
        if self.from_us < region.to_us:
            from_us = max(region.from_us, self.from_us)
            yield replace(region, from_us=from_us, changed_since=self.as_of)
        if region.from_us < self.from_us:
            yield replace(region, to_us=min(region.to_us, self.from_us))


async def find_unseen_regions(transaction: Transaction, selection: Selection) -> list[Selection]:
    """Divide a selection into the parts that may have unseen events, the newest first.

    Where a "mark all as seen" covers a part, only events that arrived after the mark are selected.
    """
    span = selection.tenant, selection.from_us, selection.to_us
    marks = await transaction.fetch(SQL["whole_marks"], *span, sorted(selection.zones) or None)
    if not selection.labels and any(mark["classes"] for mark in marks):
        rows = await transaction.fetch(SQL["stored_classes"], *span)
        selection = replace(selection, labels=frozenset(row["class"] for row in rows) - {UNKNOWN})
    regions = [selection]
    for mark in marks:
        divided = [part for region in regions for part in _divide(region, mark)]
        if len(divided) > _MAX_REGIONS:  # then only for the regions that it covers as a whole
            options = ((region, list(_divide(region, mark))) for region in regions)
            divided = [parts[0] if len(parts) == 1 else region for region, parts in options]
        regions = divided
    return sorted((e for e in regions if e.since < e.as_of), key=lambda each: -each.to_us)


def _divide(region: Selection, mark: Row) -> Iterator[Selection]:
    """Split a part of a selection into what a "seen" mark covers, and what lies around that."""
    from_us, to_us = max(region.from_us, mark["start_us"]), min(region.to_us, mark["end_us"])
    cameras = region.cameras.intersection(mark["cameras"])
    labels = region.labels.intersection(mark["classes"] or region.labels)
    overlaps = from_us < to_us and cameras and (labels or not mark["classes"])
    if not overlaps or mark["as_of"] <= region.since:
        yield region
        return
    if region.from_us < from_us:
        yield replace(region, to_us=from_us)
    if to_us < region.to_us:
        yield replace(region, from_us=to_us)
    during = replace(region, from_us=from_us, to_us=to_us)
    if cameras != region.cameras:
        yield replace(during, cameras=region.cameras - cameras)
    if labels != region.labels:
        yield replace(during, cameras=cameras, labels=region.labels - labels)
    yield replace(during, cameras=cameras, labels=labels, since=mark["as_of"])

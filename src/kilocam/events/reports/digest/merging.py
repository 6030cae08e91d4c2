"""Merges the digests of several regions. Each has compared its own cameras with their past."""

from collections.abc import Sequence
from dataclasses import replace

from kilocam.events.reports.digest.daily_digest import MAX_ANOMALIES, Digest
from kilocam.events.search.facets import add_counts


def merge_digests(parts: Sequence[Digest]) -> Digest:
    """One digest of one or more of the same day and time zone."""
    unusual = sorted(
        (each for part in parts for each in part.unusual),
        key=lambda e: (e.unusual.ordinary, -e.unusual.series.count, e.unusual.series.camera),
    )
    accounts = (each for part in parts for each in part.accounts)
    return replace(
        parts[0],
        unusual=tuple(unusual[:MAX_ANOMALIES]),
        unusual_more=len(unusual[MAX_ANOMALIES:]) + sum(each.unusual_more for each in parts),
        compared=max(each.compared for each in parts),
        classes=add_counts(each.classes for each in parts),
        cameras=add_counts(each.cameras for each in parts),
        accounts=tuple(sorted(accounts, key=lambda e: (-e.gap_us, -e.missed_windows, e.camera))),
    )

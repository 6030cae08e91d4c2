"""The queries of Review, and how they read the events in time ranges of single cameras."""

from collections.abc import Sequence

from kilocam.core.database import Row, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.events.columns import event_fragments
from kilocam.events.reports.review.types import CameraRange, Selection
from kilocam.events.search.incidents import STEP_US

_PACKAGE = "kilocam.events.reports.review"
SQL = load_queries(
    _PACKAGE,
    "queries.sql",
    lambda: {**event_fragments(), **load_queries(_PACKAGE, "fragments.sql")},
)


async def fetch_in_ranges(
    transaction: Transaction,
    query: str,
    selection: Selection,
    ranges: Sequence[CameraRange],
    *more: object,
) -> list[Row]:
    """Run a query that reads events in camera ranges. `more` are its parameters from $13 on."""
    if not ranges:
        return []
    columns = zip(*ranges, strict=True)
    return await transaction.fetch(SQL[query], *selection.parameters, *columns, STEP_US, *more)

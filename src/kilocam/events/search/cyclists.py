"""Finds cyclists: detectors report a bicycle and a person, and most bicycles are parked."""

from collections.abc import Sequence

from kilocam.core.database import Transaction
from kilocam.events.columns import load_event_queries
from kilocam.events.types import Event

_SQL = load_event_queries("kilocam.events.search")


async def exclude_parked_bicycles(
    transaction: Transaction, tenant: str, events: Sequence[Event]
) -> frozenset[str]:
    """Return the ids of the events, without those of parked bicycles."""
    bicycles = [(event.id, event.start_us) for event in events if event.label == "bicycle"]
    others = {event.id for event in events if event.label != "bicycle"}
    return frozenset(others) | await find_ridden(transaction, tenant, bicycles)


async def find_ridden(
    transaction: Transaction, tenant: str, bicycles: Sequence[tuple[str, int]]
) -> frozenset[str]:
    """Return the ids of bicycles that moved while a person was next to them.

    Args:
        transaction: a transaction of the tenant.
        tenant: the tenant.
        bicycles: id and start of each event.
    """
    if not bicycles:
        return frozenset()
    ids, starts = zip(*bicycles, strict=True)
    rows = await transaction.fetch(_SQL["ridden"], tenant, list(ids), list(starts))
    return frozenset(row["event"] for row in rows)

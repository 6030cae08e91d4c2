"""Prepares database connections for searches, so that the first question after a start is fast.

A new connection reads the descriptions and statistics of each day's tables and indexes, loads the
English dictionary, and plans some statements once. That takes several times as long as a search.
So a starting API server searches as the system tenant, which has no events.
"""

import asyncio
import logging
from uuid import UUID

from kilocam.core.database import SYSTEM, DatabaseError, TenantDatabase
from kilocam.events.columns import load_event_queries
from kilocam.events.search.query_parser import SearchQuery
from kilocam.events.search.ranking import fetch_events, rank_events
from kilocam.events.search.similarity import MAX_RANGE_US, find_nearest
from kilocam.events.types import EventFilter

_SQL = load_event_queries()

_log = logging.getLogger(__name__)

_CONNECTION_COUNT = 2
"""A search by text and by pictures uses two at a time."""
_QUERY = SearchQuery(labels=("car",), words=("red",))


async def warm_up_search(database: TenantDatabase, now_us: int) -> bool:
    """Prepare the connections that the next searches get; False if the database is not ready."""
    is_ready = True
    try:
        async with asyncio.TaskGroup() as group:
            for _ in range(_CONNECTION_COUNT):
                group.create_task(_search_nothing(database, now_us))
    except* DatabaseError as errors:
        _log.debug("connections were not prepared for searches: %s", errors.exceptions[0])
        is_ready = False
    return is_ready


async def _search_nothing(database: TenantDatabase, now_us: int) -> None:
    """Run the statements of a search over the last month, all on one connection."""
    wanted = EventFilter(labels=_QUERY.labels, from_us=now_us - MAX_RANGE_US, to_us=now_us)
    async with database.for_tenant(SYSTEM) as transaction:
        await rank_events(transaction, SYSTEM, _QUERY, wanted, 1)
        await fetch_events(transaction, SYSTEM, {str(UUID(int=0)): (now_us, now_us)})
        if await transaction.fetchval(_SQL["has_vectors"]):
            await find_nearest(transaction, SYSTEM, ("[1]", ""), wanted, 1)

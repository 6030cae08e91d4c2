"""Repairs the fields of searches that releases before 0.3.0 saved, before they are converted."""

from contextlib import suppress

from kilocam.alerts.request_words import alert_condition, mend_words
from kilocam.alerts.search_terms import find_plate_keys, search_words
from kilocam.core.database import Row, TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.events.errors import InvalidEventRequest
from kilocam.events.search.event_queries import EventQueries
from kilocam.events.search.query_parser import SearchQuery, without_fillers

_SQL = load_queries("kilocam.alerts", "saved_searches.sql")


async def repair_old_searches(database: TenantDatabase, events: EventQueries, tenant: str) -> None:
    """Correct their words, and let them find the plates of vehicles."""

    async def run(query: str, *values: object) -> list[Row]:
        async with database.for_tenant(tenant) as transaction:
            return await transaction.fetch(_SQL[query], tenant, *values)

    for row in await run("saved_unchecked"):
        if (words := await _corrected_words(events, tenant, row)) != row["words"]:
            await run("mend_words", row["name"], words)
    for row in await run("saved_without_plates"):
        condition, keys = alert_condition(row["query"])[0], []
        with suppress(InvalidEventRequest):
            query = await events.parse_query(tenant, condition)
            keys = find_plate_keys(without_fillers(query), condition)
        await run("set_plates", row["name"], keys)


async def _corrected_words(events: EventQueries, tenant: str, row: Row) -> str:
    """These releases dropped words of other scripts, and kept those of "tell me when"."""
    text, stored = row["query"], str(row["words"])
    words = tuple(word for word in stored.split() if word != "or")
    if not text.isascii():
        parsed = await events.parse_query(tenant, text)
        words += tuple(w for w in parsed.words if not w.isascii() and w not in words)
    mended = mend_words(text, row["labels"], words)
    if not mended and not row["labels"] and not row["cameras"]:
        return stored  # it would match every event
    return search_words(SearchQuery(words=mended), text)

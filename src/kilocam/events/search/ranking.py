"""Finds the best matches among millions of events.

The database ranks a limited number of candidates: the newest events that contain a word of the
question. If these are too few and the question has filters, the newest events that pass the filters
are added.

Only partitions of days in which a match may begin are read, the last days first. Events that last
longer than a day have an index of their own.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from math import ceil

from kilocam.core import DAY_US, now_us
from kilocam.core.database import Row, Transaction
from kilocam.events.columns import load_event_queries
from kilocam.events.search.query_parser import (
    FilterParameters,
    SearchQuery,
    earliest_event_start,
    filter_parameters,
)
from kilocam.events.transactions import use_custom_plans
from kilocam.events.types import Event, EventFilter, SearchMatch, event_from_row

_SQL = load_event_queries()
_SEARCH_SQL = load_event_queries("kilocam.events.search")

CANDIDATES = 2_000
"""Number of the newest events that are ranked, among those that pass the filters and contain a
word."""
CANDIDATES_WITHOUT_WORDS = 500
"""Number of the newest events that are ranked, among those that pass the filters but contain no
word."""
LAST_DAYS_US = 2 * DAY_US
"""These days before the end of the searched time are read first; they answer most questions."""
_SPARE = 1.1
"""Factor by which more days are read than seem needed, because a further query costs a new plan."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CandidateLimits:
    """How many events are ranked. Regions divide the limits of one database among them."""

    with_words: int = CANDIDATES
    others: int = CANDIDATES_WITHOUT_WORDS


ALL_CANDIDATES = CandidateLimits()


@dataclass(frozen=True, slots=True, kw_only=True)
class CandidateStarts:
    """The starts of the events that a search ranks, with and without a searched word."""

    with_words: Sequence[int] = ()
    others: Sequence[int] = ()


async def rank_events(
    transaction: Transaction,
    tenant: str,
    query: SearchQuery,
    wanted: EventFilter,
    limit: int,
    *,
    candidates: CandidateLimits = ALL_CANDIDATES,
) -> list[SearchMatch]:
    """Return the events that match a question best, in no order."""
    words = list(query.words)
    terms = max(query.filter_count + len(words), 1)
    # A question without filters and words matches every event.
    rank = (limit, query.filter_count if query.filter_count + len(words) else 1, float(terms))
    either = " or ".join(words) or None
    bounds, since_us = filter_parameters(wanted), earliest_event_start(wanted)
    zones = list(wanted.zones) or None
    rows: list[Row] = []
    if since_us is not None:
        await transaction.execute(_SQL["plan_once"])
        if await transaction.fetchval(_SQL["has_lasting"], tenant, since_us, wanted.from_us):
            rows += await transaction.fetch(
                _SQL["search_lasting"],
                tenant,
                *bounds,
                since_us,
                CANDIDATES,
                *rank,
                words,
                query.has_only_words,
                zones,
            )
    await use_custom_plans(transaction)
    if words:
        rows += await _fetch_newest(
            transaction,
            _SQL["search_words"],
            (tenant, *bounds),
            since_us,
            min(candidates.with_words, CANDIDATES),
            *rank,
            words,
            either,
            zones,
        )
    best_without_words = rank[1] / rank[2]  # the highest rank of events without a word
    if not query.has_only_words and sum(row["rank"] >= best_without_words for row in rows) < limit:
        rows += await _fetch_newest(
            transaction,
            _SQL["search_others"],
            (tenant, *bounds),
            since_us,
            min(candidates.others, CANDIDATES_WITHOUT_WORDS),
            *rank,
            either,
            zones,
        )
    rows.sort(key=lambda row: (-row["rank"], -row["start_us"], row["id"]))
    return [
        SearchMatch(
            event=event,
            score=query.score(event, len(row["matched"])),
            matched=frozenset(row["matched"]),
        )
        for row, event in ((row, event_from_row(row)) for row in rows[:limit])
    ]


async def find_candidate_starts(
    transaction: Transaction,
    tenant: str,
    query: SearchQuery,
    wanted: EventFilter,
    cameras_without_text: Sequence[str],
) -> CandidateStarts:
    """Return when the events began that `rank_events` chooses from."""

    async def fetch(most: int, *, has_word: bool) -> list[int]:
        rows = await _fetch_newest(
            transaction,
            _SEARCH_SQL["candidate_starts"],
            (tenant, *filter_parameters(wanted)),
            earliest_event_start(wanted),
            most,
            " or ".join(query.words) or None,
            list(wanted.zones) or None,
            list(cameras_without_text),
            has_word,
        )
        return [start_us for row in rows for start_us in row["starts"] or ()]

    await use_custom_plans(transaction)
    with_words = await fetch(CANDIDATES, has_word=True) if query.words else ()
    others = () if query.has_only_words else await fetch(CANDIDATES_WITHOUT_WORDS, has_word=False)
    return CandidateStarts(with_words=with_words, others=others)


async def _fetch_newest(
    transaction: Transaction,
    sql: str,
    bounds: tuple[str, *FilterParameters],
    since_us: int | None,
    wanted: int,
    *rest: object,
) -> list[Row]:
    """Return the best among the newest events that match.

    The last days are read first. If they have too few events, their number tells how many more days
    to read, and so on. After days without any match, all other days are read at once.
    """
    *filters, until_us = bounds
    last_us = now_us() if until_us is None else min(until_us, now_us())
    from_us: int | None = max(last_us // DAY_US * DAY_US - LAST_DAYS_US, since_us or 0)
    rows: list[Row] = []
    while True:
        found = await transaction.fetch(sql, *filters, until_us, from_us, wanted, *rest)
        rows += found
        fitting = found[0]["fitting"] if found else 0
        wanted -= fitting
        if wanted <= 0 or from_us is None or from_us == since_us:
            return rows
        until_us, from_us = from_us, since_us
        if fitting:
            more_us = ceil(_SPARE * wanted / fitting * (last_us - until_us) / DAY_US) * DAY_US
            from_us = max(until_us - max(more_us, DAY_US), since_us or 0) or None
        last_us = until_us


async def find_misspelt(
    transaction: Transaction, tenant: str, query: SearchQuery, wanted: EventFilter
) -> list[SearchMatch]:
    """Return events whose class, camera or text is similar to a word of the question (pg_trgm)."""
    rows = await transaction.fetch(
        _SQL["search_like"],
        tenant,
        *filter_parameters(wanted),
        list(query.words),
        CANDIDATES,
        earliest_event_start(wanted),
        list(wanted.zones) or None,
    )
    return [
        SearchMatch(event=event, score=query.score(event, 1) / 2, matched=frozenset())
        for event in map(event_from_row, rows)
    ]


async def fetch_events(
    transaction: Transaction, tenant: str, between: Mapping[str, tuple[int, int]]
) -> list[Event]:
    """Return events by id; `between` has the range in which each one begins."""
    if not between:
        return []
    await transaction.execute(_SQL["plan_once"])
    since_us, until_us = zip(*between.values(), strict=True)
    rows = await transaction.fetch(
        _SQL["found"], tenant, list(between), list(since_us), list(until_us)
    )
    return [event_from_row(row) for row in rows]

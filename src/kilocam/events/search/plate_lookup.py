"""Reads the events with some plates or known faces. Indexes find them, near matches too."""

from collections.abc import Collection
from dataclasses import replace

from kilocam.core.database import Transaction
from kilocam.core.types.plates import PlateFilter, near_keys
from kilocam.events.columns import load_event_queries
from kilocam.events.types import Event, EventFilter, event_from_row

_SQL = load_event_queries("kilocam.events.search", "plate_lookup.sql")

MAX_EXPANDED_KEYS = 3
"""For a search with at most this number of plates, all keys that differ in one character are looked
up."""
MAX_COMPARED_PLATES = 10_000
"""For a search with more plates, near matches are sought among this number of the newest plates
read."""


async def fetch_named_events(
    transaction: Transaction, wanted: EventFilter, parameters: tuple[object, ...]
) -> list[Event]:
    """The events with the plates or the people of a filter, newest first: up to two pages."""
    plates, (*shared, since_us) = wanted.plates, parameters
    found = await _fetch_plate_events(transaction, plates, parameters) if plates else []
    if (ids := {*wanted.attributes.person_ids}) and not (plates and plates.only == "near"):
        rows = await transaction.fetch(_SQL["events_of_people"], *shared, [*ids], since_us)
        found += map(event_from_row, rows)
    return sorted(found, key=lambda each: (each.start_us, each.id), reverse=True)


async def _fetch_plate_events(
    transaction: Transaction, wanted: PlateFilter, parameters: tuple[object, ...]
) -> list[Event]:
    """The events that may match, each with its `plate_match`; it is empty if they do not.

    `parameters` are those of the query `events` in `events/queries.sql`.
    """
    *shared, since_us = parameters
    if wanted.keys is None:
        name, keys = "events_without_keys", list(wanted.known.by_key)
        if wanted.only == "near":
            return []
    else:
        near = () if wanted.only == "exact" else await _near_keys(transaction, wanted, parameters)
        name, keys = "events_with_keys", [*(() if wanted.only == "near" else wanted.keys), *near]
    rows = await transaction.fetch(_SQL[name], *shared, keys, since_us)
    events = map(event_from_row, rows)
    return [replace(each, plate_match=wanted.match(each.plate) or "") for each in events]


async def _near_keys(
    transaction: Transaction, wanted: PlateFilter, parameters: tuple[object, ...]
) -> Collection[str]:
    keys = wanted.keys or frozenset()
    if len(keys) <= MAX_EXPANDED_KEYS:
        return frozenset[str]().union(*map(near_keys, keys)) - keys
    tenant, cameras, _, _, to_us, _, before_us, *_ = parameters
    rows = await transaction.fetch(
        _SQL["newest_keys"], tenant, cameras, before_us or to_us, MAX_COMPARED_PLATES
    )
    return [row["plate_key"] for row in rows if wanted.match(row["plate_key"]) == "near"]

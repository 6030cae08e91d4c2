"""Applies hours, duration and description to events that match the fields of a search."""

from collections.abc import Sequence
from datetime import UTC

from kilocam.alerts.check_queue import queue_checks
from kilocam.alerts.types import SavedSearch
from kilocam.core.units import find_timezone
from kilocam.database import Row, Transaction
from kilocam.database.named_queries import load_queries
from kilocam.events.rules.stays import StayCondition, load_zone_visits

_SQL = load_queries("kilocam.alerts")


async def apply_conditions(
    transaction: Transaction, tenant: str, searches: Sequence[SavedSearch], matches: Sequence[Row]
) -> None:
    """Store an alert or queue a check for each row of the query `look` whose times fit."""
    by_name = {each.name: each for each in searches}
    conditions = {name: _condition_of(by_name[name]) for name in {e["search"] for e in matches}}
    in_zones = {e["event"]: e["start_us"] for e in matches if by_name[e["search"]].zones}
    visits = await load_zone_visits(transaction, tenant, in_zones)
    alerts: list[Row] = []
    checks: list[Row] = []
    for match in matches:
        search = by_name[match["search"]]
        whole = match["start_us"], match["end_us"]
        # `active_us` is its last movement: a car that came at noon is no news at night.
        if conditions[search.name].fits(match["event"], whole, visits, match["active_us"]):
            (checks if search.description else alerts).append(match)
    if alerts:
        columns = ([each[name] for each in alerts] for name in ("search", "event", "start_us"))
        await transaction.execute(_SQL["add_alerts"], tenant, *columns)
    if checks:
        await queue_checks(transaction, tenant, checks)


def _condition_of(search: SavedSearch) -> StayCondition:
    return StayCondition(
        zones=search.zones, min_seconds=search.min_seconds, hours=search.hours,
        timezone=find_timezone(search.timezone) if search.hours else UTC,
        since_us=search.created_us,
    )  # fmt: skip

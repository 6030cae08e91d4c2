"""Applies conditions to events, for notification rules, saved searches, previews and regions.

It has no cursor and stores nothing. A condition's `description` is left to the caller, who queues
the picture check. Events of imported footage match nothing.
"""

import asyncio
from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import UTC, tzinfo

from kilocam.alerts import checks
from kilocam.alerts.attribute_checks import NAMES, STATES
from kilocam.alerts.condition import Condition
from kilocam.alerts.match import Match, MatchScope, Watch, Watches
from kilocam.alerts.rule_hits import RULE_HITS
from kilocam.alerts.simultaneous_objects import SIMULTANEOUS_OBJECTS
from kilocam.alerts.watch_cache import report_failed_check
from kilocam.core import HOUR_US, MINUTE_US, group_values
from kilocam.core.cache import Cache
from kilocam.core.database import DatabaseUnavailable, StatementTimeout, TenantDatabase, Transaction
from kilocam.core.database.named_queries import load_queries
from kilocam.events import Event
from kilocam.events.imported_ranges import load_event_ranges
from kilocam.events.plates.disclosure import LoadPlates
from kilocam.events.transactions import event_transaction
from kilocam.events.visibility.audience import for_outside, show_to_audience
from kilocam.fleet import CameraDetails, DocumentStore, FleetUnavailable, list_documents
from kilocam.fleet.plates.lists import PlateDirectory
from kilocam.fleet.time_zone import ChosenTimeZone

_SQL = load_queries("kilocam.alerts")

CHECKS = (
    checks.PLATE_LISTS,
    NAMES,
    checks.WORDS,
    checks.CYCLISTS,
    checks.PARKED,
    STATES,
    RULE_HITS,
    SIMULTANEOUS_OBJECTS,
    # Checks that give a match another time come before this one.
    checks.TIMES,
    checks.IMPORTANT,
)
"""The checks that need the database, cheapest first. They run after `checks.FILTERS`."""
_OUTAGES = (DatabaseUnavailable, FleetUnavailable)
_MAX_SLOW_CONDITIONS = 2
"""If the checks of more conditions than this time out, the database is at fault. The batch then
fails, and the caller tries again without losing anything."""


class Matcher:
    """Matches events against conditions.

    A condition whose check fails is reported in Health and left out for a minute; the others go on.

    Args:
        database: has the events, and the groups and time zones of the tenants.
        zone: of tenants that have chosen none.
        plates: the lists of plates, if the process has loaded them anyway.
    """

    def __init__(
        self, database: TenantDatabase, zone: tzinfo = UTC, plates: LoadPlates | None = None
    ) -> None:
        self._database = database
        self._default_zone = zone
        self._plates = plates or PlateDirectory(DocumentStore(database)).load
        self._failed = Cache[Watch, bool](10_000)

    async def match(
        self,
        tenant: str,
        watches: Watches[Watch] | Iterable[Watch],
        events: Sequence[Event],
        *,
        from_us: int = 0,
        at_first_sight: bool = False,
    ) -> list[Match]:
        """Match events against watches, with all masks applied; raises `EventsUnavailable`.

        The matches are in the order of the events. A match's time is the event's newest moment,
        such as when an object has just entered a zone. With `at_first_sight` it is the event's
        first moment since `from_us`, which suits past events. Nothing that a mask hides matches or
        is returned.
        """
        watches = watches if isinstance(watches, Watches) else Watches(watches)
        if not events or not any(each.is_for_events for each in watches.all):
            return []
        with for_outside(tenant):
            async with event_transaction(self._database, tenant) as transaction:
                shown = await show_to_audience(transaction, tenant, events)
                return await self.match_in(
                    transaction,
                    tenant,
                    watches,
                    shown,
                    from_us=from_us,
                    at_first_sight=at_first_sight,
                )

    async def match_in(
        self,
        transaction: Transaction,
        tenant: str,
        watches: Watches[Watch],
        events: Sequence[Event],
        *,
        from_us: int = 0,
        at_first_sight: bool = False,
    ) -> list[Match]:
        """Like `match`, but in the caller's transaction; the caller decides whether masks apply."""
        groups = {}
        if watches.has_groups:
            cameras = list({each.camera for each in events})
            details = await list_documents(transaction, tenant, CameraDetails, cameras)
            groups = {each.id: each.groups for each in details}
        matches: list[Match] = []
        for event in events:
            # A fault that lasts for days must not become news again.
            at_us = event.start_us if event.is_fault else event.end_us
            at_us = max(event.start_us, from_us) if at_first_sight else at_us
            matches += [
                Match(watch=each, event=event, at_us=at_us)
                for each in watches.at(event.camera, groups.get(event.camera, ()))
                if _passes_filters(each, event) and each not in self._failed
            ]
            await asyncio.sleep(0)  # thousands of conditions may watch every camera
        if not matches:
            return []
        imported = await load_event_ranges(transaction, tenant, events)
        matches = [each for each in matches if each.event.id not in imported]
        scope = MatchScope(
            transaction=transaction,
            tenant=tenant,
            zone=await self._zone(transaction, tenant),
            plates=self._plates,
            from_us=from_us,
            is_past=at_first_sight,
        )
        places = {each.id: at for at, each in enumerate(events)}
        matches = await self._check_apart_on_failure(scope, matches)
        matches.sort(key=lambda each: (places.get(each.event.id, 0), each.watch.name))
        return [replace(e, event=checks.mark_plate(e.event, e.condition)) for e in matches]

    async def zone_of(self, tenant: str, condition: Condition) -> tzinfo:
        """The time zone of a condition's hours."""
        async with event_transaction(self._database, tenant) as transaction:
            return condition.zone_or(await self._zone(transaction, tenant))

    async def _zone(self, transaction: Transaction, tenant: str) -> tzinfo:
        chosen = await list_documents(transaction, tenant, ChosenTimeZone)
        return chosen[0].zone_or(self._default_zone) if chosen else self._default_zone

    async def _check_apart_on_failure(self, scope: MatchScope, matches: list[Match]) -> list[Match]:
        await scope.transaction.execute(_SQL["before_checks"])
        if isinstance(result := await _try_checks(scope, matches), list):
            return result
        by_watch = group_values((match.watch, match) for match in matches)
        kept: list[Match] = []
        errors: dict[Watch, Exception] = {}
        for watch, own in by_watch.items():
            if isinstance(result := await _try_checks(scope, own), list):
                kept += result
                continue
            errors[watch] = result
            if sum(isinstance(e, StatementTimeout) for e in errors.values()) > _MAX_SLOW_CONDITIONS:
                raise result
        for watch, error in errors.items():
            report_failed_check(scope.tenant, watch.title or watch.name, "it misses events", error)
            self._failed.put(watch, True, lifetime_us=MINUTE_US)
        return kept


def _passes_filters(watch: Watch, event: Event) -> bool:
    return (
        watch.is_for_events
        and event.changed.transaction >= watch.since_change
        # A description can come days later, and makes no news of what is older than the alert.
        and not (event.description and event.end_us < watch.since_us - HOUR_US)
        and checks.passes_filters(watch, event)
        and watch.condition.absence is None
    )


async def _try_checks(scope: MatchScope, matches: list[Match]) -> list[Match] | Exception:
    """Return the matches that pass all checks; or the error, after undoing the checks."""
    try:
        for check in CHECKS:
            if asking := [each for each in matches if check.applies(each.condition)]:
                others = [each for each in matches if not check.applies(each.condition)]
                matches = [*others, *await check.run(scope, asking)]
    except _OUTAGES:
        raise
    except Exception as error:  # noqa: BLE001 - the edge of one condition
        await scope.transaction.execute(_SQL["undo_checks"])
        return error
    return matches

"""What an alert for an absence reads: the events that fit, and the cameras that could not tell."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from kilocam.alerts.checks import is_parked
from kilocam.alerts.condition import ALL_HOURS, Condition
from kilocam.alerts.match import Match
from kilocam.alerts.past import PastMatcher
from kilocam.core import Span
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.core.types.plates import PLATE_LABELS
from kilocam.core.units import SECOND_US
from kilocam.database import TenantDatabase
from kilocam.database.named_queries import load_queries
from kilocam.events import BackfillRequestStore, Event, stored_labels
from kilocam.events.rules.stays import ZoneVisits, find_stays
from kilocam.events.transactions import event_transaction

_SQL = load_queries("kilocam.alerts.absence")

MAX_UNSEEN_US = 15 * SECOND_US
"""A visit fits into a longer time without analysis. A reconnect is shorter."""
HIDING_FAULTS = ("frozen", "black", "covered", "moved", "out_of_focus")
_MAX_EVENTS = 500


@dataclass(frozen=True, slots=True)
class Fit:
    """An event, and the times at which it fitted."""

    event: Event
    times: Sequence[Span]


@dataclass(frozen=True, slots=True)
class FitPage:
    """The newest fits of a time."""

    fits: Sequence[Fit]
    since_us: int
    """Events that began before it may be missing; ask again up to this time."""


class AbsenceEvidence(Protocol):
    """Reads some cameras of a tenant, wherever their events are. Hours do not restrict."""

    async def fits(
        self, tenant: str, condition: Condition, cameras: Sequence[str], from_us: int, to_us: int
    ) -> FitPage:
        """The events that fit a condition apart from its absence."""
        ...

    async def blind_cameras(
        self, tenant: str, condition: Condition, cameras: Sequence[str], from_us: int, to_us: int
    ) -> Sequence[str]:
        """Those at which such an event may have gone unnoticed."""
        ...


@dataclass(frozen=True, slots=True)
class LocalEvidence:
    """The `AbsenceEvidence` for the events of this Kilocam."""

    database: TenantDatabase
    past: PastMatcher
    backfills: BackfillRequestStore

    async def fits(
        self, tenant: str, condition: Condition, cameras: Sequence[str], from_us: int, to_us: int
    ) -> FitPage:
        """See `AbsenceEvidence`."""
        condition = condition.model_copy(update={"absence": None, "hours": ALL_HOURS})
        matches: list[Match] = []
        since_us, cost = from_us, 0
        async for page in self.past.pages(tenant, condition, cameras, from_us, to_us):
            matches += page.matches
            since_us, cost = page.since_us, cost + page.cost
            if cost >= _MAX_EVENTS:
                break
        in_zones = [each.event for each in matches] if condition.zones else []
        visits = await self.past.hits.zone_visits(tenant, in_zones) if in_zones else {}
        return FitPage([Fit(each.event, _times_of(each, visits)) for each in matches], since_us)

    async def blind_cameras(
        self, tenant: str, condition: Condition, cameras: Sequence[str], from_us: int, to_us: int
    ) -> list[str]:
        """See `AbsenceEvidence`."""
        blind: set[str] = set()
        for camera in cameras:  # one query for each: a day of a camera has 43,000 windows
            async with event_transaction(self.database, tenant) as transaction:
                if await transaction.fetchval(
                    _SQL["was_blind"], tenant, camera, from_us, to_us, HIDING_FAULTS,
                    MAX_UNSEEN_US / SECOND_US,
                ):  # fmt: skip
                    blind.add(camera)
        disabled = await self.backfills.disabled_classes(tenant, cameras, from_us, to_us)
        wanted = stored_labels([*(condition.classes or ["person"]), *condition.with_classes])
        blind.update(each.camera for each in disabled if each.label in wanted)
        # Something that no model could name, or a plate that was not read, may have been it.
        has_plates = condition.plate or condition.plates
        unclear = Condition(
            classes=(UNKNOWN, *(sorted(PLATE_LABELS) if has_plates else ())), zones=condition.zones
        )
        page = await self.fits(tenant, unclear, cameras, from_us, to_us)
        blind.update(each.event.camera for each in page.fits if not each.event.plate)
        return sorted(blind)


def _times_of(match: Match, visits: ZoneVisits) -> Sequence[Span]:
    """A parked thing counts up to its last movement, and a hit at its moment."""
    event, condition = match.event, match.condition
    if condition.rules:
        return [Span(start_us=match.at_us, end_us=match.at_us + 1)]
    last_us = match.at_us if is_parked(event) else event.end_us
    stays = find_stays(event.id, (event.start_us, event.end_us), condition.zones, visits)
    return match.times or [
        Span(start_us=from_us, end_us=min(to_us, last_us) + 1)
        for from_us, to_us in stays
        if from_us <= last_us
    ]

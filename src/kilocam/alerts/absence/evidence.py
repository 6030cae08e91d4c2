"""The evidence for an absence: matching events, and the cameras that may have missed one."""

import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Protocol

from kilocam.alerts.abilities import AbilityReader, CameraAbility
from kilocam.alerts.check_queue import MAX_CHECK_S
from kilocam.alerts.checks import is_parked
from kilocam.alerts.condition import ALL_HOURS, Condition
from kilocam.alerts.match import Match
from kilocam.alerts.past import PastMatcher
from kilocam.core import SECOND_US, KilocamError, Span
from kilocam.core.database import TenantDatabase
from kilocam.core.database.named_queries import load_queries
from kilocam.core.types.object_classes import UNKNOWN
from kilocam.core.types.plates import PLATE_LABELS
from kilocam.events import BackfillRequestStore, Event, stored_labels
from kilocam.events.kinds.event_attributes import FACE_KNOWN, FACE_STRANGER, STATE
from kilocam.events.rules.stays import ZoneVisits, find_stays
from kilocam.events.transactions import event_transaction

_SQL = load_queries("kilocam.alerts.absence")

MAX_UNSEEN_US = 15 * SECOND_US
"""A camera counts as blind if it was not analysed for longer than this, as a visit could have been
missed. A reconnect takes less."""
HIDING_FAULTS = ("frozen", "black", "covered", "moved", "out_of_focus")
_MAX_EVENTS = 500
_REPORT_S = 40
"""Analysis stores a lasting state, and its progress through silent audio, at least at this
interval."""
CheckPicture = Callable[[str, Event, str, float], Awaitable[bool | None]]
"""Asks a vision model whether an event's picture fits a description:
`PictureChecks.check_event`."""


@dataclass(frozen=True, slots=True)
class Fit:
    """An event that matches a condition apart from its absence, and the times at which it did."""

    event: Event
    times: Sequence[Span]
    verdict: bool | None = None
    """Whether its picture fits the description; None if that was not checked."""


@dataclass(frozen=True, slots=True)
class FitPage:
    """The newest matching events of a time range, and how far back the list is complete."""

    fits: Sequence[Fit]
    since_us: int
    """Events that began before this time may be missing; ask again with it as the end."""


class AbsenceEvidence(Protocol):
    """Reads what decides an absence, from this server or a region.

    It ignores a condition's hours.
    """

    async def fits(
        self, tenant: str, condition: Condition, cameras: Sequence[str], from_us: int, to_us: int
    ) -> FitPage:
        """The events in a time range that match a condition, apart from its absence."""

    async def blind_cameras(
        self, tenant: str, condition: Condition, cameras: Sequence[str], from_us: int, to_us: int
    ) -> Sequence[str]:
        """The cameras at which a matching event may have gone unnoticed in a time range."""


@dataclass(frozen=True, slots=True)
class LocalEvidence:
    """The `AbsenceEvidence` for the events of this Kilocam."""

    database: TenantDatabase
    past: PastMatcher
    backfills: BackfillRequestStore
    abilities: AbilityReader
    check_picture: CheckPicture | None = None

    async def fits(
        self, tenant: str, condition: Condition, cameras: Sequence[str], from_us: int, to_us: int
    ) -> FitPage:
        """The events in a time range that match a condition, apart from its absence."""
        condition = condition.model_copy(
            update={"absence": None, "hours": ALL_HOURS, "schedule": None}
        )
        if condition.states and condition.implied_classes == (STATE,):  # also one that only lasts
            condition = condition.model_copy(update={"min_seconds": condition.min_seconds or 1})
        matches: list[Match] = []
        since_us, cost = from_us, 0
        async for page in self.past.pages(tenant, condition, cameras, from_us, to_us):
            matches += page.matches
            since_us, cost = page.since_us, cost + page.cost
            if cost >= _MAX_EVENTS:
                break
        in_zones = [each.event for each in matches] if condition.zones else []
        visits = await self.past.hits.zone_visits(tenant, in_zones) if in_zones else {}
        verdicts = await self._check_pictures(tenant, matches, condition.description)
        fits = [Fit(e.event, _times_of(e, visits), verdicts.get(e.event.id)) for e in matches]
        return FitPage(fits, since_us)

    async def _check_pictures(
        self, tenant: str, matches: Sequence[Match], description: str
    ) -> dict[str, bool | None]:
        """Ask the vision model about each match's picture, until the time limit is reached.

        The answers are stored, so the next call gets further.
        """
        verdicts, deadline_s = {}, time.monotonic() + MAX_CHECK_S
        for event in (each.event for each in matches if description):
            if self.check_picture and (left_s := deadline_s - time.monotonic()) > 0:
                with suppress(KilocamError):
                    verdicts[event.id] = await self.check_picture(
                        tenant, event, description, left_s
                    )
        return verdicts

    async def blind_cameras(
        self, tenant: str, condition: Condition, cameras: Sequence[str], from_us: int, to_us: int
    ) -> list[str]:
        """The cameras at which a matching event may have gone unnoticed in a time range."""
        blind: set[str] = set()
        for camera in cameras:  # one query for each: a day of a camera has 43,000 windows
            async with event_transaction(self.database, tenant) as transaction:
                if await transaction.fetchval(
                    _SQL["was_blind"],
                    tenant,
                    camera,
                    from_us,
                    to_us,
                    HIDING_FAULTS,
                    MAX_UNSEEN_US / SECOND_US,
                ):
                    blind.add(camera)
        disabled = await self.backfills.disabled_classes(tenant, cameras, from_us, to_us)
        wanted = stored_labels([*(condition.wanted_classes or ["person"]), *condition.with_classes])
        blind.update(each.camera for each in disabled if each.label in wanted)
        is_for_objects = condition.asks_who or not condition.implied_classes
        find = self._with_unclear_objects if is_for_objects else self._without_ability
        return sorted(blind | await find(tenant, condition, cameras, from_us, to_us))

    async def _with_unclear_objects(
        self, tenant: str, condition: Condition, cameras: Sequence[str], from_us: int, to_us: int
    ) -> set[str]:
        """The cameras that saw something which may have matched, but was not identified.

        That is an unknown thing, or a person or vehicle whose face or plate was not read.
        """
        labels = {UNKNOWN, *(condition.wanted_classes if condition.asks_who else ())}
        labels.update(PLATE_LABELS if condition.plate or condition.plates else ())
        unclear = Condition(classes=tuple(sorted(labels)), zones=condition.zones)
        page = await self.fits(tenant, unclear, cameras, from_us, to_us)
        events = (each.event for each in page.fits)
        return {e.camera for e in events if not (e.plate or e.face in (FACE_KNOWN, FACE_STRANGER))}

    async def _without_ability(
        self, tenant: str, condition: Condition, cameras: Sequence[str], from_us: int, to_us: int
    ) -> set[str]:
        """The cameras that did not always watch for the condition's sound, state or parcel."""
        abilities = await self.abilities.load(tenant)
        serving = [each for each in abilities if each.camera in cameras and each.serves(condition)]
        blind = {
            e.camera for e in serving if not await self._has_watched(tenant, e, from_us, to_us)
        }
        return blind | ({*cameras} - {each.camera for each in serving})

    async def _has_watched(
        self, tenant: str, ability: CameraAbility, from_us: int, to_us: int
    ) -> bool:
        if not ability.box:
            is_done = (ability.until_us or to_us) >= to_us - _REPORT_S * SECOND_US
            return is_done and ability.since_us <= from_us and not ability.missing_model
        async with event_transaction(self.database, tenant) as transaction:
            return not await transaction.fetchval(
                _SQL["was_state_unknown"],
                tenant,
                ability.camera,
                from_us,
                to_us,
                ability.box,
                _REPORT_S,
            )


def _times_of(match: Match, visits: ZoneVisits) -> Sequence[Span]:
    """The times at which a match prevents an absence.

    A parked thing counts up to its last movement, and the hit of a drawn rule only at its moment.
    """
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

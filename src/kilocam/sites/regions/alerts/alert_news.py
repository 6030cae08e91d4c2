"""A region's side of alerts: it applies the central server's conditions to its own events."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Annotated

from pydantic import BaseModel, Field

from kilocam.alerts.match import Watch, Watches
from kilocam.alerts.notifications import NotificationService, Occurrence
from kilocam.alerts.notifications.rules import fault_occurrences, match_occurrence, may_notify
from kilocam.alerts.types import SavedSearchMatch
from kilocam.alerts.visibility import visible_matches
from kilocam.core import DAY_US, HOUR_US, now_us
from kilocam.events import ChangeCursor, Event
from kilocam.fleet.access import Caller
from kilocam.sites.regions.alerts.alert_reader import AlertNumber

BATCH = 500


class Position(BaseModel):
    """Up to where the news of a region have been read."""

    events: Annotated[str, Field(pattern=r"^[0-9a-f-]{0,60}$")] = ""
    alerts: AlertNumber = 0


@dataclass(frozen=True, slots=True)
class SharedMatch:
    """An occurrence and the ids of all rules that it fits, so that it uses the link once."""

    occurrence: Occurrence
    rules: list[str]


class News(BaseModel):
    """What has happened at a region after a position."""

    matches: list[SharedMatch]
    faults: Annotated[list[Occurrence], Field(max_length=3 * BATCH)]
    alerts: Annotated[list[SavedSearchMatch], Field(max_length=BATCH)]
    after: Position
    has_more: bool


class NewsReader:
    """It keeps no cursor, so the central server can ask again for what it has not stored."""

    def __init__(self, service: NotificationService) -> None:
        self._service = service
        self._cameras = service.cameras
        self._copies = service.searches.of_central

    async def read(self, caller: Caller, position: Position, watches: Watches[Watch]) -> News:
        """The next news, as the caller may see them."""
        service, tenant = self._service, caller.tenant
        # The cursor may be ahead, if this region was restored or installed again.
        after = await service.events.latest_cursor(tenant)
        if position.events:
            after = min(after, ChangeCursor.parse(position.events))
        alerts, last_alert = await self._alerts_after(tenant, position.alerts)
        events = await service.events.changes(tenant, after, limit=BATCH)
        faults = await self._cameras.redact_events(caller, [e for e in events if e.is_fault])
        return News(
            matches=await self._match(caller, watches, events),
            faults=fault_occurrences(faults),
            alerts=list(await visible_matches(self._copies, self._cameras, caller, alerts)),
            after=Position(events=str(events[-1].changed if events else after), alerts=last_alert),
            has_more=BATCH in (len(events), len(alerts)),
        )

    async def _match(
        self, caller: Caller, watches: Watches[Watch], events: Sequence[Event]
    ) -> list[SharedMatch]:
        matcher = self._service.searches.matcher
        matches = await matcher.match(caller.tenant, watches, events, from_us=now_us() - DAY_US)
        found = {(e.event.id, e.event.plate_match): e.event for e in matches}
        visible = await self._cameras.redact_events(caller, [*found.values()])
        shown = {(each.id, each.plate_match): each for each in visible}
        shared: dict[object, SharedMatch] = {}
        for match in matches:
            event = shown.get((match.event.id, match.event.plate_match))
            if event and may_notify(match.condition, match.event, event, match.detail):
                key = event.id, event.plate_match, match.at_us, match.key, *match.detail.items()
                if key not in shared:
                    shared[key] = SharedMatch(match_occurrence(replace(match, event=event)), [])
                shared[key].rules.append(match.watch.name)
        return list(shared.values())

    async def _alerts_after(
        self, tenant: str, after: int
    ) -> tuple[Sequence[SavedSearchMatch], int]:
        _, newest = await self._copies.alerts(tenant, limit=1)
        if newest == after:
            return (), after
        if newest > after:
            return await self._copies.alerts(tenant, after, limit=BATCH)
        # A search was removed, or a restore has set the numbers back. Repeats do no harm.
        alerts, newest = await self._copies.alerts(tenant, limit=BATCH)
        return [each for each in alerts if each.at_us > now_us() - HOUR_US], newest

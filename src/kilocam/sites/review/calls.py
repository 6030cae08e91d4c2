"""Review's shared functions. Each region groups its own incidents, and stores their marks."""

import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta, tzinfo
from functools import partial
from typing import Annotated
from uuid import UUID

from pydantic import AfterValidator, Field

from kilocam.core.types.api_model import ApiModel, Micro, Nothing
from kilocam.core.units import DAY_US, find_timezone
from kilocam.events.reports.descriptions.service import IncidentDescriber
from kilocam.events.reports.digest.anomalies import Anomaly
from kilocam.events.reports.digest.daily_digest import Digest
from kilocam.events.reports.review.notes import BlindTime, ReviewDigests, find_blind_times
from kilocam.events.reports.review.service import ReviewService
from kilocam.events.reports.review.types import (
    LEFT_OUT,
    CameraRange,
    IncidentCard,
    Position,
    Selection,
)
from kilocam.events.reports.story.importance import judge_importance
from kilocam.events.search.clock_times import local_time_us
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import Fleet
from kilocam.fleet.access import NO_CAMERA, Caller
from kilocam.fleet.accounts import UserDirectory
from kilocam.sites.calls.region_calls import CENTRAL, Regions
from kilocam.sites.regions.camera_split import join_keys, split_cameras, unite
from kilocam.sites.regions.event_lookup import RegionEvent

MAX_COUNT = 99
_DESCRIBE_S = 120


@dataclass(frozen=True, slots=True)
class CameraNeighbours:
    """The cameras whose incidents may be joined with those of one."""

    camera: str
    near_cameras: frozenset[str]


@dataclass(frozen=True, slots=True)
class CameraTime:
    """A `CameraRange` with names in JSON, so that its camera's id is translated."""

    camera: str
    from_us: Micro
    to_us: Micro


@dataclass(frozen=True, slots=True, kw_only=True)
class ReviewScope:
    """A `Selection` as a region is asked for it. Groups and time zone are the central server's."""

    cameras: frozenset[str]
    timezone: str
    days: Annotated[tuple[date, ...], Field(min_length=1, max_length=31)]
    """The newest first."""
    labels: frozenset[str]
    zones: frozenset[str]
    neighbours: tuple[CameraNeighbours, ...]
    only_unseen: bool
    as_of: int | None = None
    """None: now."""
    since: int = 0


@dataclass(frozen=True, slots=True)
class CardsRequest:
    """A page of incidents; `before` has the region's own id of a camera."""

    scope: ReviewScope
    limit: Annotated[int, Field(ge=1, le=200)]
    before: Position | None


@dataclass(frozen=True, slots=True)
class IncidentEventsRequest:
    """A page of an incident's events."""

    scope: ReviewScope
    parts: tuple[CameraTime, ...]
    seen: bool
    first: int
    limit: Annotated[int, Field(ge=1, le=200)]


@dataclass(frozen=True, slots=True)
class MarkRequest:
    """Some incidents, or all. A mark has the same id in all regions, so one undo serves them."""

    scope: ReviewScope
    parts: tuple[CameraTime, ...] | None
    seen: bool
    id: UUID


class EventMark(ApiModel):
    """Single events, such as the results of a search."""

    events: Annotated[tuple[UUID, ...], Field(max_length=500)]
    seen: bool = True
    id: UUID


def _check_card(card: IncidentCard) -> IncidentCard:
    if not card.parts:
        raise ValueError("it has no parts")
    return card


def _check_anomaly(anomaly: Anomaly) -> Anomaly:
    if len(anomaly.series.earlier) != len(anomaly.series.watched) or not any(
        anomaly.series.watched
    ):
        raise ValueError("it has no usual count")
    return anomaly


_Card = Annotated[IncidentCard, AfterValidator(_check_card)]


@dataclass(frozen=True, slots=True)
class _Cards:
    cards: tuple[_Card, ...]
    as_of: Annotated[int, Field(ge=0, lt=10**18)]
    next_us: Micro = 0
    next_camera: Annotated[str, Field(pattern="^[a-z0-9_-]{0,63}$")] = ""
    """With `next_us` the start of the next page; empty if there is none."""


@dataclass(frozen=True, slots=True)
class _Events:
    events: tuple[RegionEvent, ...]
    has_more: bool


@dataclass(frozen=True, slots=True)
class UnusualIncident:
    """An anomaly of a day with the incident that shows it best; none can show a quiet time."""

    day_us: Micro
    anomaly: Annotated[Anomaly, AfterValidator(_check_anomaly)]
    card: _Card | None


@dataclass(frozen=True, slots=True)
class Notes:
    """What stands above a list of incidents."""

    unusual: list[UnusualIncident]
    missing: list[BlindTime]
    is_analysed: bool
    important: tuple[_Card, ...] = ()


class EventIncidents(ApiModel):
    """Events whose incidents are wanted."""

    events: Annotated[tuple[UUID, ...], Field(max_length=100)]
    describes: bool = False
    """Wait for a description of the first one."""


def day_bounds(days: Sequence[date], timezone: str) -> tuple[int, int]:
    """The start of the first day, and the end of the last."""
    zone = find_timezone(timezone)
    return local_time_us(min(days), 0, zone), local_time_us(max(days) + timedelta(days=1), 0, zone)


class RegionalReview:
    """Its public attributes are the calls."""

    def __init__(
        self,
        review: ReviewService,
        fleet: Fleet,
        cameras: CameraLookup,
        users: UserDirectory,
        *,
        digests: ReviewDigests,
        regions: Regions,
        describer: IncidentDescriber,
    ) -> None:
        self._describer = describer
        self._review, self._fleet, self._cameras = review, fleet, cameras
        self._users, self._digests, self._regions = users, digests, regions
        share = regions.share
        self.cards = share("list_incidents", CardsRequest, _Cards, self._cards)
        self.count = share(
            "count_incidents", ReviewScope, tuple[int, bool], self._count, merge=_sum_counts
        )
        self.days = share("list_incident_days", ReviewScope, list[date], self._days, merge=unite)
        self.events = share("list_incident_events", IncidentEventsRequest, _Events, self._events)
        self.notes = share("get_review_notes", ReviewScope, Notes, self._notes, longest_s=30)
        self.of_events = share(
            "list_event_incidents",
            EventIncidents,
            dict[str, _Card],
            self._of_events,
            longest_s=_DESCRIBE_S,
        )
        self.mark = share("mark_seen", MarkRequest, Nothing, self._mark)
        self.undo = share("undo_mark", UUID, Nothing, self._undo)
        self.mark_events = share("mark_events_seen", EventMark, Nothing, self._mark_events)
        self.seen_events = share(
            "list_seen_events", list[UUID], dict[str, str], self._seen_events, merge=join_keys
        )

    async def _cards(self, caller: Caller, request: CardsRequest) -> _Cards:
        selection = await self._select(caller, request.scope)
        cards, after = await self._review.cards(selection, request.limit, request.before)
        shown = [await redact_card(self._cameras, caller, each) for each in cards]
        return _Cards(tuple(shown), selection.as_of, *(after or (0, "")))

    async def _count(self, caller: Caller, scope: ReviewScope) -> tuple[int, bool]:
        return await self._review.count(await self._select(caller, scope), MAX_COUNT)

    async def _days(self, caller: Caller, scope: ReviewScope) -> list[date]:
        selection, found = await self._select(caller, scope), []
        for day in scope.days:
            from_us, to_us = day_bounds([day], scope.timezone)
            if await self._review.has_incidents(replace(selection, from_us=from_us, to_us=to_us)):
                found.append(day)
        return found

    async def _events(self, caller: Caller, request: IncidentEventsRequest) -> _Events:
        selection = await self._select(caller, request.scope)
        page = range(request.first, request.first + request.limit + 1)
        ranges = _ranges(request.parts, selection)
        found = await self._review.events(selection, ranges, page, seen=request.seen)
        shown = await self._cameras.redact_events(caller, found[: request.limit])
        return _Events(shown, has_more=len(found) == len(page))

    async def _notes(self, caller: Caller, scope: ReviewScope) -> Notes:
        selection = await self._select(caller, scope)
        cameras, zone = selection.cameras, find_timezone(scope.timezone)
        digests = await self._digests.load(caller, zone, scope.days)
        accounts = (e for digest in digests for e in digest.accounts if e.camera in cameras)
        added_us = await self._fleet.enabled_cameras(caller.tenant)
        gaps = await self._review.short_gaps(selection, added_us)
        return Notes(
            unusual=await self._unusual(caller, selection, digests),
            missing=find_blind_times(digests, await self._review.faults(selection), gaps, cameras),
            is_analysed=any(each.is_analysed for each in accounts),
            important=await self._important(caller, selection, digests, zone),
        )

    async def _important(
        self, caller: Caller, selection: Selection, digests: Sequence[Digest], zone: tzinfo
    ) -> tuple[IncidentCard, ...]:
        top = [e for digest in digests for e in digest.top if e.event.camera in selection.cameras]
        starts = {
            (each.event.camera, each.event.start_us)
            for each in await self._cameras.redact_results(caller, top)
            if judge_importance(each.event, each.path, zone).is_important
        }
        cards = await self._review.cards_in(selection, starts)
        return tuple([await redact_card(self._cameras, caller, each) for each in cards])

    async def _of_events(self, caller: Caller, asked: EventIncidents) -> dict[str, IncidentCard]:
        ids = [str(each) for each in asked.events]
        load = partial(self._review.cards_of_events, caller.tenant, ids, caller.narrow(()))
        cards = await load()
        if asked.describes and (card := cards.get(ids[0])) and card.story:
            _, view = await self._cameras.view(caller, card.parts[0].camera)
            if not view.hidden and await self._describer.describe_now(caller.tenant, card.story):
                cards = await load()
        return {id_: await redact_card(self._cameras, caller, e) for id_, e in cards.items()}

    async def _unusual(
        self, caller: Caller, selection: Selection, digests: Iterable[Digest]
    ) -> list[UnusualIncident]:
        found = []
        for day_us, each in ((day.from_us, e) for day in digests for e in day.unusual):
            series = each.unusual.series
            if series.camera not in selection.cameras or series.label in LEFT_OUT:
                continue
            if each.event is None:
                if not selection.labels or series.label in selection.labels:
                    found.append(UnusualIncident(day_us, each.unusual, None))
            elif card := await self._review.card_of(selection, each.event):
                shown = await redact_card(self._cameras, caller, card)
                found.append(UnusualIncident(day_us, each.unusual, shown))
        return found

    async def _mark(self, caller: Caller, request: MarkRequest) -> Nothing:
        selection = await self._select(caller, request.scope)
        ranges = None if request.parts is None else _ranges(request.parts, selection)
        await self._review.mark(selection, ranges, caller.actor, str(request.id), seen=request.seen)
        if caller.is_forwarded:
            caller.audit("mark_seen", detail=f"seen={json.dumps(request.seen)}", repeats=True)
        return Nothing()

    async def _undo(self, caller: Caller, id_: UUID) -> Nothing:
        await self._review.undo(caller.tenant, str(id_), caller.actor)
        if caller.is_forwarded:
            caller.audit("undo_mark")
        return Nothing()

    async def _mark_events(self, caller: Caller, mark: EventMark) -> Nothing:
        events = [str(each) for each in mark.events]
        await self._review.mark_events(
            caller.tenant, events, caller.narrow(()), caller.actor, str(mark.id), seen=mark.seen
        )
        if caller.is_forwarded:
            caller.audit("mark_events_seen", detail=f"seen={json.dumps(mark.seen)}", repeats=True)
        return Nothing()

    async def _seen_events(self, caller: Caller, events: list[UUID]) -> dict[str, str]:
        cameras, split = caller.narrow(()), await split_cameras(self._regions, caller)
        if split.sites:  # old copies of a region's events have marks of their own
            _, offered = await self._review.present_state(caller.tenant, DAY_US)
            every = cameras or {*offered, *self._users.cameras(caller.tenant)}
            cameras = split.select(CENTRAL, every) or (NO_CAMERA,)
        return await self._review.seen_events(caller.tenant, [str(e) for e in events], cameras)

    async def _select(self, caller: Caller, scope: ReviewScope) -> Selection:
        from_us, to_us = day_bounds(scope.days, scope.timezone)
        as_of = scope.as_of
        if as_of is None or caller.is_forwarded:  # no mark may cover what has yet to arrive
            present, _ = await self._review.present_state(caller.tenant, from_us)
            as_of = present if as_of is None else min(as_of, present)
        cameras = frozenset(filter(caller.principal.sees, scope.cameras))
        if scope.zones:  # the events of each camera are read in turn
            _, drawn = await self._fleet.rules.zones(caller.tenant)
            cameras = cameras & {e.camera for e in drawn if e.name in scope.zones} or cameras
        return Selection(
            tenant=caller.tenant,
            cameras=cameras,
            from_us=from_us,
            to_us=to_us,
            as_of=as_of,
            since=min(scope.since, as_of),
            labels=scope.labels,
            zones=scope.zones,
            only_unseen=scope.only_unseen,
            neighbours={each.camera: each.near_cameras for each in scope.neighbours},
        )


async def redact_card(cameras: CameraLookup, caller: Caller, card: IncidentCard) -> IncidentCard:
    """The card with its events as the caller may see them."""
    story = card.story
    if story is not None:
        events = await cameras.redact_events(caller, story.events)
        recognised = await cameras.redact_events(caller, story.recognised)
        candidates = await cameras.redact_results(caller, story.candidates)
        story = replace(story, events=events, recognised=recognised, candidates=candidates)
    return replace(card, pictures=await cameras.redact_events(caller, card.pictures), story=story)


def _sum_counts(answers: dict[str, tuple[int, bool]], _sites: object) -> tuple[int, bool]:
    total = sum(max(0, count) for count, _ in answers.values())
    return min(total, MAX_COUNT), total > MAX_COUNT or any(more for _, more in answers.values())


def _ranges(parts: Iterable[CameraTime], selection: Selection) -> list[CameraRange]:
    return [
        CameraRange(e.camera, e.from_us, e.to_us) for e in parts if e.camera in selection.cameras
    ]

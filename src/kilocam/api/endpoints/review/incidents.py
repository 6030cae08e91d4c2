"""Endpoints on incidents: lists, counts, the calendar, and marks that a team shares."""

import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime, timedelta, tzinfo
from functools import partial
from uuid import uuid4
from zoneinfo import ZoneInfo

from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.events.events import EventList, event_filter, split_names
from kilocam.api.endpoints.review.notes import ReviewDigests, blind_times_out
from kilocam.api.endpoints.review.regional import (
    MAX_COUNT,
    CameraNeighbours,
    CameraTime,
    CardsRequest,
    IncidentEventsRequest,
    MarkRequest,
    RegionalReview,
    ReviewScope,
    UnusualIncident,
    day_bounds,
    redact_card,
)
from kilocam.api.endpoints.review.schemas import (
    ClassTallyOut,
    CountIncidents,
    IncidentCardOut,
    IncidentCount,
    IncidentDays,
    IncidentFilter,
    IncidentList,
    IncidentStories,
    IncidentView,
    ListIncidentEvents,
    ListIncidents,
    MarkSeen,
    QuietTimeOut,
    ReviewNotes,
    SeenMark,
    UndoMark,
)
from kilocam.api.endpoints.review.seen_events import name_actor
from kilocam.core import format_time, now_us
from kilocam.core.languages import current_language, use_language
from kilocam.core.names import NamedCamera
from kilocam.core.types.api_model import Nothing
from kilocam.events import CYCLIST
from kilocam.events.public_event import event_out
from kilocam.events.reports.digest.anomalies import describe_anomaly
from kilocam.events.reports.digest.digest_cache import DigestCache
from kilocam.events.reports.review.neighbours import find_neighbours
from kilocam.events.reports.review.service import ReviewService
from kilocam.events.reports.review.types import LEFT_OUT, IncidentCard, Position
from kilocam.events.reports.story.facts import StoryFacts
from kilocam.events.reports.story.public_story import story_out
from kilocam.events.reports.story.sentences import tell_story
from kilocam.events.search.query_parser import stored_labels
from kilocam.events.types import ResultPage
from kilocam.events.visibility.camera_lookup import (
    CameraLookup,
    permitted_cameras,
    refuse_unknown_cameras,
)
from kilocam.fleet import Fleet, InvalidField, Role
from kilocam.fleet.access.caller import NO_CAMERA, Caller, Reach
from kilocam.fleet.access.problem import Problem
from kilocam.fleet.accounts import UserDirectory
from kilocam.sites.calls.region_calls import CENTRAL, Regions
from kilocam.sites.regions.camera_split import CameraSplit, refuse_if_silent, split_cameras
from kilocam.sites.regions.pages import PageOrder, SortKey, merge_pages, page_start
from kilocam.sites.regions.positions import format_positions, parse_positions
from kilocam.sites.regions.zones import AllZones

_MAX_MISSING = 50
_MAX_NOTE_DAYS = 2
_FIRST_DAY = date(1971, 1, 1)
_MAX_AHEAD = timedelta(days=366)


@dataclass(frozen=True, slots=True)
class _Scope:
    """What the filters of a request mean for its caller."""

    whole: ReviewScope
    split: CameraSplit
    as_of: Mapping[str, int]
    """By region, if it is known yet."""
    names: Mapping[str, str]
    language: str

    @property
    def cameras(self) -> Collection[str]:
        return self.whole.cameras or [NO_CAMERA]

    def of(self, region: str) -> ReviewScope:
        own = frozenset(self.split.select(region, self.whole.cameras))
        neighbours = tuple(each for each in self.whole.neighbours if each.camera in own)
        return replace(self.whole, cameras=own, neighbours=neighbours, as_of=self.as_of.get(region))

    def has(self, region: str, camera: str) -> bool:
        return camera in self.whole.cameras and self.split.region_of(camera) == region

    def has_card(self, region: str, card: IncidentCard) -> bool:
        events = *card.pictures, *(card.story.events if card.story else ())
        cameras = {each.camera for each in card.parts} | {each.camera for each in events}
        return all(self.has(region, each) for each in cameras)


class IncidentEndpoints(EndpointSet):
    """The endpoints; each leaves out the cameras that the caller may not see."""

    def __init__(
        self,
        review: ReviewService,
        fleet: Fleet,
        cameras: CameraLookup,
        users: UserDirectory,
        digests: DigestCache,
        *,
        regions: Regions | None = None,
    ) -> None:
        self._review = review
        self._cameras = cameras
        self._users = users
        self._regions = regions or Regions()
        self._zones = AllZones(fleet.rules, self._regions)
        self._calls = RegionalReview(review, fleet, cameras, ReviewDigests(digests), self._regions)

    @endpoint(
        name="list_incidents",
        summary="List incidents: events that belong together.",
        method="GET",
        path="/v1/incidents",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        takes_region=True,
    )
    async def page(self, caller: Caller, given: ListIncidents) -> IncidentList:
        """A page of incidents."""
        scope = await self._scope(caller, given)

        def request_for(region: str) -> CardsRequest:
            return CardsRequest(scope.of(region), given.limit, _before(given.cursor, region))

        answers = await self._calls.cards.gather(caller, request_for, scope.cameras)
        pages = {
            region: ResultPage(
                items=tuple(card for card in each.cards if scope.has_card(region, card)),
                next_cursor=f"{each.next_us}.{each.next_camera}" if each.next_camera else None,
            )
            for region, each in answers.items()
        }
        order = PageOrder(_positions, _sort_key)
        page = merge_pages(pages, caller.silent_regions, order, given.cursor, given.limit)
        as_of = {region: each.as_of for region, each in answers.items()}
        return IncidentList(
            items=[await self._card_out(caller, scope, each) for each in page.items],
            next_cursor=page.next_cursor,
            as_of=format_positions({**scope.as_of, **as_of} if given.cursor else as_of),
            day=str(scope.whole.days[0]),
        )

    @endpoint(
        name="count_incidents",
        summary="Count incidents, up to 99.",
        method="GET",
        path="/v1/incidents/count",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        takes_region=True,
    )
    async def count(self, caller: Caller, given: CountIncidents) -> IncidentCount:
        """The number of incidents. All of a region are new if it was silent at `since`."""
        scope, since = await self._scope(caller, given), _parse_state(given.since)
        answers = await self._calls.count.gather(
            caller,
            lambda region: replace(scope.of(region), since=since.get(region, 0)),
            scope.cameras,
        )
        total = sum(max(0, count) for count, _ in answers.values())
        more = total > MAX_COUNT or any(more for _, more in answers.values())
        return IncidentCount(count=min(total, MAX_COUNT), more=more)

    @endpoint(
        name="list_incident_days",
        summary="List the days that have incidents.",
        method="GET",
        path="/v1/incidents/days",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        takes_region=True,
    )
    async def days(self, caller: Caller, given: IncidentView) -> IncidentDays:
        """The days with incidents."""
        scope = await self._scope(caller, given)
        answers = await self._calls.days.gather(caller, scope.of, scope.cameras)
        return IncidentDays(days=sorted({str(day) for each in answers.values() for day in each}))

    @endpoint(
        name="list_incident_events",
        summary="List the events of an incident.",
        method="GET",
        path="/v1/incidents/events",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
    )
    async def events(self, caller: Caller, given: ListIncidentEvents) -> EventList:
        """A page of an incident's events, which are all in one region."""
        scope = await self._scope(caller, given)
        parts, first = _parse_ids([given.incident], caller, scope), int(given.cursor or 0)
        region, call = scope.split.region_of(parts[0].camera), self._calls.events
        caller.silent_regions.intersection_update({region})
        request = IncidentEventsRequest(scope.of(region), parts, given.seen, first, given.limit)
        site = scope.split.sites.get(region)
        found = await (call.at(caller, site, request) if site else call.function(caller, request))
        own = [each for each in found.events if scope.has(region, each.camera)]
        return EventList(
            items=[event_out(each) for each in await self._cameras.redact_events(caller, own)],
            next_cursor=str(first + given.limit) if found.has_more else None,
        )

    @endpoint(
        name="get_review_notes",
        summary="Get unusual incidents of one or two days, and what was not analysed.",
        method="GET",
        path="/v1/incidents/notes",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        takes_region=True,
    )
    async def notes(self, caller: Caller, given: IncidentStories) -> ReviewNotes:
        """Unusual incidents, and times without analysis."""
        if given.days > _MAX_NOTE_DAYS:
            raise InvalidField("days", f"ask for at most {_MAX_NOTE_DAYS} days at once")
        scope = await self._scope(caller, given)
        answers = (await self._calls.notes.gather(caller, scope.of, scope.cameras)).items()
        missing = [
            e for region, of_it in answers for e in of_it.missing if scope.has(region, e.camera)
        ]
        anomalies = [
            each
            for region, of_it in answers
            for each in of_it.unusual
            if scope.has(region, each.anomaly.series.camera)
            and (each.card is None or scope.has_card(region, each.card))
        ]
        unusual, quieter = await self._unusual_out(caller, anomalies, scope)
        return ReviewNotes(
            unusual=unusual,
            quieter=quieter,
            missing=blind_times_out(missing)[:_MAX_MISSING],
            missing_cameras=len({each.camera for each in missing}),
            analysed=any(each.is_analysed for _, each in answers),
        )

    @endpoint(
        name="mark_seen",
        summary="Mark incidents as seen or unseen, for the whole team.",
        method="POST",
        path="/v1/incidents/marks",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        takes_region=True,
        repeats=True,
    )
    async def mark(self, caller: Caller, given: MarkSeen) -> SeenMark:
        """Mark some incidents, or all of the regions that answer."""
        if given.incidents is None and not given.seen:
            raise InvalidField("incidents", "name the incidents to mark as unseen")
        scope, id_ = await self._scope(caller, given), uuid4()
        parts = None if given.incidents is None else _parse_ids(given.incidents, caller, scope)
        cameras = {each.camera for each in parts} if parts else scope.cameras
        await self._calls.mark.gather(
            caller, lambda region: MarkRequest(scope.of(region), parts, given.seen, id_), cameras
        )
        if parts:
            caller.silent_regions.intersection_update(map(scope.split.region_of, cameras))
            refuse_if_silent(caller, "the incidents there may not be marked")
        return SeenMark(id=id_)

    @endpoint(
        name="undo_mark",
        summary="Take back one of your marks of incidents.",
        method="DELETE",
        path="/v1/incidents/marks/{id}",
        needs=Role.VIEWER,
        reach=Reach.PERMITTED,
        status=204,
    )
    async def undo(self, caller: Caller, given: UndoMark) -> Nothing:
        """Take back a mark."""
        await self._calls.undo.gather(caller, given.id)
        refuse_if_silent(caller, "the mark is taken back only elsewhere")
        return Nothing()

    async def _unusual_out(
        self, caller: Caller, found: Sequence[UnusualIncident], scope: _Scope
    ) -> tuple[list[IncidentCardOut], list[QuietTimeOut]]:
        cards: dict[str, IncidentCardOut] = {}
        quieter = []
        for each in sorted(found, key=lambda e: (-e.day_us, e.anomaly.ordinary)):
            reason = describe_anomaly(each.anomaly, scope.names.get(each.anomaly.series.camera, ""))
            if each.card is None:
                quieter.append(QuietTimeOut(start=format_time(each.day_us), what=reason))
            else:
                shown = await self._card_out(caller, scope, each.card, reason)
                cards.setdefault(shown.id, shown)
        return list(cards.values()), quieter

    async def _scope(self, caller: Caller, given: IncidentFilter) -> _Scope:
        tenant, wanted = caller.tenant, await event_filter(self._cameras, caller, given)
        if refused := {CYCLIST, *LEFT_OUT}.intersection(wanted.labels):
            raise InvalidField("class", f"{min(refused)!r} makes no incidents: use the search")
        zone = ZoneInfo(given.timezone) if given.timezone else self._users.zone(tenant)
        days = _days(given, zone)
        from_us, _ = day_bounds(days, str(zone))
        await permitted_cameras(self._cameras, caller, wanted.cameras)
        present, offered = await self._review.present_state(tenant, from_us)
        named = (await self._cameras.query_context(caller)).cameras
        every = [*offered, *(e.id for e in named)]
        if not (wanted.cameras or given.group):
            every += [id_ for site in await self._regions.concerned(caller) for id_ in site.removed]
        cameras = frozenset(wanted.cameras or filter(caller.principal.sees, every))
        if given.group:
            cameras &= _members(given.group, named)
        whole = ReviewScope(
            cameras=cameras,
            timezone=str(zone),
            days=tuple(days),
            labels=frozenset(stored_labels(wanted.labels)),
            zones=frozenset(split_names(given.zone)),
            neighbours=tuple(CameraNeighbours(*each) for each in find_neighbours(named).items()),
            only_unseen=isinstance(given, IncidentView) and given.unseen,
        )
        split = await split_cameras(self._regions, caller, cameras or [NO_CAMERA])
        if as_of := _parse_state(given.as_of):
            # The list was shown without these regions, so none of their incidents may be marked.
            caller.silent_regions.update(split.sites.keys() - as_of)
        as_of[CENTRAL] = min(present, as_of.get(CENTRAL, present))
        language = (isinstance(given, IncidentStories) and given.language) or current_language()
        scope = _Scope(whole, split, as_of, {each.id: each.name for each in named}, language)
        has_zone = partial(self._has_zone, caller, scope)
        await self._zones.refuse_unknown(caller, whole.zones, cameras, has_zone)
        return scope

    async def _has_zone(self, caller: Caller, scope: _Scope, zone: str) -> bool:
        whole = replace(scope.whole, zones=frozenset({zone}), labels=frozenset(), only_unseen=False)
        days = await self._calls.days.gather(caller, replace(scope, whole=whole).of, scope.cameras)
        return any(days.values())

    async def _card_out(
        self, caller: Caller, scope: _Scope, card: IncidentCard, unusual: str = ""
    ) -> IncidentCardOut:
        card = await redact_card(self._cameras, caller, card)
        facts = card.story or StoryFacts(events=card.pictures)
        with use_language(scope.language):
            story = tell_story(facts, now_us(), lambda id_: scope.names.get(id_) or id_)
        return IncidentCardOut(
            id="~".join(f"{e.camera}.{e.start_us}.{e.last_us - e.start_us}" for e in card.parts),
            start=format_time(card.parts[0].start_us),
            end=format_time(max(each.end_us for each in card.parts)),
            cameras=list(dict.fromkeys(each.camera for each in card.parts)),
            classes=[
                ClassTallyOut(label=each.label, events=each.event_count, at_once=each.at_once)
                for each in card.classes
            ],
            zones=list(card.zones),
            pictures=[event_out(each) for each in card.pictures],
            seen=bool(card.seen_by),
            seen_by=name_actor(self._users, caller.tenant, card.seen_by),
            unusual=unusual,
            story=story_out(story),
            recognised=tuple(map(event_out, facts.list_recognised())),
        )


def _days(given: IncidentFilter, zone: tzinfo) -> list[date]:
    today = datetime.fromtimestamp(now_us() / 1e6, zone).date()
    last = given.day or today
    if not _FIRST_DAY <= last <= today + _MAX_AHEAD:
        raise InvalidField("day", f"nothing can be stored of {last}: choose another day")
    return [last - timedelta(days=back) for back in range(given.days)]


def _parse_state(text: str) -> dict[str, int]:
    return {region: int(each) for region, each in parse_positions(text).items() if each}


def _positions(card: IncidentCard) -> list[str]:
    return [f"{each.last_us}.{each.camera}" for each in card.parts]


def _sort_key(position: str) -> SortKey:
    at_us, _, camera = position.partition(".")
    return int(at_us) if at_us else math.inf, camera


def _before(cursor: str | None, region: str) -> Position | None:
    """A camera of another region sorts before or after all of this one."""
    at_us, _, camera = page_start(cursor, region).partition(".")
    prefix = "" if region == CENTRAL else f"{region}-"
    if not camera.startswith(prefix):
        camera = "" if camera < prefix else "~"
    return (int(at_us), camera.removeprefix(prefix)) if at_us else None


def _members(group: str, cameras: Collection[NamedCamera]) -> set[str]:
    """Raises 404 for an unknown group: an empty answer would say that nothing happened."""
    members = {each.id for each in cameras if group in each.groups}
    if not members:
        raise Problem(404, "not-found", f"no camera is in the group {group!r}: choose another one")
    return members


def _parse_ids(ids: Sequence[str], caller: Caller, scope: _Scope) -> tuple[CameraTime, ...]:
    """The ranges of incidents; an id has camera, start and length of each of its parts."""
    parts = [part.split(".") for id_ in ids for part in id_.split("~")]
    refuse_unknown_cameras(caller.tenant, sorted({each[0] for each in parts} - scope.whole.cameras))
    ranges = [
        CameraTime(camera, int(at), int(at) + int(length) + 1) for camera, at, length in parts
    ]
    from_us, to_us = day_bounds(scope.whole.days, scope.whole.timezone)
    if any(each.from_us < from_us or each.to_us > to_us for each in ranges):
        raise InvalidField("day", "the incident is of another day: send `day` of its list")
    return tuple(ranges)

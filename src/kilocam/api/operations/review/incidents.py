"""Operations on incidents: lists, counts, the calendar, and marks that a team shares."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, datetime, timedelta, tzinfo
from uuid import UUID
from zoneinfo import ZoneInfo

from kilocam.accounts import UserDirectory
from kilocam.api.camera_lookup import CameraLookup
from kilocam.api.catalogue import Caller, Catalogue, Nothing, Operation, Reach
from kilocam.api.operations.digest import DigestOperations
from kilocam.api.operations.events import (
    EventList,
    event_filter,
    permitted_cameras,
    refuse_unknown_cameras,
    split_names,
)
from kilocam.api.operations.review.notes import ReviewDigests, find_blind_times
from kilocam.api.operations.review.schemas import (
    ClassTallyOut,
    CountIncidents,
    IncidentCardOut,
    IncidentCount,
    IncidentDays,
    IncidentFilter,
    IncidentList,
    IncidentView,
    ListIncidentEvents,
    ListIncidents,
    MarkSeen,
    QuietTimeOut,
    ReviewNotes,
    SeenMark,
)
from kilocam.api.operations.review.seen_events import name_actor
from kilocam.api.problems import Problem
from kilocam.core import format_time
from kilocam.core.names import NamedCamera
from kilocam.events import CYCLIST, Digest, describe_anomaly
from kilocam.events.public_event import event_out
from kilocam.events.review.neighbours import find_neighbours
from kilocam.events.review.ranges import CameraRange
from kilocam.events.review.service import ReviewService
from kilocam.events.review.types import LEFT_OUT, IncidentCard, Selection
from kilocam.events.search.clock_times import local_time_us
from kilocam.events.search.query_parser import stored_labels
from kilocam.fleet import Fleet, InvalidField, Role

MAX_COUNT = 99
_MAX_MISSING = 50
_MAX_NOTE_DAYS = 2
_FIRST_DAY = date(1971, 1, 1)
_MAX_AHEAD = timedelta(days=366)


@dataclass(frozen=True, slots=True)
class _Scope:
    """What the filters of a request mean for its caller."""

    selection: Selection
    zone: tzinfo
    days: Sequence[date]
    """The newest first."""
    names: Mapping[str, str]


class IncidentOperations:
    """The operations; each leaves out the cameras that the caller may not see."""

    def __init__(
        self,
        review: ReviewService,
        fleet: Fleet,
        cameras: CameraLookup,
        users: UserDirectory,
        digests: DigestOperations,
    ) -> None:
        self._review = review
        self._fleet = fleet
        self._cameras = cameras
        self._users = users
        self._digests = ReviewDigests(digests)

    def register(self, catalogue: Catalogue) -> None:
        """Add the operations to the catalogue."""
        add = catalogue.add
        add(Operation(
            name="list_incidents", summary="List incidents: events that belong together.",
            method="GET", path="/v1/incidents", needs=Role.VIEWER, reach=Reach.PERMITTED,
            takes=ListIncidents, gives=IncidentList, call=self.page,
        ))  # fmt: skip
        add(Operation(
            name="count_incidents", summary="Count incidents, up to 99.",
            method="GET", path="/v1/incidents/count", needs=Role.VIEWER, reach=Reach.PERMITTED,
            takes=CountIncidents, gives=IncidentCount, call=self.count,
        ))  # fmt: skip
        add(Operation(
            name="list_incident_days", summary="List the days that have incidents.",
            method="GET", path="/v1/incidents/days", needs=Role.VIEWER, reach=Reach.PERMITTED,
            takes=IncidentView, gives=IncidentDays, call=self.days,
        ))  # fmt: skip
        add(Operation(
            name="list_incident_events", summary="List the events of an incident.",
            method="GET", path="/v1/incidents/events", needs=Role.VIEWER, reach=Reach.PERMITTED,
            takes=ListIncidentEvents, gives=EventList, call=self.events,
        ))  # fmt: skip
        add(Operation(
            name="get_review_notes",
            summary="Get unusual incidents of one or two days, and what was not analysed.",
            method="GET", path="/v1/incidents/notes", needs=Role.VIEWER, reach=Reach.PERMITTED,
            takes=IncidentView, gives=ReviewNotes, call=self.notes,
        ))  # fmt: skip
        add(Operation(
            name="mark_seen", summary="Mark incidents as seen or unseen, for the whole team.",
            method="POST", path="/v1/incidents/marks", needs=Role.VIEWER, reach=Reach.PERMITTED,
            takes=MarkSeen, gives=SeenMark, call=self.mark, repeats=True,
        ))  # fmt: skip
        add(Operation(
            name="undo_mark", summary="Take back one of your marks of incidents.",
            method="DELETE", path="/v1/incidents/marks/{id}", needs=Role.VIEWER, status=204,
            takes=SeenMark, gives=Nothing, call=self.undo, reach=Reach.PERMITTED,
        ))  # fmt: skip

    async def page(self, caller: Caller, given: ListIncidents) -> IncidentList:
        """A page of incidents."""
        scope = await self._scope(caller, given)
        at_us, _, camera = (given.cursor or "").partition(".")
        before = (int(at_us), camera) if camera else None
        cards, after = await self._review.cards(scope.selection, given.limit, before)
        return IncidentList(
            items=[await self._card_out(caller, each) for each in cards],
            next_cursor=f"{after[0]}.{after[1]}" if after else None,
            as_of=str(scope.selection.as_of),
            day=str(scope.days[0]),
        )

    async def count(self, caller: Caller, given: CountIncidents) -> IncidentCount:
        """The number of incidents."""
        selection = (await self._scope(caller, given)).selection
        since = min(int(given.since or 0), selection.as_of)
        count, more = await self._review.count(replace(selection, since=since), MAX_COUNT)
        return IncidentCount(count=count, more=more)

    async def days(self, caller: Caller, given: IncidentView) -> IncidentDays:
        """The days with incidents."""
        scope, found = await self._scope(caller, given), []
        for day in reversed(scope.days):
            from_us, to_us = _bounds([day], scope.zone)
            of_day = replace(scope.selection, from_us=from_us, to_us=to_us)
            if await self._review.has_incidents(of_day):
                found.append(str(day))
        return IncidentDays(days=found)

    async def events(self, caller: Caller, given: ListIncidentEvents) -> EventList:
        """A page of an incident's events."""
        selection = (await self._scope(caller, given)).selection
        first = int(given.cursor or 0)
        page = range(first, first + given.limit + 1)
        ranges = _parse_ids([given.incident], selection)
        found = await self._review.events(selection, ranges, page, seen=given.seen)
        shown = await self._cameras.redact_events(caller, found[: given.limit])
        return EventList(
            items=[event_out(each) for each in shown],
            next_cursor=str(page[-1]) if len(found) == len(page) else None,
        )

    async def notes(self, caller: Caller, given: IncidentView) -> ReviewNotes:
        """Unusual incidents, and times without analysis."""
        if given.days > _MAX_NOTE_DAYS:
            raise InvalidField("days", f"ask for at most {_MAX_NOTE_DAYS} days at once")
        scope = await self._scope(caller, given)
        cameras = scope.selection.cameras
        digests = await self._digests.load(caller, scope.zone, scope.days)
        missing = find_blind_times(digests, await self._review.faults(scope.selection), cameras)
        unusual, quieter = await self._unusual(caller, scope, digests)
        accounts = (e for digest in digests for e in digest.accounts if e.camera in cameras)
        return ReviewNotes(
            unusual=unusual, quieter=quieter, missing=missing[:_MAX_MISSING],
            missing_cameras=len({each.camera for each in missing}),
            analysed=any(each.looked or each.skipped for each in accounts),
        )  # fmt: skip

    async def mark(self, caller: Caller, given: MarkSeen) -> SeenMark:
        """Mark some incidents, or all."""
        if given.incidents is None and not given.seen:
            raise InvalidField("incidents", "name the incidents to mark as unseen")
        selection = (await self._scope(caller, given)).selection
        ranges = None if given.incidents is None else _parse_ids(given.incidents, selection)
        id_ = await self._review.mark(selection, ranges, caller.actor, seen=given.seen)
        return SeenMark(id=UUID(id_))

    async def undo(self, caller: Caller, given: SeenMark) -> Nothing:
        """Take back a mark."""
        await self._review.undo(caller.tenant, str(given.id), caller.actor)
        return Nothing()

    async def _unusual(
        self, caller: Caller, scope: _Scope, digests: Sequence[Digest]
    ) -> tuple[list[IncidentCardOut], list[QuietTimeOut]]:
        """The incident that shows each anomaly best, and the anomalies that none can show."""
        selection, quieter = scope.selection, []
        cards: dict[str, IncidentCardOut] = {}
        for digest, each in ((day, e) for day in digests for e in day.unusual):
            series = each.unusual.series
            if series.camera not in selection.cameras or series.label in LEFT_OUT:
                continue
            reason = describe_anomaly(each.unusual, scope.names.get(series.camera, ""))
            if each.event is None:
                if not selection.labels or series.label in selection.labels:
                    quieter.append(QuietTimeOut(start=format_time(digest.from_us), what=reason))
            elif card := await self._review.card_of(selection, each.event):
                shown = await self._card_out(caller, card, reason)
                cards.setdefault(shown.id, shown)
        return list(cards.values()), quieter

    async def _scope(self, caller: Caller, given: IncidentFilter) -> _Scope:
        tenant, wanted = caller.tenant, await event_filter(self._cameras, caller, given)
        if refused := {CYCLIST, *LEFT_OUT}.intersection(wanted.labels):
            raise InvalidField("class", f"{min(refused)!r} makes no incidents: use the search")
        zone = ZoneInfo(given.timezone) if given.timezone else self._users.zone(tenant)
        days = _days(given, zone)
        from_us, to_us = _bounds(days, zone)
        await permitted_cameras(self._cameras, caller, wanted.cameras)
        as_of, offered = await self._review.present_state(tenant, from_us)
        named = (await self._cameras.query_context(caller)).cameras
        cameras = frozenset(
            wanted.cameras or filter(caller.principal.sees, [*offered, *(e.id for e in named)])
        )
        if given.group:
            cameras &= _members(given.group, named)
        if zones := frozenset(split_names(given.zone)):  # no index has the zones of events
            _, drawn = await self._fleet.rules.zones(tenant)
            cameras = cameras & {e.camera for e in drawn if e.name in zones} or cameras
        selection = Selection(
            tenant=tenant, cameras=cameras, from_us=from_us, to_us=to_us, zones=zones,
            as_of=min(as_of, int(given.as_of or as_of)), neighbours=find_neighbours(named),
            labels=frozenset(stored_labels(wanted.labels)),
            only_unseen=isinstance(given, IncidentView) and given.unseen,
        )  # fmt: skip
        return _Scope(selection, zone, days, {each.id: each.name for each in named})

    async def _card_out(
        self, caller: Caller, card: IncidentCard, unusual: str = ""
    ) -> IncidentCardOut:
        pictures = await self._cameras.redact_events(caller, card.pictures)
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
            pictures=[event_out(each) for each in pictures],
            seen=bool(card.seen_by),
            seen_by=name_actor(self._users, caller.tenant, card.seen_by),
            unusual=unusual,
        )


def _days(given: IncidentFilter, zone: tzinfo) -> list[date]:
    today = datetime.now(zone).date()
    last = given.day or today
    if not _FIRST_DAY <= last <= today + _MAX_AHEAD:
        raise InvalidField("day", f"nothing can be stored of {last}: choose another day")
    return [last - timedelta(days=back) for back in range(given.days)]


def _bounds(days: Sequence[date], zone: tzinfo) -> tuple[int, int]:
    return local_time_us(min(days), 0, zone), local_time_us(max(days) + timedelta(days=1), 0, zone)


def _members(group: str, cameras: Collection[NamedCamera]) -> set[str]:
    """Raises 404 for an unknown group: an empty answer would say that nothing happened."""
    members = {each.id for each in cameras if group in each.groups}
    if not members:
        raise Problem(404, "not-found", f"no camera is in the group {group!r}: choose another one")
    return members


def _parse_ids(ids: Sequence[str], selection: Selection) -> list[CameraRange]:
    """The ranges of incidents; an id has camera, start and length of each of its parts."""
    parts = [part.split(".") for id_ in ids for part in id_.split("~")]
    refuse_unknown_cameras(
        selection.tenant, sorted({each[0] for each in parts} - selection.cameras)
    )
    ranges = [
        CameraRange(camera, int(at), int(at) + int(length) + 1) for camera, at, length in parts
    ]
    if any(each.from_us < selection.from_us or each.to_us > selection.to_us for each in ranges):
        raise InvalidField("day", "the incident is of another day: send `day` of its list")
    return ranges

"""Resolves the filters of a request for incidents, and merges what the regions answer."""

import math
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from uuid import UUID, uuid4

from kilocam.core.names import NamedCamera
from kilocam.events import Event, ResultPage
from kilocam.events.reports.review.neighbours import find_neighbours
from kilocam.events.reports.review.service import ReviewService
from kilocam.events.reports.review.types import IncidentCard, Position
from kilocam.events.reports.story.facts import StoryFacts
from kilocam.events.visibility.camera_lookup import (
    CameraLookup,
    permitted_cameras,
    refuse_unknown_cameras,
)
from kilocam.fleet import Fleet, InvalidField
from kilocam.fleet.access import NO_CAMERA, Caller, Problem
from kilocam.sites.calls.region_calls import CENTRAL, Regions
from kilocam.sites.regions.camera_split import CameraSplit, refuse_if_silent, split_cameras
from kilocam.sites.regions.pages import (
    PageOrder,
    SortKey,
    format_positions,
    merge_pages,
    page_start,
    parse_positions,
)
from kilocam.sites.regions.zones import AllZones
from kilocam.sites.review.calls import (
    CameraNeighbours,
    CameraTime,
    CardsRequest,
    EventIncidents,
    IncidentEventsRequest,
    MarkRequest,
    Notes,
    RegionalReview,
    ReviewScope,
    day_bounds,
)


@dataclass(frozen=True, slots=True)
class IncidentScope:
    """What the filters of a request mean for its caller."""

    whole: ReviewScope
    split: CameraSplit
    as_of: Mapping[str, int]
    """By region, if it is known yet."""
    names: Mapping[str, str]

    @property
    def cameras(self) -> Collection[str]:
        """For `gather`, which takes none for all."""
        return self.whole.cameras or [NO_CAMERA]

    def of(self, region: str) -> ReviewScope:
        """A region's part."""
        own = frozenset(self.split.select(region, self.whole.cameras))
        neighbours = tuple(each for each in self.whole.neighbours if each.camera in own)
        return replace(self.whole, cameras=own, neighbours=neighbours, as_of=self.as_of.get(region))

    def has(self, region: str, camera: str) -> bool:
        """Whether a region is believed about a camera."""
        return camera in self.whole.cameras and self.split.region_of(camera) == region

    def has_card(self, region: str, card: IncidentCard) -> bool:
        """The same for all cameras of a card."""
        return all(self.has(region, each) for each in _cameras_of(card))


class Incidents:
    """The incidents of all regions, without the cameras that the caller may not see."""

    def __init__(
        self,
        calls: RegionalReview,
        review: ReviewService,
        fleet: Fleet,
        cameras: CameraLookup,
        regions: Regions,
    ) -> None:
        self.calls, self._review, self._cameras, self._regions = calls, review, cameras, regions
        self._zones = AllZones(fleet.rules, regions)

    async def scope(
        self, caller: Caller, asked: ReviewScope, wanted: Sequence[str], group: str, state: str
    ) -> IncidentScope:
        """Add the cameras and their neighbours to `asked`; `state` is `as_of` of a list."""
        from_us, _ = day_bounds(asked.days, asked.timezone)
        await permitted_cameras(self._cameras, caller, wanted)
        present, offered = await self._review.present_state(caller.tenant, from_us)
        named = (await self._cameras.query_context(caller)).cameras
        every = [*offered, *(e.id for e in named)]
        if not (wanted or group):
            every += [id_ for site in await self._regions.concerned(caller) for id_ in site.removed]
        cameras = frozenset(wanted or filter(caller.principal.sees, every))
        if group:
            cameras &= _members(group, named)
        neighbours = tuple(CameraNeighbours(*each) for each in find_neighbours(named).items())
        whole = replace(asked, cameras=cameras, neighbours=neighbours)
        split = await split_cameras(self._regions, caller, cameras or [NO_CAMERA])
        if as_of := _parse_state(state):
            # The list was shown without these regions, so none of their incidents may be marked.
            caller.silent_regions.update(split.sites.keys() - as_of)
        as_of[CENTRAL] = min(present, as_of.get(CENTRAL, present))
        scope = IncidentScope(whole, split, as_of, {each.id: each.name for each in named})
        has_zone = partial(self._has_zone, caller, scope)
        await self._zones.refuse_unknown(caller, whole.zones, cameras, has_zone)
        return scope

    async def page(
        self, caller: Caller, scope: IncidentScope, cursor: str | None, limit: int
    ) -> tuple[ResultPage[IncidentCard], str]:
        """A page of incidents, and the list's `as_of`."""

        def request_for(region: str) -> CardsRequest:
            return CardsRequest(scope.of(region), limit, _before(cursor, region))

        answers = await self.calls.cards.gather(caller, request_for, scope.cameras)
        pages = {
            region: ResultPage(
                items=tuple(card for card in each.cards if scope.has_card(region, card)),
                next_cursor=f"{each.next_us}.{each.next_camera}" if each.next_camera else None,
            )
            for region, each in answers.items()
        }
        order = PageOrder(_positions, _sort_key)
        page = merge_pages(pages, caller.silent_regions, order, cursor, limit)
        as_of = {region: each.as_of for region, each in answers.items()}
        return page, format_positions({**scope.as_of, **as_of} if cursor else as_of)

    async def count(self, caller: Caller, scope: IncidentScope, state: str) -> tuple[int, bool]:
        """The number since an `as_of`, and whether counting has stopped."""
        since = _parse_state(state)
        return await self.calls.count.ask(
            caller,
            lambda region: replace(scope.of(region), since=since.get(region, 0)),
            scope.cameras,
        )

    async def events(
        self, caller: Caller, scope: IncidentScope, id_: str, page: range, *, seen: bool
    ) -> ResultPage[Event]:
        """Some events of an incident, which are all in one region."""
        parts = _parse_ids([id_], caller, scope)
        region = scope.split.region_of(parts[0].camera)
        caller.silent_regions.intersection_update({region})
        request = IncidentEventsRequest(scope.of(region), parts, seen, page.start, len(page))
        found = await self.calls.events.at(caller, scope.split.sites.get(region), request)
        own = [each for each in found.events if scope.has(region, each.camera)]
        return ResultPage(
            items=await self._cameras.redact_events(caller, own),
            next_cursor=str(page.stop) if found.has_more else None,
        )

    async def notes(self, caller: Caller, scope: IncidentScope) -> Notes:
        """Unusual incidents, and times without analysis."""
        answers = (await self.calls.notes.gather(caller, scope.of, scope.cameras)).items()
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
        important = (
            e for region, of_it in answers for e in of_it.important if scope.has_card(region, e)
        )
        return Notes(anomalies, missing, any(e.is_analysed for _, e in answers), tuple(important))

    async def of_events(self, caller: Caller, asked: EventIncidents) -> dict[str, IncidentCard]:
        """The incidents of some events, by their ids."""
        split, ids = await split_cameras(self._regions, caller), {*map(str, asked.events)}
        return {
            id_: card
            for region, cards in (await self.calls.of_events.gather(caller, asked)).items()
            for id_, card in cards.items()
            if id_ in ids
            and all(
                caller.principal.sees(e) and split.region_of(e) == region for e in _cameras_of(card)
            )
        }

    async def mark(
        self, caller: Caller, scope: IncidentScope, ids: Sequence[str] | None, *, seen: bool
    ) -> UUID:
        """Mark some incidents, or all of the regions that answer; returns the mark's id."""
        id_ = uuid4()
        parts = None if ids is None else _parse_ids(ids, caller, scope)
        cameras = {each.camera for each in parts} if parts else scope.cameras
        await self.calls.mark.gather(
            caller, lambda region: MarkRequest(scope.of(region), parts, seen, id_), cameras
        )
        if parts:
            caller.silent_regions.intersection_update(map(scope.split.region_of, cameras))
            refuse_if_silent(caller, "the incidents there may not be marked")
        return id_

    async def _has_zone(self, caller: Caller, scope: IncidentScope, zone: str) -> bool:
        whole = replace(scope.whole, zones=frozenset({zone}), labels=frozenset(), only_unseen=False)
        return bool(
            await self.calls.days.ask(caller, replace(scope, whole=whole).of, scope.cameras)
        )


def _cameras_of(card: IncidentCard) -> set[str]:
    story = card.story or StoryFacts()
    events = *card.pictures, *story.events, *(each.event for each in story.candidates)
    return {each.camera for each in card.parts} | {each.camera for each in events}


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


def _parse_ids(ids: Sequence[str], caller: Caller, scope: IncidentScope) -> tuple[CameraTime, ...]:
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

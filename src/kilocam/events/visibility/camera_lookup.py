"""Lookup of cameras and their masks, which also works without the database."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import tzinfo
from functools import cached_property, partial
from typing import Any, ClassVar, Protocol

from kilocam.core import CameraKey, check_id
from kilocam.core.database import TenantDatabase
from kilocam.core.names import NamedCamera
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.geometry import Box, overlaps
from kilocam.core.types.reported_status import IMPORTED_REASON, IMPORTED_STATE, CameraStatusSource
from kilocam.core.types.rotation import masks_at
from kilocam.core.types.turned_away import drawn_masks
from kilocam.events import (
    CYCLIST,
    TEXT_AND_AUDIO_CLASSES,
    AccessFilter,
    EditingFilter,
    Event,
    QueryContext,
    SearchMatch,
    SimilarEvent,
    explain_unknown_class,
)
from kilocam.events.imported_ranges import ImportedRanges
from kilocam.events.kinds.event_attributes import STATE
from kilocam.events.kinds.reported_events import FAULT_LABELS, SIGNAL_LABELS
from kilocam.events.plates.disclosure import disclose_face, disclose_plate, is_masked
from kilocam.events.visibility.audience import for_caller, load_masks, show_events
from kilocam.events.visibility.mask_access import MaskAccess
from kilocam.events.visibility.stream_choice import StreamChooser, StreamRequest
from kilocam.fleet import CameraRuleStore, Fleet, FleetNotFound, FleetUnavailable
from kilocam.fleet.access import Caller, Problem, sees_unmasked
from kilocam.fleet.access.outside import is_for_outside
from kilocam.fleet.names.known_names import NO_PEOPLE, KnownNames, KnownPeople
from kilocam.fleet.people.directory import PeopleDirectory
from kilocam.fleet.plates.lists import PlateDirectory
from kilocam.recording.playback import ViewOptions

_DATABASE_S = 2.0
"""Time to wait for the database. After it, live view and snapshots go on without its answer."""
_MAX_LOOKUPS = 8
"""Up to this number of cameras, masks are looked up one by one; for more, with one query."""

_EXTRA_CLASSES = TEXT_AND_AUDIO_CLASSES | {CYCLIST, STATE, *SIGNAL_LABELS, *FAULT_LABELS}
"""Classes for filters, in addition to those of the detectors."""


class _EventResult(Protocol):
    __dataclass_fields__: ClassVar[dict[str, Any]]  # `Any`: as `dataclasses.replace` asks for

    @property
    def event(self) -> Event: ...


class CameraLookup:
    """Finds cameras, and applies a caller's permissions and masks to their events and views.

    It looks for a camera in the recorders' reports first, then in the log, and only then in the
    database.

    Args:
        recorded: cameras that recorders report.
        stored: cameras with footage (blocking).
        fleet: all cameras.
        seen: which of a tenant's cameras have events, also removed ones.
        views: the masks that apply to callers.
        streams: chooses between main and sub stream; without it only main streams are shown.
        stored_classes: which of some classes stored events may have.
        imported: the times of footage from files.
        database: has the events; without it, an object is hidden as soon as its best picture is.
    """

    def __init__(
        self,
        recorded: CameraStatusSource,
        stored: Callable[[], Collection[CameraKey]],
        fleet: Fleet,
        seen: Callable[[str, Collection[str]], Awaitable[Collection[str]]] | None = None,
        views: MaskAccess | None = None,
        *,
        streams: StreamChooser | None = None,
        stored_classes: Callable[[Caller, Sequence[str]], Awaitable[Collection[str]]] | None = None,
        imported: ImportedRanges | None = None,
        database: TenantDatabase | None = None,
    ) -> None:
        self._database = database
        self._imported = imported
        self._stored_classes = stored_classes
        self._streams = streams
        self._views = views or MaskAccess(fleet.rules.masks)
        self._recorded = recorded
        self._stored = stored
        self._fleet = fleet
        self._seen = seen

    @property
    def rules(self) -> CameraRuleStore:
        """The drawn rules of all tenants."""
        return self._fleet.rules

    @cached_property
    def plates(self) -> PlateDirectory:
        """The known plates of all tenants."""
        return PlateDirectory(self._fleet.documents)

    @cached_property
    def people(self) -> PeopleDirectory:
        """The known people of all tenants."""
        return PeopleDirectory(self._fleet.documents, rules=self._fleet.rules)

    async def known_names(self, caller: Caller) -> KnownNames:
        """The known plates, and the known people and cameras whose faces the caller may see."""
        people = await self._permitted_people(caller)
        hidden = await self._hidden(caller, () if sees_unmasked(caller) else people.cameras)
        return KnownNames(people.behind(hidden), await self.plates.load(caller.tenant))

    async def _permitted_people(self, caller: Caller) -> KnownPeople:
        load = self.people.load_for_central if caller.is_forwarded else self.people.load
        people = NO_PEOPLE if caller.principal.live_only else await load(caller.tenant)
        seen = filter(caller.principal.sees, people.cameras)
        return people.only_at(
            frozenset(e for e in seen if caller.operates(e) or e in people.viewer_cameras)
        )

    async def _hidden(self, caller: Caller, cameras: Collection[str]) -> dict[str, Redactions]:
        masked = [each for each in cameras if not caller.sees_behind_masks(each)]
        # What leaves cannot be called back, so it does not rely on masks that are seconds old.
        if self._database and len(masked) > (0 if is_for_outside() else _MAX_LOOKUPS):
            with for_caller(caller):
                found = await load_masks(self._database)
        else:
            lookups = [self._views.masks(CameraKey(caller.tenant, each)) for each in masked]
            found = dict(zip(masked, await asyncio.gather(*lookups), strict=True))
        return {each: found.get(each, ()) for each in cameras}

    async def find_unknown(self, tenant: str, cameras: Collection[str]) -> tuple[str, ...]:
        """Those of `cameras` that do not exist and have neither footage nor events.

        Raises:
            ConfigError: an id is malformed.
            FleetUnavailable: only the database can know a camera, and it does not answer.
        """
        recorded = await self._recorded.figures()
        keys = [CameraKey(tenant, check_id("camera", camera)) for camera in cameras]
        keys = [key for key in keys if key not in recorded]
        if keys:
            stored = await asyncio.to_thread(self._stored)
            keys = [key for key in keys if key not in stored]
        names = [key.camera for key in keys if not await self._in_fleet(key)]
        if names and self._seen is not None:
            seen = await self._seen(tenant, names)
            names = [name for name in names if name not in seen]
        return tuple(names)

    async def check_labels(self, caller: Caller, field: str, labels: Sequence[str]) -> None:
        """Raise 422 for unknown classes: an empty answer would say that nothing was detected."""
        find, foreign = self._stored_classes, [each for each in labels if not is_own_class(each)]
        stored = await find(caller, foreign) if find and foreign else ()
        if unknown := [each for each in foreign if each not in stored]:
            others = f"{', '.join(sorted(_EXTRA_CLASSES))}, and those of stored events from outside"
            raise Problem(422, "invalid", f"{field}: {explain_unknown_class(unknown[0])}, {others}")

    async def _in_fleet(self, key: CameraKey) -> bool:
        try:
            await self._fleet.camera(key.tenant, key.camera)
        except FleetNotFound:
            return False
        return True

    async def without_address(self, tenant: str) -> frozenset[str]:
        """The cameras that only have imported footage, here or at their site."""
        figures = (await self._recorded.figures()).items()
        at_sites = {
            k.camera for k, e in figures if k.tenant == tenant and e.state == IMPORTED_STATE
        }
        return await self._fleet.cameras_without_address(tenant) | at_sites

    async def _lacks_address(self, key: CameraKey) -> bool:
        if key not in await self._recorded.figures():
            with suppress(FleetNotFound, FleetUnavailable, TimeoutError):
                async with asyncio.timeout(_DATABASE_S):
                    return not (await self._fleet.camera(key.tenant, key.camera)).has_address
        return False

    async def check_live(self, key: CameraKey) -> None:
        """Refuse the live view of a camera without an address."""
        if await self._lacks_address(key):
            text = f"camera {key.camera!r} has no live view: {IMPORTED_REASON}; play that instead"
            raise Problem(404, "not-found", text)

    async def cover_moment(self, caller: Caller, key: CameraKey) -> int | None:
        """For a camera with only imported footage: the time of its cover picture. Else None.

        It is in the middle of the last footage, because films often begin and end in black.
        """
        if not self._imported or caller.principal.live_only or not await self._lacks_address(key):
            return None
        if not (extent := (await self._imported.extents(key.tenant, [key.camera])).get(key.camera)):
            return None
        spans = await self._imported.spans(key, extent.last_start_us, extent.end_us)
        return (spans[-1].start_us + spans[-1].end_us) // 2 if spans else None

    async def query_context(self, caller: Caller, zone: tzinfo | None = None) -> QueryContext:
        """The cameras that the caller's searches may name.

        A hidden camera's name is a plain word.
        """
        cameras = [e for e in await self.camera_names(caller) if caller.principal.sees(e.id)]
        return QueryContext(cameras=cameras, permitted=caller.principal.cameras, zone=zone)

    async def camera_names(self, caller: Caller) -> Sequence[NamedCamera]:
        """The names of all cameras of the tenant, also of those that the caller does not see."""
        with suppress(FleetNotFound):  # a tenant that has footage only
            return await self._fleet.camera_names(caller.tenant)
        return ()

    async def view(self, caller: Caller, camera: str) -> tuple[CameraKey, ViewOptions]:
        """The camera's key, and the masks with which the caller sees it; raises as `key`."""
        key = await self.key(caller.tenant, camera)
        return key, await self._views.view_for(caller, key)

    async def masks(self, key: CameraKey) -> Redactions:
        """All masks and blurs of a camera."""
        return await self._views.masks(key)

    async def masks_name(self, caller: Caller, key: CameraKey) -> str:
        """The identifier of the set of masks with which the caller sees a known camera."""
        return (await self._views.view_for(caller, key)).masks

    async def stream(self, request: StreamRequest) -> tuple[CameraKey, ViewOptions]:
        """Choose main or sub stream: return its key in the log, and the view to play."""
        if self._streams is None:
            return request.key, request.view
        return await self._streams.choose(request)

    async def redact_events(self, caller: Caller, events: Sequence[Event]) -> tuple[Event, ...]:
        """The events that the caller may see, without what masks hide, and with known names."""
        events = [event for event in events if caller.principal.sees(event.camera)]
        hidden = await self._hidden(caller, {each.camera for each in events})
        if any(hidden.values()):
            events = await show_events(self._database, caller.tenant, events, hidden)
        if any(each.face for each in events):
            people = (await self._permitted_people(caller)).behind(hidden)
            events = [disclose_face(each, people) for each in events]
        if not any(each.plate for each in events):
            return tuple(events)
        known = await self.plates.load(caller.tenant)
        return tuple(shown for each in events if (shown := disclose_plate(each, known)))

    async def redact_event(self, caller: Caller, event: Event) -> Event:
        """One event without what masks hide from the caller; raises 404 if all of it is hidden."""
        if not (visible := await self.redact_events(caller, [event])):
            raise Problem(404, "not-found", f"event {event.id!r} does not exist")
        return visible[0]

    async def redact_results[Result: _EventResult](
        self, caller: Caller, found: Sequence[Result]
    ) -> tuple[Result, ...]:
        """Apply `redact_events` to results that each hold an event, and drop the hidden ones."""
        # Two alerts may have found one event: one by its plate, which is hidden, and one by class.
        visible = await self.redact_events(caller, [each.event for each in found])
        # The moves of a thing that was parked in between differ by their start.
        events = {(each.id, each.start_us, each.plate_match): each for each in visible}
        keys = ((e.event.id, e.event.start_us, e.event.plate_match) for e in found)
        return tuple(
            replace(each, event=events[key])
            for each, key in zip(found, keys, strict=True)
            if key in events and not _is_found_by_hidden_tag(each, events[key])
        )

    async def redact_picture_matches(
        self, caller: Caller, found: Sequence[SimilarEvent]
    ) -> tuple[SimilarEvent, ...]:
        """Redact the matches of a description, and drop those near a mask or under a blur.

        The match itself would reveal what is hidden there.
        """
        found = await self.redact_results(caller, found)
        hidden = await self._hidden(caller, {each.event.camera for each in found})
        return tuple(e for e in found if not may_show_hidden(e.event, hidden[e.event.camera]))

    async def shows_picture(self, caller: Caller, camera: str, box: Box) -> bool:
        """Whether the caller may learn what a model sees in and around a box."""
        hidden = await self._views.hidden(caller, CameraKey(caller.tenant, camera))
        return not hides_picture(drawn_masks(hidden), box)

    def partly_masked_cameras(self, caller: Caller) -> list[str]:
        """Cameras with masks that apply to the caller."""
        return self._views.partly_masked_cameras(caller)

    async def check_view(self, caller: Caller, key: CameraKey, view: ViewOptions) -> None:
        """Raise if the caller's masks have changed since `view` was made."""
        await self._views.check_view(caller, key, view)

    async def refresh_masks(self, tenant: str, camera: str) -> None:
        """Read the masks of a camera again, after a change of its rules."""
        await self._views.refresh(CameraKey(tenant, camera))

    async def key(self, tenant: str, camera: str) -> CameraKey:
        """The camera's key.

        Raises:
            ConfigError: the id is malformed.
            FleetNotFound: the camera does not exist, and has neither footage nor events.
            FleetUnavailable: only the database can know the camera, and it does not answer.
        """
        if await self.find_unknown(tenant, [camera]):
            raise FleetNotFound(f"camera {camera!r} does not exist in tenant {tenant!r}")
        return CameraKey(tenant, camera)


def access_filter[Item: (Event, SearchMatch, SimilarEvent)](
    caller: Caller, redact: Callable[[Caller, Sequence[Item]], Awaitable[Sequence[Item]]]
) -> AccessFilter[Item]:
    """Bind a redacting function to a caller, as the `AccessFilter` of a query."""
    redact_items = partial(redact, caller)
    return EditingFilter(redact_items) if sees_unmasked(caller) else redact_items


def _is_found_by_hidden_tag(result: object, shown: Event) -> bool:
    """Whether a search may have found this result by a tag that is hidden from the caller.

    Words match by their stems, so any matched word other than a colour may have been a tag.
    """
    if not isinstance(result, SearchMatch) or result.event.tags == shown.tags:
        return False
    return not result.matched.issubset(shown.colours)


def may_show_hidden(event: Event, hidden: Redactions) -> bool:
    """Whether what a model has seen of an event may include something hidden."""
    return is_masked(event, hidden) or hides_picture(
        masks_at(drawn_masks(hidden), event.best_us), event.box
    )


def hides_picture(hidden: Redactions, box: Box) -> bool:
    """Whether a mask or blur may hide something in the crop that a model gets around a box."""
    x, y, w, h = box
    margin = max(w, h)
    around = (x - margin, y - margin, w + 2 * margin, h + 2 * margin)
    return any(isinstance(each, str) or overlaps(each, around) for each in hidden)


async def permitted_cameras(
    known: CameraLookup, caller: Caller, cameras: Sequence[str]
) -> tuple[str, ...]:
    """Check the cameras that a caller asks for, and return them, or else all permitted ones.

    Raises 404 for unknown ones.

    Removed cameras with events are known. Cameras that the caller may not see are not.
    """
    hidden = [each for each in cameras if not caller.principal.sees(each)]
    refuse_unknown_cameras(
        caller.tenant, hidden or await known.find_unknown(caller.tenant, cameras)
    )
    return caller.narrow(cameras)


def refuse_unknown_cameras(tenant: str, cameras: Sequence[str]) -> None:
    """Raise 404 for these unknown cameras, if any: an empty answer would say nothing happened."""
    if cameras:
        many = len(cameras) > 1
        raise Problem(
            404,
            "not-found",
            f"{'cameras' if many else 'camera'} {', '.join(map(repr, cameras))} "
            f"{'do' if many else 'does'} not exist in tenant {tenant!r}: "
            "GET /v1/cameras lists those that do",
        )


def is_own_class(label: str) -> bool:
    """Whether Kilocam knows a class or group by itself, without events from outside."""
    return label in _EXTRA_CLASSES or not explain_unknown_class(label)

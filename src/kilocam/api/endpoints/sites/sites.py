"""Endpoints for sites: other machines that report their cameras and send requested footage.

A site sends requests, and this server answers. Nothing here connects to a site, which may be behind
a router. The token of a site allows these operations only, and its name is the name of the site.
"""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from errno import ENOSPC
from typing import Protocol
from uuid import UUID

from kilocam.alerts.outputs.home_assistant.site_states import ReportedStates
from kilocam.api.catalogue import EndpointSet, endpoint
from kilocam.api.endpoints.sites.site_messages import (
    HourIn,
    PartIn,
    PartOut,
    ReadSiteEvents,
    SiteAnswer,
    SiteCameraIn,
    SiteEvents,
    SiteHours,
    SiteImports,
    SiteMessage,
    SiteOrderOut,
    SiteReport,
    SiteStates,
    TaggedSiteEvents,
)
from kilocam.api.endpoints.sites.site_sharing import SiteSharing, SiteTurn, hash_masks
from kilocam.core import CameraKey, Clock, KilocamError, SystemClock, format_time, now_us
from kilocam.core.types.api_model import Nothing
from kilocam.core.types.reported_status import (
    IMPORTED_REASON,
    IMPORTED_STATE,
    CameraStatusSource,
    ReportedCameraStatus,
)
from kilocam.core.units import DAY_US
from kilocam.events import HourlyWindowCount, SiteEvent, SiteEventStore
from kilocam.events.imported_ranges import ImportedRange
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.events.kinds.event_attributes import ATTRIBUTES
from kilocam.events.public_event import SiteEventIn
from kilocam.fleet import Role, SiteCameras
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.access.peers import ApiPeers
from kilocam.fleet.access.problem import Problem
from kilocam.fleet.linked_sites import LinkedSite, SiteDirectory
from kilocam.fleet.site_cameras import SiteCameraNames
from kilocam.recording.log import FormatError, tolerated_ahead_us
from kilocam.sites.link_health import note_clock

SITE_PROBLEMS: dict[type[KilocamError], tuple[int, str]] = {FormatError: (422, "invalid")}
"""HTTP status and problem type for errors of these operations."""
_log = logging.getLogger(__name__)
_AWAY_US = 30_000_000
"""A site reports every few seconds; after so long without a report, it is away."""
_TAKEOVER_US = 12_000_000
"""After so long without a report, another machine may take over the name of a site."""
_PART_BYTES = 512 << 10
_MAX_RUNS = 100
"""Runs of a site that are remembered: messages of an earlier run may still arrive."""


class FootageReceiver(Protocol):
    """Adds footage of sites to the log; blocking."""

    def add(
        self,
        name: str,
        at: int,
        part: bytes,
        size: int,
        names: SiteCameraNames,
        /,
    ) -> int:
        """Store a part; return how many bytes have arrived."""
        ...


class SiteCameraStatuses:
    """The status of all cameras, as recorders and sites report it."""

    def __init__(self, recorded: CameraStatusSource, clock: Clock | None = None) -> None:
        self._recorded = recorded
        self._clock = clock or SystemClock()
        self._reports: dict[tuple[str, str], tuple[int, dict[CameraKey, ReportedCameraStatus]]] = {}
        self._machines: dict[tuple[str, str], tuple[int, UUID]] = {}
        self._turns: dict[tuple[str, str], dict[UUID | None, int]] = {}
        """The last message number of each run of a site, the newest run last."""

    async def figures(self) -> Mapping[CameraKey, ReportedCameraStatus]:
        """The last status of each camera; `site_away` if its site no longer reports."""
        found = dict(await self._recorded.figures())
        now_us = self._clock.wall_us()
        for (_, site), (at_us, cameras) in self._reports.items():
            if now_us - at_us <= _AWAY_US:
                found |= cameras
                continue
            reason = f"site {site} has not reported since {format_time(at_us)}"
            away = ReportedCameraStatus(
                state="site_away",
                since_us=at_us,
                reason=reason,
                bitrate_bps=0,
                fps=0.0,
                last_packet_us=0,
            )
            found |= {k: e if e.state == IMPORTED_STATE else away for k, e in cameras.items()}
        return found

    async def graph(self, key: CameraKey) -> str:
        """The pipeline of a camera that is recorded here; sites report none."""
        return await self._recorded.graph(key)

    def check_turn(self, tenant: str, site: str, message: SiteMessage | SiteTurn) -> None:
        """Accept a message of a site, unless a later one has arrived before it.

        Raises:
            Problem: 409, a later message has arrived. A running site continues as a new run.
        """
        turns = self._turns.setdefault((tenant, site), {message.run: 0})
        over = message.run in turns and message.run != next(reversed(turns))
        if over or message.turn < turns.get(message.run, 0):
            raise Problem(409, "conflict", f"site {site!r} has sent a later message already")
        turns[message.run] = message.turn
        if len(turns) > _MAX_RUNS:
            del turns[next(iter(turns))]

    def register_machine(self, tenant: str, site: str, machine: UUID) -> None:
        """Record which machine reports as a site.

        Raises:
            Problem: 409, another machine reports with the same name.
        """
        now_us = self._clock.wall_us()
        at_us, before = self._machines.get((tenant, site), (0, machine))
        if before != machine and now_us - at_us < _TAKEOVER_US:
            raise Problem(
                409,
                "conflict",
                f"another machine reports as site {site!r}: give each machine its own token, with "
                "`kilocam token create --role site`",
            )
        self._machines[tenant, site] = now_us, machine

    def update_cameras(
        self, tenant: str, site: str, cameras: dict[CameraKey, ReportedCameraStatus]
    ) -> None:
        """Store the status of a site's cameras."""
        self._reports[tenant, site] = self._clock.wall_us(), cameras


class SiteEndpoints(EndpointSet):
    """The endpoints for sites."""

    def __init__(
        self,
        sites: SiteCameras,
        event_store: SiteEventStore,
        receiver: FootageReceiver,
        states: SiteCameraStatuses,
        keep_us: int | Callable[[], Awaitable[int]],
        *,
        peers: ApiPeers | None = None,
        directory: SiteDirectory | None = None,
    ) -> None:
        self._sites = sites
        self._events = event_store
        self._receiver = receiver
        self._directory = directory
        self._sharing = SiteSharing(states, sites.forget_masks, peers or ApiPeers(), directory)
        self._keep_us = keep_us
        """Retention of events on this server."""
        self._write_lock = asyncio.Lock()
        """Only one part at a time is written to the disk."""

    @endpoint(
        name="report_site",
        summary="For sites: report the state of the cameras and get orders.",
        method="POST",
        path="/v1/site/report",
        needs=Role.SITE,
    )
    async def report(self, caller: Caller, given: SiteReport) -> SiteAnswer:
        """Store the report, add new cameras, and return the open requests."""
        tenant, site = caller.tenant, _site(caller)
        masks = hash_masks([(camera.id, camera.hides) for camera in given.cameras])
        await self._sharing.admit(replace(_turn(caller, given), machine=given.machine, masks=masks))
        removed = {each.id: each.hides or [] for each in given.cameras if each.state == "removed"}
        await self._sites.sync_masks_of_removed(tenant, site, removed, actor=caller.actor)
        present = [camera for camera in given.cameras if camera.id not in removed]
        ids = [camera.id for camera in present]
        local_ids: Mapping[str, str] = {}
        if given.cameras:  # otherwise the site does not know its cameras yet
            local_ids = await self._sites.sync_cameras(tenant, site, ids, actor=caller.actor)
        for camera in present:
            if camera.hides is not None:
                await self._sites.sync_masks(
                    tenant, local_ids[camera.id], camera.hides, actor=caller.actor
                )
        if given.allow != "none":  # other sites leave out the cameras that are switched off
            enabled = {local_ids[camera.id]: camera.state != "off" for camera in present}
            await self._sites.sync_switches(tenant, site, enabled, actor=caller.actor)
        await self._sharing.update_cameras(
            tenant,
            site,
            {
                local_ids[camera.id]: _reported_status(camera)
                for camera in present
                if camera.state not in {"unreported", "off"} or camera.reason == IMPORTED_REASON
            },
        )
        await self._sharing.update_site(
            LinkedSite(
                tenant=tenant,
                name=site,
                allow=given.allow,
                events=given.events,
                cameras=frozenset(local_ids.values()),
            )
        )
        # Sites of all releases tell their time in this way.
        if newest_us := max(
            (e.last_packet_us for e in present if e.state == "recording"), default=0
        ):
            note_clock(newest_us - now_us(), site, tenant)
        for order in given.orders:
            await self._sites.update_request(
                tenant,
                site,
                str(order.id),
                order.come,
                order.size,
                ended=order.ended,
                problem=order.problem,
            )
        orders = await self._sites.open_requests(tenant, site)
        return SiteAnswer(
            orders=[
                SiteOrderOut(
                    id=order.id,
                    camera=order.camera.removeprefix(f"{site}-"),
                    start_us=order.start_us,
                    end_us=order.end_us,
                )
                for order in orders
            ]
        )

    @endpoint(
        name="tell_events",
        summary="For sites: send events; sending them again changes nothing.",
        method="POST",
        path="/v1/site/events",
        needs=Role.SITE,
        status=204,
        takes=SiteEvents,
    )
    @endpoint(
        name="tell_tagged_events",
        summary="For sites: send events with all their attributes.",
        method="POST",
        path="/v1/site/tagged-events",
        needs=Role.SITE,
        status=204,
        takes=TaggedSiteEvents,
    )
    async def events(
        self, caller: Caller, given: SiteEvents | TaggedSiteEvents | ReadSiteEvents
    ) -> Nothing:
        """Store events of a site; search, rules and outputs include them."""
        await self._sharing.admit(_turn(caller, given))
        names = await self._sites.camera_names(caller.tenant, _site(caller))
        is_storable = await self._storable_times()
        storable = [
            _site_event(names.local_id(event.camera), event)
            for event in given.events
            if all(is_storable(at_us) for at_us, *_ in event.sights)
        ]
        if len(storable) < len(given.events):
            _log.info(
                "site %s: ignored %d events that are older than the retention or far ahead",
                _site(caller),
                len(given.events) - len(storable),
            )
        await self._events.save(caller.tenant, storable)
        return Nothing()

    @endpoint(
        name="tell_hours",
        summary="For sites: send the counts of analysed windows.",
        method="POST",
        path="/v1/site/hours",
        needs=Role.SITE,
        status=204,
    )
    async def hours(self, caller: Caller, given: SiteHours) -> Nothing:
        """Store the numbers of analysed windows."""
        await self._sharing.admit(_turn(caller, given))
        names = await self._sites.camera_names(caller.tenant, _site(caller))
        is_storable = await self._storable_times()
        await self._events.save_window_counts(
            caller.tenant,
            [_window_count(names, hour) for hour in given.hours if is_storable(hour.hour_us)],
        )
        return Nothing()

    @endpoint(
        name="tell_states",
        summary="For sites: send the state boxes with their present states.",
        method="POST",
        path="/v1/site/states",
        needs=Role.SITE,
        status=204,
    )
    async def states(self, caller: Caller, given: SiteStates) -> Nothing:
        """Replace the last report."""
        await self._sharing.admit(_turn(caller, given))
        if self._directory:
            report = ReportedStates(id=_site(caller), at_us=now_us(), boxes=given.boxes)
            await self._directory.documents.put(caller.tenant, report)
        return Nothing()

    @endpoint(
        name="tell_imports",
        summary="For sites: send imported times with their events, which notify nobody.",
        method="POST",
        path="/v1/site/imports",
        needs=Role.SITE,
        status=204,
    )
    async def imports(self, caller: Caller, given: SiteImports) -> Nothing:
        """Store what is on the days of the ranges. Its age counts from the import."""
        await self._sharing.admit(_turn(caller, given))
        names = await self._sites.camera_names(caller.tenant, _site(caller))
        is_storable = await self._storable_times()
        ranges = [
            ImportedRange(names.local_id(e.camera), e.start_us, e.end_us, e.imported_us)
            for e in given.ranges
            if is_storable(max(e.imported_us, e.end_us))
        ]
        await self._events.save_imported_ranges(caller.tenant, ranges)
        days = {each.start_us // DAY_US for each in ranges}
        await self._events.save(
            caller.tenant,
            [
                _site_event(names.local_id(event.camera), event)
                for event in given.events
                if not event.sights or min(event.sights)[0] // DAY_US in days
            ],
        )
        await self._events.save_window_counts(
            caller.tenant,
            [_window_count(names, hour) for hour in given.hours if hour.hour_us // DAY_US in days],
        )
        return Nothing()

    @endpoint(
        name="tell_read_events",
        summary="For sites: send events with the places at which plates and faces were read.",
        method="POST",
        path="/v1/site/read-events",
        needs=Role.SITE,
        status=204,
    )
    async def read_events(self, caller: Caller, given: ReadSiteEvents) -> Nothing:
        """Store them as `imports` or `events` does."""
        if given.ranges:
            return await self.imports(caller, given)
        return await self.events(caller, given)

    async def _storable_times(self) -> Callable[[int], bool]:
        """Tells whether a time is within the retention and not too far in the future.

        Other entries are ignored. If they were refused, the site could not send any later ones.
        """
        keep_us = await self._keep_us() if callable(self._keep_us) else self._keep_us
        return lambda at_us: -keep_us <= at_us - now_us() <= tolerated_ahead_us(keep_us)

    @endpoint(
        name="bring_footage",
        summary="For sites: send a part of a range of footage.",
        method="PUT",
        path="/v1/site/parcels/{name}",
        needs=Role.SITE,
        accepts=("application/octet-stream",),
    )
    async def bring(self, caller: Caller, given: PartIn) -> PartOut:
        """Store a part of a file; the answer says where to continue."""
        site = _site(caller)
        part = await given.body()
        if len(part) > _PART_BYTES:
            raise Problem(413, "too-large", f"send parts of at most {_PART_BYTES} bytes")
        names = await self._sites.camera_names(caller.tenant, site)
        try:
            async with self._write_lock:
                have = await asyncio.to_thread(
                    self._receiver.add,
                    f"{caller.tenant}.{site}/{given.name}",
                    given.at,
                    part,
                    given.size,
                    names,
                )
        except OSError as error:
            detail = f"footage cannot be stored here now: {error.strerror or error}"
            status, kind = (507, "no-room") if error.errno == ENOSPC else (503, "unavailable")
            raise Problem(status, kind, detail) from None
        return PartOut(have=have)


def _site(caller: Caller) -> str:
    """The name of the site that sends the request."""
    if not caller.principal.name:
        raise Problem(403, "forbidden", "a site needs its token, not a session")
    return caller.principal.name


def _turn(caller: Caller, message: SiteMessage) -> SiteTurn:
    return SiteTurn(tenant=caller.tenant, site=_site(caller), run=message.run, turn=message.turn)


def _reported_status(camera: SiteCameraIn) -> ReportedCameraStatus:
    figures = ReportedCameraStatus(**camera.model_dump(exclude={"id", "hides"}))
    if figures.reason == IMPORTED_REASON:  # sent as `off`, which servers of all releases know
        return replace(figures, state=IMPORTED_STATE)
    return replace(figures, state="at_site") if figures.state == "recording" else figures


def _window_count(names: SiteCameraNames, hour: HourIn) -> HourlyWindowCount:
    return HourlyWindowCount(**dict(hour) | {"camera": names.local_id(hour.camera)})


def _site_event(camera: str, event: SiteEventIn) -> SiteEvent:
    return SiteEvent(
        event_id=str(event.id),
        camera=camera,
        label=event.label,
        still=event.still,
        boxes=[TimedBox(at_us=at, score=score, box=box) for at, score, box in sorted(event.sights)],
        text=event.text,
        description=event.description,
        described_by=event.described_by,
        **{name: value for name, value in event if name in ATTRIBUTES},
    )

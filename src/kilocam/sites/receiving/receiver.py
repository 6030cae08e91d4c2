"""Stores the reports, events and footage of sites.

A site sends requests, and this server answers. Nothing here connects to a site, which may be behind
a router. The name of a site's token is the name of the site.
"""

import asyncio
import hashlib
import logging
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from errno import ENOSPC
from typing import Protocol
from uuid import UUID

from kilocam.alerts.outputs.home_assistant.interfaces import ReportedStates
from kilocam.core import DAY_US, CameraKey, now_us
from kilocam.core.types.api_model import Nothing
from kilocam.core.types.reported_status import IMPORTED_REASON, IMPORTED_STATE, ReportedCameraStatus
from kilocam.events import HourlyWindowCount, SiteEvent, SiteEventStore
from kilocam.events.imported_ranges import ImportedRange
from kilocam.events.kinds.analysis_results import TimedBox
from kilocam.events.kinds.event_attributes import ATTRIBUTES
from kilocam.events.public_event import SiteEventIn
from kilocam.fleet import FleetConflict, InvalidFleetRequest, SiteCameraNames, SiteCameras
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.access.peers import ApiPeers
from kilocam.fleet.linked_sites import LinkedSite, SiteDirectory
from kilocam.fleet.site_origins import SiteOrigin, SiteReplaced
from kilocam.recording.log import tolerated_ahead_us
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.link_health import note_clock
from kilocam.sites.receiving.sharing import SiteCameraStatuses, SiteSharing, SiteTurn
from kilocam.sites.receiving.version_check import SiteTooOld, SiteVersionCheck
from kilocam.sites.uplink_messages import (
    HourIn,
    ReservedCameraIds,
    SiteAnswer,
    SiteCameraIds,
    SiteCameraIn,
    SiteEvents,
    SiteHours,
    SiteImports,
    SiteMessage,
    SiteOrderOut,
    SiteReport,
    SiteStates,
    SiteViews,
)

_log = logging.getLogger(__name__)
_PART_BYTES = 512 << 10


class FootageReceiver(Protocol):
    """Adds footage of sites to the log; blocking."""

    def add(self, name: str, at: int, part: bytes, size: int, names: SiteCameraNames, /) -> int:
        """Store a part; return how many bytes have arrived."""


class SiteReceiver:
    """Has a method for each message; `load_keep_us` gives the retention of events here."""

    def __init__(
        self,
        sites: SiteCameras,
        event_store: SiteEventStore,
        footage: FootageReceiver,
        statuses: SiteCameraStatuses,
        load_keep_us: Callable[[], Awaitable[int]],
        *,
        peers: ApiPeers,
        directory: SiteDirectory,
        regions: Regions,
    ) -> None:
        self._sites = sites
        self._events = event_store
        self._footage = footage
        self._directory = directory
        self._directory_topic = peers.topic("sites", str, directory.reload)
        self._sharing = SiteSharing(statuses, sites.forget_masks, peers)
        self._versions = SiteVersionCheck(directory.documents, regions, peers)
        self._load_keep_us = load_keep_us
        self._write_lock = asyncio.Lock()
        """Only one part at a time is written to the disk."""

    async def report(self, caller: Caller, given: SiteReport) -> SiteAnswer:
        """Store the report, add new cameras, and return the open requests."""
        tenant, site = caller.tenant, _site(caller)
        try:
            await self._versions.check(tenant, site, given)
        except SiteTooOld:
            await self._block_tunnel(tenant, site)
            raise
        rotations = {each.id: each.rotation for each in given.cameras}
        hides = ascii([(each.id, each.hides, each.rotation) for each in given.cameras])
        masks = hashlib.sha256(hides.encode()).hexdigest()[:16]
        await self._sharing.admit(replace(_turn(caller, given), machine=given.machine, masks=masks))
        removed = {each.id: each.hides or [] for each in given.cameras if each.state == "removed"}
        await self._sites.sync_masks_of_removed(
            tenant, site, removed, rotations=rotations, actor=caller.actor
        )
        present = [camera for camera in given.cameras if camera.id not in removed]
        ids = [camera.id for camera in present]
        local_ids: Mapping[str, str] = {}
        if given.cameras:  # otherwise the site does not know its cameras yet
            local_ids = await self._sites.sync_cameras(tenant, site, ids, actor=caller.actor)
        for camera in present:
            if camera.hides is not None:
                await self._sites.sync_masks(
                    tenant,
                    local_ids[camera.id],
                    camera.hides,
                    rotation=camera.rotation,
                    actor=caller.actor,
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
        terms = LinkedSite(
            tenant=tenant,
            name=site,
            allow=given.allow,
            events=given.events,
            cameras=frozenset(local_ids.values()),
        )
        await self._store_terms(terms)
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
        self._versions.count_accepted(tenant, site, given)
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

    async def _store_terms(self, terms: LinkedSite) -> None:
        if await self._directory.store(terms):
            await self._directory_topic.announce(terms.tenant)

    async def _block_tunnel(self, tenant: str, site: str) -> None:
        """Send no more requests to a refused site, whose tunnel may be open already."""
        for terms in await self._directory.sites(tenant):
            if terms.name == site and terms.allow != "none":
                await self._store_terms(replace(terms, allow="none"))

    async def camera_ids(self, caller: Caller, given: SiteCameraIds) -> ReservedCameraIds:
        """Refuse a site whose new cameras would continue earlier ones, and name all earlier ids."""
        tenant, site, subject = caller.tenant, _site(caller), caller.principal.subject
        await self._sharing.admit(replace(_turn(caller, given), machine=given.machine))
        known = await self._sites.known_ids(tenant, site)
        try:
            await self._directory.documents.change_or(
                tenant,
                SiteOrigin(id=site),
                lambda origin: origin.follow(given.database, given.cameras, known, subject),
            )
        except SiteReplaced:
            await self._block_tunnel(tenant, site)
            raise
        return ReservedCameraIds(reserved=sorted(known - given.cameras.keys()))

    async def views(self, caller: Caller, given: SiteViews) -> Nothing:
        """Store the view history of a camera. Its report may come later."""
        await self._sharing.admit(replace(_turn(caller, given), machine=given.machine))
        names = await self._sites.camera_names(caller.tenant, _site(caller))
        try:
            key = CameraKey(caller.tenant, names.local_id(given.camera))
        except FleetConflict, InvalidFleetRequest:  # the answer to the report names the remedy
            return Nothing()
        await self._sites.store_views(
            key, lambda each: each.follow_site(given.changes, given.confirmed, given.masks_us)
        )
        return Nothing()

    async def events(self, caller: Caller, given: SiteEvents | SiteImports) -> Nothing:
        """Store events of a site; search, rules and outputs include them."""
        names, is_storable = await self._admit(caller, given)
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

    async def hours(self, caller: Caller, given: SiteHours) -> Nothing:
        """Store the numbers of analysed windows."""
        names, is_storable = await self._admit(caller, given)
        await self._events.save_window_counts(
            caller.tenant,
            [_window_count(names, hour) for hour in given.hours if is_storable(hour.hour_us)],
        )
        return Nothing()

    async def states(self, caller: Caller, given: SiteStates) -> Nothing:
        """Replace the last report."""
        await self._sharing.admit(_turn(caller, given))
        report = ReportedStates(id=_site(caller), at_us=now_us(), boxes=given.boxes)
        await self._directory.documents.put(caller.tenant, report)
        return Nothing()

    async def imports(self, caller: Caller, given: SiteImports) -> Nothing:
        """Store what is on the days of the ranges. Its age counts from the import."""
        names, is_storable = await self._admit(caller, given)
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

    async def _admit(
        self, caller: Caller, message: SiteMessage
    ) -> tuple[SiteCameraNames, Callable[[int], bool]]:
        """The site's cameras, and a test that a time is neither expired nor too far ahead.

        Other entries are ignored. If they were refused, the site could not send any later ones.
        """
        await self._sharing.admit(_turn(caller, message))
        names = await self._sites.camera_names(caller.tenant, _site(caller))
        keep_us = await self._load_keep_us()
        return names, lambda at_us: -keep_us <= at_us - now_us() <= tolerated_ahead_us(keep_us)

    async def add_part(
        self, caller: Caller, name: UUID, at: int, size: int, read: Callable[[], Awaitable[bytes]]
    ) -> int:
        """Store a part of a file of `size` bytes; returns where to continue."""
        site, part = _site(caller), await read()
        if len(part) > _PART_BYTES:
            raise Problem(413, "too-large", f"send parts of at most {_PART_BYTES} bytes")
        names = await self._sites.camera_names(caller.tenant, site)
        try:
            async with self._write_lock:
                return await asyncio.to_thread(
                    self._footage.add, f"{caller.tenant}.{site}/{name}", at, part, size, names
                )
        except OSError as error:
            detail = f"footage cannot be stored here now: {error.strerror or error}"
            status, kind = (507, "no-room") if error.errno == ENOSPC else (503, "unavailable")
            raise Problem(status, kind, detail) from None


def _site(caller: Caller) -> str:
    """The name of the site that sends the request."""
    if not caller.principal.name:
        raise Problem(403, "forbidden", "a site needs its token, not a session")
    return caller.principal.name


def _turn(caller: Caller, message: SiteMessage) -> SiteTurn:
    return SiteTurn(tenant=caller.tenant, site=_site(caller), run=message.run, turn=message.turn)


def _reported_status(camera: SiteCameraIn) -> ReportedCameraStatus:
    figures = ReportedCameraStatus(**camera.model_dump(exclude={"id", "hides", "rotation"}))
    if figures.reason == IMPORTED_REASON:  # its state is `off`
        return replace(figures, state=IMPORTED_STATE)
    return replace(figures, state="at_site") if figures.state == "recording" else figures


def _window_count(names: SiteCameraNames, hour: HourIn) -> HourlyWindowCount:
    return HourlyWindowCount(**{**dict(hour), "camera": names.local_id(hour.camera)})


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

"""A tenant as Home Assistant sees and switches it through an MQTT output."""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Sequence
from functools import cached_property, partial
from typing import TYPE_CHECKING, Literal
from urllib.parse import urlsplit

from kilocam.alerts.notifications import Presence
from kilocam.alerts.notifications.muted_cameras import load_muted_cameras, set_muted
from kilocam.alerts.notifications.problems.published import PublishedProblems
from kilocam.alerts.outputs import OutgoingEvent
from kilocam.alerts.outputs.home_assistant.interfaces import (
    EventMoments,
    HomeCamera,
    HomeState,
    HomeStateBox,
    ReportedStates,
)
from kilocam.alerts.outputs.home_assistant.sensor_states import is_shown
from kilocam.core import CameraKey, group_values, now_us
from kilocam.core.database import TenantDatabase
from kilocam.core.languages import use_language
from kilocam.core.settings import StreamSettings
from kilocam.core.types.camera_rules import Redactions
from kilocam.core.types.object_classes import PACKAGE
from kilocam.events import (
    AttributeFilter,
    CameraFaultStore,
    Event,
    EventFilter,
    EventQueries,
    stored_labels,
)
from kilocam.events.kinds.event_attributes import DELIVERED, TAKEN
from kilocam.events.kinds.state_boxes import STALE_US
from kilocam.events.rules.stays import ZoneVisits, load_zone_visits
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.events.visibility.audience import for_output
from kilocam.fleet import AuditEntry, AuditLog, Fleet
from kilocam.fleet.linked_sites import SiteDirectory
from kilocam.fleet.people.directory import PeopleDirectory
from kilocam.recording.log import Archive

if TYPE_CHECKING:
    from kilocam.recording.playback.footage_cache import FootageCache

_PICTURE_WIDTH = 1280
_MAX_LIVE_AGE_US = 20_000_000


class TenantHome:
    """The `Home` of an output; that protocol describes the methods."""

    def __init__(
        self,
        database: TenantDatabase,
        fleet: Fleet,
        audit_log: AuditLog,
        stream: StreamSettings,
        *,
        language: str,
        open_archive: Callable[[], Archive],
    ) -> None:
        self._language, self._open_archive = language, open_archive
        self._database = database
        self._audit_log = audit_log
        self._stream = stream
        self._tenant = stream.tenant
        self._audience = partial(for_output, stream.tenant, unmasked=stream.unmasked)
        self._has_masked_pictures = stream.pictures and not stream.unmasked
        self._fleet = fleet
        self._events = EventQueries(database)
        self._sites = SiteDirectory(database)
        self._faults = CameraFaultStore(database)
        self._people = PeopleDirectory(self._fleet.documents, rules=self._fleet.rules)

    async def load_state(self) -> HomeState:
        """Read cameras, mode and problems."""
        tenant, documents, cameras = self._tenant, self._fleet.documents, await self._load_cameras()
        presence = await documents.get_or(tenant, Presence())
        published = await documents.get_or(tenant, PublishedProblems())
        with use_language(self._language):
            has_problems, problems = published.describe(now_us())
        return HomeState(
            cameras=cameras,
            is_away=presence.mode == "away",
            has_problems=has_problems,
            problems=problems,
        )

    async def _load_cameras(self) -> dict[str, HomeCamera]:
        tenant, rules, documents = self._tenant, self._fleet.rules, self._fleet.documents
        _, drawn = await rules.zones(tenant)
        zones = group_values((each.camera, (each.name, each.title)) for each in drawn)
        with_parcels = {each.camera for each in drawn if each.is_parcel_area}
        parcels = {camera: await self._last_parcel(camera) for camera in with_parcels}
        faults = group_values((e.camera, e.label) for e in await self._faults.lasting(tenant))
        muted = await load_muted_cameras(documents, tenant)
        masks = await rules.masks_by_camera(tenant) if self._has_masked_pictures else {}
        sites = await self._sites.sites(tenant)
        in_regions = {camera for site in sites if site.events == "stay" for camera in site.cameras}
        silent = await self._fleet.cameras_without_address(tenant)
        named = [each for each in await self._fleet.camera_names(tenant) if each.id not in silent]
        audio = await self._events.unanalysed_audio(tenant, [each.id for each in named])
        boxes = await self._load_boxes()
        people = await self._people.load_for_outputs(tenant, unmasked=self._stream.unmasked)
        senders = {site.name: site.cameras for site in sites if site.events == "send"}
        for report in await documents.list(tenant, ReportedStates, [*senders]) if senders else ():
            is_fresh = now_us() - report.at_us <= STALE_US
            for box in report.boxes:
                if (camera := f"{report.id}-{box.camera}") in senders[report.id]:
                    state = box.state if is_fresh else ""
                    boxes[camera].append(HomeStateBox(box.name, state, box.states))
        return {
            each.id: HomeCamera(
                name=each.name or each.id,
                zones=tuple(zones[each.id]),
                faults=frozenset(faults[each.id]),
                is_muted=each.id in muted,
                masks=masks.get(each.id, ()),
                is_in_region=each.id in in_regions,
                boxes=tuple(boxes[each.id]),
                has_audio=bool(audio[each.id]),  # its live range is never finished
                last_parcel=parcels.get(each.id),
                names=people.names if each.id in people.cameras else None,
            )
            for each in named
        }

    async def _load_boxes(self) -> defaultdict[str, list[HomeStateBox]]:
        boxes = await StateBoxStore(self._database).boxes(self._tenant)
        return group_values(
            (
                box.camera,
                HomeStateBox(
                    box.name, box.present(now_us()).state, tuple(e.name for e in box.states)
                ),
            )
            for box in boxes
        )

    async def _last_parcel(self, camera: str) -> str:
        states = AttributeFilter(states=(DELIVERED, TAKEN))
        wanted = EventFilter(cameras=(camera,), labels=(PACKAGE,), attributes=states)
        with self._audience():
            page = await self._events.events(
                self._tenant, wanted, limit=1, access_filter=self._only_live
            )
        return next((each.state for each in page.items), "")

    async def _only_live(self, events: Sequence[Event]) -> Sequence[Event]:
        imported = await self._events.imported.of_events(self._tenant, events)
        return [each for each in events if each.id not in imported]

    async def zone_visits(self, items: Sequence[OutgoingEvent]) -> ZoneVisits:
        """When these events were in which zones."""
        starts_us = {each.id: each.start_us for each in items}
        async with self._database.for_tenant(self._tenant) as transaction:
            return await load_zone_visits(transaction, self._tenant, starts_us)

    async def last_event(self, camera: str) -> EventMoments | None:
        """The newest event of the output's classes."""
        wanted = EventFilter(cameras=(camera,), labels=tuple(stored_labels(self._stream.classes)))

        async def shown(events: Sequence[Event]) -> Sequence[Event]:
            events = [each for each in events if is_shown(each.label, each.source)]
            return await self._only_live(
                [e for e in events if wanted.labels or not e.is_unknown_thing]
            )

        with self._audience():
            page = await self._events.events(self._tenant, wanted, limit=1, access_filter=shown)
        return next((EventMoments(each.start_us, each.best_us) for each in page.items), None)

    async def picture(self, camera: str, at_us: int | None) -> bytes:
        """The picture as a viewer sees it, unless the output is `unmasked`."""
        masks = () if self._stream.unmasked else await self._fleet.rules.masks(self._tenant, camera)
        return await asyncio.to_thread(self._jpeg, CameraKey(self._tenant, camera), at_us, masks)

    async def set_away(self, *, away: bool) -> None:
        """Switch the tenant's mode between home and away."""
        mode: Literal["home", "away"] = "away" if away else "home"
        await Presence.switch(self._fleet.documents, self._tenant, mode)
        self._audit("set_mode", f'mode="{mode}"')

    async def set_muted(self, camera: str, *, muted: bool, until_us: int | None = None) -> None:
        """Switch a camera's notifications; raises `FleetNotFound`."""
        found = await self._fleet.camera(self._tenant, camera)
        documents = self._fleet.documents
        await set_muted(documents, self._tenant, found.id, muted=muted, until_us=until_us)
        self._audit("mute_camera" if muted else "unmute_camera", f'id="{found.id}"')

    def _audit(self, action: str, detail: str) -> None:
        """Write an audit entry.

        MQTT does not tell the sender, so it names the output and broker.
        """
        name, broker = self._stream.name, urlsplit(self._stream.url).hostname or ""
        self._audit_log.add(
            AuditEntry(
                tenant=self._tenant,
                actor=f"output/{name}",
                actor_name=f"{name} (MQTT)",
                address=broker,
                action=action,
                detail=detail,
            )
        )

    def _jpeg(self, key: CameraKey, at_us: int | None, masks: Redactions) -> bytes:
        from kilocam.recording.playback import masked_view
        from kilocam.recording.playback.snapshot import key_frame_snapshot, snapshot

        view = masked_view(masks)
        if at_us is not None:
            return snapshot(self._footage, key, at_us, view).picture.jpeg(max_width=_PICTURE_WIDTH)
        taken = key_frame_snapshot(self._footage, key, now_us(), view, is_newest=True)
        is_live = taken.taken_us > now_us() - _MAX_LIVE_AGE_US
        return taken.picture.jpeg(quality=70, max_width=_PICTURE_WIDTH) if is_live else b""

    @cached_property
    def _footage(self) -> FootageCache:
        """The reader of footage.

        Imports come late, as only an output with pictures needs decoders.
        """
        from kilocam.analysis import RedactionDetector, models_directory
        from kilocam.recording.playback.browser_transcoding import TranscoderPool
        from kilocam.recording.playback.footage_cache import FootageCache

        transcoders = TranscoderPool(find=RedactionDetector(models_directory()).find)
        return FootageCache(self._open_archive(), transcoders)

"""The role `edge`: sends events and footage of this site to the central server.

Events and footage are stored here in any case. So nothing is lost while the connection is down, and
later the rest is sent at a limited rate.
"""

import asyncio
import json
import logging
import random
from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any
from uuid import UUID, uuid4, uuid5

from kilocam.alerts.outputs import (
    ChangeSource,
    Delivery,
    OutgoingBatch,
    OutgoingEvent,
    OutputCursorStore,
)
from kilocam.alerts.outputs.errors import OutputRefused
from kilocam.alerts.outputs.sources import EventChangeSource
from kilocam.core import CameraKey, Clock, KilocamError, RetryDelay, SystemClock, now_us
from kilocam.core.database import TenantDatabase
from kilocam.core.files import write_atomic
from kilocam.core.settings import EdgeSettings
from kilocam.core.types.reported_status import IMPORTED_REASON
from kilocam.core.units import HOUR_US
from kilocam.events import (
    ChangeCursor,
    EventQueries,
    hourly_window_counts,
    labels_of_class,
    thin_positions,
)
from kilocam.events.plates.disclosure import LoadPeople, LoadPlates
from kilocam.events.public_event import site_event_body
from kilocam.events.retention.rule_file import RetentionRuleFile
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.fleet import CameraRuleStore, DocumentStore
from kilocam.fleet.fleet import load_cameras_without_address
from kilocam.fleet.people.directory import PeopleDirectory
from kilocam.fleet.plates.lists import PlateDirectory
from kilocam.fleet.site_cameras import find_last_added_camera, load_switches
from kilocam.recording.log import Archive, coverage_records
from kilocam.run.installation.archives import open_archive, watch_machines
from kilocam.run.installation.camera_status_reader import CameraStatusReader
from kilocam.run.installation.installation import Installation
from kilocam.run.supervisor.role_process import RoleProcess
from kilocam.sites.central_client import CentralClient
from kilocam.sites.erasure_deliveries import report_erasures
from kilocam.sites.gap_reports import FilledGapReporter
from kilocam.sites.import_reports import ImportReporter
from kilocam.sites.link_health import note_link
from kilocam.sites.residency import Residency, SendableEventSource
from kilocam.sites.state_reports import StateReporter
from kilocam.sites.tunnel_dialler import TunnelDialler
from kilocam.sites.uplink import CentralEventOutput, CentralFootageOutput, FootageUpload, SiteSync

_SETTLED_US = 15_000_000
"""An event without a change for this time is finished, or its object stands still."""
_NEWEST_US = 5_000_000
"""Younger footage is still being written."""
_LATE_US = 120_000_000
"""Gaps are stored once a minute while they last, so the last two minutes are sent again."""
_HOURS_AT_ONCE = 2000
_STATES_EVERY_S = 2.0
_log = logging.getLogger(__name__)
_Masks = Mapping[str, Sequence[Mapping[str, object]]]


class SiteEventSource:
    """Events in the short format of the central server, with the positions of each object."""

    def __init__(
        self, events: EventQueries, tenant: str, plates: LoadPlates, people: LoadPeople
    ) -> None:
        self._events = events
        self._tenant = tenant
        self._source = EventChangeSource(
            events, tenant, plates=plates, people=people, is_complete=True, with_imported=True
        )

    async def now_at(self) -> str:
        """See `EventChangeSource`."""
        return await self._source.now_at()

    async def read(self, after: str, limit: int) -> OutgoingBatch:
        """See `EventChangeSource`."""
        batch = await self._source.read(after, limit)
        items = [replace(item, body=await self._body(item)) for item in batch.items]
        return replace(batch, items=tuple(items))

    async def _body(self, item: OutgoingEvent) -> dict[str, Any]:
        if item.withdrawn:
            return {"id": item.id, "camera": item.camera, "class": item.label}
        positions = await self._events.object_positions(self._tenant, item.id)
        shown = {**item.body, "read_boxes": item.read_boxes}
        return site_event_body(shown, thin_positions(positions, best_us=item.best_us))


class FinishedEventSource:
    """Only finished events of another source, so that each comes once."""

    def __init__(self, source: ChangeSource, clock: Clock) -> None:
        self._source = source
        self._clock = clock
        self._cursors = deque[tuple[int, ChangeCursor]]()
        """Times and the last cursors at those times."""

    async def now_at(self) -> str:
        """The last cursor of the source."""
        return await self._source.now_at()

    async def read(self, after: str, limit: int) -> OutgoingBatch:
        """Read from the source up to its last cursor of 15 s ago."""
        now_us = self._clock.monotonic_us()
        self._cursors.append((now_us, ChangeCursor.parse(await self._source.now_at())))
        while len(self._cursors) > 1 and self._cursors[1][0] <= now_us - _SETTLED_US:
            self._cursors.popleft()
        since_us, bound = self._cursors[0]
        if since_us > now_us - _SETTLED_US:
            return OutgoingBatch(items=(), after=after, more=False)
        batch = await self._source.read(after, limit)
        items = tuple(item for item in batch.items if ChangeCursor.parse(item.cursor) <= bound)
        if len(items) == len(batch.items):
            return batch
        return OutgoingBatch(items=items, after=items[-1].cursor if items else after, more=False)


class LocalSiteStatus:
    """State of this site's cameras, and what was recorded and analysed, for the central server."""

    def __init__(
        self, installation: Installation, database: TenantDatabase, archive: Archive, machine: str
    ) -> None:
        self._machine = UUID(machine)
        self._cameras = CameraStatusReader(installation.data.run, watch_machines(installation))
        self._tenant = installation.settings.edge.tenant
        self._keep_us = RetentionRuleFile(installation.data, installation.settings).default_keep_us
        self._database = database
        self._rules = CameraRuleStore(database)
        self._has_tunnel = installation.settings.edge.has_tunnel
        self._switches: dict[str, bool] = {}
        """With a tunnel, cameras that are switched off stay within the central server's reach."""
        self.residency = Residency(DocumentStore(database), self._tenant)
        self._archive = archive
        self._without_address = frozenset[str]()
        self._imports = ImportReporter(database, archive, self._tenant, self._machine)
        self._gaps = FilledGapReporter(
            archive, installation.data.root / "told-gaps.json", self._machine
        )
        self._progress_file = installation.data.root / "told-centre.json"
        """Time up to which the central server knows what was recorded and analysed."""
        self._upload: tuple[FootageUpload, int, int] | None = None
        """The present upload, with the start and end of its time range."""

    async def cameras(self) -> Sequence[Mapping[str, object]]:
        """The state of each camera, and the masks of all cameras, including removed ones."""
        figures = await self._cameras.figures()
        found = {key.camera: each for key, each in figures.items() if key.tenant == self._tenant}
        masks: _Masks | None = None
        with suppress(KilocamError):  # without the database the central server keeps the old masks
            masks = await self._rules.mask_rules_by_camera(self._tenant)
            switches = await load_switches(self._database, self._tenant)
            if not any(is_on or self._has_tunnel for is_on in switches.values()):
                self._switches = {}
                # An empty list would mean "not known yet". Servers of all releases accept this one.
                last = await find_last_added_camera(self._database, self._tenant)
                return _removed_cameras({last, *masks} - {""}, masks)
            if self._has_tunnel:
                self._without_address = await load_cameras_without_address(
                    self._database, self._tenant
                )
                self._switches = switches
                found = {id_: each for id_, each in found.items() if self._switches.get(id_)}
        present: list[Mapping[str, object]] = [
            {
                "id": camera,
                "state": each.state,
                "since_us": each.since_us,
                "reason": each.reason,
                "bitrate_bps": each.bitrate_bps,
                "fps": round(each.fps, 2),
                "last_packet_us": each.last_packet_us,
                "hides": None if masks is None else masks.get(camera, []),
            }
            for camera, each in sorted(found.items())
        ]
        present += [
            {
                "id": camera,
                "state": "unreported" if self._switches[camera] else "off",
                **({"reason": IMPORTED_REASON} if camera in self._without_address else {}),
                "hides": None if masks is None else masks.get(camera, []),
            }
            for camera in sorted(self._switches.keys() - found.keys())
        ]
        if not present:  # a recorder that has just started reports no cameras yet
            return []
        removed = (masks or {}).keys() - found.keys() - self._switches.keys()
        return present + _removed_cameras(removed, masks or {})

    async def account(self, central: CentralClient, file: Path) -> None:
        """Send what was recorded and analysed since the last call."""
        first_us = await self.residency.sends_from_us()
        if self._upload is None:
            from_us = await asyncio.to_thread(self._read_progress)
            to_us = now_us() - _NEWEST_US
            if to_us <= first_us:
                return
            # Always the whole hour, so that the central server has one file for it, not sixty.
            hour_us = (from_us - _LATE_US) // HOUR_US * HOUR_US
            upload = FootageUpload(file, str(uuid5(self._machine, str(hour_us))))
            await asyncio.to_thread(self._note_gaps, max(from_us - _LATE_US, first_us), to_us)
            await asyncio.to_thread(upload.write, self._coverage(max(hour_us, first_us), to_us))
            self._upload = upload, from_us, to_us
        upload, from_us, to_us = self._upload
        try:
            await upload.send(central)
        except (OutputRefused, OSError):
            self._upload = None  # made anew next time: its times may come from a wrong clock
            raise
        # Windows are analysed up to an hour late.
        stored = await hourly_window_counts(self._database, self._tenant, from_us - HOUR_US)
        hours = [hour for hour in stored if hour.hour_us >= first_us]
        counts = [{name: getattr(hour, name) for name in hour.__slots__} for hour in hours]
        for first in range(0, len(counts), _HOURS_AT_ONCE):
            await central.post("/v1/site/hours", {"hours": counts[first : first + _HOURS_AT_ONCE]})
        await asyncio.to_thread(write_atomic, self._progress_file, json.dumps(to_us))
        self._upload = None
        await self._imports.report(central, file, from_us, first_us)
        await self._gaps.report(central, file, first_us)

    def _note_gaps(self, from_us: int, to_us: int) -> None:
        stored = self._archive.keys()
        self._gaps.note([key for key in stored if key.tenant == self._tenant], from_us, to_us)

    def _coverage(self, from_us: int, to_us: int) -> Iterator[bytes]:
        # Cameras with stored footage: a recorder that has just started reports no cameras yet.
        stored = self._archive.keys()
        keys = [key for key in stored if key.tenant == self._tenant]
        yield from coverage_records(self._archive, keys, from_us, to_us)

    def _read_progress(self) -> int:
        try:
            return int(json.loads(self._progress_file.read_text()))
        except (OSError, ValueError, TypeError):
            return now_us() - self._keep_us()


def _removed_cameras(ids: Iterable[str], masks: _Masks) -> list[Mapping[str, object]]:
    return [{"id": id_, "state": "removed", "hides": masks.get(id_, [])} for id_ in sorted(ids)]


async def main(child: RoleProcess) -> None:
    """Report to the central server, and answer it, until the process must stop."""
    installation = Installation.from_json(child.config)
    settings, folder = installation.settings.edge, installation.data.footage_transfers
    await asyncio.to_thread(partial(folder.mkdir, mode=0o700, exist_ok=True))
    archive = open_archive(installation)

    def records(camera: str, from_us: int, to_us: int) -> Iterator[bytes]:
        return archive.records(CameraKey(settings.tenant, camera), from_us, to_us)

    async with (
        TenantDatabase(installation.shards, installation.database_secrets) as database,
        CentralClient(settings, SystemClock()) as central,
    ):
        machine = await asyncio.to_thread(_machine, folder / "machine")
        status = LocalSiteStatus(installation, database, archive, machine)
        sync = SiteSync(central, status, records, folder, machine, settings=settings)
        deliveries: Sequence[Delivery] = ()
        if settings.events == "send":
            footage = CentralFootageOutput(
                central,
                records,
                folder / "event",
                whole=_labels(settings),
                pictures=settings.pictures,
                free=sync.may_upload,
            )
            events = CentralEventOutput(central, sync.masks_are_reported)
            deliveries = _deliveries(database, status.residency, central, events, footage)
            work = [each.run() for each in deliveries]
            states = StateReporter(StateBoxStore(database), settings.tenant, central)
            work.append(_report_states(states, sync))
            if settings.has_tunnel:
                work.append(events.pace())
        else:
            work = [status.residency.hold()]
        work.append(report_erasures(DocumentStore(database), settings.tenant, central))
        tunnel = None
        if settings.has_tunnel:
            socket = installation.data.tunnel_socket
            tunnel = TunnelDialler(settings, socket, central.limiter, sync.masks_are_reported.wait)
            work.append(tunnel.run())
        report = _report(child, central, sync, deliveries, tunnel)
        await child.until_stopped(sync.run(), report, *work)


async def _report_states(states: StateReporter, sync: SiteSync) -> None:
    async def step() -> None:
        await sync.masks_are_reported.wait()  # only an accepted machine speaks for the site
        await states.report()

    retry = RetryDelay(_log, "reporting state boxes", first_s=2, longest_s=30, is_reported=False)
    await retry.repeat(step, every_s=_STATES_EVERY_S)


def _deliveries(
    database: TenantDatabase,
    residency: Residency,
    central: CentralClient,
    events: CentralEventOutput,
    footage: CentralFootageOutput,
) -> Sequence[Delivery]:
    """The delivery of events, and that of their pictures and footage."""
    tenant, queries, clock = residency.tenant, EventQueries(database), SystemClock()
    rng = random.Random()  # noqa: S311 - jitter for retries
    documents = DocumentStore(database)
    plates, people = PlateDirectory(documents), PeopleDirectory(documents)
    changed = SiteEventSource(queries, tenant, plates.load, people.load_for_central)
    finished = FinishedEventSource(
        EventChangeSource(queries, tenant, is_complete=True, with_imported=True), clock
    )
    return (
        Delivery(
            "centre",
            SendableEventSource(changed, residency),
            OutputCursorStore(database, tenant, "centre.events"),
            events,
            begins="all",
            clock=clock,
            rng=rng,
            sleep=central.wait,
        ),
        Delivery(
            "centre.footage",
            SendableEventSource(finished, residency),
            OutputCursorStore(database, tenant, "centre.footage"),
            footage,
            begins="now",
            clock=clock,
            rng=rng,
            sleep=central.wait,
            hangs_s=None,
        ),
    )


def _machine(file: Path) -> str:
    """A random id, by which the central server tells machines with the same token apart."""
    try:
        return str(UUID(file.read_text()))
    except (OSError, ValueError):
        new = str(uuid4())
        write_atomic(file, new)
        return new


def _labels(settings: EdgeSettings) -> frozenset[str]:
    return frozenset(label for word in settings.footage for label in labels_of_class(word))


async def _report(
    child: RoleProcess,
    central: CentralClient,
    sync: SiteSync,
    deliveries: Sequence[Delivery],
    tunnel: TunnelDialler | None,
) -> None:
    """Report the state; the role stays ready while the central server is unreachable."""
    good = "the central server is up to date" if deliveries else "events stay here"
    if tunnel:
        good += "; the tunnel is open"
    while True:
        note_link(sync.link_problem or (tunnel.link_problem if tunnel else ""))
        problems = [sync.problem, *(each.problem for each in deliveries), tunnel and tunnel.problem]
        state = next((f"waiting: {problem}" for problem in problems if problem), good)
        behind_s = 0.0
        if deliveries and (since_us := deliveries[0].behind_since_us) is not None:
            behind_s = max(0.0, (now_us() - since_us) / 1e6)
        child.report(
            state,
            ready=True,
            behind_s=round(behind_s, 1),
            sent=central.sent,
            tunnels=tunnel.count if tunnel else 0,
        )
        await asyncio.sleep(1.0)

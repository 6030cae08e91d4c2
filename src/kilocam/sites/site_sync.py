"""Reports the cameras, footage and analysis of a site, and uploads requested footage."""

import asyncio
import json
import logging
from collections.abc import Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from uuid import UUID, uuid4, uuid5

from kilocam import __version__
from kilocam.alerts.outputs.errors import OutputRefused, RemoteDiskFull
from kilocam.core import HOUR_US, MINUTE_US, KilocamError, RetryDelay, now_us
from kilocam.core.data_dir import DataDir
from kilocam.core.database import TenantDatabase
from kilocam.core.files import write_atomic
from kilocam.core.settings import EdgeSettings, Settings
from kilocam.core.types.reported_status import IMPORTED_REASON, CameraStatusSource
from kilocam.events import hourly_window_counts
from kilocam.events.retention.rule_file import RetentionRuleFile
from kilocam.events.state_boxes.store import StateBoxStore
from kilocam.fleet import CameraRuleStore, DocumentStore
from kilocam.fleet.fleet import load_cameras_without_address
from kilocam.fleet.site_cameras import find_last_added_camera, load_switches
from kilocam.recording.log import Archive, coverage_records
from kilocam.sites.central_client import CentralClient
from kilocam.sites.event_deliveries import Residency
from kilocam.sites.gap_reports import FilledGapReporter
from kilocam.sites.import_reports import ImportReporter
from kilocam.sites.uplink import FootageUpload, ReadRecords

REPORT_S, ACCOUNT_S = 5.0, 60.0
AGAIN_S = 2.0
_NEWEST_US = 5_000_000
"""Younger footage is still being written."""
_LATE_US = 120_000_000
"""Gaps are stored once a minute while they last, so the last two minutes are sent again."""
_HOURS_AT_ONCE = 2000
_STATES_EVERY_S = 2.0
_log = logging.getLogger(__name__)
_Masks = Mapping[str, Sequence[Mapping[str, object]]]


class LocalSiteStatus:
    """State of this site's cameras, and what was recorded and analysed, for the central server."""

    def __init__(
        self,
        settings: Settings,
        data: DataDir,
        cameras: CameraStatusSource,
        *,
        database: TenantDatabase,
        archive: Archive,
        machine: str,
    ) -> None:
        self._machine = UUID(machine)
        self._cameras = cameras
        self._tenant = settings.edge.tenant
        self._keep_us = RetentionRuleFile(data, settings).default_keep_us
        self._database = database
        self._rules = CameraRuleStore(database)
        self._has_tunnel = settings.edge.has_tunnel
        self._switches: dict[str, bool] = {}
        """With a tunnel, cameras that are switched off stay within the central server's reach."""
        self.residency = Residency(DocumentStore(database), self._tenant)
        self._archive = archive
        self._without_address = frozenset[str]()
        self._imports = ImportReporter(database, archive, self._tenant, self._machine)
        self._gaps = FilledGapReporter(archive, data.root / "told-gaps.json", self._machine)
        self._progress_file = data.root / "told-centre.json"
        """Time up to which the central server knows what was recorded and analysed."""
        self._upload: tuple[FootageUpload, int, int] | None = None
        """The present upload, with the start and end of its time range."""

    async def cameras(self) -> Sequence[Mapping[str, object]]:
        """The state of each camera, and the masks of all cameras, including removed ones."""
        states = await self._camera_states()
        if all(each["hides"] is None for each in states):
            return states
        try:
            rotations = await self._rules.rotations(self._tenant)
        except KilocamError:  # the central server keeps the old masks and rotations
            return [{**each, "hides": None} for each in states if each["state"] != "removed"]
        return [
            {**each, "rotation": rotations[str(each["id"])]} if each["id"] in rotations else each
            for each in states
        ]

    async def _camera_states(self) -> Sequence[Mapping[str, object]]:
        figures = await self._cameras.figures()
        found = {key.camera: each for key, each in figures.items() if key.tenant == self._tenant}
        masks: _Masks | None = None
        with suppress(KilocamError):  # without the database the central server keeps the old masks
            masks = await self._rules.mask_rules_by_camera(self._tenant)
            switches = await load_switches(self._database, self._tenant)
            if not any(is_on or self._has_tunnel for is_on in switches.values()):
                self._switches = {}
                # An empty list would mean "not known yet".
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
            times = max(from_us - _LATE_US, first_us), max(hour_us, first_us), to_us
            await asyncio.to_thread(self._write_coverage, upload, *times)
            self._upload = upload, from_us, to_us
        upload, from_us, to_us = self._upload
        try:
            await upload.send(central)
        except OutputRefused, OSError:
            self._upload = None  # made anew next time: its times may come from a wrong clock
            raise
        # Windows are analysed up to an hour late.
        stored = await hourly_window_counts(self._database, self._tenant, from_us - HOUR_US)
        counts = [asdict(hour) for hour in stored if hour.hour_us >= first_us]
        for first in range(0, len(counts), _HOURS_AT_ONCE):
            await central.post("/v1/site/hours", {"hours": counts[first : first + _HOURS_AT_ONCE]})
        await asyncio.to_thread(write_atomic, self._progress_file, json.dumps(to_us))
        self._upload = None
        await self._imports.report(central, file, from_us, first_us)
        await self._gaps.report(central, file, first_us)

    def _write_coverage(
        self, upload: FootageUpload, gaps_us: int, from_us: int, to_us: int
    ) -> None:
        """Also watches the gaps from `gaps_us` on; blocking."""
        # Cameras with stored footage: a recorder that has just started reports no cameras yet.
        stored = self._archive.keys()
        keys = [key for key in stored if key.tenant == self._tenant]
        self._gaps.note(keys, gaps_us, to_us)
        upload.write(coverage_records(self._archive, keys, from_us, to_us))

    def _read_progress(self) -> int:
        try:
            return int(json.loads(self._progress_file.read_text()))
        except OSError, ValueError, TypeError:
            return now_us() - self._keep_us()


def _removed_cameras(ids: Iterable[str], masks: _Masks) -> list[Mapping[str, object]]:
    return [{"id": id_, "state": "removed", "hides": masks.get(id_, [])} for id_ in sorted(ids)]


@dataclass(slots=True)
class _FootageRequest:
    """Footage requested by the central server."""

    id: str
    camera: str
    start_us: int
    end_us: int
    upload: FootageUpload
    ended: bool = False
    problem: str = ""

    def progress(self) -> dict[str, object]:
        """The progress, as the central server expects it."""
        return {
            "id": self.id,
            "come": self.upload.have,
            "size": self.upload.size,
            "ended": self.ended,
            "problem": self.problem,
        }


def _retry_delay(task: str, *, is_reported: bool = True) -> RetryDelay:
    return RetryDelay(_log, task, first_s=AGAIN_S, longest_s=AGAIN_S, is_reported=is_reported)


class SiteSync:
    """Reports the site's status to the central server, and uploads requested footage one by one.

    The steps in `first` come before each report, which waits until they succeed.

    Attributes:
        masks_are_reported: set while the central server knows the current cameras and masks.
        may_upload: set while it does and no requested footage waits.
        problem: why a report or an upload fails; empty if none does.
    """

    def __init__(
        self,
        central: CentralClient,
        status_source: LocalSiteStatus,
        records: ReadRecords,
        folder: Path,
        machine: str,
        *,
        settings: EdgeSettings | None = None,
        first: Sequence[Callable[[], Awaitable[None]]] = (),
    ) -> None:
        self._first = first
        self._settings = settings or EdgeSettings()
        self._central = central
        self._status_source = status_source
        self._records = records
        self._folder = folder
        self._machine = machine
        self._requests: dict[str, _FootageRequest] = {}
        self._news = asyncio.Event()
        self.masks_are_reported = asyncio.Event()
        self.may_upload = asyncio.Event()
        self.problem = ""
        self._report_retry = _retry_delay("reporting cameras", is_reported=False)

    @property
    def link_problem(self) -> str:
        """Why the central server gets no reports; empty if it does."""
        return self._report_retry.problem

    async def run(self) -> None:
        """Run without end."""
        async with asyncio.TaskGroup() as group:
            group.create_task(self._repeat(self._report_retry, self._report, REPORT_S))
            if self._settings.events == "send":
                retry = _retry_delay("reporting footage to the central server")
                group.create_task(self._repeat(retry, self._account, ACCOUNT_S))
            retry = _retry_delay("sending footage to the central server")
            group.create_task(self._repeat(retry, self._fetch_requested_footage, 0.0))

    async def _repeat(
        self, retry: RetryDelay, step: Callable[[], Awaitable[None]], every_s: float
    ) -> None:
        while True:
            try:
                await step()
            except (KilocamError, OSError) as error:
                wait_s = retry.failed(error)
                self.problem = retry.problem
                # A refused request will be refused again, so do not repeat it quickly.
                await asyncio.sleep(
                    max(wait_s, every_s) if isinstance(error, OutputRefused) else wait_s
                )
            else:
                if self.problem == retry.problem:
                    self.problem = ""
                retry.succeeded()
                await asyncio.sleep(every_s)

    async def _report(self) -> None:
        """Report cameras and footage requests; receive new requests."""
        progress = [request.progress() for request in self._requests.values()]
        report = {
            "machine": self._machine,
            "version": __version__,
            "cameras": await self._status_source.cameras(),
            "orders": progress,
            "allow": self._settings.allow,
            "events": self._settings.events,
        }
        # The central server would show areas whose masks it does not know yet.
        self.masks_are_reported.clear()
        self.may_upload.clear()
        for step in self._first:
            await step()
        answer = await self._central.post("/v1/site/report", report)
        self.masks_are_reported.set()
        for request in progress:
            if request["ended"]:
                self._requests.pop(str(request["id"]), None)
        for id_ in self._requests.keys() - {each["id"] for each in answer["orders"]}:
            self._requests.pop(id_).upload.is_cancelled = True
        for new in answer["orders"]:
            if new["id"] not in self._requests:
                self._requests[new["id"]] = _FootageRequest(
                    **new, upload=FootageUpload(self._folder / "order")
                )
                self._news.set()
        if not self._requests:
            self.may_upload.set()

    async def _account(self) -> None:
        await self.masks_are_reported.wait()  # a link that is down is one problem, not two
        await self._status_source.account(self._central, self._folder / "account")

    async def _fetch_requested_footage(self) -> None:
        await self._news.wait()
        request = next((request for request in self._requests.values() if not request.ended), None)
        if request is None:
            self._news.clear()
            return
        try:
            await self._send_footage(request)
        except (RemoteDiskFull, OutputRefused) as error:
            request.problem = str(error)
        except OSError as error:
            request.problem = f"the site cannot prepare the footage: {error.strerror or error}"
        request.ended = True
        await self._report()  # a user is waiting

    async def _send_footage(self, request: _FootageRequest) -> None:
        if self._settings.events == "stay":
            request.problem = 'footage stays at the site (edge.events = "stay"): play it instead'
            return
        upload = request.upload
        if not upload.size:
            records = self._records(request.camera, request.start_us, request.end_us)
            await asyncio.to_thread(upload.write, records)
        if not upload.size:
            request.problem = "the site has no footage of that time"
        await upload.send(self._central)


def load_machine_id(file: Path) -> str:
    """A random id, by which the central server tells machines with the same token apart."""
    try:
        return str(UUID(file.read_text()))
    except OSError, ValueError:
        new = str(uuid4())
        write_atomic(file, new)
        return new


class StateReporter:
    """Tells the central server each change of a state box, and all once a minute."""

    def __init__(self, store: StateBoxStore, tenant: str, central: CentralClient) -> None:
        self._store, self._tenant, self._central = store, tenant, central
        self._sent: object = None

    async def run(self, is_accepted: asyncio.Event) -> None:
        """Report until cancelled. Only an accepted machine speaks for the site."""

        async def step() -> None:
            await is_accepted.wait()
            await self.report()

        retry = RetryDelay(
            _log, "reporting state boxes", first_s=2, longest_s=30, is_reported=False
        )
        await retry.repeat(step, every_s=_STATES_EVERY_S)

    async def report(self) -> None:
        """Send if that is due; raises `KilocamError`."""
        boxes = [
            {
                "camera": box.camera,
                "name": box.name,
                "state": box.present(now_us()).state,
                "states": [each.name for each in box.states],
            }
            for box in await self._store.boxes(self._tenant)
        ]
        if (news := boxes and (boxes, now_us() // MINUTE_US)) != self._sent:
            await self._central.post("/v1/site/states", {"boxes": boxes})
            self._sent = news

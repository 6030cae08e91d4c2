"""The ONVIF work for each camera of this machine: connection, clock and the camera's detections."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

from kilocam.cameras.exchange.assignment_file import AssignedCamera, share_places
from kilocam.cameras.exchange.device_report_exchange import DeviceReportSender
from kilocam.cameras.ingest import CertificatePins
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.cameras.onvif import (
    MediaProfile,
    OnvifAnswerError,
    OnvifDevice,
    OnvifFaultError,
    OnvifLoginError,
    OnvifUnreachableError,
    OnvifUnsupportedError,
    read_profiles,
)
from kilocam.cameras.onvif.channel_filter import ChannelFilter
from kilocam.cameras.onvif.detection_joiner import DetectionJoiner
from kilocam.cameras.onvif.service.event_writer import CameraEventWriter
from kilocam.cameras.onvif.service.saved_subscriptions import SavedSubscriptions
from kilocam.cameras.onvif.subscription import PullPoint, next_subscription_s
from kilocam.cameras.types.card_fills import CardReport
from kilocam.cameras.types.device_reports import DeviceReport
from kilocam.core import CameraKey, Clock, KilocamError, RetryDelay
from kilocam.core.background import cancel_tasks
from kilocam.core.failures import LastingFailure
from kilocam.core.tasks import supervise

CLOCK_EVERY_S = 60.0
LOGIN_RETRY_S = 600.0
"""Cameras lock a user out after a few wrong logins, and then refuse RTSP too."""
_CLOCK_REPORT_S = 10.0
_UNCLEAR_CHANNEL = (
    "its device has several channels, and it is unclear which detections are this camera's, so "
    'none is used; set url to the address that ONVIF names for it, or set camera_events = "off"'
)

_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True, kw_only=True)
class OnvifServices:
    """What the cameras of the process share."""

    pin_folder: Path
    clock: Clock
    """Has the time of the footage."""
    events: CameraEventWriter
    reports: DeviceReportSender
    report_clock_offset: Callable[[CameraKey, int], Awaitable[object]]
    subscriptions: SavedSubscriptions = field(default_factory=SavedSubscriptions)


class OnvifCamera:
    """One camera with `onvif_url`. A change of its settings makes a new object."""

    def __init__(self, assigned: AssignedCamera, services: OnvifServices) -> None:
        self.assigned = assigned
        self.services = services
        self.is_released = False
        """Set before it is cancelled, if no later process will want its detections."""
        self._device: OnvifDevice | None = None
        self._connected = asyncio.Event()
        self._was_refused = False
        self._joiner = DetectionJoiner(assigned.key)
        self._failed_subscription_count = 0
        self._next_subscription_s = 0.0
        self._retry = RetryDelay(
            _log, f"camera {assigned.key}: ONVIF", first_s=0.5, longest_s=10, is_reported=False
        )
        self._failure = LastingFailure(
            "onvif_failing", "cameras", tenant=assigned.tenant, camera=assigned.camera
        )
        self._report = DeviceReport(
            tenant=assigned.tenant,
            camera=assigned.camera,
            camera_events=assigned.options.camera_events,
        )

    async def device(self) -> OnvifDevice:
        """The device, as soon as it has accepted the login; a paused camera never connects."""
        await self._connected.wait()
        assert self._device is not None
        return self._device

    def report_card(self, card: CardReport) -> None:
        """Add the filling of gaps to the camera's report."""
        self._update(card=card)

    def report_camera_events(self, camera_events: str) -> None:
        """Tell the analysis another meaning of the detections than that of the settings."""
        if camera_events != self._report.camera_events:
            self._update(camera_events=camera_events)

    async def run(self) -> None:
        """Stay connected until cancelled."""
        self._update()
        try:
            while True:
                await self._serve_once()
        finally:
            self._interrupt("")

    async def _serve_once(self) -> None:
        try:
            device = await self._connect()
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._watch_clock(device))
                if self.assigned.options.camera_events != "off":
                    tasks.create_task(self._follow_detections(device))
                else:
                    self._note_success()
        except Exception as caught:  # noqa: BLE001 - the edge of a task; `failed` logs it
            error = caught.exceptions[0] if isinstance(caught, ExceptionGroup) else caught
            self._interrupt(str(error) if isinstance(error, KilocamError) else repr(error))
            wait_s = self._retry.failed(error)
            if isinstance(error, OnvifLoginError):  # a camera that boots may refuse it once
                wait_s = LOGIN_RETRY_S if self._was_refused else 10.0
            self._was_refused = isinstance(error, OnvifLoginError)
            await asyncio.sleep(wait_s)

    async def _connect(self) -> OnvifDevice:
        url, clock = self.assigned.options.onvif_url, self.services.clock
        pins = CertificatePins(self.services.pin_folder, self.assigned.tenant)
        device = await OnvifDevice.for_camera(url, self.assigned.url, pins=pins, clock=clock).open()
        information = await device.read_information()
        self._device, self._was_refused = device, False
        self._connected.set()
        self._update(
            is_connected=True,
            problem=self._report.problem if self._failed_subscription_count else "",
            manufacturer=information.manufacturer,
            model=information.model,
            firmware=information.firmware,
            serial_number=information.serial_number,
            features=tuple(sorted(device.features)),
        )
        return device

    async def _watch_clock(self, device: OnvifDevice) -> None:
        while True:
            offset_s = device.clock_offset_s
            self._update(clock_offset_s=None if offset_s is None else round(offset_s, 1))
            if offset_s is not None and self.assigned.options.health:
                await self._report_clock(round(offset_s * 1e6))
            await asyncio.sleep(CLOCK_EVERY_S)
            await device.measure_clock()

    async def _report_clock(self, offset_us: int) -> None:
        try:
            async with asyncio.timeout(_CLOCK_REPORT_S):
                await self.services.report_clock_offset(self.assigned.key, offset_us)
        except (KilocamError, TimeoutError) as error:  # the next measurement tries again
            _log.debug("camera %s: its clock offset is not stored: %s", self.assigned.key, error)

    async def _follow_detections(self, device: OnvifDevice) -> None:
        """Raises if the device is lost; a device that only refuses subscriptions stays usable."""
        profiles: list[MediaProfile] = []
        with suppress(OnvifFaultError, OnvifAnswerError):
            profiles = await read_profiles(device)
        channels = ChannelFilter(profiles, self.assigned.url)
        while True:
            try:
                await self._subscribe(device, channels)
            except OnvifUnsupportedError:
                self._failure.clear()  # many devices have no detections
                advice = 'set camera_events = "off", or switch its events on'
                self._update(problem=f"{device} does not offer its detections; {advice}")
                await asyncio.sleep(LOGIN_RETRY_S)
            except (OnvifFaultError, OnvifAnswerError) as error:
                self._update(problem=str(error))
                self._failure.report(str(error))
                await self._retry.wait(error)

    async def _subscribe(self, device: OnvifDevice, channels: ChannelFilter) -> None:
        await asyncio.sleep(max(0, self._next_subscription_s - time.monotonic()))
        await self._fetch_backlog(device, channels)
        subscription, began_s = PullPoint(device), time.monotonic()
        try:
            async with subscription:
                try:
                    await self._pull(subscription, channels)
                except OnvifUnreachableError:
                    subscription.is_left = subscription.endpoint is not None
                    raise
                except asyncio.CancelledError:
                    is_saved = subscription.endpoint is not None
                    subscription.is_left = is_saved and not self.is_released
                    raise
                finally:  # before the wait for the end of the subscription
                    self._lose_subscription()
        finally:
            self._failed_subscription_count += 1
            self._next_subscription_s = next_subscription_s(
                self._failed_subscription_count, began_s, subscription.held_until_s
            )

    async def _fetch_backlog(self, device: OnvifDevice, channels: ChannelFilter) -> None:
        """Store what the camera has detected since its last subscription was interrupted."""
        key, saved = self.assigned.key, self.services.subscriptions
        if earlier := await saved.load(key, self.assigned.options.onvif_url):
            async for found in PullPoint(device, earlier).take_backlog():
                self._joiner.add(channels.select(found), self.services.clock.wall_us())
                self.services.events.add(self._joiner.take_changes())
            self._lose_subscription()
            await saved.forget(key)

    async def _pull(self, subscription: PullPoint, channels: ChannelFilter) -> None:
        joiner, answer_count = self._joiner, 0
        if not self._failed_subscription_count:  # else only an answer shows that it works
            self._update(is_subscribed=True, problem="")
        while True:
            joiner.add(channels.select(await subscription.pull()), self.services.clock.wall_us())
            problem = _UNCLEAR_CHANNEL if channels.is_unclear else ""
            if problem:  # Kilocam's own analysis takes over
                joiner.known_since_us = None
            self._publish_detections(is_subscribed=not problem, problem=problem)
            answer_count += 1
            if endpoint := subscription.endpoint:
                url = self.assigned.options.onvif_url
                await self.services.subscriptions.save(self.assigned.key, url, endpoint)
            if answer_count > 1:  # a camera that fails after its initial states is not well
                self._failed_subscription_count = 0
                self._note_success(problem)
            if joiner.awaits_end:
                await subscription.ask_for_states()

    def _note_success(self, remaining_problem: str = "") -> None:
        self._retry.succeeded()
        self._failure.update(remaining_problem)

    def _lose_subscription(self) -> None:
        self._joiner.interrupt()
        self._publish_detections(is_subscribed=False)

    def _interrupt(self, problem: str) -> None:
        self._connected.clear()
        self._failure.update(problem)
        self._update(is_connected=False, problem=problem)

    def _publish_detections(self, **changes: Any) -> None:
        joiner = self._joiner
        self.services.events.add(joiner.take_changes())
        self._update(
            known_since_us=joiner.known_since_us,
            spans=joiner.spans,
            is_active=joiner.is_active,
            **changes,
        )

    def _update(self, **changes: Any) -> None:  # Any: fields of the report
        self._report = replace(self._report, **changes)
        self.services.reports.update(self._report)


type CameraTask = Callable[[OnvifCamera], Awaitable[None]]
"""Further work for each camera, paused ones too. It is started again if it raises."""


class OnvifCameras:
    """Runs the work of each camera that has `onvif_url` and is not recorded elsewhere."""

    def __init__(
        self, services: OnvifServices, tasks: Sequence[CameraTask], networks: TenantNetworks
    ) -> None:
        self._networks = networks
        self._services = services
        self._tasks = tasks
        self._running: dict[CameraKey, tuple[OnvifCamera, asyncio.Task[None]]] = {}

    async def close(self) -> None:
        """Stop all work, and leave the subscriptions to the next process."""
        await cancel_tasks([task for _, task in self._running.values()])
        self._running.clear()

    async def assign(self, cameras: Iterable[AssignedCamera]) -> None:
        """Replace the cameras; those that have not changed are not disturbed."""
        cameras = list(cameras)
        share_places(self._networks, cameras)
        wanted = {
            each.key: each for each in cameras if each.options.onvif_url and not each.elsewhere
        }
        stale = [
            key
            for key, (camera, _) in self._running.items()
            if key not in wanted or _settings(wanted[key]) != _settings(camera.assigned)
        ]
        for key in stale:
            self._running[key][0].is_released = True
        await cancel_tasks([self._running[key][1] for key in stale])
        for key in stale:
            del self._running[key]
            self._services.reports.remove(key)
            await self._services.subscriptions.forget(key)
        for key in wanted.keys() - self._running.keys():
            camera = OnvifCamera(wanted[key], self._services)
            serve = partial(self._serve, camera)
            work = supervise(f"ONVIF of camera {key.camera}", serve, tenant=key.tenant)
            with self._networks.limit(key.tenant, restricted=wanted[key].restricted):
                self._running[key] = camera, asyncio.create_task(work, name=f"onvif {key}")

    async def _serve(self, camera: OnvifCamera) -> None:
        async with asyncio.TaskGroup() as group:
            if not camera.assigned.paused:
                group.create_task(camera.run())
            for task in self._tasks:
                group.create_task(_run_until_done(task, camera))


def _settings(camera: AssignedCamera) -> AssignedCamera:
    """Without the fields that differ between the writers of an assignment file."""
    return replace(camera, declared=False, own_keep=None)


async def _run_until_done(task: CameraTask, camera: OnvifCamera) -> None:
    name = f"camera {camera.assigned.key}: {getattr(task, '__name__', 'ONVIF work')}"
    retry = RetryDelay(_log, name, first_s=1, longest_s=60, tenant=camera.assigned.tenant)
    while True:
        try:
            return await task(camera)
        except Exception as error:  # noqa: BLE001 - the edge of a task; `wait` logs it
            await retry.wait(error)

"""Turning cameras and talking through them, for the API.

What is known of a device is kept: its login, clock, services and profile. So a move is one request.
"""

import asyncio
import logging
import secrets
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Protocol
from urllib.parse import parse_qsl, urlsplit

from kilocam.cameras.ingest import CameraConnection, CertificatePins, TcpDialler, connect
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.cameras.onvif.device import OnvifDevice
from kilocam.cameras.onvif.errors import OnvifError, OnvifUnsupportedError
from kilocam.cameras.onvif.profiles import MediaProfile, read_profiles
from kilocam.cameras.onvif.ptz import Preset, PtzAbilities, Velocity, open_head
from kilocam.cameras.onvif.ptz_driver import PtzDriver, TurnNote
from kilocam.cameras.onvif.speaker import CameraSpeaker, SessionOpener, has_speaker, open_speaker
from kilocam.cameras.onvif.turns import TurnRecorder
from kilocam.core import CameraKey, KilocamError
from kilocam.core.background import cancel_tasks
from kilocam.core.types.camera_options import Transport
from kilocam.fleet import Assignment
from kilocam.fleet.camera_logins import split_login, with_login
from kilocam.fleet.control_leases import ControlLeases
from kilocam.fleet.views.history import HOME
from kilocam.media.rtsp import SessionRequest

MAX_MOVE_S = 10.0
_REQUEST_S = 5.0
_KEEP_S = 600.0
"""A device is read again after this time; `describe` does so sooner, so that no move waits."""
_NOTE_EVERY_S = 3.0
_SPEAKER_LEASE_S = 10.0
_log = logging.getLogger(__name__)


class CameraAddress(Protocol):
    """A camera's settings, as far as they tell its profiles."""

    @property
    def camera(self) -> str:
        """Its id."""

    @property
    def url(self) -> str:
        """The address of its stream."""


@dataclass(slots=True)
class _KnownCamera:
    """What was read from a device."""

    settings: Assignment
    driver: PtzDriver
    addresses: Sequence[SessionOpener]
    has_speaker: bool | None = None
    read_s: float = field(default_factory=time.monotonic)
    noted_s: float = -_NOTE_EVERY_S

    def is_older(self, age_s: float) -> bool:
        return time.monotonic() - self.read_s > age_s and not self.driver.is_moving


class CameraControls:
    """The controls of all cameras; methods raise `OnvifError`, and the errors of `find_camera`.

    Args:
        find_camera: the settings of a camera with its login; None if it is switched off.
        note_turn: tells camera health that a new picture is intended.
        pin_folder: has the pinned certificates of cameras.
        networks: has the rules for restricted cameras.
        leases: keeps two callers apart, also on different servers without the queue.
        turns: notes where cameras point, so that their masks hide what they were drawn for.

    Attributes:
        share: passes a command on to `follow` of the other API servers.
    """

    def __init__(
        self,
        find_camera: Callable[[str, str], Awaitable[Assignment | None]],
        note_turn: Callable[[CameraKey], Awaitable[None]],
        pin_folder: Path | None = None,
        networks: TenantNetworks | None = None,
        leases: ControlLeases | None = None,
        *,
        turns: TurnRecorder | None = None,
    ) -> None:
        self._turns = turns
        self._leases = leases
        self.share: Callable[[tuple[CameraKey, float | None]], Awaitable[None]] | None = None
        self._find_camera = find_camera
        self._note_turn = note_turn
        self._pin_folder = pin_folder
        self._known: dict[CameraKey, _KnownCamera] = {}
        self._reads: dict[Assignment, asyncio.Task[_KnownCamera]] = {}
        self._notes: dict[CameraKey, asyncio.Task[None]] = {}
        self._networks = networks or TenantNetworks({})

    async def describe(self, key: CameraKey) -> tuple[PtzAbilities, bool]:
        """What a camera can do, and whether it has a speaker."""
        settings = await self._find_camera(*key)
        if settings is None or not settings.options.onvif_url:
            return PtzAbilities(), False
        camera = await self._know(settings, _KEEP_S / 2)
        if camera.has_speaker is None:
            try:
                camera.has_speaker = await has_speaker(camera.addresses)
            except OnvifError as error:
                _log.info("camera %s cannot be asked for its speaker: %s", key, error)
        return camera.driver.head.abilities, bool(camera.has_speaker)

    async def move(
        self, key: CameraKey, velocity: Velocity, seconds: float, actor: str = ""
    ) -> None:
        """Move for some seconds, unless another command follows."""
        camera = await self._camera(key)
        for _ in range(camera.settings.options.rotation // 90):  # as seen in the upright picture
            velocity = Velocity(pan=-velocity.tilt, tilt=velocity.pan, zoom=velocity.zoom)
        await camera.driver.move(velocity, seconds, actor, self._turning(camera, seconds=seconds))
        await self._report_turn(camera, seconds)

    async def stop(self, key: CameraKey) -> None:
        """Stop a camera; one that this server has moved also without the database."""
        camera = self._known.get(key)
        if camera is None or not camera.driver.is_moving:
            camera = await self._camera(key)
        await camera.driver.stop()

    async def go_home(self, key: CameraKey, actor: str = "") -> None:
        """Start the way to the home position."""
        camera = await self._camera(key)
        camera.driver.head.check_home()
        note = self._turning(camera, preset=HOME)
        await camera.driver.go_to(camera.driver.head.go_home, actor, note)
        await self._report_turn(camera, None)

    async def list_presets(self, key: CameraKey) -> list[Preset]:
        """The positions that a camera has stored."""
        return await (await self._camera(key)).driver.head.list_presets()

    async def save_preset(self, key: CameraKey, name: str) -> Preset:
        """Store the present position in the camera."""
        preset = await (await self._camera(key)).driver.head.save_preset(name)
        if self._turns is not None:
            await self._turns.store.change(key, lambda views: views.with_preset(preset.token))
        return preset

    async def go_to_preset(
        self, key: CameraKey, token: str, actor: str = "", *, return_after_s: float | None = None
    ) -> Preset:
        """Start the way to a preset; the process `onvif` turns it back after `return_after_s`."""
        camera = await self._camera(key)
        preset = await camera.driver.head.find_preset(token)
        note = self._turning(camera, preset=preset.token, return_after_s=return_after_s)
        await camera.driver.go_to(partial(camera.driver.head.go_to_preset, preset), actor, note)
        await self._report_turn(camera, None)
        return preset

    async def remove_preset(self, key: CameraKey, token: str) -> Preset:
        """Remove a preset from the camera."""
        head = (await self._camera(key)).driver.head
        preset = await head.find_preset(token)
        await head.remove_preset(preset)
        if self._turns is not None:
            await self._turns.store.change(key, lambda views: views.without_preset(preset.token))
        return preset

    @asynccontextmanager
    async def open_speaker(self, key: CameraKey) -> AsyncIterator[CameraSpeaker]:
        """The speaker of a camera."""
        addresses = (await self._camera(key)).addresses
        async with self._lease_speaker(key), open_speaker(key.camera, addresses) as speaker:
            yield speaker

    async def follow(self, command: tuple[CameraKey, float | None]) -> None:
        """Another server has taken over a move, which this one must not cut short."""
        key, seconds = command
        if camera := self._known.get(key):
            camera.driver.follow(seconds)

    async def close(self) -> None:
        """Stop all cameras that are moving."""
        tasks = [*self._reads.values(), *self._notes.values()]
        for task in tasks:
            task.cancel()
        stops = [camera.driver.close() for camera in self._known.values()]
        await asyncio.gather(*stops, *tasks, return_exceptions=True)

    def _turning(
        self,
        camera: _KnownCamera,
        *,
        seconds: float | None = None,
        preset: str | None = None,
        return_after_s: float | None = None,
    ) -> TurnNote | None:
        if self._turns is None:
            return None
        key, head = camera.settings.key, camera.driver.head
        return self._turns.turning(
            key, head, seconds=seconds, preset=preset, return_after_s=return_after_s
        )

    @asynccontextmanager
    async def _lease_speaker(self, key: CameraKey) -> AsyncIterator[None]:
        if (leases := self._leases) is None:
            yield
            return
        holder = secrets.token_hex(8)
        take = partial(leases.take, key, "talking through", holder, _SPEAKER_LEASE_S)

        async def renew() -> None:
            while True:
                await asyncio.sleep(_SPEAKER_LEASE_S / 3)
                with suppress(KilocamError):  # without the database nobody else can begin
                    await take()

        await take()
        renewing = asyncio.create_task(renew())
        try:
            yield
        finally:
            await cancel_tasks([renewing])
            with suppress(KilocamError, TimeoutError):
                async with asyncio.timeout(_REQUEST_S):
                    await leases.release(key, "talking through", holder)

    async def _camera(self, key: CameraKey) -> _KnownCamera:
        settings = await self._find_camera(*key)
        if settings is None:
            raise OnvifUnsupportedError(f"camera {key.camera!r} is switched off; enable it first")
        if not settings.options.onvif_url:
            raise OnvifUnsupportedError(
                f"camera {key.camera!r} has no ONVIF address; set its onvif_url"
            )
        return await self._know(settings, _KEEP_S)

    async def _know(self, settings: Assignment, max_age_s: float) -> _KnownCamera:
        """Read a device if it is not known; callers at the same time share the requests."""
        camera = self._known.get(settings.key)
        if camera is not None and camera.settings == settings and not camera.is_older(max_age_s):
            return camera
        if settings not in self._reads:
            with self._networks.limit(settings.tenant, restricted=settings.restricted):
                self._reads[settings] = asyncio.create_task(self._read_device(settings))
            self._reads[settings].add_done_callback(lambda _: self._reads.pop(settings))
        return await asyncio.shield(self._reads[settings])

    async def _read_device(self, settings: Assignment) -> _KnownCamera:
        url, pins = settings.options.onvif_url, CertificatePins(self._pin_folder, settings.tenant)
        device = OnvifDevice.for_camera(url, settings.url, timeout_s=_REQUEST_S, pins=pins)
        await device.open()
        profiles = own_profiles(settings, await read_profiles(device))
        driver = PtzDriver(settings.key, await open_head(device, profiles), self._leases)
        addresses = [
            partial(self._connect, each, TcpDialler.with_present_rule(), settings.transport, pins)
            for each in _speaker_urls(settings, profiles)
        ]
        earlier = self._known.get(settings.key)
        if earlier is not None and earlier.driver.is_moving:
            if earlier.settings == settings:
                return earlier
            await earlier.driver.close()
        self._known = {key: e for key, e in self._known.items() if not e.is_older(_KEEP_S)}
        camera = self._known[settings.key] = _KnownCamera(settings, driver, addresses)
        return camera

    async def _connect(
        self,
        url: str,
        dialler: TcpDialler,
        transport: Transport,
        pins: CertificatePins,
        request: SessionRequest,
    ) -> CameraConnection:
        return await connect(
            url, dialler, within_s=_REQUEST_S, request=request, transport=transport, pins=pins
        )

    async def _report_turn(self, camera: _KnownCamera, seconds: float | None) -> None:
        key = camera.settings.key
        if key not in self._notes and time.monotonic() - camera.noted_s >= _NOTE_EVERY_S:
            camera.noted_s = time.monotonic()
            self._notes[key] = asyncio.create_task(self._note(key))
        if self.share is not None:
            await self.share((key, seconds))

    async def _note(self, key: CameraKey) -> None:
        try:
            await self._note_turn(key)
        except KilocamError as error:
            _log.warning("camera %s was turned, and may be reported as moved: %s", key, error)
        finally:
            del self._notes[key]


def own_profiles(settings: CameraAddress, profiles: Sequence[MediaProfile]) -> list[MediaProfile]:
    """The profiles that show the camera's picture.

    A recorder has the profiles of many cameras. A guess would let the operator of one camera turn
    another.

    Raises:
        OnvifUnsupportedError: the device has controls, but it is unclear which are the camera's.
    """
    matching = [each for each in profiles if _is_same_stream(settings.url, each.url)]
    sources = {each.video_source for each in matching or profiles}
    if matching and sources == {""}:  # the device does not say which profiles belong together
        return matching
    if len(sources) <= 1:
        return [each for each in profiles if each.video_source in sources]
    if any(each.has_ptz or each.has_audio_output for each in profiles):
        raise OnvifUnsupportedError(
            f"camera {settings.camera!r}: its device has several pictures, and url does not tell "
            "which one is meant; set url to the address that ONVIF names for it"
        )
    return []


def _is_same_stream(url: str, named: str) -> bool:
    """Devices add parameters to the address that their manual gives."""
    ours, theirs = urlsplit(split_login(url)[0]), urlsplit(named)
    is_same_path = ours.path.rstrip("/").lower() == theirs.path.rstrip("/").lower()
    return is_same_path and set(parse_qsl(ours.query)) <= set(parse_qsl(theirs.query))


def _speaker_urls(settings: Assignment, profiles: Sequence[MediaProfile]) -> list[str]:
    """The camera's address, then that of a profile: some offer their speaker only there."""
    bare_url, user, password = split_login(settings.url)
    urls = [settings.url] if bare_url.startswith(("rtsp://", "rtsps://")) else []
    best = max(profiles, key=lambda each: each.has_audio_output, default=None)
    # The login of an encrypted camera is never sent over a plain connection.
    schemes = ("rtsps://",) if bare_url.startswith("rtsps://") else ("rtsp://", "rtsps://")
    stream, mark, fingerprint = bare_url.partition("#")
    if best is not None and best.url != stream and best.url.startswith(schemes):
        urls.append(with_login(best.url.partition("#")[0] + mark + fingerprint, user, password))
    return urls

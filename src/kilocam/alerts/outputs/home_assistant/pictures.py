"""Publishes each camera's live picture, and that of its last event. No event waits for them."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Collection, Mapping
from dataclasses import dataclass

from kilocam.alerts.outputs.home_assistant.interfaces import EventMoments, Home, HomeCamera
from kilocam.alerts.outputs.interfaces import OutgoingEvent
from kilocam.core import KilocamError
from kilocam.core.failures import LastingFailure
from kilocam.core.types.camera_rules import Redactions

PAUSE_S = 2.0
"""Minimum time between two pictures of one camera's last event."""
QUICK_TRIES = 10
MAX_PAUSE_S = 600.0
"""Longest pause between attempts to read an event's picture. A site's footage may come hours after
its event, so attempts go on."""
RECHECK_S = 3600.0
"""A published picture is checked again at this interval, and removed if its footage was deleted."""
LIVE_PAUSE_S, QUIET_LIVE_PAUSE_S = 1.0, 5.0
"""Time between two live pictures: while one of the camera's sensors is on, and while none is."""
_POLL_S = 0.2
_FAILURE_VALID_S = 600.0
_log = logging.getLogger(__name__)


@dataclass(slots=True)
class _CameraPicture:
    masks: Redactions
    delivered: EventMoments | None = None
    """The newest event that the output has sent; a read replica may not have it yet."""
    shown: EventMoments | None = None
    is_wanted: bool = True
    failures: int = 0
    """Number of failed attempts to read the picture since the event last changed."""
    tried_s: float = 0.0

    @property
    def next_s(self) -> float:
        """The earliest time for the next try."""
        doublings = min(max(0, self.failures - QUICK_TRIES), 20)
        return self.tried_s and self.tried_s + min(MAX_PAUSE_S, PAUSE_S * 2.0**doublings)


class LastPictures:
    """Publishes the picture of each camera's last event over one connection.

    `publish` takes a camera and its JPEG; empty bytes remove the picture.
    """

    def __init__(self, home: Home, publish: Callable[[str, bytes], Awaitable[None]]) -> None:
        self._home = home
        self._publish = publish
        self._cameras: dict[str, _CameraPicture] = {}

    def follow(self, cameras: Mapping[str, HomeCamera]) -> None:
        """Set the cameras. One that is new or has other masks gets its picture published anew."""
        before, self._cameras = self._cameras, {}
        for id_, camera in cameras.items():
            is_same = id_ in before and before[id_].masks == camera.masks
            self._cameras[id_] = before[id_] if is_same else _CameraPicture(camera.masks)

    def update(self, item: OutgoingEvent) -> None:
        """Apply a new version of an event."""
        if picture := self._cameras.get(item.camera):
            picture.is_wanted, picture.failures = True, 0
            if item.withdrawn:
                picture.delivered = None
            elif picture.delivered is None or item.start_us >= picture.delivered.start_us:
                picture.delivered = EventMoments(item.start_us, item.best_us)

    async def run(self) -> None:
        """Publish pictures until cancelled, pausing after each for as long as it took."""
        while True:
            for id_, picture in self._cameras.items():
                begun_s = time.monotonic()
                is_old = bool(picture.shown) and begun_s >= picture.tried_s + RECHECK_S
                if is_old or (picture.is_wanted and picture.next_s <= begun_s):
                    await self._renew(id_, picture, is_old=is_old)
                    picture.tried_s = begun_s
                    await asyncio.sleep(time.monotonic() - begun_s)
            await asyncio.sleep(_POLL_S)

    async def remove_all(self) -> None:
        """Take the pictures off the broker."""
        shown = [id_ for id_, picture in self._cameras.items() if picture.shown]
        await asyncio.gather(*(self._publish(id_, b"") for id_ in shown))

    async def _renew(self, id_: str, picture: _CameraPicture, *, is_old: bool) -> None:
        picture.is_wanted = False
        try:
            known = filter(None, (await self._home.last_event(id_), picture.delivered))
            event = max(known, key=lambda each: each.start_us, default=None)
            if event and event == picture.shown:
                if is_old:  # only to see whether its footage still exists
                    await self._home.picture(id_, event.best_us)
                return
            jpeg = await self._home.picture(id_, event.best_us) if event else b""
        except Exception as error:  # noqa: BLE001 - one camera must not end the task of all
            _report(id_, error)
            picture.is_wanted, picture.failures = True, picture.failures + 1
            # The broker's picture is of another event, or lacks a new mask.
            event, jpeg = None, b""
        is_first = not picture.tried_s
        if self._cameras.get(id_) is picture and (jpeg or picture.shown or is_first):
            picture.shown = event
            await self._publish(id_, jpeg)


class LivePictures:
    """Publishes each camera's live picture over one connection.

    `publish` takes a camera and its JPEG; empty bytes remove the picture.

    Attributes:
        cameras: those that get pictures.
        active: the sensors that are on, by camera.
    """

    def __init__(self, home: Home, publish: Callable[[str, bytes], Awaitable[None]]) -> None:
        self._home, self._publish = home, publish
        self.cameras: Collection[str] = ()
        self.active: Mapping[str, Collection[str]] = {}

    async def run(self) -> None:
        """Publish live pictures until cancelled, working at most a quarter of the time."""
        tried_s: dict[str, float] = {}
        while True:
            tried_s = {id_: tried_s.get(id_, -QUIET_LIVE_PAUSE_S) for id_ in self.cameras}
            for id_, last_s in tried_s.items():
                pause_s = LIVE_PAUSE_S if self.active.get(id_) else QUIET_LIVE_PAUSE_S
                if (begun_s := time.monotonic()) >= last_s + pause_s:
                    tried_s[id_], jpeg = begun_s, await self._take(id_)
                    work_s = time.monotonic() - begun_s
                    await self._publish(id_, jpeg)
                    await asyncio.sleep(min(3 * work_s, QUIET_LIVE_PAUSE_S))
            await asyncio.sleep(_POLL_S)

    async def _take(self, id_: str) -> bytes:
        """A camera's live JPEG; empty after a failure, so that no old picture is shown as live."""
        try:
            return await self._home.picture(id_, None)
        except Exception as error:  # noqa: BLE001 - one camera must not end the task of all
            _report(id_, error)
            return b""


def _report(camera: str, error: Exception) -> None:
    level = logging.DEBUG if isinstance(error, KilocamError) else logging.WARNING
    _log.log(level, "camera %s: no picture for Home Assistant: %s", camera, error)
    if level == logging.WARNING:
        failure = LastingFailure("task_failing", "outputs", "pictures for Home Assistant")
        failure.report(f"{type(error).__name__}; see the log", valid_s=_FAILURE_VALID_S)

"""Keeps the entities of Home Assistant current, and carries out the commands of its switches."""

import logging
import re
from collections.abc import Awaitable, Callable, Sequence
from functools import partial

from kilocam.alerts.outputs.home_assistant.devices import HomeDevices
from kilocam.alerts.outputs.home_assistant.entities import (
    AWAY,
    COMMAND_SUFFIX,
    LIVE,
    NOTIFICATIONS,
    OFF,
    ON,
    PICTURE,
    HomeDevice,
    HomeEntity,
)
from kilocam.alerts.outputs.home_assistant.interfaces import Home, HomeState
from kilocam.alerts.outputs.home_assistant.pictures import LastPictures, LivePictures
from kilocam.alerts.outputs.home_assistant.sensor_states import SensorStates, is_shown
from kilocam.alerts.outputs.interfaces import OutgoingEvent
from kilocam.core import Clock, KilocamError, parse_duration
from kilocam.core.settings import StreamSettings

RELOAD_US = 3_000_000
"""Interval in which cameras, zones, states, faults and switches are read."""
_TIMED_OFF = re.compile(rb"OFF ((?:\d{1,4}[smhd]){1,4})")
_log = logging.getLogger(__name__)


class HomeBridge:
    """Home Assistant's part of one MQTT output.

    Attributes:
        command_topics: the topics to subscribe to; none unless the output has `switches`.
        pictures: those of the present connection; None unless the output has `pictures`.
        live: the same for `live`.
    """

    def __init__(
        self, stream: StreamSettings, home: Home, clock: Clock, availability_topic: str
    ) -> None:
        self._stream = stream
        self._home = home
        self._clock = clock
        self._devices = HomeDevices(stream, availability_topic)
        self._sensors = SensorStates()
        self._state = HomeState(cameras={})
        self._reload_us = 0
        self._away_topic = HomeDevice(stream.tenant).topic(AWAY) + COMMAND_SUFFIX
        of_cameras = HomeDevice(stream.tenant, "+").topic(NOTIFICATIONS) + COMMAND_SUFFIX
        self.command_topics = [self._away_topic, of_cameras] if stream.switches else []
        self.pictures: LastPictures | None = None
        self.live: LivePictures | None = None

    def connect(self, retain: Callable[[str, bytes], Awaitable[None]]) -> None:
        """Begin with a new connection, which publishes with `retain`."""

        async def publish(entity: HomeEntity, camera: str, jpeg: bytes) -> None:
            await retain(HomeDevice(self._stream.tenant, camera).topic(entity), jpeg)

        self._devices.reset()
        self._reload_us = 0
        if self._stream.pictures:
            self.pictures = LastPictures(self._home, partial(publish, PICTURE))
        if self._stream.live:
            self.live = LivePictures(self._home, partial(publish, LIVE))

    async def update(self, items: Sequence[OutgoingEvent]) -> list[tuple[str, str]]:
        """Apply new versions of events; returns the topics and payloads to publish and retain."""
        await self._reload()
        items = [each for each in items if is_shown(each.label, each.body.get("source"))]
        in_zones = [each for each in items if each.body.get("zones")]
        visits = await self._home.zone_visits(in_zones) if in_zones else {}
        now_us = self._clock.wall_us()
        for item in items:
            self._sensors.update(item, visits, now_us)
            if self.pictures:
                self.pictures.update(item)
        active = self._sensors.active(now_us)
        if self.live:
            self.live.active = active
        return self._devices.take_changes(self._state, active)

    async def receive(self, topic: str, payload: bytes, *, is_retained: bool) -> None:
        """Handle a message. A retained command is ignored: each connection would repeat it."""
        if is_retained:
            self._devices.note_retained(topic, payload)
        elif self._stream.switches and payload and topic.endswith(COMMAND_SUFFIX):
            try:
                await self._switch(topic, payload)
            except KilocamError as error:
                _log.warning("output %s: %.200r is ignored: %s", self._stream.name, topic, error)

    async def _switch(self, topic: str, payload: bytes) -> None:
        is_on, until_us = payload == ON.encode(), None
        if topic != self._away_topic and (timed := _TIMED_OFF.fullmatch(payload)):
            payload = OFF.encode()
            until_us = self._clock.wall_us() + parse_duration(timed[1].decode())
        if not is_on and payload != OFF.encode():
            raise KilocamError(f"send {ON} or {OFF}")
        if topic == self._away_topic:
            await self._home.set_away(away=is_on)
        else:
            await self._home.set_muted(topic.split("/")[2], muted=not is_on, until_us=until_us)
        self._reload_us = 0

    async def _reload(self) -> None:
        if (now_us := self._clock.monotonic_us()) >= self._reload_us:
            self._state = await self._home.load_state()
            self._reload_us = now_us + RELOAD_US
            cameras = {id_: e for id_, e in self._state.cameras.items() if not e.is_in_region}
            if self.pictures:
                self.pictures.follow(cameras)
            if self.live:
                self.live.cameras = cameras

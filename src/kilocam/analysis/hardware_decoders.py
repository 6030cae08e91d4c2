"""Chooses the devices on which the workers decode large key frames."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from pathlib import Path

from kilocam.core.types.accelerators import DecoderDevices

_log = logging.getLogger(__name__)
_DEVICE_FILES = ("dri/renderD*", "nvidiactl", "video*")


def has_video_device(folder: Path = Path("/dev")) -> bool:
    """Whether this machine has a graphics card or a video chip, which may be able to decode."""
    return any(any(folder.glob(pattern)) for pattern in _DEVICE_FILES)


async def find_devices() -> DecoderDevices:
    """Test the devices of this machine; gives those that take less CPU time than software."""
    if not await asyncio.to_thread(has_video_device):
        return ()
    from kilocam.media.codecs.hwaccel import cheapest_devices, try_devices  # loads FFmpeg

    return cheapest_devices(await try_devices())


class HardwareDecoders:
    """The devices in use; none until `choose` has found some, and none after `give_up`."""

    def __init__(self, find: Callable[[], Awaitable[DecoderDevices]] = find_devices) -> None:
        self._find = find
        self.devices: DecoderDevices = ()

    async def choose(self) -> None:
        """Find the devices, which may take a minute."""
        self.devices = await self._find()
        for codec, device in self.devices:
            _log.info("large key frames of %s are decoded on the device %s", codec, device)

    def give_up(self, error: Exception) -> None:
        """A worker has crashed or hung, perhaps in a driver."""
        if self.devices:
            _log.warning("analysis decodes in software until the next start: %s", error)
        self.devices = ()

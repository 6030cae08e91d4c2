"""Chooses the devices on which the workers decode large key frames."""

import asyncio
import logging
import os
from collections.abc import Awaitable, Callable
from pathlib import Path

from kilocam.core.files import read_text_or_empty
from kilocam.core.types.accelerators import DecoderDevices

_log = logging.getLogger(__name__)
_DEVICE_FILES = ("dri/renderD*", "nvidiactl", "video*")
_NEEDS = {
    "0x8086": "Quick Sync needs Intel graphics of 2020 or later, with the drivers of the image for "
    "Intel: libmfx-gen1.2 and intel-media-va-driver",
    "0x1002": "AMD graphics need AMD's library AMF",
    "0x10de": "NVIDIA cards need NVIDIA's driver with libnvcuvid",
}
"""What hardware decoding requires of a graphics card, by its PCI vendor id."""
_NO_DECODER = "FFmpeg has no decoder for it"


def has_video_device(folder: Path = Path("/dev")) -> bool:
    """Whether this machine has a graphics card or a video chip, which may be able to decode."""
    return any(any(folder.glob(pattern)) for pattern in _DEVICE_FILES)


def explain_no_device(root: Path = Path("/")) -> str:
    """Why no device decodes on this machine, and what one needs."""
    reasons = []
    for device in sorted(root.glob("dev/dri/renderD*")):
        maker = read_text_or_empty(root / "sys/class/drm" / device.name / "device/vendor").strip()
        reasons.append(
            f"{device} fails or saves no CPU time ({_NEEDS.get(maker, _NO_DECODER)})"
            if os.access(device, os.R_OK | os.W_OK)
            else f"user {os.geteuid()} may not open {device}; add the group {device.stat().st_gid}"
        )
    return "; ".join(reasons) or "there is no graphics device (a container needs /dev/dri)"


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
        self.summary = "software, while the devices are tried"
        """For the user: which device decodes, or why software does."""

    async def choose(self) -> None:
        """Find the devices, which may take a minute."""
        self.devices = await self._find()
        if used := ", ".join(f"{codec} on {device}" for codec, device in self.devices):
            self.summary = f"{used}, for large key frames"
            _log.info("analysis decodes %s", self.summary)
        else:
            self.summary = f"software, because {await asyncio.to_thread(explain_no_device)}"

    def give_up(self, error: Exception) -> None:
        """Stop using devices, because a worker has crashed or hung, perhaps in their driver."""
        if self.devices:
            _log.warning("analysis decodes in software until the next start: %s", error)
            self.summary = f"software until the next start, because a device failed: {error}"
        self.devices = ()

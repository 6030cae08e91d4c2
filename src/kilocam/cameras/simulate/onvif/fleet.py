"""The devices of `kilocam simulate --onvif`: one for each camera, with a main and a sub stream.

Of N cameras, camera K has the main stream `/cam/K` and the sub stream `/cam/N+K`.
"""

import base64
import contextlib
import logging
from collections.abc import AsyncIterator
from dataclasses import dataclass, field, replace
from pathlib import Path

from kilocam.cameras.simulate.errors import ListenError, SimulateError
from kilocam.cameras.simulate.fleet import CameraGroup, SimulatedFleet
from kilocam.cameras.simulate.onvif.device import SimulatedDevice
from kilocam.cameras.simulate.onvif.discovery import answer_discovery
from kilocam.cameras.simulate.onvif.media_service import DeviceProfile
from kilocam.cameras.simulate.onvif.ptz import add_ptz
from kilocam.cameras.simulate.onvif.recording_services import add_cards, card_of
from kilocam.cameras.simulate.server import Simulator
from kilocam.cameras.simulate.speaker import SimulatedSpeaker
from kilocam.media.bitstream import parse_h264_sps
from kilocam.media.codecs import PatternSpec, StillSpec, VideoEncoding

_SUB_WIDTH, _SUB_HEIGHT, _SUB_KBPS = 320, 180, 96


@dataclass(slots=True)
class OnvifOptions:
    """The port of the first device, and the devices once they listen."""

    first_port: int = 0
    devices: list[SimulatedDevice] = field(default_factory=list)


def with_sub_streams(fleet: SimulatedFleet) -> SimulatedFleet:
    """The fleet, followed by a smaller stream of each of its cameras."""
    # Both streams of a camera must show the same moment.
    mains = [replace(group, phase_s=group.phase_s or 0.0) for group in fleet.groups]
    return replace(fleet, groups=[*mains, *map(_sub_streams, mains)])


def _sub_streams(group: CameraGroup) -> CameraGroup:
    if isinstance(group.source, PatternSpec | StillSpec):
        source = replace(group.source, width=_SUB_WIDTH, height=_SUB_HEIGHT, bitrate_kbps=_SUB_KBPS)
        return replace(group, source=source)
    if isinstance(group.source, Path):
        encoding = VideoEncoding(width=_SUB_WIDTH, height=_SUB_HEIGHT, bitrate_kbps=_SUB_KBPS)
        return replace(group, encoding=encoding)
    return group


@contextlib.asynccontextmanager
async def serve_devices(
    simulator: Simulator, *, host: str = "127.0.0.1", first_port: int = 0
) -> AsyncIterator[list[SimulatedDevice]]:
    """Run the devices of a simulator whose fleet is from `with_sub_streams`.

    Their ports count up from `first_port`; with 0 they are any free ones.
    """
    count, login = len(simulator.cameras) // 2, simulator.credentials
    async with contextlib.AsyncExitStack() as stack:
        devices = []
        for number in range(count):
            device = SimulatedDevice(
                user=login.user if login else "",
                password=login.password if login else "",
                profiles=[
                    _describe(simulator, "main", number),
                    _describe(simulator, "sub", count + number),
                ],
                host=host,
                port=first_port and first_port + number,
            )
            card = card_of(device, simulator.cameras[number], login)
            add_cards(device, [await stack.enter_async_context(card)])
            add_ptz(device)
            simulator.cameras[number].speaker = SimulatedSpeaker()
            devices.append(await stack.enter_async_context(device))
        try:
            await stack.enter_async_context(answer_discovery(devices, host))
        except ListenError as error:  # the devices still answer at their addresses
            logging.getLogger(__name__).warning("%s", error)
        yield devices


def _describe(simulator: Simulator, token: str, number: int) -> DeviceProfile:
    fmtp = simulator.cameras[number].content.tracks[0].fmtp
    if "sprop-parameter-sets=" not in fmtp:
        raise SimulateError("simulator: --onvif needs H.264 video; give other files")
    sps = parse_h264_sps(base64.b64decode(fmtp.partition("sprop-parameter-sets=")[2].split(",")[0]))
    return DeviceProfile(token, simulator.url(number), sps.width, sps.height)

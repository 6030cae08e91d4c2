"""Finds the sub stream of a camera that has only its main address, and checks its picture.

Streams are played one after the other, so the camera serves one connection beside the recorder's.
"""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import aclosing
from dataclasses import dataclass, field
from typing import Literal

from kilocam.analysis.streams.alignment import StreamAlignment
from kilocam.analysis.streams.picture_matching import (
    HEIGHT,
    WIDTH,
    Grey,
    find_same_scene,
    has_detail,
)
from kilocam.cameras.ingest import CameraSample, CertificatePins, ConnectFailed
from kilocam.cameras.onvif import MediaProfile, OnvifDevice, OnvifError, read_profiles
from kilocam.cameras.onvif.profiles import MIN_SUB_WIDTH
from kilocam.cameras.setup.brands import known_brands
from kilocam.cameras.setup.description import find_onvif_url
from kilocam.cameras.setup.stream_finder import SEARCH_S, StreamPlayer
from kilocam.cameras.setup.sub_stream_addresses import addresses_by_brand, addresses_by_onvif
from kilocam.core import REMOTE_SCHEMES, GapCause, KilocamError, redact_camera_url, url_scheme
from kilocam.fleet.camera_logins import mark_login, split_login, url_host, with_login
from kilocam.recording.playback import first_picture
from kilocam.recording.types.sub_streams import ANALYSED_CODECS, StreamFit

PLAY_S = (1.0, 8.0)
"""Most cameras begin with a key frame. The others are played again, for longer."""
_MAX_REASONS = 3

AddressSource = Literal["brand", "onvif"]


class NoSubStream(KilocamError):
    """No sub stream was found; the text has the reason."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamPicture:
    """One picture of a stream; the size is in square pixels."""

    codec: str
    width: int
    height: int
    grey: Grey = field(repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class FoundSubStream:
    """A smaller stream that shows the main stream's scene; `url` has the login."""

    url: str = field(repr=False)
    source: AddressSource
    picture: StreamPicture
    fit: StreamFit

    @property
    def advice(self) -> str:
        """What analysis would lose with it; empty for a good sub stream."""
        if self.fit is StreamFit.CROPPED:
            return "it is cropped, and objects outside of it are not detected"
        if self.picture.width < MIN_SUB_WIDTH:
            return "it is too small for distant people: set it to 640x360 or more in the camera"
        return ""


def onvif_ports() -> list[int]:
    """The ports at which the known brands have their ONVIF service."""
    return list(dict.fromkeys(e.onvif_port for e in known_brands().values() if e.onvif_port))


class SubStreamFinder:
    """The search for one camera.

    Args:
        play: plays a stream.
        url: the main stream, with its login.
        onvif_url: the camera's ONVIF service; if empty, it is looked for on the camera's host.
        pins: the certificates that the recorder accepts.
    """

    def __init__(self, play: StreamPlayer, url: str, onvif_url: str, pins: CertificatePins) -> None:
        self._play = play
        self._url = url
        self._bare_url, self._user, self._password = split_login(url)
        self._onvif_url = onvif_url
        self._pins = pins
        self._reasons: list[str] = []

    async def find(self) -> FoundSubStream:
        """The first address that passes the check; raises `NoSubStream`."""
        if url_scheme(self._url) not in REMOTE_SCHEMES:
            raise NoSubStream("only cameras that this server reaches by network can be searched")
        try:
            async with asyncio.timeout(SEARCH_S), aclosing(self._addresses()) as addresses:
                if found := await self._first_match(addresses):
                    return found
        except TimeoutError:
            self._reasons.insert(0, f"the search was ended after {SEARCH_S:g} s")
        unknown = "neither the known brands nor ONVIF name a sub stream for this address"
        raise NoSubStream("; ".join(self._reasons[:_MAX_REASONS]) or unknown)

    async def _first_match(
        self, addresses: AsyncIterator[tuple[AddressSource, str]]
    ) -> FoundSubStream | None:
        # First, so that a wrong password or a camera that is away ends the search at once.
        main = await self._main_picture()
        async for source, address in addresses:
            url = with_login(address, self._user, self._password)
            try:
                sub = await self._picture(url)
                fit = await asyncio.to_thread(compare_pictures, main, sub)
            except (ConnectFailed, NoSubStream) as error:
                self._reasons.append(f"{redact_camera_url(url)}: {error}")
                # Cameras lock an account after a few failures, and the recorder needs it.
                if isinstance(error, ConnectFailed) and error.cause is GapCause.UNAUTHORIZED:
                    break
            else:
                return FoundSubStream(url=url, source=source, picture=sub, fit=fit)
        return None

    async def _addresses(self) -> AsyncGenerator[tuple[AddressSource, str]]:
        """The brands are first: ONVIF may have other users, and would count a failed login."""
        by_brand = addresses_by_brand(self._bare_url)
        for address in by_brand:
            yield "brand", address
        for named in addresses_by_onvif(self._bare_url, await self._profiles()):
            if (address := mark_login(named, self._user, self._password)) not in by_brand:
                yield "onvif", address

    async def _profiles(self) -> Sequence[MediaProfile]:
        scheme, url = url_scheme(self._url), self._onvif_url
        if not url and scheme == "rtsp":  # the login of an encrypted camera stays off plain HTTP
            url = await find_onvif_url(url_host(self._bare_url), onvif_ports())
        if not url or scheme not in ("rtsp", "rtsps"):
            return ()
        try:
            device = await OnvifDevice.for_camera(url, self._url, pins=self._pins).open()
            return await read_profiles(device)
        except OnvifError as error:
            self._reasons.append(str(error))
            return ()

    async def _main_picture(self) -> StreamPicture:
        try:
            main = await self._picture(self._url)
        except (ConnectFailed, NoSubStream) as error:
            raise NoSubStream(f"the main stream gives no picture to compare: {error}") from None
        if not has_detail(main.grey):
            raise NoSubStream("the main stream is too dark or plain to compare: try again by day")
        return main

    async def _picture(self, url: str) -> StreamPicture:
        for seconds in PLAY_S:
            if picture := await asyncio.to_thread(_decode, await self._play(url, seconds)):
                return picture
        raise NoSubStream(f"it sent no key frame that can be decoded in {PLAY_S[-1]:g} s")


def compare_pictures(main: StreamPicture, sub: StreamPicture) -> StreamFit:
    """How `sub` shows the scene of `main`; raises `NoSubStream` if it cannot replace it."""
    if sub.codec not in ANALYSED_CODECS:
        raise NoSubStream(f"{sub.codec} cannot be analysed: set H.264 in the camera")
    if sub.width * sub.height >= main.width * main.height:
        raise NoSubStream(f"it has {sub.width}x{sub.height} pixels, no fewer than the main stream")
    if not has_detail(sub.grey):
        raise NoSubStream("its picture is blank")
    if (area := find_same_scene(main.grey, sub.grey)) is None:
        raise NoSubStream("it shows another scene")
    alignment = StreamAlignment(main_aspect=main.width / main.height, area=area)
    return alignment.fit(sub.width / sub.height)


def _decode(sample: CameraSample) -> StreamPicture | None:
    if (picture := first_picture(sample.session, sample.pieces)) is None:
        return None
    width, height = picture.display_size
    codec = next(each.codec for each in sample.report.tracks if each.media == "video")
    return StreamPicture(codec=codec, width=width, height=height, grey=picture.grey(WIDTH, HEIGHT))

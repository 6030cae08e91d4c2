"""Finds and tests the streams of a camera, from its host, its ONVIF address or one stream.

ONVIF is asked first. Without it, the paths of the known brands are tried. The first refusal of the
login ends the search, because cameras lock an account after a few failures.
"""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from kilocam.cameras.ingest import CertificatePins, ConnectFailed
from kilocam.cameras.ingest.probe import CameraSample, TrackReport, play_camera
from kilocam.cameras.ingest.rtsp_greeting import read_greeting
from kilocam.cameras.onvif import OnvifError, OnvifLoginError, choose_streams
from kilocam.cameras.setup.brands import (
    RTSP_PORT,
    CameraBrand,
    StreamPair,
    brand_named,
    identify_brand,
    known_brands,
)
from kilocam.cameras.setup.description import (
    CameraDescription,
    advise_on_camera,
    describe_camera,
    find_onvif_url,
)
from kilocam.core import GapCause, redact_camera_url
from kilocam.core.types.camera_address import CameraHost, is_onvif_address, parse_camera_host
from kilocam.core.types.camera_options import Transport
from kilocam.fleet.camera_logins import mark_login, split_login, url_host, with_login
from kilocam.media.codecs import GStreamerPipelines

SEARCH_S = 60.0
_SUB_STREAM_S = 2.0
_NO_ANSWER = frozenset({GapCause.REFUSED, GapCause.TIMED_OUT, GapCause.NOT_CONNECTED})
StreamPlayer = Callable[[str, float], Awaitable[CameraSample]]
"""Plays an address for some seconds; raises `ConnectFailed`."""


class LoginRefused(ConnectFailed):
    """A camera refused the login during a search."""

    def __init__(self, host: str, remedy: str) -> None:
        text = f"camera {host} refuses this user or password: check both. {remedy}"
        super().__init__(GapCause.UNAUTHORIZED, text.strip())


@dataclass(frozen=True, slots=True, kw_only=True)
class FoundCamera:
    """A camera that plays. Its addresses have no login."""

    streams: StreamPair = field(repr=False)
    is_searched: bool
    """False if the given address was the stream itself."""
    main: CameraSample = field(repr=False)
    sub: CameraSample | None = field(repr=False)
    description: CameraDescription = field(repr=False)
    brand: str
    advice: tuple[str, ...]

    @property
    def sub_tracks(self) -> tuple[TrackReport, ...]:
        """The tracks of the sub stream; none without one."""
        return self.sub.report.tracks if self.sub else ()

    def summary(self) -> dict[str, Any]:
        """The facts about the device, with the names of the API."""
        names = ("onvif_url", "model", "firmware", "clock_offset_s", "features")
        facts = {name: getattr(self.description, name) for name in names}
        return {**facts, "brand": self.brand, "advice": self.advice}


@asynccontextmanager
async def open_player(
    transport: Transport = "auto", pins: CertificatePins | None = None
) -> AsyncIterator[StreamPlayer]:
    """A player for all kinds of addresses; `pins` are for a camera that is recorded already."""
    # A temporary folder, so that films of a folder do not count as recorded.
    with TemporaryDirectory() as notes:
        pipelines = GStreamerPipelines(Path(notes))
        try:
            yield lambda url, seconds: play_camera(url, seconds, pipelines, transport, pins)
        finally:
            await pipelines.close()


class StreamFinder:
    """The search for one camera.

    Args:
        play: plays a stream.
        seconds: how long the main stream is played.
        brand: the name of a known brand, whose ports and paths are the only ones tried.
    """

    def __init__(self, play: StreamPlayer, seconds: float, brand: str = "") -> None:
        self._play = play
        self._seconds = seconds
        self._brand = brand_named(brand) if brand else None
        self._is_brand_named = bool(brand)
        self._description = CameraDescription()
        self._notes: list[str] = []
        self._host = self._user = self._password = ""

    async def find(self, address: str, *, is_onvif: bool = False) -> FoundCamera:
        """Search at an address with its login; `is_onvif` is for unusual ONVIF paths.

        Raises:
            ConnectFailed: no stream plays; the text has cause and remedy.
        """
        has_scheme = "://" in address
        url = address if has_scheme else f"rtsp://{address}"
        bare, self._user, self._password = split_login(url)
        self._host, host = url_host(bare), parse_camera_host(bare)
        try:
            async with asyncio.timeout(SEARCH_S + self._seconds):
                if is_onvif or is_onvif_address(bare):
                    await self._describe(bare)
                    return await self._play_profiles()
                if host is not None and (self._is_brand_named or not has_scheme):
                    return await self._search(host)
                return await self._play_given(url, host)
        except TimeoutError:
            raise ConnectFailed(
                GapCause.TIMED_OUT,
                f"camera {self._host}: no stream was found in {SEARCH_S:g} s; choose its brand, or "
                "give the whole address from its manual",
            ) from None

    async def _play_given(self, url: str, host: CameraHost | None) -> FoundCamera:
        try:
            main = await self._play(url, self._seconds)
        except ConnectFailed as error:
            # Without a path it may be the camera's web page, or a host with its RTSP port.
            if host is None or error.cause is GapCause.UNAUTHORIZED:
                raise
            if host.scheme == "rtsp" and error.cause in _NO_ANSWER:
                raise
            try:
                return await self._search(host)
            except ConnectFailed as later:
                raise (later if isinstance(later, LoginRefused) else error) from None
        return self._result(StreamPair(redact_camera_url(url)), main, None, is_searched=False)

    async def _search(self, host: CameraHost) -> FoundCamera:
        rtsp_ports, onvif_ports = self._ports(host)
        greetings = await asyncio.gather(*(read_greeting(host.host, port) for port in rtsp_ports))
        servers = {p: text for p, text in zip(rtsp_ports, greetings, strict=True) if text}
        onvif_url = await find_onvif_url(host.host, [p for p in onvif_ports if p not in servers])
        if onvif_url:
            try:
                await self._describe(onvif_url)
            except ConnectFailed as error:
                # Some brands have separate ONVIF users. A named brand costs only one more try.
                if not servers or (isinstance(error, LoginRefused) and not self._is_brand_named):
                    raise
                self._notes.append(f"ONVIF is not used, as {error}")
            else:
                return await self._play_profiles()
        self._brand = self._brand or identify_brand(rtsp=" ".join(servers.values()))
        with suppress(_NothingPlays):
            return await self._play_first([*self._guesses(list(servers)), *self._fallbacks()])
        if servers:
            raise ConnectFailed(
                GapCause.NOT_FOUND,
                f"camera {self._host} speaks RTSP, but none of the known paths plays; give the "
                "whole address from its manual, or switch ONVIF on in it",
            )
        ports = ", ".join(map(str, sorted({*rtsp_ports, *onvif_ports})))
        settings = "".join(f". {e.rstrip('.')}" for e in getattr(self._brand, "settings", ()))
        raise ConnectFailed(
            GapCause.NOT_CONNECTED,
            f"neither RTSP nor ONVIF answers at {self._host}, port {ports}; check the address, and "
            f"switch both on in the camera{settings}",
        )

    def _ports(self, host: CameraHost) -> tuple[list[int], list[int]]:
        """The ports for RTSP and for ONVIF."""
        brands = [self._brand] if self._brand else list(known_brands().values())
        rtsp = list(dict.fromkeys([*(e.port for e in brands if e.main), RTSP_PORT]))
        onvif = list(dict.fromkeys(each.onvif_port for each in brands if each.onvif_port))
        if host.port is None:
            return rtsp, onvif
        # The port of the camera's web page says nothing about that of RTSP.
        return rtsp if host.scheme.startswith("http") else [host.port], [host.port]

    def _guesses(self, ports: Sequence[int]) -> Iterator[StreamPair]:
        brands: list[CameraBrand] = [self._brand] if self._brand else []
        if not self._is_brand_named:
            brands += known_brands().values()
        for port in ports:
            yield from (each.streams(self._host, port) for each in brands if each.main)

    def _fallbacks(self) -> list[StreamPair]:
        return self._brand.fallback_streams(self._host) if self._brand else []

    async def _describe(self, onvif_url: str) -> None:
        try:
            found = await describe_camera(onvif_url, self._user, self._password)
        except OnvifLoginError as error:
            remedy = "Some brands need a separate ONVIF user: add one in the camera."
            raise LoginRefused(self._host, f"{remedy} {error.clock_advice}") from None
        except OnvifError as error:
            raise ConnectFailed(GapCause.PROTOCOL, str(error)) from None
        self._description = found
        self._brand = self._brand or identify_brand(onvif=f"{found.manufacturer} {found.model}")

    async def _play_profiles(self) -> FoundCamera:
        main, sub = choose_streams(self._description.profiles)
        urls = (main.url, sub.url if sub else "")
        pair = StreamPair(*(mark_login(each, self._user, self._password) for each in urls))
        try:
            return await self._play_first([pair, *self._fallbacks()])
        except _NothingPlays as nothing:
            failure = nothing.failures[0]
        if failure.answered or failure.cause not in _NO_ANSWER | {GapCause.PROTOCOL}:
            raise failure
        scheme, _, _, *path = redact_camera_url(pair.main).split("/", 3)
        example = f"{scheme}//{self._host}:PORT/{''.join(path)}"
        raise ConnectFailed(
            failure.cause,
            f"{str(failure).rstrip('.')} (the camera itself named this port by ONVIF). If a router "
            f"forwards another port to it, give the address with that port: {example}",
        )

    async def _play_first(self, candidates: Sequence[StreamPair]) -> FoundCamera:
        """The first pair whose main stream plays."""
        failures: list[ConnectFailed] = []
        skipped: set[str] = set()
        for pair in candidates:
            server = "/".join(pair.main.split("/")[:3])
            if skipped & {server, pair.main}:
                continue
            skipped.add(pair.main)
            try:
                main = await self._play(self._with_login(pair.main), self._seconds)
            except ConnectFailed as error:
                if error.cause is GapCause.UNAUTHORIZED:
                    is_guess = not (self._description.onvif_url or self._is_brand_named)
                    remedy = "If both are right, choose the camera's brand." if is_guess else ""
                    raise LoginRefused(self._host, remedy) from None
                if error.cause in _NO_ANSWER and not error.answered:
                    skipped.add(server)
                failures.append(error)
            else:
                if failures and not pair.main.startswith("rtsp"):
                    self._notes.append(f"RTSP is not used, as it failed: {failures[0]}")
                sub = await self._play_sub(pair.sub, main)
                return self._result(pair if sub else StreamPair(pair.main), main, sub)
        raise _NothingPlays(failures)

    async def _play_sub(self, url: str, main: CameraSample) -> CameraSample | None:
        if not url:
            return None
        try:
            sub = await self._play(self._with_login(url), min(self._seconds, _SUB_STREAM_S))
        except ConnectFailed as error:
            self._notes.append(f"The sub stream is not used, as it does not play: {error}")
            return None
        # Some cameras send their main stream at any path.
        return None if 0 < _pixels(main) <= _pixels(sub) else sub

    def _with_login(self, url: str) -> str:
        return with_login(url, self._user, self._password)

    def _result(
        self,
        streams: StreamPair,
        main: CameraSample,
        sub: CameraSample | None,
        *,
        is_searched: bool = True,
    ) -> FoundCamera:
        sdp = main.session.sdp.decode(errors="replace")
        brand = self._brand or identify_brand(rtsp=sdp, url=streams.main)
        advice = (*self._notes, *advise_on_camera(self._description, brand, self._host))
        return FoundCamera(
            streams=streams,
            is_searched=is_searched,
            main=main,
            sub=sub,
            description=self._description,
            brand=brand.name if brand else self._description.manufacturer,
            advice=tuple(mark_login(each, self._user, self._password) for each in advice),
        )


class _NothingPlays(Exception):
    def __init__(self, failures: list[ConnectFailed]) -> None:
        self.failures = failures


def _pixels(sample: CameraSample) -> int:
    return max((each.width * each.height for each in sample.report.tracks), default=0)

"""Plays sound on the speaker of a camera, in an RTSP session of its own."""

import asyncio
import secrets
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager, closing, suppress

from kilocam.cameras.ingest import CameraConnection, ConnectFailed
from kilocam.cameras.onvif.errors import OnvifError, OnvifUnreachableError, OnvifUnsupportedError
from kilocam.core import Clock, GapCause, SystemClock
from kilocam.media.codecs.speech_encoder import SpeechEncoder
from kilocam.media.rtsp import Demultiplexer, Message, Sdp, SdpMedia, SessionRequest
from kilocam.media.rtsp.back_channel import (
    BACK_CHANNEL,
    BackChannelPacketiser,
    back_channel_formats,
    choose_back_channel,
)

type SessionOpener = Callable[[SessionRequest], Awaitable[CameraConnection]]
"""Starts an RTSP session at one address of a camera; raises `ConnectFailed`."""

_REQUIREMENTS = (BACK_CHANNEL, "")
"""Some cameras refuse the Require header, and offer their speaker without it (quirk 11)."""
_NOT_REACHED = frozenset({GapCause.NOT_CONNECTED, GapCause.REFUSED, GapCause.UNAUTHORIZED})
"""Another header changes nothing about these, and cameras lock a user out after wrong logins."""
_JITTER_US = 80_000
"""Sound waits this long, so that packets leave evenly although they arrive in bursts."""
_MAX_LATE_US = 100_000
"""Later sound follows a pause, instead of being sent in a burst that the camera would drop."""
_SEND_S = 5.0
_DRAIN_S = 0.3
"""TEARDOWN cuts off what the camera has not played yet."""


class CameraSpeaker:
    """A back channel that plays. Methods raise `OnvifUnreachableError` if its connection ends."""

    def __init__(
        self,
        connection: CameraConnection,
        clock: Clock | None = None,
        sleep: Callable[[float], Awaitable[None]] = asyncio.sleep,
    ) -> None:
        self._connection, self._track = connection, connection.tracks[-1]
        self._clock, self._sleep = clock or SystemClock(), sleep
        track = self._track
        self._encoder = SpeechEncoder(track.codec, track.clock_rate, track.channels)
        self._packetiser = BackChannelPacketiser(
            track.codec,
            track.payload_type,
            track.rtp_channel,
            ssrc=secrets.randbits(32),
            sequence=secrets.randbits(16),
            timestamp=secrets.randbits(32),
        )
        self._due_us: float | None = None
        self._answers = b""
        self._is_ended = False

    async def play(self, pcm: bytes) -> None:
        """Send sound in the format of `SpeechEncoder`; this takes as long as it plays."""
        for sound in self._encoder.encode(pcm):
            await self._send_in_time(sound)

    async def finish(self) -> None:
        """Send the rest, and let the camera play it."""
        if self._due_us is not None:
            for sound in self._encoder.finish():
                await self._send_in_time(sound)
            await self._sleep(_DRAIN_S)

    async def listen(self) -> None:
        """Read what the camera sends until the connection ends."""
        pairs = ((each.rtp_channel, each.rtcp_channel) for each in self._connection.tracks)
        stream = Demultiplexer(frozenset(channel for pair in pairs for channel in pair))
        stream.feed(self._connection.rest)
        with suppress(OSError):
            while data := await self._connection.receive():
                for event in stream.feed(data):
                    if isinstance(event, Message) and not self._answers:
                        self._answers = self._connection.handshake.handle_message(event.data)
        self._is_ended = True

    async def _send_in_time(self, sound: bytes) -> None:
        now_us, rate = self._clock.monotonic_us(), self._track.clock_rate
        if self._due_us is None or now_us - self._due_us > _MAX_LATE_US:
            start_us = now_us + _JITTER_US
            self._packetiser.skip(round((start_us - (self._due_us or start_us)) * rate / 1e6))
            self._due_us = start_us
        await self._sleep(max(0, self._due_us - now_us) / 1e6)
        self._due_us += 1e6 * self._encoder.frame_samples / rate
        data = self._answers + (self._connection.handshake.keep_alive(now_us) or b"")
        self._answers = b""
        await self._send(data + self._packetiser.pack(sound, self._encoder.frame_samples))

    async def _send(self, data: bytes) -> None:
        if not self._is_ended:
            with suppress(OSError):  # a timeout as well
                async with asyncio.timeout(_SEND_S):
                    await self._connection.send(data)
                return
        raise OnvifUnreachableError(
            f"camera {self._connection.source} no longer takes sound; check its network, and "
            "whether another program uses its speaker"
        )


async def has_speaker(addresses: Sequence[SessionOpener]) -> bool:
    """Whether the camera offers a speaker. It only sends DESCRIBE, which leaves the speaker free.

    Raises:
        OnvifUnreachableError: the camera cannot be asked.
    """
    search = _SpeakerSearch(sets_up=False)
    await search.run(addresses)
    if not search.offered and search.failure is not None:
        raise OnvifUnreachableError(str(search.failure))
    return bool(search.offered)


@asynccontextmanager
async def open_speaker(
    name: str, addresses: Sequence[SessionOpener]
) -> AsyncIterator[CameraSpeaker]:
    """The speaker of the camera `name`, at the first address that has one; raises `OnvifError`."""
    search = _SpeakerSearch(sets_up=True)
    connection = await search.run(addresses)
    if connection is None:
        raise search.explain(name)
    with closing(connection):
        speaker = CameraSpeaker(connection)
        listening = asyncio.create_task(speaker.listen())
        try:
            yield speaker
        finally:
            listening.cancel()
            await asyncio.wait({listening})


class _SpeakerSearch:
    """Tries the addresses, and notes what the camera offers."""

    def __init__(self, *, sets_up: bool) -> None:
        self.offered: set[str] = set()
        self.failure: ConnectFailed | None = None
        self._sets_up = sets_up
        self._is_usable = self._adds_video = False

    async def run(self, addresses: Sequence[SessionOpener]) -> CameraConnection | None:
        """Some cameras play only a session with video. That comes last, as it loads their link."""
        connection = await self._try_all(addresses)
        is_locked_out = self.failure is not None and self.failure.cause is GapCause.UNAUTHORIZED
        if connection is None and self._is_usable and not is_locked_out:
            self._adds_video = True
            connection = await self._try_all(addresses)
        if connection is not None and connection.tracks[-1].media != "audio":
            connection.close()  # only the video was accepted
            return None
        return connection

    async def _try_all(self, addresses: Sequence[SessionOpener]) -> CameraConnection | None:
        for start_session in addresses:
            for require in _REQUIREMENTS:
                try:
                    request = SessionRequest(require=require, choose_media=self._choose)
                    return await start_session(request)
                except ConnectFailed as error:
                    if self.offered and not self._sets_up:
                        return None
                    is_unreached = error.cause in _NOT_REACHED or (
                        error.cause is GapCause.TIMED_OUT and not error.answered
                    )
                    if is_unreached or self._is_usable:
                        self.failure = self.failure or error
                    if is_unreached:
                        break
        return None

    def _choose(self, sdp: Sdp) -> Sequence[SdpMedia]:
        self.offered.update(each.codec[:20] or "unknown" for each in back_channel_formats(sdp))
        chosen = choose_back_channel(sdp) if self._sets_up else ()
        if chosen and not self._is_usable:
            self._is_usable, self.failure = True, None
        videos = [each for each in sdp.media if each.media == "video"]
        return (*videos[:1], *chosen) if chosen and self._adds_video else chosen

    def explain(self, name: str) -> OnvifError:
        """Why there is no connection."""
        if self._is_usable:
            status = (
                f" (status {self.failure.status})" if self.failure and self.failure.status else ""
            )
            return OnvifError(
                f"camera {name!r} refuses to open its speaker{status}; check that no other program "
                "uses it, and that the camera's user may talk"
            )
        if self.offered:
            return OnvifUnsupportedError(
                f"the speaker of camera {name!r} takes only {', '.join(sorted(self.offered)[:5])}; "
                "choose G.711 or AAC-LC in the camera's audio settings"
            )
        if self.failure is not None:
            return OnvifUnreachableError(str(self.failure))
        return OnvifUnsupportedError(
            f"camera {name!r} offers no speaker; if it has one, switch on its audio output"
        )

"""Plays a time range of a recording (ONVIF Streaming Specification, section 6).

With `Rate-Control: no` the camera sends as fast as the client reads, and so the client sets the
pace. Its tracks then run independently, and are put in order of time here.
"""

import asyncio
import math
import socket
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator, Iterator, Sequence
from contextlib import aclosing, asynccontextmanager, closing
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

from kilocam.cameras.ingest import (
    CameraConnection,
    CertificatePins,
    ConnectFailed,
    Dialler,
    TcpDialler,
    connect,
)
from kilocam.cameras.onvif.card.errors import ReplayFailed
from kilocam.cameras.onvif.card.frames import ReplayFrame, ReplayFrameReader
from kilocam.core import Clock, SystemClock
from kilocam.core.token_bucket import TokenBucket
from kilocam.media.rtsp import Sdp, SdpMedia, SessionRequest

INVALID_RANGE = 457
_MARGIN_US = 1_000_000
"""A longer range is requested, as only a later frame shows that nothing is missing."""
_MAX_REORDER_BYTES = 8 << 20
_MAX_BYTES_PER_S = 16 << 20
"""A replay that sends more bytes than this for each second of footage is ended."""
_MAX_SLOWDOWN = 10
"""A replay that takes more than this multiple of its footage's length is ended."""
_START_S = 120
"""Added to the length of the footage for both limits; a replay begins at an earlier key frame."""
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


@dataclass(frozen=True, slots=True, kw_only=True)
class ReplayOptions:
    """Pace and patience of replays."""

    bytes_per_s: float = 2_000_000
    """Leaves most of a camera's 100 Mbit/s to its live stream."""
    silence_s: float = 10.0
    """A replay without data has ended; cameras need not say so."""
    sound_silence_s: float = 2.0
    """The same once the video is complete: a recording may have a track without sound."""
    dialler: Dialler = field(default_factory=TcpDialler)
    pins: CertificatePins | None = None
    """Those of the camera's tenant, for `rtsps://`."""
    clock: Clock = field(default_factory=SystemClock)


class NothingRecorded(ReplayFailed):
    """The camera says that it has no recording of the range."""


@asynccontextmanager
async def open_replay(
    url: str, from_us: int, until_us: int, options: ReplayOptions
) -> AsyncIterator[tuple[CameraConnection, AsyncIterator[ReplayFrame]]]:
    """Play [from_us, until_us) by the camera's clock; `url` has the login.

    The frames may begin earlier, at a key frame. They include the first one of each track at or
    after `until_us`, if the recording has one.

    Raises:
        ReplayFailed: the camera refuses, or the connection breaks.
    """
    played = f"clock={format_clock(from_us)}-{format_clock(until_us + _MARGIN_US)}"
    request = SessionRequest(
        require="onvif-replay",
        headers={"PLAY": {"Range": played, "Rate-Control": "no"}},
        choose_media=_video_and_sound,
    )
    try:
        connection = await connect(
            url, _SameHost(options.dialler), request=request, pins=options.pins
        )
    except ConnectFailed as error:
        if error.status == INVALID_RANGE:
            raise NothingRecorded("its card has no recording of this time") from None
        raise ReplayFailed(f"the replay does not start: {error}") from None
    with closing(connection):
        if not any(track.media == "video" for track in connection.tracks):
            raise ReplayFailed("its recording has no video; check what the camera records")
        async with aclosing(_frames(connection, from_us, until_us, options)) as frames:
            yield connection, frames


def format_clock(at_us: int) -> str:
    """An absolute time for the header Range (RFC 2326 section 3.7), to the millisecond before."""
    return (_EPOCH + timedelta(microseconds=at_us)).strftime("%Y%m%dT%H%M%S.%f")[:-3] + "Z"


def _video_and_sound(sdp: Sdp) -> Sequence[SdpMedia]:
    found = (next((m for m in sdp.media if m.media == kind), None) for kind in ("video", "audio"))
    return [medium for medium in found if medium is not None]


class _SameHost:
    """Follows no redirect to another host, as the login would go along."""

    def __init__(self, dialler: Dialler) -> None:
        self._dialler = dialler
        self._host: str | None = None

    async def dial(self, address: tuple[str, int]) -> socket.socket:
        self._host = self._host or address[0]
        if address[0] != self._host:
            raise ReplayFailed("its replay redirects to another host; set onvif_url to that host")
        return await self._dialler.dial(address)


class _TrackMerger:
    """Puts the frames of video and sound in order of time, in bounded memory."""

    def __init__(self, until_us: int) -> None:
        self._until_us = until_us
        self._video, self._sound = deque[ReplayFrame](), deque[ReplayFrame]()
        self._bytes = 0
        self.is_past = {True: False, False: False}
        """For video and for sound: whether a frame after the range has arrived."""

    def add(self, frames: Sequence[ReplayFrame]) -> None:
        for frame in frames:
            if not self.is_past[frame.is_video]:
                (self._video if frame.is_video else self._sound).append(frame)
                self._bytes += len(frame.payload)
                self.is_past[frame.is_video] = frame.card_us >= self._until_us

    def take(self, *, has_all_video: bool, has_all_sound: bool) -> Iterator[ReplayFrame]:
        video, sound = self._video, self._sound
        while video or sound:
            is_decided = (video or has_all_video) and (sound or has_all_sound)
            if not is_decided and self._bytes <= _MAX_REORDER_BYTES:
                return
            is_video = video and not (sound and sound[0].card_us < video[0].card_us)
            frame = (video if is_video else sound).popleft()
            self._bytes -= len(frame.payload)
            yield frame


async def _frames(
    connection: CameraConnection, from_us: int, until_us: int, options: ReplayOptions
) -> AsyncGenerator[ReplayFrame]:
    reader, merger = ReplayFrameReader(connection.tracks), _TrackMerger(until_us)
    receiver = _PacedReceiver(connection, (until_us - from_us) / 1e6, options)
    data, failure = connection.rest, None
    while True:
        merger.add(reader.feed(data))
        has_video, has_sound = (
            merger.is_past[v] or reader.has_ended(video=v) for v in (True, False)
        )
        if has_video and has_sound:
            break
        for frame in merger.take(has_all_video=merger.is_past[True], has_all_sound=has_sound):
            yield frame
        silence_s = options.sound_silence_s if has_video else options.silence_s
        try:
            data = await receiver.receive(reader.messages, silence_s)
        except ReplayFailed as error:
            data, failure = b"", None if has_video else error
        if not data:
            break
    merger.add(reader.finish())
    for frame in merger.take(has_all_video=True, has_all_sound=True):
        yield frame
    if failure is not None:
        raise failure


class _PacedReceiver:
    """Reads a replay of `length_s` no faster than the options allow, and keeps it alive."""

    def __init__(
        self, connection: CameraConnection, length_s: float, options: ReplayOptions
    ) -> None:
        self._connection = connection
        self._options = options
        rate = options.bytes_per_s
        self._bucket = TokenBucket(rate / 1e6, rate / 4, options.clock)
        self._bytes_left = (length_s + _START_S) * _MAX_BYTES_PER_S
        longest_us = math.ceil((length_s * _MAX_SLOWDOWN + _START_S) * 1e6)
        self._deadline_us = options.clock.monotonic_us() + longest_us

    async def receive(self, messages: list[bytes], silence_s: float) -> bytes:
        """Answer `messages` and read on; empty after silence, or if the camera has closed."""
        now_us, handshake = self._options.clock.monotonic_us(), self._connection.handshake
        if self._bytes_left < 0 or now_us > self._deadline_us:
            raise ReplayFailed("its replay does not come to an end")
        if (left := self._bucket.left) < 0:
            await asyncio.sleep(-left / self._options.bytes_per_s)
        answers = b"".join(map(handshake.handle_message, messages)) + (
            handshake.keep_alive(now_us) or b""
        )
        messages.clear()
        try:
            async with asyncio.timeout(silence_s):
                if answers:
                    await self._connection.send(answers)
                data = await self._connection.receive()
        except TimeoutError:
            return b""
        except OSError as error:
            raise ReplayFailed(f"the replay broke off: {error.strerror or error}") from None
        self._bucket.spend(len(data))
        self._bytes_left -= len(data)
        return data

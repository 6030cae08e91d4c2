"""Connects the cameras of a recorder, reconnects them, and stores gaps while they send nothing.

Adding, changing or removing a camera does not affect the others. Only a connection attempt has a
task; cameras that play or wait have none.
"""

import asyncio
import logging
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import cache, partial
from pathlib import Path
from random import Random

from kilocam.cameras.ingest.any_camera import (
    AnyConnection,
    AnySession,
    open_camera,
    quirks_of,
    start_session,
)
from kilocam.cameras.ingest.camera_status import CameraSpec, CameraState, CameraStatus
from kilocam.cameras.ingest.connect import (
    HANDSHAKE_S,
    CameraConnection,
    Dialler,
    PipelineHandle,
    address_of,
)
from kilocam.cameras.ingest.errors import ConnectFailed, NoVideo
from kilocam.cameras.ingest.gstreamer_source import PipelineRunner, explain_failure
from kilocam.cameras.ingest.media_clock import ArrivalClock
from kilocam.cameras.ingest.piece_sink import PieceSink
from kilocam.cameras.ingest.poll_wheel import PollWheel
from kilocam.cameras.ingest.reconnect import ReconnectLimiter, backoff_s, failures_after_session
from kilocam.cameras.ingest.transport.certificate_pins import CertificatePins
from kilocam.cameras.ingest.transport.choice import TransportChoice
from kilocam.cameras.ingest.video_check import KEYLESS
from kilocam.cameras.ingest.video_history import ReadSessions, had_video, has_video_track
from kilocam.core import CameraKey, CameraSession, Clock, Gap, GapCause, redact_camera_url

log = logging.getLogger(__name__)

HOST_DOWN_RETRY_S = 1.0
LIVE_VIEW_HINT_US = 10_000_000
FIRST_VIDEO_CHECK_S, LONGEST_VIDEO_CHECK_S = 2.0, 60.0
"""First and longest interval between checks whether a source without video offers it now. Its
encoder may only have started late."""
_RECONNECT_WAIT_FACTOR = 10
"""If a source refuses a second session, checking for video means ending the first one, which loses
a moment of audio. So the wait before each such reconnect grows by this factor."""
_VIDEO_LOST = "the camera offers no video, which it had before; restart it if this lasts"
_SOUND_ONLY = "it offers no video, so only its sound is recorded; if it is a camera, restart it"


@dataclass(slots=True, eq=False)
class _Camera:
    """The state of one camera."""

    spec: CameraSpec
    host: str
    transports: TransportChoice
    state: CameraState
    since_us: int
    missing_since_us: int
    """Start of missing footage without a stored gap (wall time); 0 while footage arrives."""
    cause: GapCause | None = None
    reason: str = ""
    failures: int = 0
    logged: str = ""
    """The last failure that was logged, so that the same failure is not logged again and again."""
    stream: AnySession | None = None
    running: PipelineHandle | None = None
    pipeline: str = ""
    attempt: asyncio.Task[None] | None = None
    timer: asyncio.TimerHandle | None = None
    packets: int = 0
    bytes: int = 0
    frames: int = 0
    lost_packets: int = 0
    last_packet_us: int = 0
    had_video: bool = False
    forced_reconnects: int = 0
    """How often a session without video was ended to check for video, because the source refuses a
    second session."""
    video_search: asyncio.Task[None] | None = None
    """While the session has no video: the task that checks whether the source offers it now."""

    def stop_video_search(self) -> None:
        video_search, self.video_search = self.video_search, None
        if video_search is not None and video_search is not asyncio.current_task():
            video_search.cancel()

    @property
    def is_recorded(self) -> bool:
        """Whether footage arrives; an open session alone is not enough."""
        return self.stream is not None and self.stream.has_begun and not self.stream.lack

    @property
    def lack(self) -> str:
        """Why the camera is not recorded.

        Until a new session has video, this is the last failure.
        """
        stream = self.stream
        return (stream.lack or stream.notice or self.reason) if stream else self.reason


class ConnectionManager:
    """Connects a set of cameras and passes their footage to a sink.

    Args:
        sink: stores pieces and gaps.
        clock: wall clock and monotonic clock.
        random: source of jitter.
        dialler: opens TCP connections.
        epoch: the recorder's epoch, part of each session.
        handshake_s: time for a camera to start its stream.
        runner: runs pipelines for cameras without RTSP; without it they are not recorded.
        pin_folder: stores the certificates of cameras; without it they are kept in memory.
        restricted_dialler: gives the dialler of a camera that may not reach every address.
        sessions: tells whether a camera had video before this process began.
    """

    def __init__(
        self,
        *,
        sink: PieceSink,
        clock: Clock,
        random: Random,
        dialler: Dialler,
        epoch: int,
        handshake_s: float = HANDSHAKE_S,
        runner: PipelineRunner | None = None,
        pin_folder: Path | None = None,
        restricted_dialler: Callable[[CameraKey], Dialler | None] = lambda _: None,
        sessions: ReadSessions = lambda *_: (),
    ) -> None:
        self._read_sessions = sessions
        self._sink = sink
        self._clock = clock
        self._random = random
        self._dialler = dialler
        self._restricted_dialler = restricted_dialler
        self._runner = runner
        self._pins_of = cache(partial(CertificatePins, pin_folder))
        self._epoch = epoch
        self._handshake_s = handshake_s
        self._cameras: dict[CameraKey, _Camera] = {}
        self._streams: dict[AnySession, _Camera] = {}
        self._reconnect_limiter = ReconnectLimiter(clock)
        self._arrival_clock = ArrivalClock(clock.wall_us(), clock.monotonic_us())
        self._poll_wheel = PollWheel(clock)
        self._group: asyncio.TaskGroup | None = None
        self._last_session = 0
        self._lost_in_ended_sessions = 0
        self.crashes = 0
        """Number of connection attempts that ended with an internal error; each is logged."""

    async def run(self) -> None:
        """Record until cancelled; then end all sessions and store the remaining gaps."""
        try:
            async with asyncio.TaskGroup() as group:
                self._group = group
                for camera in self._cameras.values():
                    self._start(camera)
                group.create_task(self._poll_wheel.run())
                group.create_task(self._correct_clock())
                try:
                    await asyncio.Event().wait()
                finally:
                    self._group = None  # while the tasks end, none may start
        finally:
            for key in list(self._cameras):
                self._remove(key, GapCause.RECORDER_STOPPED)

    def apply(self, specs: Iterable[CameraSpec]) -> None:
        """Replace the set of cameras; unchanged ones are not interrupted."""
        wanted = {spec.key: spec for spec in specs}
        for key in [k for k, c in self._cameras.items() if wanted.get(k) != c.spec]:
            self._remove(key, GapCause.NOT_CONNECTED if key in wanted else GapCause.REMOVED)
        for key, spec in wanted.items():
            if key not in self._cameras:
                self._add(spec)

    def watch(self, key: CameraKey) -> None:
        """Read a camera often for the next 10 s, because somebody watches it live."""
        camera = self._cameras.get(key)
        if camera is not None and camera.stream is not None:
            camera.stream.watch(self._clock.monotonic_us() + LIVE_VIEW_HINT_US)

    @property
    def lag_us(self) -> int:
        """How late the last round of socket reads began; it grows under overload."""
        return self._poll_wheel.lag_us

    @property
    def cameras(self) -> int:
        """Number of cameras to record."""
        return len(self._cameras)

    @property
    def recording(self) -> int:
        """Number of cameras whose footage is arriving."""
        return sum(camera.is_recorded for camera in self._streams.values())

    @property
    def lost_packets(self) -> int:
        """Number of packets lost over UDP, summed over all cameras."""
        return self._lost_in_ended_sessions + sum(stream.lost_packets for stream in self._streams)

    def reasons(self) -> dict[CameraKey, str | None]:
        """For each camera why it does not play, or None; much cheaper than `status`."""
        return {
            key: None if camera.is_recorded else camera.lack
            for key, camera in self._cameras.items()
        }

    def status(self) -> list[CameraStatus]:
        """The current state of each camera."""
        return [self._status(camera) for camera in self._cameras.values()]

    def _status(self, camera: _Camera) -> CameraStatus:
        # By position, as this runs for each camera every 2 s.
        spec, stream = camera.spec, camera.stream
        graph = camera.running.graph if camera.running else ""
        if stream is None:
            return CameraStatus(
                spec.tenant,
                spec.camera,
                camera.state,
                camera.since_us,
                camera.cause,
                camera.reason,
                camera.last_packet_us,
                camera.packets,
                camera.bytes,
                camera.frames,
                (),
                camera.pipeline,
                graph,
                None,
                "",
                camera.lost_packets,
            )
        if camera.is_recorded:
            state, cause, last_us = camera.state, None, stream.last_packet_us
            reason = _SOUND_ONLY if camera.video_search else stream.notice
        else:
            state, reason = CameraState.CONNECTING, camera.lack
            causes = {"": camera.cause, KEYLESS: GapCause.PROTOCOL}
            cause = causes.get(stream.lack, GapCause.SILENT)
            last_us = stream.end_us if stream.has_begun else camera.last_packet_us
        return tuple.__new__(
            CameraStatus,
            (
                spec.tenant,
                spec.camera,
                state,
                camera.since_us,
                cause,
                reason,
                last_us,
                camera.packets + stream.packets,
                camera.bytes + stream.bytes,
                camera.frames + stream.frames,
                stream.session.quirks,
                camera.pipeline,
                graph,
                stream.clock_offset_s,
                stream.transport,
                camera.lost_packets + stream.lost_packets,
            ),
        )

    def _add(self, spec: CameraSpec) -> None:
        now = self._clock.wall_us()
        # A host that is closed to one tenant must not count as down for the others.
        scope = f"{spec.tenant} " if self._restricted_dialler(spec.key) else ""
        camera = _Camera(
            spec=spec,
            host=scope + address_of(spec.url),
            transports=TransportChoice(spec.transport),
            state=CameraState.WAITING,
            since_us=now,
            missing_since_us=now,
            cause=GapCause.NOT_CONNECTED,
        )
        self._cameras[spec.key] = camera
        self._start(camera)

    def _remove(self, key: CameraKey, cause: GapCause) -> None:
        camera = self._cameras.pop(key)
        camera.stop_video_search()
        if camera.timer is not None:
            camera.timer.cancel()
        if camera.attempt is not None:
            camera.attempt.cancel()
        if camera.stream is not None:
            self._poll_wheel.remove(camera.stream)
            self._streams.pop(camera.stream, None)
            camera.stream.close()
            self._lost_in_ended_sessions += camera.stream.lost_packets
            camera.missing_since_us = camera.stream.end_us or camera.stream.session.started_us
            camera.cause, camera.reason = cause, ""
        if camera.running is not None:
            camera.running.stop()
        # After a stop the log itself stores the gap, and a removed camera needs none.
        if cause is GapCause.NOT_CONNECTED or camera.stream is None:
            self._write_gap(camera, self._clock.wall_us())

    def _start(self, camera: _Camera) -> None:
        if self._group is None or camera.attempt is not None:
            return
        camera.timer = None
        if not self._reconnect_limiter.may_try(camera.host):
            self._retry(camera, HOST_DOWN_RETRY_S)
            return
        camera.attempt = self._group.create_task(self._attempt(camera))

    def _retry(self, camera: _Camera, delay_s: float) -> None:
        loop = asyncio.get_running_loop()
        camera.timer = loop.call_later(delay_s, self._start, camera)

    async def _attempt(self, camera: _Camera) -> None:
        outcome: GapCause | None = GapCause.NOT_CONNECTED
        try:
            async with self._reconnect_limiter.permit(camera.host):
                self._set_state(camera, CameraState.CONNECTING)
                connected = await self._open(camera)
            outcome = None
            try:
                await self._refuse_lost_video(camera, connected)
                self._play(camera, connected)
            except BaseException:
                _close(connected)
                raise
        except ConnectFailed as failure:
            # If the host answered, only this camera failed.
            outcome = None if failure.answered else failure.cause
            self._handle_failure(camera, failure)
        except Exception:
            # An internal error with one camera must not end the others.
            self.crashes += 1
            log.exception("camera %s: internal error while connecting", camera.spec.key)
            self._handle_failure(
                camera, ConnectFailed(GapCause.PROTOCOL, "internal error; see the recorder's log")
            )
        finally:
            # the first packets may have ended the session
            if camera.attempt is asyncio.current_task():
                camera.attempt = None
            self._reconnect_limiter.report(camera.host, outcome)

    async def _open(self, camera: _Camera) -> AnyConnection:
        return await open_camera(
            camera.spec.url,
            self._restricted_dialler(camera.spec.key) or self._dialler,
            self._runner,
            within_s=self._handshake_s,
            transport=camera.transports,
            pins=self._pins_of(camera.spec.tenant),
        )

    async def _refuse_lost_video(self, camera: _Camera, connected: AnyConnection) -> None:
        """Raise `NoVideo` if the session lacks the video that this address has had."""
        if _is_clip(camera):
            return
        if has_video_track(connected.tracks):
            camera.had_video = True
            return
        camera.had_video = camera.had_video or await had_video(
            self._read_sessions, camera.spec.key, connected.source, self._clock.wall_us()
        )
        if camera.had_video:
            raise NoVideo(_VIDEO_LOST, GapCause.PROTOCOL)

    async def _wait_for_video(self, camera: _Camera, stream: AnySession) -> None:
        """Reconnect a session without video once the source offers video.

        A second connection checks that at growing intervals. If the source refuses a second
        connection, the session is ended from time to time to find out.
        """
        wait_s, waited_s, is_worth_a_try = FIRST_VIDEO_CHECK_S, 0.0, False
        while not is_worth_a_try:
            await asyncio.sleep(wait_s)
            waited_s, wait_s = waited_s + wait_s, min(LONGEST_VIDEO_CHECK_S, 2 * wait_s)
            try:
                _close(second := await self._open(camera))
                is_worth_a_try = has_video_track(second.tracks)
            except ConnectFailed:
                patience_s = (
                    LONGEST_VIDEO_CHECK_S * _RECONNECT_WAIT_FACTOR**camera.forced_reconnects
                )
                is_worth_a_try = waited_s >= patience_s
                camera.forced_reconnects += is_worth_a_try
            except Exception:
                self.crashes += 1
                log.exception("camera %s: internal error while connecting", camera.spec.key)
        self._poll_wheel.remove(stream)
        stream.close()
        self._handle_end(stream, NoVideo("the session had no video; reconnecting"))

    def _set_state(self, camera: _Camera, state: CameraState) -> None:
        if camera.state is not state:
            camera.state, camera.since_us = state, self._clock.wall_us()

    def _handle_failure(self, camera: _Camera, failure: ConnectFailed) -> None:
        if self._cameras.get(camera.spec.key) is not camera:
            return  # the camera was removed meanwhile
        if not camera.failures or camera.logged != str(failure):
            camera.logged = str(failure)
            log.warning("camera %s: %s", camera.spec.key, failure)
        camera.cause, camera.reason = failure.cause, str(failure)
        self._set_state(camera, CameraState.WAITING)
        self._retry(camera, backoff_s(camera.failures, failure.cause, self._random))
        camera.failures += 1
        self._write_gap(camera, self._clock.wall_us())

    def _write_gap(self, camera: _Camera, until_us: int) -> None:
        """Store the time without footage as a gap, from the last stored one up to `until_us`."""
        start, cause = camera.missing_since_us, camera.cause or GapCause.UNKNOWN
        if start and until_us > start:
            gap = Gap(start_us=start, end_us=until_us, cause=cause, detail=camera.reason)
            self._sink.gap(camera.spec.tenant, camera.spec.camera, gap)
            camera.missing_since_us = until_us

    def _play(self, camera: _Camera, connected: AnyConnection) -> None:
        now_wall, now = self._clock.wall_us(), self._clock.monotonic_us()
        self._write_gap(camera, now_wall)
        self._last_session = max(self._last_session + 1, now_wall)
        session = CameraSession(
            tenant=camera.spec.tenant,
            camera=camera.spec.camera,
            session=self._last_session,
            epoch=self._epoch,
            started_us=now_wall,
            source=connected.source,
            sdp=connected.sdp,
            tracks=connected.tracks,
            rotation=camera.spec.rotation,
            quirks=() if connected.running else quirks_of(connected),
        )
        self._sink.open_session(session)
        stream = start_session(
            session=session,
            connected=connected,
            sink=self._sink,
            arrival_clock=self._arrival_clock,
            now_us=now,
            last_freeze=lambda: self._poll_wheel.last_freeze_us,
            on_end=self._handle_end,
            session_count=self._streams.__len__,
        )
        camera.stream, camera.missing_since_us = stream, 0
        camera.running, camera.pipeline = connected.running, connected.pipeline
        self._streams[stream] = camera
        self._set_state(camera, CameraState.RECORDING)
        stream.receive(connected.rest, now)
        if camera.stream is stream:  # the first packets may have ended the session
            self._poll_wheel.add(stream)
            if self._group and not (camera.had_video or _is_clip(camera)):
                camera.video_search = self._group.create_task(self._wait_for_video(camera, stream))

    def _handle_end(self, stream: AnySession, failure: ConnectFailed) -> None:
        camera = self._streams.pop(stream)
        camera.stream = None
        camera.stop_video_search()
        camera.packets += stream.packets
        camera.bytes += stream.bytes
        camera.frames += stream.frames
        camera.lost_packets += stream.lost_packets
        self._lost_in_ended_sessions += stream.lost_packets
        if stream.has_begun:
            camera.cause, camera.reason = None, ""
            is_video_missing = isinstance(failure, NoVideo)  # its sound must not date the outage
            camera.last_packet_us = stream.end_us if is_video_missing else stream.last_packet_us
        camera.missing_since_us = stream.end_us or stream.session.started_us
        camera.failures = failures_after_session(
            camera.failures,
            failure,
            lasted_us=self._clock.wall_us() - stream.session.started_us,
            frames=stream.frames,
            url=camera.spec.url,
        )
        running, camera.running = camera.running, None
        if running is None or self._group is None:
            self._handle_failure(camera, failure)
        else:
            camera.attempt = self._group.create_task(
                self._handle_pipeline_end(camera, running, failure)
            )

    async def _handle_pipeline_end(
        self, camera: _Camera, running: PipelineHandle, failure: ConnectFailed
    ) -> None:
        """Ask an ended pipeline for the reason, and report that instead."""
        try:
            failure = await explain_failure(failure, running, redact_camera_url(camera.spec.url))
        finally:
            camera.attempt = None
        self._handle_failure(camera, failure)

    async def _correct_clock(self) -> None:
        while True:
            await asyncio.sleep(1)
            self._arrival_clock.correct(self._clock.wall_us(), self._clock.monotonic_us())


def _is_clip(camera: _Camera) -> bool:
    """Whether the camera plays video files. Each file is a session, and may lack video."""
    return camera.spec.url.startswith("file:")


def _close(connected: AnyConnection) -> None:
    (connected if isinstance(connected, CameraConnection) else connected.connection).close()
    if connected.running is not None:
        connected.running.stop()

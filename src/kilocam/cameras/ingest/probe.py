"""Finds out what a camera sends, by playing it for a few seconds."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace

from kilocam.cameras.ingest.any_camera import (
    AnyConnection,
    AnySession,
    open_camera,
    quirks_of,
    start_session,
)
from kilocam.cameras.ingest.connect import TcpDialler
from kilocam.cameras.ingest.errors import ConnectFailed
from kilocam.cameras.ingest.gstreamer_source import PipelineRunner
from kilocam.cameras.ingest.media_clock import ArrivalClock
from kilocam.cameras.ingest.poll_wheel import PollWheel
from kilocam.cameras.ingest.rtsp_session import reference_track
from kilocam.cameras.ingest.transport.certificate_pins import CertificatePins
from kilocam.core import CameraSession, Gap, GapCause, Piece, SystemClock
from kilocam.core.types.camera_options import Transport
from kilocam.media.bitstream import (
    BitstreamError,
    jpeg_size,
    parse_h264_sps,
    parse_h265_sps,
    parse_mpeg4_layer,
)
from kilocam.media.rtsp import AccessUnit, AccessUnitReader, UnitKind
from kilocam.recording.types.sub_streams import ANALYSED_CODECS

_FIRST_S = 10.0
"""Time to wait for the first packet: a camera may send nothing before its next key frame."""
_POLL_INTERVAL_US = 20_000


@dataclass(frozen=True, slots=True, kw_only=True)
class TrackReport:
    """The measured properties of a track."""

    media: str
    codec: str
    clock_rate: int
    channels: int
    width: int
    height: int
    fps: float
    bitrate_bps: int
    key_frame_s: float
    """Mean distance of key frames in seconds; 0 with fewer than two."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProbeReport:
    """What a short test connection found out about a camera: its tracks, quirks and transport."""

    url: str
    tracks: tuple[TrackReport, ...]
    quirks: tuple[str, ...]
    packets: int
    seconds: float
    transport: str = "tcp"
    """How the packets travelled, see `CameraConnection`."""
    fingerprint: str = ""
    """SHA-256 of the camera's certificate; empty without TLS."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraSample:
    """Some seconds of a camera's packets, with the report that describes them."""

    session: CameraSession
    pieces: Sequence[Piece]
    report: ProbeReport


class _MemorySink:
    """Stores the pieces of a camera in memory."""

    def __init__(self) -> None:
        self.pieces: list[Piece] = []

    def open_session(self, session: CameraSession) -> None:
        """Does nothing, as `_sample` creates the only session itself."""

    def append(self, piece: Piece) -> None:
        self.pieces.append(piece)

    def gap(self, tenant: str, camera: str, gap: Gap) -> None:
        """Does nothing, as gaps do not matter here."""


class _Limit:
    """A poll target that starts the sample's time limit when the first packet has arrived."""

    read_bytes = 0

    def __init__(self, stream: AnySession, limit: asyncio.Timeout, seconds: float) -> None:
        self._stream = stream
        self._limit = limit
        self._seconds = seconds

    def poll(self, _now_us: int, _buffer: memoryview) -> int:
        if not self._stream.last_packet_us:
            return _POLL_INTERVAL_US
        self._limit.reschedule(asyncio.get_running_loop().time() + self._seconds)
        return 0


async def play_camera(
    url: str,
    seconds: float,
    runner: PipelineRunner | None,
    transport: Transport = "auto",
    pins: CertificatePins | None = None,
) -> CameraSample:
    """Connect, play for `seconds` from the first packet on, and describe the tracks.

    `pins` are for a camera that is recorded already.

    Raises:
        ConnectFailed: the camera does not play; the text has the reason.
    """
    # Otherwise a probe is a first use: it accepts a self-signed certificate, but stores no pin.
    pins = pins or CertificatePins()
    connected = await open_camera(url, TcpDialler(), runner, transport=transport, pins=pins)
    session, pieces = await _sample(connected, seconds)
    report = await asyncio.to_thread(describe_sample, session, pieces, seconds)
    report = replace(report, transport=connected.transport, fingerprint=connected.fingerprint)
    return CameraSample(session=session, pieces=pieces, report=report)


async def _sample(connected: AnyConnection, seconds: float) -> tuple[CameraSession, list[Piece]]:
    sink, clock = _MemorySink(), SystemClock()
    session = CameraSession(
        tenant="probe",
        camera="probe",
        session=1,
        epoch=0,
        started_us=clock.wall_us(),
        source=connected.source,
        sdp=connected.sdp,
        tracks=connected.tracks,
        quirks=quirks_of(connected),
    )
    failures: list[ConnectFailed] = []
    poll_wheel = PollWheel(clock)
    stream = start_session(
        session=session,
        connected=connected,
        sink=sink,
        arrival_clock=ArrivalClock(clock.wall_us(), clock.monotonic_us()),
        now_us=clock.monotonic_us(),
        last_freeze=lambda: poll_wheel.last_freeze_us,
        on_end=lambda _, failure: failures.append(failure),
    )
    stream.receive(connected.rest, clock.monotonic_us())
    if not failures:
        poll_wheel.add(stream)
    try:
        with suppress(TimeoutError):
            async with asyncio.timeout(_FIRST_S) as limit:
                poll_wheel.add(_Limit(stream, limit, seconds))
                await poll_wheel.run()
    finally:
        stream.close()
        if connected.running is not None:
            connected.running.stop()
    if not sink.pieces:
        raise (
            failures[0]
            if failures
            else ConnectFailed(
                GapCause.SILENT, f"the camera plays, but sent no data for {_FIRST_S:g} s"
            )
        )
    return session, sink.pieces


def describe_sample(session: CameraSession, pieces: Sequence[Piece], seconds: float) -> ProbeReport:
    """Measure codec, size, frame rate and bit rate of each track in the received pieces."""
    reader = AccessUnitReader(session.tracks)
    units: list[AccessUnit] = []
    for piece in pieces:
        media_ts = piece.media_ts if piece.media_ts >= 0 else None
        units += reader.feed(piece.payload, media_ts)
    return ProbeReport(
        url=session.source,
        tracks=tuple(_track(session, n, units) for n in range(len(session.tracks))),
        quirks=session.quirks,
        packets=sum(piece.packets for piece in pieces),
        seconds=seconds,
    )


def _track(session: CameraSession, index: int, units: Sequence[AccessUnit]) -> TrackReport:
    track = session.tracks[index]
    own_units = [unit for unit in units if unit.track == track.index]
    span = (own_units[-1].ts - own_units[0].ts) / track.clock_rate if len(own_units) > 1 else 0.0
    keys = [unit.ts for unit in own_units if unit.key] if track.media == "video" else []
    width, height = _size(own_units) if track is reference_track(session.tracks) else (0, 0)
    size = sum(len(part) for unit in own_units for part in unit.units)
    return TrackReport(
        media=track.media,
        codec=track.codec,
        clock_rate=track.clock_rate,
        channels=track.channels,
        width=width,
        height=height,
        fps=round((len(own_units) - 1) / span, 2) if span and track.media == "video" else 0.0,
        bitrate_bps=round(size * 8 / span) if span else 0,
        key_frame_s=round((keys[-1] - keys[0]) / (len(keys) - 1) / track.clock_rate, 2)
        if len(keys) > 1
        else 0.0,
    )


def _size(units: Sequence[AccessUnit]) -> tuple[int, int]:
    sizes = (_parsed_size(u.kind, nal) for u in units for nal in (*u.parameter_sets, *u.units))
    return next(filter(None, sizes), (0, 0))


def _parsed_size(kind: UnitKind, nal: bytes) -> tuple[int, int] | None:
    if kind is UnitKind.JPEG:
        return jpeg_size([nal])
    try:
        if kind is UnitKind.MPEG4:
            layer = parse_mpeg4_layer(nal)
            return layer.width, layer.height
        sps = parse_h265_sps(nal) if kind is UnitKind.H265 else parse_h264_sps(nal)
    except BitstreamError:
        return None
    return sps.width, sps.height


def advise_on_track(track: TrackReport, seconds: float) -> str:
    """Settings to change on the camera for playback and analysis; empty if there are none."""
    if track.media != "video":
        return ""
    if track.codec not in ANALYSED_CODECS:
        codec = track.codec or "this codec"
        return f"{codec} is recorded, but can be neither played nor analysed: set H.264"
    advice = []
    if track.codec == "h265":
        advice.append(
            "h265 is converted to H.264 for browsers that cannot show it, which takes up to a "
            "CPU core: H.264 is played without conversion"
        )
    elif track.codec != "h264":
        advice.append(
            f"{track.codec} needs more disk space than H.264, and is converted for each camera "
            "that somebody watches: set H.264 if the camera has it"
        )
    if not track.key_frame_s and track.codec != "jpeg":
        advice.append(
            f"fewer than two key frames came in {seconds:g} s; all is recorded, but playback "
            "starts only at key frames: set their distance (GOP, I-frame interval) to 1 to 4 s"
        )
    return "; ".join(advice)

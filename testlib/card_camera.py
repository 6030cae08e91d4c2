"""A simulated camera that has run for minutes, its card, and a log with a part of its footage."""

import asyncio
import contextlib
import random
import time
from collections.abc import AsyncIterator, Iterable
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from testlib.clock import FakeClock

from kilocam.cameras.ingest.packet_scanner import PieceScanner, activity_meter_for
from kilocam.cameras.onvif import OnvifDevice
from kilocam.cameras.onvif.card.gap_filler import GapFiller, SharedFilling
from kilocam.cameras.onvif.card.replay import ReplayOptions
from kilocam.cameras.onvif.card.transfer import FootageLog
from kilocam.cameras.simulate.camera import SimulatorCamera
from kilocam.cameras.simulate.faults import Faults
from kilocam.cameras.simulate.fleet import CameraSpecification
from kilocam.cameras.simulate.onvif import SimulatedDevice
from kilocam.cameras.simulate.onvif.card import SimulatedCard
from kilocam.cameras.simulate.onvif.recording_services import add_cards, card_of
from kilocam.cameras.simulate.packet_loop import PacketLoop, stamp
from kilocam.cameras.simulate.packetiser import build_packet_loop
from kilocam.cameras.types.card_fills import CardFill, CardLedger
from kilocam.core import CameraKey, CameraSession, Gap, GapCause, Piece, Track, now_us
from kilocam.media.codecs import PatternSpec, pattern_media
from kilocam.media.rtsp import Credentials, frame, parse_rtp
from kilocam.recording.log import NO_KEYS, Archive, LogOptions, LogWriter, RecordCipher

S = 1_000_000
GATE = CameraKey("default", "gate")
KEEP_US = 86_400 * S
LOGIN = Credentials(user="admin", password="p@ss word")
PATTERN = PatternSpec(width=160, height=96, fps=10, bitrate_kbps=40, seconds=20, sound=True)
RUNNING_S = 200
_BLOCKS_IN_A_READ = 3


@cache
def packet_loop(spec: PatternSpec) -> PacketLoop:
    return build_packet_loop(pattern_media(spec))


def running_camera(spec: PatternSpec = PATTERN, drift_ppm: float = 0) -> SimulatorCamera:
    plan = CameraSpecification(
        index=0, content=packet_loop(spec), faults=Faults(drift_ppm=drift_ppm), phase_s=RUNNING_S
    )
    return SimulatorCamera(
        plan,
        asyncio.get_running_loop(),
        started=time.monotonic(),
        started_us=now_us(),
        rng=random.Random(1),
    )


@dataclass
class CardCamera:
    """Times are seconds since the camera's start, by its own clock."""

    camera: SimulatorCamera
    card: SimulatedCard
    device: SimulatedDevice
    writer: LogWriter
    clock: FakeClock
    filler: GapFiller
    session: CameraSession | None = None
    end_us: int = 0

    @property
    def archive(self) -> Archive:
        return self.filler.shared.log.archive

    @property
    def path(self) -> Path:
        return self.filler.shared.log.paths[0]

    def at(self, seconds: float) -> int:
        return self.camera.timeline.wall_us(round(seconds * S))

    def record(
        self,
        from_s: float,
        to_s: float,
        *,
        after: GapCause = GapCause.SILENT,
        delay_us: int = 0,
        resumes: bool = False,
        lost_packets: int = 0,
    ) -> None:
        """Store a session as a recorder does, with the gap before it."""
        content, start_us = self.camera.content, self.at(from_s) + delay_us
        if self.end_us:
            self.writer.gap(*GATE, Gap(start_us=self.end_us, end_us=start_us, cause=after))
        if not resumes or self.session is None:
            self.session = _session(content, start_us, self.writer.epoch)
            self.writer.open_session(self.session)
        video = self.session.tracks[0]
        scanner = PieceScanner(
            reference=0,
            channels=frozenset(range(4)),
            clock_rate=video.clock_rate,
            activity_meter=activity_meter_for(video),
        )
        numbers = self._numbers(from_s, to_s)
        for first in numbers[::_BLOCKS_IN_A_READ]:
            read = range(first, min(first + _BLOCKS_IN_A_READ, numbers.stop))
            packets = list(_packets(content, read))
            if read.stop == numbers.stop:
                del packets[len(packets) - lost_packets :]
            for scanned in scanner.feed(b"".join(frame(2 * t, packet) for t, packet in packets)):
                wall_us = self.at(scanned.first_ts / video.clock_rate) + delay_us
                key_us = self.at(scanned.key_ts / video.clock_rate) + delay_us
                ticks = max(0, scanned.last_ts - scanned.first_ts)
                self.end_us = wall_us + ticks * S // video.clock_rate + S // PATTERN.fps
                self.writer.append(
                    Piece(
                        *GATE,
                        self.session.session,
                        wall_us,
                        self.end_us - wall_us,
                        scanned.first_ts,
                        scanned.key_offset,
                        key_us * (scanned.key_offset >= 0),
                        scanned.flags,
                        scanned.packets,
                        scanned.frames,
                        0.0,
                        0,
                        scanned.payload,
                    )
                )
        assert self.writer.flush(30)

    async def fill(self) -> list[CardFill]:
        """Do all that is due."""
        await self.filler.find_gaps(KEEP_US)
        while await self.filler.fill_next(KEEP_US):
            pass
        return self.filler.ledger.fills

    def produced(self, from_s: float, to_s: float, track: int = 0) -> list[bytes]:
        """The payloads of a track's packets."""
        packets = _packets(self.camera.content, self._numbers(from_s, to_s))
        return [packet[12:] for each, packet in packets if each == track]

    def stored(self, track: int = 0) -> list[bytes]:
        """The same as readers get them."""
        return payloads_of(self.archive.pieces(GATE, self.at(0), self.at(RUNNING_S)), track)

    def gaps_s(self) -> list[tuple[int, int]]:
        gaps = self.archive.gaps(GATE, self.at(0), self.at(RUNNING_S))
        return [tuple(round((us - self.at(0)) / S) for us in (g.start_us, g.end_us)) for g in gaps]

    def _numbers(self, from_s: float, to_s: float) -> range:
        """Blocks by their place in decoding order, so that each even second has a key frame."""
        return range(round(from_s * PATTERN.fps), round(to_s * PATTERN.fps))


def payloads_of(pieces: Iterable[tuple[CameraSession, Piece]], track: int = 0) -> list[bytes]:
    found = []
    for session, piece in pieces:
        data, pos = piece.payload, 0
        while pos < len(data):
            end = pos + 4 + int.from_bytes(data[pos + 2 : pos + 4], "big")
            if track < len(session.tracks) and data[pos + 1] == session.tracks[track].rtp_channel:
                found.append(parse_rtp(data[pos + 4 : end]).payload)
            pos = end
    return found


def _packets(content: PacketLoop, numbers: range) -> Iterable[tuple[int, bytes]]:
    for number in numbers:
        loop, index = divmod(number, len(content.blocks))
        block = content.blocks[index]
        counts = [
            n + loop * t.packets for n, t in zip(block.packets_before, content.tracks, strict=True)
        ]
        for head, packet in block.packets():
            ticks = content.loop_start_ticks(head.track, loop) + head.ticks
            yield head.track, stamp(packet, counts[head.track] & 0xFFFF, ticks, 7 + head.track)
            counts[head.track] += 1


def _session(content: PacketLoop, start_us: int, epoch: int) -> CameraSession:
    tracks = tuple(
        Track(
            index=n,
            media=each.media,
            codec=each.codec,
            payload_type=each.payload_type,
            clock_rate=each.clock_rate,
            channels=each.channels,
            rtp_channel=2 * n,
            rtcp_channel=2 * n + 1,
            fmtp=each.fmtp,
        )
        for n, each in enumerate(content.tracks)
    )
    return CameraSession(
        tenant=GATE.tenant,
        camera=GATE.camera,
        session=start_us,
        epoch=epoch,
        started_us=start_us,
        source="rtsp://127.0.0.1/live",
        sdp=b"",
        tracks=tracks,
    )


class TickingClock(FakeClock):
    """The machine's clock, which the test can move forward."""

    def __init__(self) -> None:
        super().__init__(0)

    def wall_us(self) -> int:
        return now_us() + self.now

    def monotonic_us(self) -> int:
        return time.monotonic_ns() // 1000


@contextlib.asynccontextmanager
async def card_camera(
    path: Path,
    *,
    spec: PatternSpec = PATTERN,
    on_card: PatternSpec | None = None,
    clock_offset_s: float = 0,
    drift_ppm: float = 0,
    cipher: RecordCipher = NO_KEYS,
) -> AsyncIterator[CardCamera]:
    camera = running_camera(spec, drift_ppm)
    device = SimulatedDevice(
        user=LOGIN.user, password=LOGIN.password, clock_offset_s=clock_offset_s
    )
    card = card_of(device, running_camera(on_card) if on_card else camera, LOGIN)
    add_cards(device, [card])
    writer = LogWriter([path], "r0", LogOptions(keep_us=KEEP_US, cipher=cipher, gather_us=1000))
    writer.start()

    async def connected() -> OnvifDevice:
        client = OnvifDevice(device.url, LOGIN.user, LOGIN.password)
        with contextlib.suppress(Exception):
            await client.open()
            clients[:] = [client]
        return clients[0]

    clients: list[OnvifDevice] = []
    clock = TickingClock()
    log = FootageLog(archive=Archive([path], cipher=cipher), paths=[path], cipher=cipher)
    filler = GapFiller(
        shared=SharedFilling(log=log, options=ReplayOptions(clock=clock, bytes_per_s=1e9)),
        key=GATE,
        url="rtsp://admin:p%40ss%20word@127.0.0.1/live",
        device=connected,
        ledger=CardLedger(since_us=camera.timeline.epoch_us),
    )
    try:
        async with card, device:
            await connected()
            yield CardCamera(camera, card, device, writer, clock, filler)
    finally:
        await asyncio.to_thread(writer.close)

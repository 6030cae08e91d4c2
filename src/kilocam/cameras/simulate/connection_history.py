"""The history of one connection to a camera, from which every sent packet can be derived.

Packets are not stored. Sequence numbers, timestamps, counters and reports follow from the block
number and the connection's start values. Only exceptions are listed: skipped blocks, lost packets
and timestamp jumps. The player computes the same values in a different way, so each of the two
verifies the other.
"""

from array import array
from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import dataclass, field
from enum import StrEnum
from itertools import islice
from typing import NamedTuple

from kilocam.cameras.simulate.packet_loop import FRAME_HEADER, PacketLoop, stamp
from kilocam.cameras.simulate.rtcp_reports import REPORT_PERIOD_US, sender_report
from kilocam.media.rtsp import frame

MAX_CHECKPOINTS = 8192
_32_BITS = 0xFFFFFFFF


class SkipCause(StrEnum):
    """Reason why due blocks were not sent."""

    BACKLOG = "backlog"
    """The client did not read."""
    STALL = "stall"
    """The camera simulated a stall."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraTimeline:
    """A camera's content and its clock."""

    camera: int
    path: str
    content: str
    """Digest of the packet loop."""
    epoch_us: int
    """Wall time of the camera's start; the times of its blocks count from here."""
    drift_ppm: float = 0.0
    """How much the camera's clock runs too fast."""

    def wall_us(self, camera_us: int) -> int:
        """Convert the camera's time to the true wall time."""
        return self.epoch_us + round(camera_us / (1 + self.drift_ppm / 1e6))

    def camera_us(self, wall_us: int) -> int:
        """Convert a true wall time to the camera's time."""
        return round((wall_us - self.epoch_us) * (1 + self.drift_ppm / 1e6))

    @property
    def cname(self) -> bytes:
        """Canonical name (CNAME) of the camera's sources in RTCP."""
        return f"camera-{self.camera}".encode()


@dataclass(frozen=True, slots=True, kw_only=True)
class SentTrack:
    """Channels and start values of a track on this connection."""

    index: int
    rtp_channel: int
    rtcp_channel: int
    ssrc: int
    seq_base: int
    ts_base: int


class SentPosition(NamedTuple):
    """A position in the sent data: all blocks before `block`, and `packets` packets of it."""

    block: int
    packets: int = 0


@dataclass(frozen=True, slots=True)
class SentPacket:
    """A packet as it was sent, with its position."""

    channel: int
    data: bytes
    rtcp: bool
    track: int
    block: int
    sent_us: int

    def framed(self) -> bytes:
        """The packet with its interleaved header (RFC 2326 section 10.12)."""
        return frame(self.channel, self.data)


@dataclass(slots=True, kw_only=True)
class SkippedBlocks:
    """Consecutive blocks that were due but not sent."""

    first: int
    count: int
    cause: SkipCause


@dataclass(slots=True, kw_only=True)
class ConnectionHistory:
    """One connection, from PLAY to its end."""

    timeline: CameraTimeline
    connection: int
    """Number of this connection among those of the camera, from 0."""
    peer: str
    opened_us: int
    tracks: tuple[SentTrack, ...]
    first: int
    """Number of the first block sent."""
    quirks: tuple[str, ...] = ()
    closed_us: int = 0
    """0 while the connection plays."""
    reason: str = ""
    written: SentPosition = field(default=SentPosition(0))
    """Position up to which the sender's kernel has accepted the data."""
    acknowledged: SentPosition = field(default=SentPosition(0))
    """Position up to which the client's kernel has acknowledged the data; this counts as sent."""
    skips: list[SkippedBlocks] = field(default_factory=list)
    lost: list[tuple[int, int]] = field(default_factory=list)
    """(block, packet) of packets dropped on purpose; reports do not count as packets here."""
    reordered: int = 0
    """Number of datagrams that later ones have overtaken."""
    jumps: list[tuple[int, int]] = field(default_factory=list)
    """(first block, microseconds added to the timestamps from there on)."""
    checkpoints: array[int] = field(default_factory=lambda: array("q"))
    """Pairs (block, wall time) of blocks that were sent late."""

    def __post_init__(self) -> None:
        self.written = max(self.written, SentPosition(self.first))
        self.acknowledged = max(self.acknowledged, SentPosition(self.first))

    # -- methods for the player ------------------------------------------------------------------

    def skip(self, block: int, cause: SkipCause) -> None:
        """Record that a due block is not sent."""
        last = self.skips[-1] if self.skips else None
        if last and last.cause is cause and last.first + last.count == block:
            last.count += 1
        else:
            self.skips.append(SkippedBlocks(first=block, count=1, cause=cause))

    def checkpoint(self, block: int, wall_us: int) -> None:
        """Record that a block is sent late."""
        if len(self.checkpoints) >= 2 * MAX_CHECKPOINTS:
            self._thin()
        self.checkpoints.extend((block, wall_us))

    def _thin(self) -> None:
        remaining = array("q")
        for at in range(0, len(self.checkpoints), 4):
            remaining.extend(self.checkpoints[at : at + 2])
        self.checkpoints = remaining

    # -- derived values --------------------------------------------------------------------------

    def jump_us(self, block: int) -> int:
        """Microseconds added to the timestamps of a block."""
        at = bisect_right(self.jumps, (block, 1 << 62)) - 1
        return self.jumps[at][1] if at >= 0 else 0

    def due_us(self, content: PacketLoop, block: int) -> int:
        """Wall time at which a block was due."""
        return self.timeline.wall_us(content.due_us(block))

    def sent_us(self, content: PacketLoop, block: int) -> int:
        """Wall time at which a block was passed to the kernel, accurate to 0.1 s."""
        times = self.checkpoints
        at = bisect_right(range(len(times) // 2), block, key=lambda pair: times[2 * pair]) - 1
        late = self.checkpoints[2 * at + 1] if at >= 0 else 0
        return max(self.due_us(content, block), late)

    def was_skipped(self, block: int) -> SkipCause | None:
        """Why a block was not sent; None if it was sent."""
        at = bisect_right(self.skips, block, key=lambda skip: skip.first) - 1
        if at >= 0 and block < self.skips[at].first + self.skips[at].count:
            return self.skips[at].cause
        return None

    def timestamp(self, content: PacketLoop, track: SentTrack, block: int, ticks: int) -> int:
        """RTP timestamp on `track`, `ticks` after the start of the block's loop."""
        loop = block // len(content.blocks)
        jump = self.jump_us(block) * content.tracks[track.index].clock_rate // 1_000_000
        start = content.loop_start_ticks(track.index, loop)
        return (track.ts_base + start + ticks + jump) & _32_BITS

    def seq(self, content: PacketLoop, track: SentTrack, block: int) -> int:
        """Sequence number of the track's first packet from `block` on."""
        loop, index = divmod(block, len(content.blocks))
        before = content.blocks[index].packets_before[track.index]
        return (track.seq_base + loop * content.tracks[track.index].packets + before) & 0xFFFF

    def reports(self, content: PacketLoop, block: int) -> Iterator[SentPacket]:
        """Sender reports that precede a block: one per track, every 5 s."""
        due = content.due_us(block)
        if due // REPORT_PERIOD_US == content.due_us(block - 1) // REPORT_PERIOD_US:
            return
        loop, index = divmod(block, len(content.blocks))
        in_loop = content.blocks[index].due_us
        for track in self.tracks:
            medium = content.tracks[track.index]
            before = content.blocks[index]
            data = sender_report(
                ssrc=track.ssrc,
                wall_us=self.timeline.epoch_us + due,  # time of the camera's own clock
                timestamp=self.timestamp(
                    content, track, block, in_loop * medium.clock_rate // 1_000_000
                ),
                packets=loop * medium.packets + before.packets_before[track.index],
                octets=loop * medium.octets + before.octets_before[track.index],
                cname=self.timeline.cname,
            )
            yield SentPacket(
                track.rtcp_channel, data, True, track.index, block, self.sent_us(content, block)
            )

    def packets(self, content: PacketLoop, block: int) -> Iterator[SentPacket]:
        """All packets of a block in the order sent; none if it was skipped."""
        if self.was_skipped(block) is not None:
            return
        yield from self.reports(content, block)
        tracks = {track.index: track for track in self.tracks}
        source = content.blocks_of_tracks(frozenset(tracks))[block % len(content.blocks)]
        seqs = {index: self.seq(content, track, block) for index, track in tracks.items()}
        lost = self._lost_in(block)
        sent = self.sent_us(content, block)
        for place, (head, data) in enumerate(source.packets()):
            track, seq = tracks[head.track], seqs[head.track]
            seqs[head.track] = (seq + 1) & 0xFFFF
            if place not in lost:
                timestamp = self.timestamp(content, track, block, head.ticks)
                stamped = stamp(data, seq, timestamp, track.ssrc)
                yield SentPacket(track.rtp_channel, stamped, False, track.index, block, sent)

    def packets_within(self, content: PacketLoop, block: int, sent_bytes: int) -> int:
        """Number of complete packets in the first bytes of a block."""
        count = 0
        for packet in self.packets(content, block):
            sent_bytes -= FRAME_HEADER + len(packet.data)
            if sent_bytes < 0:
                break
            count += 1
        return count

    def sent(self, content: PacketLoop, until: SentPosition) -> Iterator[SentPacket]:
        """All packets from the first one up to a position."""
        for block in range(self.first, until.block):
            yield from self.packets(content, block)
        yield from islice(self.packets(content, until.block), until.packets)

    def _lost_in(self, block: int) -> set[int]:
        first, end = (bisect_right(self.lost, (each, -1)) for each in (block, block + 1))
        return {place for _, place in self.lost[first:end]}

"""Plays a camera to one client: stamps each block and sends it when it is due.

The fast path (`turn`) writes the numbers into the shared template and sends it. Blocks with
reports, losses or garbage are built separately. `AckTracker` remembers sent blocks until the
client's kernel has acknowledged them, so the ledger always knows which data has arrived.
"""

import random
import struct
import time
from bisect import bisect_left
from dataclasses import dataclass
from itertools import pairwise
from operator import attrgetter

from kilocam.cameras.simulate.ack_tracker import AckTracker
from kilocam.cameras.simulate.connection_history import ConnectionHistory, SkipCause
from kilocam.cameras.simulate.layered_socket import BlockWire
from kilocam.cameras.simulate.packet_loop import STAMP_AT, PacketBlock, PacketLoop
from kilocam.cameras.simulate.rtcp_reports import REPORT_PERIOD_US
from kilocam.media.rtsp import ServerQuirk, frame

LATE_S = 0.1
"""A block that is later than this is recorded with its time."""
SAMPLE_S = 1.0
"""Default interval of asking the kernel which data has arrived."""
_IDLE_S = 1.0
_STAMP = struct.Struct(">HQ").pack_into
"""Writes the sequence number, then timestamp and SSRC as one number."""
_64_BITS = 0xFFFF_FFFF_FFFF_FFFF
_DUE_US = attrgetter("due_us")
_NOISE = bytes(byte for byte in range(256) if byte != ord("$"))
_ODD_CHANNEL = 9
_QUIRK_SHARE = 0.02
"""Share of packets that a quirk precedes with extra bytes."""
_QUIRKS_BETWEEN_PACKETS = frozenset(
    {ServerQuirk.UNASSIGNED_CHANNEL, ServerQuirk.CRLF_BEFORE_FRAMES, ServerQuirk.GARBAGE}
)


class MonotonicClock:
    """Wall time without steps: read once, then continued by the monotonic clock."""

    def __init__(self) -> None:
        self._monotonic = time.monotonic()
        self._wall_us = time.time_ns() // 1000

    def wall_us(self, monotonic: float) -> int:
        """Wall time of a monotonic time."""
        return self._wall_us + round((monotonic - self._monotonic) * 1e6)


@dataclass(slots=True)
class CameraBehaviour:
    """Current behaviour of a camera for all clients; faults and control commands change it."""

    lose: float = 0.0
    stalled: bool = False
    jump_us: int = 0


class _TrackState:
    """The next numbers for a track's packets."""

    __slots__ = ("channel", "origin", "seq")

    def __init__(self) -> None:
        self.channel = self.seq = 0
        self.origin = 0
        """Timestamp at the start of the loop, and SSRC, as one 64-bit number."""


class Player:
    """One client's session with a camera, from PLAY on."""

    # Between two turns of a player, a thousand others run and replace the CPU cache. So the cost of
    # a turn depends on the number of objects that it reads.
    __slots__ = (
        "_acks",
        "_aligned",
        "_behaviour",
        "_blocks",
        "_clock",
        "_content",
        "_epoch",
        "_gather_s",
        "_index",
        "_jump_base_us",
        "_jump_us",
        "_late_at",
        "_loop_due",
        "_loop_first",
        "_loop_us",
        "_odd_channel",
        "_plain_until",
        "_quirks",
        "_report_us",
        "_rng",
        "_sample_at",
        "_sample_s",
        "_scale",
        "_stopped",
        "_tracks",
        "due",
        "record",
        "wire",
    )

    def __init__(
        self,
        record: ConnectionHistory,
        content: PacketLoop,
        wire: BlockWire,
        *,
        behaviour: CameraBehaviour,
        epoch: float,
        clock: MonotonicClock,
        quirks: frozenset[ServerQuirk],
        rng: random.Random,
        sample_s: float = SAMPLE_S,
        gather_s: float = 0.0,
    ) -> None:
        """`epoch` is the monotonic time of the camera's start; `Simulator` explains `gather_s`."""
        self._gather_s = gather_s
        self.record = record
        self.wire = wire
        self._content = content
        self._behaviour = behaviour
        self._epoch = epoch
        self._scale = 1e-6 / (1 + record.timeline.drift_ppm / 1e6)
        self._clock = clock
        self._quirks = quirks & _QUIRKS_BETWEEN_PACKETS
        used = {c for track in record.tracks for c in (track.rtp_channel, track.rtcp_channel)}
        self._odd_channel = next(c for c in range(_ODD_CHANNEL, 256) if c not in used)
        self._rng = rng
        self._blocks = content.blocks_of_tracks(frozenset(track.index for track in record.tracks))
        self._tracks = tuple(_TrackState() for _ in content.tracks)  # also for tracks without SETUP
        self._acks = AckTracker(record, content, self._blocks, wire)
        self._loop_first = 0
        """Number of the first block in this loop."""
        self._loop_us = 0
        self._loop_due = 0.0
        self._index = 0
        """Index of the next block in this loop."""
        self._report_us = 0
        # Timestamps start at a random value, so only later jumps are visible.
        self._jump_us = self._jump_base_us = behaviour.jump_us
        self._aligned = False
        """Whether the next sequence numbers and timestamps are known."""
        self._plain_until = 0
        """Blocks of this loop before this index are sent unchanged, unless a fault occurs."""
        self._stopped = False
        self._sample_at = 0.0
        self._sample_s = sample_s
        self._late_at = 0.0
        self.due = 0.0
        """Monotonic time of the next block."""
        self._turn_to(record.first)

    @property
    def _number(self) -> int:
        return self._loop_first + self._index

    def stop(self) -> None:
        """Stop sending."""
        self._stopped = True

    def turn(self, now: float) -> float | None:
        """Send all due blocks; return the time of the next one, or `None` if there is none."""
        if self._stopped:
            return None
        if now >= self._sample_at:  # before sending, as new data cannot have arrived yet
            self._sample_at = now + self._sample_s
            self.sample()
        wire = self.wire
        while (due := self.due) <= now:
            block = self._blocks[self._index]
            usual = self._index < self._plain_until and self._is_undisturbed()
            if (usual or self._prepare_block(block)) and block.wire:
                self._stamp(block)
                if not wire.send_block(block.wire):
                    self._skip_for_backlog()
            if wire.broken:  # the socket's reader ends this player
                return now + _IDLE_S
            if now - due > LATE_S + self._gather_s and self._aligned:
                self._record_late(self._index, now)
            self._index = index = self._index + 1
            if index == len(self._blocks):
                self._turn_to(self._number)
            else:
                self.due = self._loop_due + self._blocks[index].due_us * self._scale
        return due + self._gather_s

    def sample(self, *, exact: bool = False) -> None:
        """Record how much data has arrived; `exact` also counts packets inside a block."""
        self._acks.sample(self._number, exact=exact)

    def _record_late(self, index: int, now: float) -> None:
        """Record that a block of this loop was sent late."""
        if now - self._late_at > LATE_S:
            self._late_at = now
            self.record.checkpoint(self._loop_first + index, self._clock.wall_us(now))

    def _is_undisturbed(self) -> bool:
        """Whether no response was sent since the last block, and no fault changes the next one."""
        behaviour = self._behaviour
        return (
            not self.wire.answered
            and not behaviour.stalled
            and not behaviour.lose
            and behaviour.jump_us == self._jump_us
        )

    def _prepare_block(self, block: PacketBlock) -> bool:
        """Handle rare cases; `False` if the block is already sent or skipped."""
        if self._behaviour.stalled:
            self._skip(SkipCause.STALL)
            return False
        if not self._aligned or self._jump_us != self._behaviour.jump_us:
            self._align()
        plain = not (self._is_reporting(block) or self._behaviour.lose or self._quirks)
        if not plain or self.wire.answered:
            self._acks.begin(self._number)
        if not plain:
            self._send_composed(block)
        return plain

    def _send_composed(self, block: PacketBlock) -> None:
        data, ends = self._compose(block)
        if data and not self.wire.send_block(data):
            self._skip_for_backlog()
        else:
            self._acks.composed(self._number, ends)

    def _skip_for_backlog(self) -> None:
        if not self.wire.broken:
            self._skip(SkipCause.BACKLOG)

    def _skip(self, cause: SkipCause) -> None:
        self.record.skip(self._number, cause)
        self._aligned, self._plain_until = False, 0

    def _turn_to(self, number: int) -> None:
        loop, self._index = divmod(number, len(self._blocks))
        self._loop_first = number - self._index
        self._loop_us = self._content.loop_us(loop)
        self._loop_due = self._epoch + self._loop_us * self._scale
        self.due = self._loop_due + self._blocks[self._index].due_us * self._scale
        self._aligned, self._plain_until = False, 0

    def _align(self) -> None:
        """Compute the next numbers from the history; later ones are counted up from there."""
        record, number = self.record, self._number
        if self._jump_us != self._behaviour.jump_us:
            self._jump_us = self._behaviour.jump_us
            record.jumps.append((number, self._jump_us - self._jump_base_us))
        for track in record.tracks:
            state = self._tracks[track.index]
            state.channel = track.rtp_channel
            state.seq = record.seq(self._content, track, number)
            state.origin = record.timestamp(self._content, track, number, 0) << 32 | track.ssrc
        self._acks.begin(number)
        self._report_after(self._content.due_us(number - 1))
        self._aligned = True

    def _report_after(self, camera_us: int) -> None:
        self._report_us = (camera_us // REPORT_PERIOD_US + 1) * REPORT_PERIOD_US
        in_loop = self._report_us - self._loop_us
        self._plain_until = 0 if self._quirks else bisect_left(self._blocks, in_loop, key=_DUE_US)

    def _is_reporting(self, block: PacketBlock) -> bool:
        return self._loop_us + block.due_us >= self._report_us

    def _stamp(self, block: PacketBlock) -> None:
        """Write this connection's numbers into the block's shared template."""
        wire, tracks = block.wire, self._tracks
        for track, ticks, stamps in block.runs:
            state = tracks[track]
            seq, moment = state.seq, (state.origin + ticks) & _64_BITS
            for at in stamps:
                _STAMP(wire, at, seq, moment)
                seq = (seq + 1) & 0xFFFF
            state.seq, channel = seq, state.channel
            if wire[stamps[0] - STAMP_AT + 1] != channel:
                for at in stamps:
                    wire[at - STAMP_AT + 1] = channel

    def _compose(self, block: PacketBlock) -> tuple[bytearray, tuple[int, ...]]:
        """Build a changed block: with reports and quirk bytes, without lost packets."""
        data, ends = bytearray(), []
        if self._is_reporting(block):
            self._report_after(self._loop_us + block.due_us)
            for report in self.record.reports(self._content, self._number):
                data += report.framed()
                ends.append(len(data))
        self._stamp(block)
        bounds = [*(head.at for head in block.heads), len(block.wire)]
        for place, (start, end) in enumerate(pairwise(bounds)):
            if self._behaviour.lose and self._rng.random() < self._behaviour.lose:
                self.record.lost.append((self._number, place))
                continue
            data += self._quirk_bytes()
            data += block.wire[start:end]
            ends.append(len(data))
        return data, tuple(ends)

    def _quirk_bytes(self) -> bytes:
        """Extra bytes before a packet, for a random share of packets."""
        if not self._quirks or self._rng.random() >= _QUIRK_SHARE:
            return b""
        quirk = self._rng.choice(sorted(self._quirks))
        if quirk == ServerQuirk.UNASSIGNED_CHANNEL:
            return frame(self._odd_channel, bytes((0x80, 96, *self._rng.randbytes(30))))
        if quirk == ServerQuirk.CRLF_BEFORE_FRAMES:
            return b"\r\n"
        return bytes(self._rng.choices(_NOISE, k=self._rng.randrange(1, 40)))

"""Puts the RTP packets of a UDP port back into the order of their sequence numbers (quirk 16)."""

from dataclasses import dataclass, field

from kilocam.media.rtsp.packet_filter import RTCP

WAIT_US = 200_000
"""Time to wait for a missing packet before it counts as lost."""
MAX_HELD_PACKETS = 4096
MAX_HELD_BYTES = 8 << 20
_MAX_DROPOUT = 16_384
"""A larger step forward in the sequence numbers is a restart, not packet loss. An outage that long
would have ended the session, which allows 10 s of silence."""
_MAX_MISORDER = 512
_RESTART_PACKETS = 3
"""This number of consecutive packets far from the expected sequence number means that the sender
has restarted its numbering."""
_MAX_SOURCES = 4
_RTP_HEADER = 12


@dataclass(slots=True)
class _Source:
    """The packets of one SSRC; sequence numbers are extended beyond 16 bits."""

    expected: int
    is_started: bool = False
    """False while the first packets wait for earlier ones."""
    held: dict[int, tuple[int, bytes]] = field(default_factory=dict)
    """Arrival time and data of waiting packets, in the order of arrival."""
    strays: list[bytes] = field(default_factory=list)


class ReorderBuffer:
    """Passes packets on at once while none is missing; otherwise holds them for up to 200 ms."""

    def __init__(self) -> None:
        self._sources: dict[bytes, _Source] = {}
        self._ready: list[bytes] = []
        self._held_bytes = 0
        self.received = 0
        """Number of RTP packets that were passed on."""
        self.lost = 0
        """Number of packets that were still missing when later ones were passed on."""
        self.newest = (0, 0)
        """SSRC and extended sequence number of the last packet passed on."""

    def add(self, packet: bytes, now_us: int) -> None:
        """Take a datagram. RTCP passes; repeated, late and invalid packets are dropped."""
        if len(packet) < 8 or packet[0] >> 6 != 2:
            return
        if packet[1] in RTCP:
            self._ready.append(packet)
        elif len(packet) >= _RTP_HEADER:
            self._add_rtp(packet, now_us)

    def take(self, now_us: int | None) -> list[bytes]:
        """Remove and return the packets that are in order or have waited enough; with None, all."""
        for source in self._sources.values():
            if source.held:
                self._give_up(source, None if now_us is None else now_us - WAIT_US)
        ready, self._ready = self._ready, []
        last = next((packet for packet in reversed(ready) if packet[1] not in RTCP), b"")
        if (sender := self._sources.get(last[8:12])) is not None:
            self.newest = int.from_bytes(last[8:12], "big"), (sender.expected - 1) & 0xFFFFFFFF
        return ready

    def _add_rtp(self, packet: bytes, now_us: int) -> None:
        seq = packet[2] << 8 | packet[3]
        source = self._sources.get(packet[8:12]) or self._begin(packet[8:12], seq)
        step = (seq - source.expected + 0x8000 & 0xFFFF) - 0x8000
        if not -_MAX_MISORDER <= step <= _MAX_DROPOUT:
            self._add_stray(source, packet, now_us)
            return
        source.strays.clear()
        if not step and source.is_started:
            self._ready.append(packet)
            self.received += 1
            source.expected += 1
            if source.held:
                self._release(source)
        elif (step > 0 or not source.is_started) and source.expected + step not in source.held:
            source.held[source.expected + step] = now_us, packet
            self._held_bytes += len(packet)
            if len(source.held) > MAX_HELD_PACKETS or self._held_bytes > MAX_HELD_BYTES:
                self._give_up(source, None)

    def _begin(self, ssrc: bytes, seq: int) -> _Source:
        self._forget(ssrc)
        if len(self._sources) >= _MAX_SOURCES:
            self._forget(next(iter(self._sources)))
        source = self._sources[ssrc] = _Source(seq)
        return source

    def _forget(self, ssrc: bytes) -> None:
        if (source := self._sources.pop(ssrc, None)) is not None:
            self._give_up(source, None)

    def _add_stray(self, source: _Source, packet: bytes, now_us: int) -> None:
        """Collect a packet whose sequence number is far off. Several in a row restart the count.

        So a restarted encoder is followed, but a single wrong number is not (RFC 3550 section A.1).
        """
        source.strays.append(packet)
        if len(source.strays) == _RESTART_PACKETS:
            self._begin(packet[8:12], packet[2] << 8 | packet[3])
            for stray in source.strays:
                self._add_rtp(stray, now_us)

    def _release(self, source: _Source) -> None:
        """Pass on the held packets that follow without a gap."""
        while (found := source.held.pop(source.expected, None)) is not None:
            self._ready.append(found[1])
            self._held_bytes -= len(found[1])
            self.received += 1
            source.expected += 1

    def _give_up(self, source: _Source, before_us: int | None) -> None:
        """Pass on the packets held since `before_us` or longer; the gaps count as lost."""
        overdue = [n for n, (at, _) in source.held.items() if before_us is None or at <= before_us]
        if not overdue:
            return
        last = max(overdue)
        for number in sorted(source.held):
            if source.expected <= number <= last or not source.is_started:
                self.lost += number - source.expected if source.is_started else 0
                source.expected, source.is_started = number, True
                self._release(source)

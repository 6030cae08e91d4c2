"""Reads RTCP sender reports and BYE packets, and builds reports (RFC 3550 section 6).

Cameras send malformed packets (quirk 18), so parsing never fails: it stops at the first invalid
data.
"""

import struct
from collections.abc import Iterator
from dataclasses import dataclass

RECEIVER_SSRC = 0x4B430001
"""The SSRC in the RTCP packets that Kilocam sends as a receiver."""
_SENDER, _RECEIVER, _DESCRIPTION, _BYE = 200, 201, 202, 203
_UNIX_EPOCH = 2_208_988_800
"""Seconds from 1900 to 1970."""
_ERA = 1 << 32
_SENDER_INFO = struct.Struct(">4xQI8x")


@dataclass(frozen=True, slots=True, kw_only=True)
class SenderReport:
    """Relates a source's RTP timestamp to its wall clock."""

    ntp: int
    """Seconds since 1900 as 32.32 fixed-point number."""
    rtp_timestamp: int

    @property
    def ntp_us(self) -> int:
        """Wall time in microseconds since 1970; values before 1968 mean after 2036 (RFC 2030)."""
        seconds, fraction = self.ntp >> 32, self.ntp & 0xFFFFFFFF
        if seconds < 1 << 31:
            seconds += _ERA
        return (seconds - _UNIX_EPOCH) * 1_000_000 + (fraction * 1_000_000 + (1 << 31) >> 32)


@dataclass(frozen=True, slots=True, kw_only=True)
class ReceptionReport:
    """The loss statistics of one RTP source, for an RTCP receiver report."""

    ssrc: int
    highest_seq: int
    lost_share: float
    """The share of packets lost since the last report, from 0 to 1."""
    lost: int


def receiver_report(reception: ReceptionReport | None = None) -> bytes:
    """A receiver report with the required source description.

    Jitter and delay are 0, because packets that are read at intervals have no arrival times.
    """
    block = b""
    if reception is not None:
        loss = min(255, int(reception.lost_share * 256)) << 24 | min(reception.lost, 0x7FFFFF)
        block = struct.pack(">III12x", reception.ssrc, loss, reception.highest_seq)
    head = struct.pack(">BBHI", 0x80 | bool(block), _RECEIVER, 1 + len(block) // 4, RECEIVER_SSRC)
    return head + block + _source_description(RECEIVER_SSRC)


def sender_report(ssrc: int, ntp: int, rtp_timestamp: int) -> bytes:
    """A sender report with the required source description.

    Its counts are 0, because each client of a relay has got another number of packets.
    """
    report = struct.pack(">BBHIQI8x", 0x80, _SENDER, 6, ssrc, ntp % _ERA**2, rtp_timestamp)
    return report + _source_description(ssrc)


def _source_description(ssrc: int) -> bytes:
    return struct.pack(">BBHIBB7s3x", 0x81, _DESCRIPTION, 4, ssrc, 1, 7, b"Kilocam")


def parse_sender_reports(data: bytes) -> list[SenderReport]:
    """Read the sender reports of a compound packet; malformed ones are skipped."""
    bodies = (b for kind, b in _bodies(data) if kind == _SENDER and len(b) >= _SENDER_INFO.size)
    times = map(_SENDER_INFO.unpack_from, bodies)
    return [SenderReport(ntp=ntp, rtp_timestamp=timestamp) for ntp, timestamp in times]


def has_rtcp_bye(data: bytes) -> bool:
    """Whether a compound packet contains a BYE."""
    return any(kind == _BYE for kind, _ in _bodies(data))


def _bodies(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield type and body of each RTCP packet in a compound packet; the last may be cut off."""
    pos = 0
    while pos + 4 <= len(data) and data[pos] >> 6 == 2:
        end = pos + 4 + 4 * int.from_bytes(data[pos + 2 : pos + 4], "big")
        yield data[pos + 1], data[pos + 4 : end]
        pos = end

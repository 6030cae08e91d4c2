"""Queries on the ledger of simulated cameras, to verify recordings and to time pictures."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Literal

from kilocam.cameras.simulate.connection_history import SentPacket
from kilocam.cameras.simulate.errors import LedgerError
from kilocam.cameras.simulate.ledger import Ledger, SentUntil


@dataclass(frozen=True, slots=True, kw_only=True)
class SendingGap:
    """A period in which a camera sent nothing, with its cause."""

    start_us: int
    end_us: int
    cause: str


@dataclass(frozen=True, slots=True, kw_only=True)
class ShownPicture:
    """The last picture that a camera took before some moment."""

    loop: int
    picture: int
    taken_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class PacketDifference:
    """The first difference between stored and sent packets."""

    at: int
    """Number of equal packets before the difference."""
    what: Literal["missing", "differs", "never sent"]
    expected: SentPacket | None
    stored: bytes | None

    def __str__(self) -> str:
        if self.expected is None:
            return f"after {self.at} packets: a packet is stored that was never sent"
        kind = "RTCP" if self.expected.rtcp else f"seq {int.from_bytes(self.expected.data[2:4])}"
        place = f"track {self.expected.track}, {kind}, block {self.expected.block}"
        return f"after {self.at} packets: {self.what} ({place})"


def expected_packets(
    ledger: Ledger,
    camera: int,
    connection: int,
    *,
    rtcp: bool = True,
    until: SentUntil = "acknowledged",
) -> Iterator[bytes]:
    """The packets of a connection without interleaved headers."""
    for packet in ledger.sent(camera, connection, until=until):
        if rtcp or not packet.rtcp:
            yield packet.data


def find_sending_gaps(ledger: Ledger, camera: int, from_us: int, to_us: int) -> list[SendingGap]:
    """Periods in [from, to) in which no connection sent anything, with their causes."""
    gaps, at, cause = [], 0, "not connected"
    for start_us, end_us, ending in [*_sending(ledger, camera), (to_us, to_us, "")]:
        first_us, last_us = max(at, from_us), min(start_us, to_us)
        if first_us < last_us:
            gaps.append(SendingGap(start_us=first_us, end_us=last_us, cause=cause))
        if end_us >= at:
            at, cause = end_us, ending
    return gaps


def _sending(ledger: Ledger, camera: int) -> list[tuple[int, int, str]]:
    """(start, end, cause of the end) of each period in which blocks were sent."""
    content = ledger.content(camera)
    periods = []
    for record in ledger.connections(camera):
        at, end = record.first, record.acknowledged.block
        for skip in record.skips:
            if at < skip.first <= end:
                periods.append(
                    (
                        record.sent_us(content, at),
                        record.due_us(content, skip.first),
                        str(skip.cause),
                    )
                )
            at = max(at, skip.first + skip.count)
        if at < end:
            end_us = record.due_us(content, end)
            if record.closed_us:
                end_us = min(end_us, record.closed_us)
            periods.append((record.sent_us(content, at), end_us, record.reason or "not yet sent"))
    return sorted(periods)


def find_shown_picture(ledger: Ledger, camera: int, wall_us: int) -> ShownPicture | None:
    """The newest picture at a moment; `None` before the first one, or without video."""
    timeline, content = ledger.cameras[camera], ledger.content(camera)
    found = content.picture_at(timeline.camera_us(wall_us))
    if found is None:
        return None
    loop, picture = found
    return ShownPicture(
        loop=loop, picture=picture, taken_us=timeline.wall_us(content.picture_us(loop, picture))
    )


def picture_taken_us(ledger: Ledger, camera: int, picture: int, *, near_us: int) -> int:
    """Time of a picture, in the loop where it is nearest to `near_us`."""
    timeline, content = ledger.cameras[camera], ledger.content(camera)
    if not 0 <= picture < content.pictures:
        raise LedgerError(
            f"camera {camera}: has no picture {picture}; its loop has {content.pictures}"
        )
    loop = max(0, timeline.camera_us(near_us)) // content.loop_us(1)
    moments = (
        timeline.wall_us(content.picture_us(near, picture))
        for near in range(max(0, loop - 1), loop + 2)
    )
    return min(moments, key=lambda moment: abs(moment - near_us))


def compare_packets(
    ledger: Ledger, camera: int, connection: int, stored: Iterable[bytes], *, rtcp: bool = True
) -> PacketDifference | None:
    """Find the first difference between stored and sent packets; `None` if there is none.

    The stored packets may end anywhere between the last acknowledged and the last written one.
    """
    record = ledger.connections(camera)[connection]
    content = ledger.content(camera)
    remaining = iter(stored)
    at = 0
    for packet in record.sent(content, record.written):
        if packet.rtcp and not rtcp:
            continue
        data = next(remaining, None)
        if data is None:
            missing = PacketDifference(at=at, what="missing", expected=packet, stored=None)
            sure = sum(rtcp or not p.rtcp for p in record.sent(content, record.acknowledged))
            return missing if at < sure else None
        if data != packet.data:
            return PacketDifference(at=at, what="differs", expected=packet, stored=data)
        at += 1
    surplus = next(remaining, None)
    if surplus is None:
        return None
    return PacketDifference(at=at, what="never sent", expected=None, stored=surplus)

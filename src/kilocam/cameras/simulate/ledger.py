"""The ledger of all simulated cameras: its file, and queries to verify recordings.

The file has JSON lines. The packets are in separate content files, one for each packet loop. "Sent"
means acknowledged by the client's kernel. Data that was written but not acknowledged may have
arrived or not. So a recording must contain all acknowledged packets, and none beyond those written.
"""

import json
from array import array
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal, Self, TypeAlias

from kilocam.cameras.simulate.connection_history import (
    CameraTimeline,
    ConnectionHistory,
    SentPacket,
    SentPosition,
    SentTrack,
    SkipCause,
    SkippedBlocks,
)
from kilocam.cameras.simulate.errors import LedgerError
from kilocam.cameras.simulate.packet_loop import PacketLoop
from kilocam.core.files import write_atomic

_VERSION = 1
SentUntil: TypeAlias = Literal["acknowledged", "written"]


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


class Ledger:
    """All cameras with their packet loops and connections."""

    def __init__(self) -> None:
        self.contents: dict[str, PacketLoop] = {}
        self.cameras: dict[int, CameraTimeline] = {}
        self._connections: dict[int, list[ConnectionHistory]] = {}

    def add_camera(self, timeline: CameraTimeline, content: PacketLoop) -> None:
        """Add a camera, before any client plays it."""
        self.contents[content.digest] = content
        self.cameras[timeline.camera] = timeline
        self._connections[timeline.camera] = []

    def add(self, record: ConnectionHistory) -> None:
        """Add a new connection; its number must be the next one of its camera."""
        assert record.connection == len(self._connections[record.timeline.camera])
        self._connections[record.timeline.camera].append(record)

    def content(self, camera: int) -> PacketLoop:
        """The packet loop of a camera."""
        return self.contents[self.cameras[camera].content]

    def connections(self, camera: int) -> list[ConnectionHistory]:
        """All connections of a camera, oldest first."""
        return self._connections[camera]

    # -- queries -------------------------------------------------------------------------------

    def sent(
        self, camera: int, connection: int, *, until: SentUntil = "acknowledged"
    ) -> Iterator[SentPacket]:
        """All packets of a connection, RTP and RTCP, in the order sent."""
        record = self._connections[camera][connection]
        mark = record.acknowledged if until == "acknowledged" else record.written
        return record.sent(self.content(camera), mark)

    def expected_packets(
        self, camera: int, connection: int, *, rtcp: bool = True, until: SentUntil = "acknowledged"
    ) -> Iterator[bytes]:
        """The same packets without interleaved headers."""
        for packet in self.sent(camera, connection, until=until):
            if rtcp or not packet.rtcp:
                yield packet.data

    def missing(self, camera: int, from_us: int, to_us: int) -> list[SendingGap]:
        """Periods in [from, to) in which no connection sent anything, with their causes."""
        gaps, at, cause = [], 0, "not connected"
        for start_us, end_us, ending in [*self._sending(camera), (to_us, to_us, "")]:
            first_us, last_us = max(at, from_us), min(start_us, to_us)
            if first_us < last_us:
                gaps.append(SendingGap(start_us=first_us, end_us=last_us, cause=cause))
            if end_us >= at:
                at, cause = end_us, ending
        return gaps

    def _sending(self, camera: int) -> list[tuple[int, int, str]]:
        """(start, end, cause of the end) of each period in which blocks were sent."""
        content = self.content(camera)
        periods = []
        for record in self._connections[camera]:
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
                periods.append(
                    (record.sent_us(content, at), end_us, record.reason or "not yet sent")
                )
        return sorted(periods)

    def picture_at(self, camera: int, wall_us: int) -> ShownPicture | None:
        """The newest picture at a moment; `None` before the first one, or without video."""
        timeline, content = self.cameras[camera], self.content(camera)
        found = content.picture_at(timeline.camera_us(wall_us))
        if found is None:
            return None
        loop, picture = found
        return ShownPicture(
            loop=loop, picture=picture, taken_us=timeline.wall_us(content.picture_us(loop, picture))
        )

    def picture_us(self, camera: int, picture: int, *, near_us: int) -> int:
        """Time of a picture, in the loop where it is nearest to `near_us`."""
        timeline, content = self.cameras[camera], self.content(camera)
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

    def compare(
        self, camera: int, connection: int, stored: Iterable[bytes], *, rtcp: bool = True
    ) -> PacketDifference | None:
        """Find the first difference between stored and sent packets; `None` if there is none.

        The stored packets may end anywhere between the last acknowledged and the last written one.
        """
        record = self._connections[camera][connection]
        content = self.content(camera)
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

    # -- file ----------------------------------------------------------------------------------

    def lines(self) -> Iterator[str]:
        """The lines of the file; each line is consistent by itself."""
        yield _line("ledger", version=_VERSION)
        for timeline in self.cameras.values():
            yield _line("camera", **_values(timeline))
        for records in self._connections.values():
            for record in records:
                yield _line("connection", camera=record.timeline.camera, **_record(record))

    def save(self, path: Path) -> None:
        """Write the ledger and its content files."""
        self.save_contents(path.parent)
        write_atomic(path, "".join(self.lines()), durable=False, mode=0o644)

    def save_contents(self, folder: Path) -> None:
        """Write the missing content files."""
        folder.mkdir(parents=True, exist_ok=True)
        for content in self.contents.values():
            content.save(folder)

    @classmethod
    def load(cls, path: Path) -> Self:
        """Read a saved ledger.

        Raises:
            LedgerError: a file is missing, damaged, or has another version.
        """
        ledger = cls()
        try:
            with path.open() as file:
                ledger._read_head(path, file.readline())
                for line in file:
                    ledger._read(path.parent, json.loads(line))
        except OSError as error:
            raise LedgerError(
                f"ledger {path.name}: cannot be read ({error.strerror}); check the path"
            ) from None
        except (ValueError, KeyError, TypeError) as error:
            raise LedgerError(f"ledger {path.name}: damaged ({error}); record again") from None
        return ledger

    @staticmethod
    def _read_head(path: Path, line: str) -> None:
        if json.loads(line) != {"kind": "ledger", "version": _VERSION}:
            raise LedgerError(
                f"ledger {path.name}: not of version {_VERSION}; read it with the simulator "
                "that wrote it"
            )

    # `Any`: JSON values. Unexpected ones raise an error, which `load` reports as damage.
    def _read(self, folder: Path, line: dict[str, Any]) -> None:
        match line.pop("kind"):
            case "camera":
                timeline = CameraTimeline(**line)
                content = self.contents.get(timeline.content) or PacketLoop.load(
                    folder / f"{timeline.content}.content"
                )
                self.add_camera(timeline, content)
            case "connection":
                self.add(_parse_record(self.cameras, line))
            case other:
                raise ValueError(f"unknown kind {other!r}")


def _line(kind: str, **values: object) -> str:
    return json.dumps({"kind": kind} | values, separators=(",", ":")) + "\n"


def _values(one: CameraTimeline | ConnectionHistory | SentTrack) -> dict[str, object]:
    # `asdict` copies deeply, which takes half of the time for writing a ledger.
    return {name: getattr(one, name) for name in one.__slots__}


def _record(record: ConnectionHistory) -> dict[str, object]:
    values = _values(record)
    del values["timeline"]
    return values | {
        "tracks": [_values(track) for track in record.tracks],
        "written": [record.written.block, record.written.packets],
        "acknowledged": [record.acknowledged.block, record.acknowledged.packets],
        "skips": [[skip.first, skip.count, str(skip.cause)] for skip in record.skips],
        "checkpoints": list(record.checkpoints),
    }


def _parse_record(cameras: dict[int, CameraTimeline], line: dict[str, Any]) -> ConnectionHistory:
    return ConnectionHistory(
        **line
        | {
            "timeline": cameras[line.pop("camera")],
            "tracks": tuple(SentTrack(**track) for track in line["tracks"]),
            "written": SentPosition(*line["written"]),
            "acknowledged": SentPosition(*line["acknowledged"]),
            "skips": [
                SkippedBlocks(first=first, count=count, cause=SkipCause(cause))
                for first, count, cause in line["skips"]
            ],
            "lost": [(block, packet) for block, packet in line["lost"]],
            "jumps": [(block, added_us) for block, added_us in line["jumps"]],
            "checkpoints": array("q", line["checkpoints"]),
            "quirks": tuple(line["quirks"]),
        }
    )

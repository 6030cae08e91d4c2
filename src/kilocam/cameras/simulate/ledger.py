"""The ledger of all simulated cameras, and its file; it lets you verify recordings.

The file has JSON lines. The packets are in separate content files, one for each packet loop. "Sent"
means acknowledged by the client's kernel. Data that was written but not acknowledged may have
arrived or not. So a recording must contain all acknowledged packets, and none beyond those written.
"""

import json
from array import array
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Literal, Self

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
type SentUntil = Literal["acknowledged", "written"]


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

    def sent(
        self, camera: int, connection: int, *, until: SentUntil = "acknowledged"
    ) -> Iterator[SentPacket]:
        """All packets of a connection, RTP and RTCP, in the order sent."""
        record = self._connections[camera][connection]
        mark = record.acknowledged if until == "acknowledged" else record.written
        return record.sent(self.content(camera), mark)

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
                if json.loads(file.readline()) != {"kind": "ledger", "version": _VERSION}:
                    raise LedgerError(
                        f"ledger {path.name}: not of version {_VERSION}; read it with the "
                        "simulator that wrote it"
                    )
                for line in file:
                    ledger._read(path.parent, json.loads(line))
        except OSError as error:
            raise LedgerError(
                f"ledger {path.name}: cannot be read ({error.strerror}); check the path"
            ) from None
        except (ValueError, KeyError, TypeError) as error:
            raise LedgerError(f"ledger {path.name}: damaged ({error}); record again") from None
        return ledger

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
    timeline = cameras[line.pop("camera")]
    return ConnectionHistory(
        **{
            **line,
            "timeline": timeline,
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

"""Passes footage of sites from any API server to a machine that records.

Only such a machine applies retention, copies to the object store and serves footage to the others.
All parts of a site go to the same one, for as long as it answers. On a single machine with several
API processes they all go to the first one, because an importer has a part of its state in memory.
"""

import asyncio
import errno
import hashlib
import socket
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

from kilocam.core import KilocamError
from kilocam.core.network.stream_server import StreamServer
from kilocam.events.retention.rule_file import RetentionRuleFile
from kilocam.fleet import FleetConflict, InvalidFleetRequest, SiteCameraNames
from kilocam.recording.footage_server.errors import FootageServerError
from kilocam.recording.footage_server.network import RemoteMachine
from kilocam.recording.footage_server.network.frames import PREFIX, Frame, read_frame
from kilocam.recording.footage_server.protocol import decode_line
from kilocam.recording.log import FootageImporter, FormatError
from kilocam.run.installation.installation import Installation

_TIMEOUT_S = 120.0
"""The last part waits for the import of its whole upload."""
_MAX_PART_BYTES = 16 << 20
_REFUSALS: dict[str, type[KilocamError]] = {
    "format": FormatError,
    "conflict": FleetConflict,
    "invalid": InvalidFleetRequest,
}


class UploadForwarder:
    """Takes the place of `FootageImporter` on an API server, and raises the same errors."""

    def __init__(self, machines: Callable[[], Sequence[RemoteMachine]]) -> None:
        self._machines = machines

    def add(self, name: str, at: int, part: bytes, size: int, names: SiteCameraNames) -> int:
        """Store a part on another machine; returns how many bytes it has. Blocks."""
        machine = max(
            (each for each in self._machines() if not each.problem),
            key=lambda each: hashlib.sha256(f"{names.site}/{each.name}".encode()).digest(),
            default=None,
        )
        values = {"name": name, "at": at, "size": size, "names": asdict(names)}
        answer = machine.ask(machine.request("upload", part, **values)) if machine else None
        if answer is None:
            raise OSError(errno.EHOSTUNREACH, "no machine with the role recorder answers")
        return _stored_bytes(answer)


class LocalUploadForwarder:
    """The same for an importer on this machine, which listens at a Unix socket."""

    def __init__(self, path: Path) -> None:
        self._path = path

    def add(self, name: str, at: int, part: bytes, size: int, names: SiteCameraNames) -> int:
        """Store a part; returns how many bytes the importer has. Blocks."""
        request = Frame({"name": name, "at": at, "size": size, "names": asdict(names)}, part)
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(_TIMEOUT_S)
            connection.connect(str(self._path))
            connection.sendall(request.encode())
            with connection.makefile("rb") as answer:
                head = answer.read()[PREFIX.size :]
        if not head:
            raise OSError(errno.ECONNRESET, "the process that stores it has ended")
        return _stored_bytes(Frame(decode_line(head)))


def _stored_bytes(answer: Frame) -> int:
    head = answer.head
    if "errno" in head:
        raise OSError(head["errno"], head["why"])
    if "refused" in head:
        raise _REFUSALS[head["refused"]](head["why"])
    return int(head["have"])


class UploadReceiver:
    """Answers the request `upload` of a footage server; only holders of the key file reach it."""

    def __init__(self, importer: FootageImporter) -> None:
        self._importer = importer
        self._lock = threading.Lock()

    def answer(self, request: Frame) -> Frame:
        """Store the part. A refusal is an answer too, or this machine would count as away."""
        head = request.head
        names = SiteCameraNames(**head["names"])
        try:
            with self._lock:
                have = self._importer.add(
                    head["name"], head["at"], bytes(request.body), head["size"], names
                )
        except OSError as error:
            return Frame({"ok": True, "errno": error.errno, "why": error.strerror or str(error)})
        except tuple(_REFUSALS.values()) as error:
            kind = next(kind for kind, each in _REFUSALS.items() if isinstance(error, each))
            return Frame({"ok": True, "refused": kind, "why": str(error)})
        return Frame({"ok": True, "have": have})

    async def listen(self, path: Path) -> StreamServer:
        """Answer each `LocalUploadForwarder` until the result is closed."""

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            with suppress(OSError, EOFError, FootageServerError):
                async with asyncio.timeout(_TIMEOUT_S):
                    request = await read_frame(reader, _MAX_PART_BYTES)
                    writer.write((await asyncio.to_thread(self.answer, request)).encode())
                    await writer.drain()

        server = StreamServer(serve)
        await asyncio.to_thread(path.unlink, missing_ok=True)
        await server.listen_unix(path)
        await asyncio.to_thread(path.chmod, 0o600)
        return server


def upload_receiver(installation: Installation) -> UploadReceiver:
    """Imports into the log of this machine."""
    data = installation.data
    keep_us = RetentionRuleFile(data, installation.settings).default_keep_us
    return UploadReceiver(
        FootageImporter(
            data.footage_transfers, installation.footage[0], keep_us, installation.record_cipher
        )
    )

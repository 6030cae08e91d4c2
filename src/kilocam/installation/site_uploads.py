"""Passes footage of sites from any API server to a machine that records.

Only such a machine applies retention, copies to the object store and serves footage to the others.
All parts of a site go to the same one, for as long as it answers.
"""

import errno
import hashlib
import threading
from collections.abc import Callable, Sequence
from dataclasses import asdict

from kilocam.core import KilocamError
from kilocam.fleet import FleetConflict, InvalidFleetRequest
from kilocam.fleet.site_cameras import SiteCameraNames
from kilocam.footage_server.network import RemoteMachine
from kilocam.footage_server.network.frames import Frame
from kilocam.installation.installation import Installation
from kilocam.record import FootageImporter, FormatError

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


def upload_receiver(installation: Installation) -> UploadReceiver:
    """Imports into the log of this machine."""
    data, keep_us = installation.data, installation.settings.storage.keep
    return UploadReceiver(
        FootageImporter(
            data.footage_transfers, installation.footage[0], keep_us, installation.record_cipher
        )
    )

"""Remembers the certificate that each camera showed first (trust on first use, quirk 12)."""

import asyncio
import logging
from pathlib import Path
from urllib.parse import quote

from kilocam.cameras.ingest.errors import ConnectFailed
from kilocam.core import GapCause
from kilocam.core.files import write_atomic

log = logging.getLogger(__name__)

AUTHORITY = "authority"
"""Stored in place of a fingerprint if a certificate authority that the system trusts signed the
camera's certificate."""


class CertificatePins:
    """The SHA-256 fingerprints of one tenant's cameras, by host and port.

    Each pin is a file, so processes share them without a lock and without the database.

    Args:
        folder: the pins of all tenants; None keeps the pins in memory only.
        tenant: whose pins these are. One tenant must not decide what another one trusts.
    """

    def __init__(self, folder: Path | None = None, tenant: str = "default") -> None:
        self._folder = folder and folder / quote(tenant, safe="")
        self._unsaved: dict[tuple[str, int], str] = {}

    async def get(self, address: tuple[str, int]) -> str:
        """The pin of a camera: a fingerprint or `AUTHORITY`; empty for a new camera.

        Raises:
            ConnectFailed: the pin cannot be read. Any certificate would be accepted otherwise.
        """
        if self._folder is None or address in self._unsaved:
            return self._unsaved.get(address, "")
        path = self._folder / _file_name(address)
        try:
            return (await asyncio.to_thread(path.read_text, errors="replace")).strip()
        except FileNotFoundError, NotADirectoryError:
            return ""
        except OSError as error:
            text = f"the pinned certificate {path} cannot be read ({error.strerror}); repair it"
            raise ConnectFailed(GapCause.NOT_CONNECTED, text, answered=True) from None

    async def put(self, address: tuple[str, int], pin: str) -> None:
        """Store a pin. If the disk fails, it holds until this process ends."""
        self._unsaved[address] = pin
        if self._folder is None:
            return
        path = self._folder / _file_name(address)
        try:
            await asyncio.to_thread(_write, path, pin)
        except OSError as error:
            log.warning("certificate pin %s cannot be stored: %s", path, error.strerror)
        else:
            self._unsaved.pop(address, None)


def _file_name(address: tuple[str, int]) -> str:
    return f"{quote(address[0].lower(), safe='')}_{address[1]}"


def _write(path: Path, pin: str) -> None:
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    write_atomic(path, f"{pin}\n")

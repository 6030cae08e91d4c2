"""This machine's copy of the keys that encrypt footage (docs/design/fleet.md).

    FOLDER/TENANT/ID.key    a random key, encrypted with the key file; the id has 16 hex digits
    FOLDER/TENANT/erased    the tenant was erased

A recorder that finds no key makes one, so it never waits for another machine. `KeyExchange` brings
the keys of all machines together.
"""

import base64
import logging
import os
import re
import secrets
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

from kilocam.core import KilocamError, check_id
from kilocam.core.failures import task_failure
from kilocam.core.files import sync_directory, write_atomic
from kilocam.fleet.errors import DecryptionFailed
from kilocam.fleet.keys.address_cipher import AddressCipher
from kilocam.fleet.keys.keyring import Keyring

_KEY_NAME = re.compile(r"([0-9a-f]{16})\.key")
_ERASED = "erased"
_SECRET_BYTES = 32
_READ_AGAIN_S = 1.0
"""A process uses a destroyed key for reading at most this long."""
_RETRY_S = 1.0
_log = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class KeyFolder:
    """The files of the encrypted keys. Several processes use them at once."""

    path: Path

    def tenants(self) -> list[str]:
        """Tenants with keys, and erased ones."""
        try:
            return sorted(entry.name for entry in os.scandir(self.path) if entry.is_dir())
        except FileNotFoundError:
            return []

    def key_ids(self, tenant: str) -> list[int]:
        """The ids of a tenant's keys."""
        try:
            names = [file.name for file in self._folder(tenant).iterdir()]
        except FileNotFoundError:
            return []
        return sorted(int(found[1], 16) for name in names if (found := _KEY_NAME.fullmatch(name)))

    def read(self, tenant: str, key_id: int) -> str:
        """An encrypted key."""
        return self._file(tenant, key_id).read_text(errors="replace")

    def write(self, tenant: str, key_id: int, wrapped: str) -> None:
        """Store an encrypted key durably."""
        self._create(tenant)
        write_atomic(self._file(tenant, key_id), wrapped)

    def is_erased(self, tenant: str) -> bool:
        """Whether this machine knows that the tenant was erased."""
        return (self._folder(tenant) / _ERASED).exists()

    def erase(self, tenant: str) -> None:
        """Note that a tenant was erased; overwrite and delete its keys."""
        self._create(tenant)
        folder = self._folder(tenant)
        write_atomic(folder / _ERASED, "")
        for file in folder.iterdir():
            if file.name != _ERASED:
                with suppress(FileNotFoundError):
                    _overwrite(file)
                    file.unlink()
        sync_directory(folder)

    def forget_erasure(self, tenant: str) -> None:
        """Accept keys of the tenant again, because a restored database has it."""
        (self._folder(tenant) / _ERASED).unlink(missing_ok=True)

    def _create(self, tenant: str) -> None:
        for folder in (self.path, self._folder(tenant)):
            folder.mkdir(mode=0o700, exist_ok=True)
            sync_directory(folder.parent)

    def _folder(self, tenant: str) -> Path:
        return self.path / check_id("tenant", tenant)

    def _file(self, tenant: str, key_id: int) -> Path:
        return self._folder(tenant) / f"{key_id:016x}.key"


def _overwrite(file: Path) -> None:
    descriptor = os.open(file, os.O_WRONLY | os.O_NOFOLLOW | os.O_CLOEXEC)
    try:
        os.write(descriptor, bytes(os.fstat(descriptor).st_size))
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


@dataclass(frozen=True, slots=True)
class _KnownKeys:
    """The keys of one tenant at one moment."""

    read_s: float
    erased: bool = False
    secrets: dict[int, bytes] = field(default_factory=dict, repr=False)
    problem: str = ""
    """Why some keys could not be read."""


class FootageKeys:
    """The secrets of the tenants' keys, for all threads; implements `TenantKeys` of the log."""

    def __init__(
        self,
        folder: Path,
        keyring: Callable[[], Keyring],
        monotonic_s: Callable[[], float] = time.monotonic,
    ) -> None:
        """Neither `folder` nor `keyring` is touched before a key is needed."""
        self._folder = KeyFolder(folder)
        self._keyring = keyring
        self._monotonic_s = monotonic_s
        self._known: dict[str, _KnownKeys] = {}
        self._writing: dict[str, tuple[int, bytes]] = {}
        self._unsaved: dict[tuple[str, int], bytes] = {}
        self._lock = threading.Lock()

    def writing_key(self, tenant: str) -> tuple[int, bytes]:
        """Id and secret of the key for new footage. Only the first call for a tenant uses files."""
        key = self._writing.get(tenant)
        if key is None:
            with self._lock:
                key = self._writing.get(tenant) or self._first_writing_key(tenant)
                self._writing[tenant] = key
        return key

    def find(self, tenant: str, key_id: int) -> bytes | None:
        """The secret of a key; None if it was destroyed or has not reached this machine."""
        known = self._known.get(tenant)
        if (
            known is None
            or key_id not in known.secrets
            or self._monotonic_s() - known.read_s > _READ_AGAIN_S
        ):
            known = self._read(tenant)
        return known.secrets.get(key_id) or self._unsaved.get((tenant, key_id))

    def why_missing(self, tenant: str, key_id: int) -> str:
        """Why `find` has no key, with the remedy."""
        known = self._known.get(tenant) or self._read(tenant)
        if known.erased:
            return f"tenant {tenant} was erased and its key destroyed, so it is gone for good"
        return known.problem or (
            f"its key {key_id:016x} is not on this machine; it comes from the database, so start "
            "the database and the machine that recorded it, or restore `footage-keys` from a backup"
        )

    def _read(self, tenant: str) -> _KnownKeys:
        now_s, found, problem = self._monotonic_s(), dict[int, bytes](), ""
        erased = False
        try:
            erased = self._folder.is_erased(tenant)
            for key_id in () if erased else self._folder.key_ids(tenant):
                try:
                    wrapped = self._folder.read(tenant, key_id)
                    text = AddressCipher(self._keyring()).unseal(wrapped, _context(tenant, key_id))
                    found[key_id] = base64.b64decode(text)
                except DecryptionFailed:
                    problem = (
                        f"the key file does not open key {key_id:016x} of tenant {tenant}; "
                        "use the key file of the other machines, or restore it from a backup"
                    )
        except (OSError, KilocamError) as error:
            problem = f"the keys of tenant {tenant} cannot be read: {error}"
        known = self._known[tenant] = _KnownKeys(now_s, erased, found, problem)
        return known

    def _first_writing_key(self, tenant: str) -> tuple[int, bytes]:
        known = self._read(tenant)
        if known.secrets:
            return min(known.secrets.items())  # the same one on all machines
        # The id fits a `bigint`, and is not 0, which means "not encrypted".
        key_id, secret = secrets.randbelow((1 << 63) - 1) + 1, secrets.token_bytes(_SECRET_BYTES)
        if known.erased:
            return key_id, secret  # of a camera that is about to stop; nobody may read it
        try:
            self._save(tenant, key_id, secret)
        except (OSError, KilocamError) as error:
            _log.error(
                "tenant %s: its new key cannot be stored in %s (%s); recording goes on, but the "
                "footage is lost if Kilocam stops now: free space there or make it writable",
                tenant,
                self._folder.path,
                error,
            )
            self._unsaved[tenant, key_id] = secret
            threading.Thread(
                target=self._save_later, args=(tenant, key_id), name="footage-key", daemon=True
            ).start()
        return key_id, secret

    def _save(self, tenant: str, key_id: int, secret: bytes) -> None:
        text = base64.b64encode(secret).decode()
        wrapped = AddressCipher(self._keyring()).seal(text, _context(tenant, key_id))
        self._folder.write(tenant, key_id, wrapped)

    def _save_later(self, tenant: str, key_id: int) -> None:
        failure = task_failure("storing a new key for footage", "disks", tenant=tenant)
        while (tenant, key_id) in self._unsaved:
            failure.report(
                f"{self._folder.path} cannot be written, so new footage is lost if Kilocam stops: "
                "free space there or make it writable"
            )
            time.sleep(_RETRY_S)
            with suppress(OSError, KilocamError):
                self._save(tenant, key_id, self._unsaved[tenant, key_id])
                del self._unsaved[tenant, key_id]
        failure.clear()
        _log.warning("tenant %s: its new key is stored now", tenant)


def _context(tenant: str, key_id: int) -> str:
    """Has spaces, so it is never the context of a camera's address."""
    return f"footage key {key_id:016x} of {tenant}"

"""The installation's keys, in one file with mode 600 that the first start creates.

`DATA/keys.json`, or `security.key_file`, the same on all machines of an installation:

    {"version": 1, "keys": [{"id": "…", "use": "camera", "secret": "base64 of 32 bytes"}, …]}

New data gets the last key of its use; older keys still read older data. If the file is lost, all
sign-ins end, the addresses of cameras outside the settings file and encrypted footage are lost, and
the embedded database stays locked until `kilocam rekey`.
"""

import base64
import binascii
import json
import os
import secrets
import stat
from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path
from typing import Self

from kilocam.core import ConfigError
from kilocam.core.files import file_lock, write_atomic

_VERSION = 1
_SECRET_BYTES = 32


class KeyUse(StrEnum):
    """The single purpose of a key."""

    CAMERA = "camera"
    """Encrypts camera addresses, which contain credentials, and the keys of footage. The keys that
    sign exported cases are derived from it."""
    SESSION = "session"
    """Signs sessions and sign-in links."""
    CAPABILITY = "capability"
    """Signs media URLs and requests between machines."""
    DATABASE = "database"
    """Database passwords and tenant signatures are derived from it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SecretKey:
    """One key; encrypted and signed texts contain its `id`."""

    id: str
    use: KeyUse
    secret: bytes = field(repr=False)


class Keyring:
    """The keys of one file."""

    def __init__(self, keys: Sequence[SecretKey]) -> None:
        self._keys = tuple(keys)

    @classmethod
    def open(cls, path: Path) -> Self:
        """Read the file; create it, or keys that it lacks. Several processes may do so at once.

        Raises:
            ConfigError: it is not a key file, other users can read it, or reading or writing fails.
        """
        try:
            # A complete file needs no lock, so its directory may be read-only.
            if path.exists() and not _missing_uses(keys := _read(path)):
                return cls(keys)
            with file_lock(path.with_name(f"{path.name}.lock")):
                keys = _read(path) if path.exists() else []
                if missing := _missing_uses(keys):
                    keys += [
                        SecretKey(
                            id=secrets.token_hex(4),
                            use=use,
                            secret=secrets.token_bytes(_SECRET_BYTES),
                        )
                        for use in missing
                    ]
                    _write(path, keys)
        except OSError as error:
            raise ConfigError(
                f"key file {path}: {error.strerror}; make its directory writable, or name another "
                "with security.key_file"
            ) from None
        return cls(keys)

    def newest(self, use: KeyUse) -> SecretKey:
        """The key for new data."""
        return self.keys_for(use)[-1]

    def keys_for(self, use: KeyUse) -> list[SecretKey]:
        """All keys of a use, oldest first."""
        return [key for key in self._keys if key.use is use]

    def find(self, use: KeyUse, key_id: str) -> SecretKey | None:
        """The key with this id, if the file has it."""
        return next((key for key in self._keys if key.use is use and key.id == key_id), None)


def _missing_uses(keys: Sequence[SecretKey]) -> list[KeyUse]:
    return [use for use in KeyUse if not any(key.use is use for key in keys)]


def _read(path: Path) -> list[SecretKey]:
    status = path.stat()
    # Kubernetes mounts a secret for root, and lets the group of the process read it.
    is_mounted_secret = status.st_uid == 0 and os.geteuid() != 0
    if stat.S_IMODE(status.st_mode) & (0o037 if is_mounted_secret else 0o077):
        raise ConfigError(f"key file {path} can be read by others: run `chmod 600 {path}`")
    try:
        content = json.loads(path.read_text())
        version, items = content["version"], content["keys"]
        keys = [
            SecretKey(
                id=i["id"],
                use=KeyUse(i["use"]),
                secret=base64.b64decode(i["secret"], validate=True),
            )
            for i in items
        ]
    except ValueError, KeyError, TypeError, binascii.Error:
        raise ConfigError(
            f"key file {path} is not a key file of Kilocam: restore it from a backup"
        ) from None
    if version != _VERSION:
        raise ConfigError(
            f"key file {path} has version {version}, this Kilocam knows {_VERSION}: upgrade Kilocam"
        )
    if any(len(key.secret) != _SECRET_BYTES for key in keys):
        raise ConfigError(f"key file {path} has a key that is not 32 bytes long: restore the file")
    return keys


def _write(path: Path, keys: Sequence[SecretKey]) -> None:
    items = [
        {"id": key.id, "use": key.use, "secret": base64.b64encode(key.secret).decode()}
        for key in keys
    ]
    write_atomic(path, json.dumps({"version": _VERSION, "keys": items}, indent=1))

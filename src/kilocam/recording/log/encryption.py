"""Encrypts and decrypts the payloads of records (docs/reference/log-format.md, "Encryption").

The hash in a header is that of the stored bytes. So recovery, compaction, copies and
`kilocam verify` need no key.
"""

import os
import struct
import zlib
from typing import TYPE_CHECKING, Protocol

from blake3 import blake3

from kilocam.core import Gap, GapCause
from kilocam.recording.log.errors import FootageLocked
from kilocam.recording.log.format import (
    NOT_ENCRYPTED,
    RecordHeader,
    RecordKind,
    gap_payload,
    unpack_header,
)

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

# Offsets in a header.
_LENGTH, _FLAGS, _KEY_ID, _NAME_LENGTHS, _NAMES = 8, 12, 96, 148, 152
_NONCE_BYTES = 12
_NO_HASH = bytes(32)
_UINT32, _UINT64 = struct.Struct("<I"), struct.Struct("<Q")


class TenantKeys(Protocol):
    """The keys of the tenants. Calls come from several threads and never wait for a server."""

    def writing_key(self, tenant: str) -> tuple[int, bytes]:
        """Id and secret of the key for new footage. There always is one."""

    def find(self, tenant: str, key_id: int) -> bytes | None:
        """The secret of a key; None if this machine does not have it."""

    def why_missing(self, tenant: str, key_id: int) -> str:
        """Why `find` has no key, with the remedy."""


class _NoKeys:
    def writing_key(self, tenant: str) -> tuple[int, bytes]:
        raise FootageLocked(f"footage of tenant {tenant} cannot be encrypted without keys")

    def find(self, tenant: str, key_id: int) -> None:  # noqa: ARG002 - `TenantKeys`
        return None

    def why_missing(self, tenant: str, key_id: int) -> str:  # noqa: ARG002 - `TenantKeys`
        return "it is encrypted: read it with the data directory and key file of its installation"


class RecordCipher:
    """Converts between plain and encrypted records."""

    def __init__(self, keys: TenantKeys, *, encrypts: bool) -> None:
        self.encrypts = encrypts
        """Whether new footage is stored encrypted. Stored footage is decrypted in any case."""
        self._keys = keys

    def encrypt(self, header: bytes, payload: bytes) -> tuple[bytes, bytes]:
        """Header and payload of the encrypted record; length and hash in `header` are ignored."""
        tenant = header[_NAMES : _NAMES + header[_NAME_LENGTHS]].decode()
        key_id, secret = self._keys.writing_key(tenant)
        nonce = os.urandom(_NONCE_BYTES)
        stored = _record_key(secret, header).encrypt(nonce, payload, None)
        key = _UINT64.pack(key_id) + nonce
        return _changed_header(header, len(stored), key, blake3(stored).digest()), stored

    def decrypt(self, header: RecordHeader, record: bytes) -> tuple[RecordHeader, bytes]:
        """Decrypt a record. If it was tampered with, its payload is empty and fails the hash check.

        A gap without its key keeps its times, so that timelines need no key.

        Raises:
            FootageLocked: the key of a piece or session was destroyed, or is not on this machine.
        """
        if not header.key_id:
            return header, record
        packed = record[: header.header_length]
        payload = self._plain_payload(header, packed, memoryview(record)[header.header_length :])
        leaf = _NO_HASH if payload is None else blake3(payload).digest()
        plain = _changed_header(packed, len(payload or b""), NOT_ENCRYPTED, leaf)
        return unpack_header(plain), plain + (payload or b"")

    def _plain_payload(
        self, header: RecordHeader, packed: bytes, stored: memoryview
    ) -> bytes | None:
        from cryptography.exceptions import InvalidTag

        secret = self._keys.find(header.tenant, header.key_id)
        if secret is None:
            reason = self._keys.why_missing(header.tenant, header.key_id)
            if header.kind != RecordKind.GAP:
                raise FootageLocked(f"footage of camera {header.key} cannot be read: {reason}")
            start_us, end_us = header.wall_us, header.wall_us + header.duration_us
            gap = Gap(start_us=start_us, end_us=end_us, cause=GapCause.UNKNOWN, detail=reason)
            return gap_payload(gap)
        try:
            return _record_key(secret, packed).decrypt(header.nonce, stored, None)
        except InvalidTag:
            return None


NO_KEYS = RecordCipher(_NoKeys(), encrypts=False)
"""The cipher of an installation without keys: it reads and writes only unencrypted records."""


def _record_key(secret: bytes, header: bytes) -> AESGCM:
    """The key of one record, which binds the payload to camera and time.

    One AES-GCM key may be used with 2^32 random nonces (NIST SP 800-38D, section 8.3). A thousand
    cameras would reach that in 25 days.
    """
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    fields = header[:_LENGTH] + header[_FLAGS:_KEY_ID] + header[_NAME_LENGTHS : -_UINT32.size]
    return AESGCM(blake3(fields, key=secret).digest())


def _changed_header(header: bytes, payload_length: int, key: bytes, leaf: bytes) -> bytes:
    changed = b"".join(
        (
            header[:_LENGTH],
            _UINT32.pack(payload_length),
            header[_FLAGS:_KEY_ID],
            key,
            leaf,
            header[_NAME_LENGTHS : -_UINT32.size],
        )
    )
    return changed + _UINT32.pack(zlib.crc32(changed))

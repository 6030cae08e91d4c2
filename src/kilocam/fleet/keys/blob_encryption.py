"""Encrypts footage outside the log with the key of its tenant, such as a part of a kept clip.

A blob is: magic (4 bytes), key id (8), nonce (12), the data with AES-256-GCM, its tag (16). It
decrypts only under the name that it was encrypted for, so parts cannot be exchanged.
"""

import os
import struct

from blake3 import blake3
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from kilocam.fleet.errors import DecryptionFailed
from kilocam.fleet.keys.footage_keys import FootageKeys

_MAGIC = b"\xc5KCE"
_NONCE_BYTES, _TAG_BYTES = 12, 16
_HEAD = struct.Struct(f"<4sQ{_NONCE_BYTES}s")
BLOB_OVERHEAD = _HEAD.size + _TAG_BYTES


def is_encrypted_blob(start: bytes) -> bool:
    """Whether stored bytes begin like a blob; an MP4 file or a log file does not."""
    return start.startswith(_MAGIC)


def encrypt_blob(keys: FootageKeys, tenant: str, name: str, data: bytes) -> bytes:
    """Encrypt `data` under a name. The first call for a tenant blocks for the disk."""
    key_id, secret = keys.writing_key(tenant)
    nonce = os.urandom(_NONCE_BYTES)
    return _HEAD.pack(_MAGIC, key_id, nonce) + _blob_key(secret, name).encrypt(nonce, data, None)


def decrypt_blob(keys: FootageKeys, tenant: str, name: str, stored: bytes) -> bytes:
    """The data of a blob.

    Raises:
        DecryptionFailed: its key is missing, or it was changed.
    """
    damaged = DecryptionFailed("it is damaged: restore it from a backup")
    if len(stored) < BLOB_OVERHEAD or not is_encrypted_blob(stored):
        raise damaged
    _, key_id, nonce = _HEAD.unpack_from(stored)
    secret = keys.find(tenant, key_id)
    if secret is None:
        raise DecryptionFailed(keys.why_missing(tenant, key_id))
    try:
        return _blob_key(secret, name).decrypt(nonce, memoryview(stored)[_HEAD.size :], None)
    except InvalidTag:
        raise damaged from None


def _blob_key(secret: bytes, name: str) -> AESGCM:
    return AESGCM(blake3(_MAGIC + name.encode(), key=secret).digest())

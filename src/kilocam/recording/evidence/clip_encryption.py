"""An encrypted clip is a sequence of blobs of equal size, so that any range can be read."""

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing

from kilocam.fleet import DecryptionFailed, FootageKeys
from kilocam.fleet.keys.blob_encryption import (
    BLOB_OVERHEAD,
    decrypt_blob,
    encrypt_blob,
    is_encrypted_blob,
)
from kilocam.recording.evidence.cases import StoredFile
from kilocam.recording.evidence.clip_copies import ClipUnavailable

_PART_BYTES = 256 << 10
"""Plain bytes in each blob but the last; part of the stored format."""
_STORED_PART_BYTES = _PART_BYTES + BLOB_OVERHEAD

ReadStored = Callable[[int, int], AsyncGenerator[bytes]]
"""Yields those stored bytes of [start, end) that exist."""


class ClipEncryptor:
    """Turns the chunks of one clip into stored bytes; without `keys` they stay plain. Blocks."""

    def __init__(self, keys: FootageKeys | None, tenant: str, clip_id: str) -> None:
        self.size = 0
        """Plain bytes so far."""
        self._keys, self._tenant, self._clip_id = keys, tenant, clip_id
        self._waiting = bytearray()
        self._number = 0

    def add(self, chunk: bytes, *, is_last: bool = False) -> bytes:
        """The next bytes to store, perhaps none."""
        self.size += len(chunk)
        if self._keys is None:
            return chunk
        self._waiting += chunk
        blobs: list[bytes] = []
        while len(self._waiting) >= (1 if is_last else _PART_BYTES):
            part, name = bytes(self._waiting[:_PART_BYTES]), f"{self._clip_id}/{self._number}"
            blobs.append(encrypt_blob(self._keys, self._tenant, name, part))
            del self._waiting[:_PART_BYTES]
            self._number += 1
        return b"".join(blobs)


async def read_plain(
    keys: FootageKeys | None, tenant: str, clip: StoredFile, read: ReadStored, span: range
) -> AsyncGenerator[bytes]:
    """Those bytes in `span` of the MP4 file that exist, whether it is stored encrypted or not.

    Raises:
        ClipUnavailable: its key is missing, or a part was changed.
    """
    if keys is None or not is_encrypted_blob(b"".join([each async for each in read(0, 4)])):
        chunks = read(span.start, span.stop)
    else:
        chunks = _decrypted(keys, tenant, clip, read, span)
    async with aclosing(chunks):
        async for chunk in chunks:
            yield chunk


async def _decrypted(
    keys: FootageKeys, tenant: str, clip: StoredFile, read: ReadStored, span: range
) -> AsyncGenerator[bytes]:
    number, end = span.start // _PART_BYTES, -(-span.stop // _PART_BYTES)
    waiting = bytearray()
    async with aclosing(read(number * _STORED_PART_BYTES, end * _STORED_PART_BYTES)) as chunks:
        async for chunk in chunks:
            waiting += chunk
            while number < end:
                at = number * _PART_BYTES
                length = min(_PART_BYTES, clip.size - at) + BLOB_OVERHEAD
                if len(waiting) < length:
                    break
                blob, name = bytes(waiting[:length]), f"{clip.id}/{number}"
                try:
                    part = await asyncio.to_thread(decrypt_blob, keys, tenant, name, blob)
                except DecryptionFailed as error:
                    raise ClipUnavailable(f"clip {clip.id} cannot be read: {error}") from None
                yield part[max(0, span.start - at) : span.stop - at]
                del waiting[:length]
                number += 1

"""Encrypts a temporary file of footage; by default its key exists only in memory."""

import os

_BLOCK = 16


class ScratchKey:
    """AES-256-CTR for one file, which is read and written at any offset.

    It detects no changes; the hashes of the records in the file do.
    """

    def __init__(self, secret: bytes = b"") -> None:
        self._secret = secret or os.urandom(32)

    def apply(self, data: bytes, offset: int) -> bytes:
        """Encrypt or decrypt the bytes at `offset` of the file."""
        from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

        block, skipped = divmod(offset, _BLOCK)
        counter = modes.CTR(block.to_bytes(_BLOCK, "big"))
        stream = Cipher(algorithms.AES(self._secret), counter).encryptor()
        stream.update(bytes(skipped))
        return stream.update(data)

"""Encryption of camera addresses, which contain credentials, and other secrets with AES-256-GCM.

An encrypted text is `key id . base64url(nonce, ciphertext, tag)`. Its context (`tenant/camera`) is
authenticated, so the text of one camera does not decrypt for another.
"""

import base64
import os

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from kilocam.fleet.errors import DecryptionFailed
from kilocam.fleet.keys.keyring import Keyring, KeyUse

_NONCE_BYTES = 12


class AddressCipher:
    """Encrypts with the newest camera key, decrypts with any."""

    def __init__(self, keyring: Keyring) -> None:
        self._keyring = keyring

    def seal(self, text: str, context: str) -> str:
        """Encrypt `text` for `context`."""
        return self.seal_bytes(text.encode(), context)

    def unseal(self, sealed: str, context: str) -> str:
        """Decrypt a text of `context`; raises `DecryptionFailed`."""
        return self.unseal_bytes(sealed, context).decode()

    def seal_bytes(self, data: bytes, context: str) -> str:
        """Encrypt `data` for `context`."""
        key = self._keyring.newest(KeyUse.CAMERA)
        nonce = os.urandom(_NONCE_BYTES)
        sealed = AESGCM(key.secret).encrypt(nonce, data, context.encode())
        return f"{key.id}.{base64.urlsafe_b64encode(nonce + sealed).decode()}"

    def unseal_bytes(self, sealed: str, context: str) -> bytes:
        """Decrypt the data of `context`.

        Raises:
            DecryptionFailed: the key is missing, or the text belongs to another context.
        """
        key_id, _, body = sealed.partition(".")
        key = self._keyring.find(KeyUse.CAMERA, key_id)
        if key is None:
            raise DecryptionFailed(
                f"the address of {context} was encrypted with key {key_id!r}, which is not in the "
                "key file: restore the key file, or set the address again"
            )
        try:
            raw = base64.urlsafe_b64decode(body)
            # Refuse other texts that decode to the same bytes.
            if base64.urlsafe_b64encode(raw).decode() != body:
                raise ValueError("not canonical base64")
            return AESGCM(key.secret).decrypt(
                raw[:_NONCE_BYTES], raw[_NONCE_BYTES:], context.encode()
            )
        except ValueError, InvalidTag:
            raise DecryptionFailed(
                f"the encrypted address of {context} is damaged or belongs to another camera: "
                "set the address again"
            ) from None

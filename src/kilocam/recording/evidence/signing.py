"""Signs exports with ECDSA (P-256, SHA-256), which OpenSSL and LibreSSL can check."""

import hashlib
import hmac

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from kilocam.fleet import Keyring, KeyUse


class SigningKey:
    """A tenant's key. It is derived from the key file, so all machines have the same one."""

    def __init__(self, secret: bytes, tenant: str) -> None:
        seed = hmac.digest(secret, f"signature of cases/{tenant}".encode(), "sha256")
        # One bit less keeps the number below the order of the curve.
        self._key = ec.derive_private_key((int.from_bytes(seed) >> 1) + 1, ec.SECP256R1())

    def public_key(self, encoding: Encoding = Encoding.PEM) -> bytes:
        """The key that checks its signatures."""
        return self._key.public_key().public_bytes(encoding, PublicFormat.SubjectPublicKeyInfo)

    @property
    def fingerprint(self) -> str:
        """SHA-256 of the public key, in groups that one can read out."""
        return hashlib.sha256(self.public_key(Encoding.DER)).digest().hex(" ", 2)

    def sign(self, data: bytes) -> bytes:
        """The signature in DER."""
        return self._key.sign(data, ec.ECDSA(SHA256()))


def derive_signing_keys(keyring: Keyring, tenant: str) -> list[SigningKey]:
    """The present key, then earlier ones. Camera keys stay in the file when a new one is added."""
    return [SigningKey(key.secret, tenant) for key in reversed(keyring.keys_for(KeyUse.CAMERA))]

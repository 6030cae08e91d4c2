"""Password hashes with Argon2id (RFC 9106), and one-time codes (RFC 6238). Hashing blocks."""

import hmac
import os
import unicodedata

from cryptography.exceptions import InvalidKey
from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.kdf.argon2 import Argon2id
from cryptography.hazmat.primitives.twofactor.totp import TOTP

from kilocam.fleet import InvalidField

MIN_PASSWORD_LENGTH = 10
_STEP_S = 30


def hash_password(password: str) -> str:
    """The stored form of a new password; raises `InvalidField` if it is too short."""
    if len(password) < MIN_PASSWORD_LENGTH:
        raise InvalidField(
            "password", f"the password is too short: use {MIN_PASSWORD_LENGTH} characters or more"
        )
    # The costs are OWASP's minimum, because recording shares the CPU.
    argon = Argon2id(salt=os.urandom(16), length=32, iterations=2, lanes=1, memory_cost=19 * 1024)
    return argon.derive_phc_encoded(_encode(password))


def verify_password(password: str, stored: str) -> bool:
    """Whether the password is right. It takes as long without a hash, which hides who has one."""
    if not stored:
        hash_password(password.ljust(MIN_PASSWORD_LENGTH))
        return False
    try:
        Argon2id.verify_phc_encoded(_encode(password), stored)
    except InvalidKey:
        return False
    return True


def _encode(password: str) -> bytes:
    """Keyboards of different devices compose accents differently."""
    return unicodedata.normalize("NFKC", password).encode()


def code_generator(key: bytes) -> TOTP:
    """Codes with the parameters that all authenticator apps know."""
    return TOTP(key, 6, SHA1(), _STEP_S)  # noqa: S303 - as HMAC, which collisions do not affect


def find_code_step(key: bytes, code: str, now_s: int) -> int | None:
    """The time step of a right code, which may be one off; None for a wrong code."""
    typed, codes = "".join(code.split()).encode(), code_generator(key)
    for at_s in (now_s, now_s - _STEP_S, now_s + _STEP_S):
        if hmac.compare_digest(codes.generate(at_s), typed):
            return at_s // _STEP_S
    return None

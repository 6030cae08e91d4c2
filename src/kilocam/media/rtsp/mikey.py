"""SRTP keys, and MIKEY messages that carry them unencrypted (RFC 3830, RFC 4567).

Cameras use MIKEY without encryption of its own, and rely on TLS for the RTSP connection.
"""

import base64
import binascii
import re
import struct
from dataclasses import dataclass, field
from enum import StrEnum

from kilocam.media.rtsp.errors import RemoteProtocolError

_KEMAC, _TIMESTAMP, _POLICY, _RANDOM = 1, 5, 10, 11
_WITH_LENGTH = frozenset({6, 7, 21})
"""Types of MIKEY payloads that are skipped by their 16-bit length: identity, certificate,
extension."""
_TEK, _TEK_AND_SALT = 2, 3
_HAS_MKI = 1
_CIPHER, _KEY_BYTES, _AUTH, _AUTH_KEY_BYTES, _SALT_BYTES, _TAG_BYTES = 0, 1, 2, 3, 4, 11
_SWITCHES = (7, 8, 10)
"""The MIKEY policy parameters that turn on RTP encryption, RTCP encryption and authentication."""
_AES_CM, _AES_GCM = 1, 6
_NTP_UNIX = 2_208_988_800
_HEADER_DATA = re.compile(r'(?i)prot\s*=\s*mikey\b.*?\bdata\s*=\s*"?([A-Za-z0-9+/= ]+)')


class SrtpSuite(StrEnum):
    """Cipher and authentication, named as in `a=crypto` (RFC 4568, RFC 7714)."""

    AES_80 = "AES_CM_128_HMAC_SHA1_80"
    AES_32 = "AES_CM_128_HMAC_SHA1_32"
    GCM_128 = "AEAD_AES_128_GCM"
    GCM_256 = "AEAD_AES_256_GCM"

    @property
    def is_gcm(self) -> bool:
        """Whether the cipher authenticates, too."""
        return self in (SrtpSuite.GCM_128, SrtpSuite.GCM_256)

    @property
    def key_bytes(self) -> int:
        """Size of the master key."""
        return 32 if self is SrtpSuite.GCM_256 else 16

    @property
    def material_bytes(self) -> int:
        """Size of master key and salt."""
        return self.key_bytes + (12 if self.is_gcm else 14)

    @property
    def tag_bytes(self) -> int:
        """Size of the authentication tag at the end of an RTP packet."""
        return 0 if self.is_gcm else 4 if self is SrtpSuite.AES_32 else 10


@dataclass(frozen=True, slots=True, kw_only=True)
class SrtpKey:
    """The key of one direction of a medium."""

    suite: SrtpSuite = SrtpSuite.AES_80
    material: bytes = field(repr=False)
    """Master key and salt."""
    mki: bytes = b""
    """The key's identifier, which each packet carries; empty without one."""
    rollovers: tuple[tuple[int, int], ...] = ()
    """Sources (SSRC), and how often their sequence numbers have wrapped so far."""


class _Fields:
    """Reads the fields of a message in turn."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._pos = 0

    def take(self, count: int) -> bytes:
        self._pos += count
        if self._pos > len(self._data):
            raise RemoteProtocolError("its MIKEY message is cut off")
        return self._data[self._pos - count : self._pos]

    def number(self, size: int = 1) -> int:
        return int.from_bytes(self.take(size), "big")

    def counted(self, size: int) -> bytes:
        """Read a length field of `size` bytes, and return the data of that length after it."""
        return self.take(self.number(size))

    @property
    def has_more(self) -> bool:
        return self._pos < len(self._data)


def decode_key(text: str) -> bytes:
    """Decode Base64, with or without padding; raises `RemoteProtocolError`."""
    try:
        return base64.b64decode(text.encode("ascii", "ignore") + b"==")
    except binascii.Error:
        raise RemoteProtocolError("its key is not valid Base64") from None


def parse_mikey(text: str) -> SrtpKey:
    """Read the first SRTP key from a MIKEY message in Base64; raises `RemoteProtocolError`."""
    fields = _Fields(decode_key(text))
    version, _, following = fields.take(3)
    if version != 1:
        raise RemoteProtocolError(f"its MIKEY message has version {version}")
    fields.take(5)
    sessions, _ = fields.take(2)
    rollovers = tuple(struct.unpack(">xII", fields.take(9)) for _ in range(sessions))
    policy: dict[int, int] = {}
    key: tuple[bytes, bytes] | None = None
    while following:
        kind, following = following, fields.number()
        if kind == _KEMAC:
            key = _read_key(fields)
        elif kind == _POLICY:
            fields.take(2)
            parameters = _Fields(fields.counted(2))
            while parameters.has_more:
                name = parameters.number()
                policy.setdefault(name, int.from_bytes(parameters.counted(1), "big"))
        else:
            _skip(kind, fields)
    suite = _suite(policy)
    if key is None or len(key[0]) != suite.material_bytes:
        raise RemoteProtocolError(f"its MIKEY message has no key for {suite}")
    return SrtpKey(suite=suite, material=key[0], mki=key[1], rollovers=rollovers)


def _skip(kind: int, fields: _Fields) -> None:
    if kind == _TIMESTAMP:
        fields.take(4 if fields.number() == 2 else 8)
    elif kind == _RANDOM:
        fields.counted(1)
    elif kind in _WITH_LENGTH:
        fields.take(1)
        fields.counted(2)
    else:
        raise RemoteProtocolError(f"its MIKEY message has the unsupported payload {kind}")


def _read_key(fields: _Fields) -> tuple[bytes, bytes]:
    """Key with salt, and MKI (RFC 3830 sections 6.2 and 6.13)."""
    if fields.number():
        raise RemoteProtocolError("its MIKEY message is encrypted")
    key = _Fields(fields.counted(2))
    fields.take(20 if fields.number() else 0)
    kind, validity = divmod(key.take(2)[1], 16)
    if kind not in (_TEK, _TEK_AND_SALT):
        raise RemoteProtocolError("its MIKEY message has a generation key, not a traffic key")
    material = key.counted(2) + (key.counted(2) if kind == _TEK_AND_SALT else b"")
    return material, key.counted(1) if validity == _HAS_MKI else b""


def _suite(policy: dict[int, int]) -> SrtpSuite:
    cipher, key_bytes = policy.get(_CIPHER, _AES_CM), policy.get(_KEY_BYTES, 16)
    if cipher == _AES_GCM and key_bytes in (16, 32):
        return SrtpSuite.GCM_128 if key_bytes == 16 else SrtpSuite.GCM_256
    if cipher != _AES_CM or key_bytes != 16:
        raise RemoteProtocolError(f"its cipher {cipher} with {key_bytes} key bytes is unsupported")
    # GStreamer writes the size of the tag as that of the authentication key.
    is_short = policy.get(_TAG_BYTES, policy.get(_AUTH_KEY_BYTES)) == 4
    return SrtpSuite.AES_32 if is_short else SrtpSuite.AES_80


def build_mikey(key: SrtpKey, *, random: bytes, wall_us: int) -> str:
    """Build the MIKEY message, in Base64, that sends `key` to a camera. `random` has 20 bytes."""
    suite = key.suite
    policy = {
        _CIPHER: _AES_GCM if suite.is_gcm else _AES_CM,
        _KEY_BYTES: suite.key_bytes,
        _AUTH: 0 if suite.is_gcm else 1,
        _AUTH_KEY_BYTES: 0 if suite.is_gcm else 20,
        _SALT_BYTES: suite.material_bytes - suite.key_bytes,
        **dict.fromkeys(_SWITCHES, 1),
        _TAG_BYTES: suite.tag_bytes,
    }
    parameters = b"".join(bytes((name, 1, value)) for name, value in policy.items())
    data = struct.pack(">BBH", 0, _TEK << 4 | bool(key.mki), len(key.material)) + key.material
    if key.mki:
        data += bytes((len(key.mki),)) + key.mki
    ntp_s = (wall_us // 1_000_000 + _NTP_UNIX) & 0xFFFFFFFF
    parts = (
        struct.pack(">BBBB4sBB", 1, 0, _TIMESTAMP, 0, random[:4], len(key.rollovers), 0),
        *(struct.pack(">xII", *source) for source in key.rollovers),
        struct.pack(">BBII", _RANDOM, 0, ntp_s, 0),
        struct.pack(">BB16s", _POLICY, 16, random[4:]),
        struct.pack(">BBBH", _KEMAC, 0, 0, len(parameters)) + parameters,
        struct.pack(">BBH", 0, 0, len(data)) + data + b"\0",
    )
    return base64.b64encode(b"".join(parts)).decode()


def parse_key_header(text: str | None) -> SrtpKey | None:
    """The key in a KeyMgmt header (RFC 4567 section 3.2); None without a usable one."""
    found = _HEADER_DATA.search(text or "")
    try:
        return parse_mikey(found[1]) if found else None
    except RemoteProtocolError:
        return None

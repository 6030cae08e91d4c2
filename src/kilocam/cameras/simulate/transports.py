"""The transports of a simulator beyond plain TCP: the choice, its certificate and its keys."""

import base64
import secrets
import ssl
import tempfile
import time
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from enum import StrEnum
from pathlib import Path

from kilocam.cameras.simulate.errors import SimulateError
from kilocam.media.rtsp import (
    Description,
    ServedTrack,
    SrtpCipher,
    SrtpKey,
    build_mikey,
    parse_key_header,
)

TRANSPORT_NAMES = ("tcp", "udp", "http", "websocket")


class SrtpMode(StrEnum):
    """How client and camera agree on the key."""

    MIKEY = "mikey"
    """The description has the camera's key as a MIKEY message."""
    CLIENT_KEY = "client-key"
    """The client sends the key by MIKEY, with an MKI of 4 bytes, as Axis cameras demand."""
    CRYPTO = "crypto"
    """The description has the camera's key in `a=crypto`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SimulatedTransports:
    """What the one port of a simulator serves."""

    offered: frozenset[str] = frozenset({"tcp"})
    """Any of `TRANSPORT_NAMES`."""
    tls: bool = False
    certificate: Path | None = None
    """PEM file with certificate and key; without it a new self-signed one is made."""
    srtp: SrtpMode | None = None

    def __post_init__(self) -> None:
        if not self.offered or self.offered - set(TRANSPORT_NAMES):
            raise SimulateError(f"simulator: choose transports of {', '.join(TRANSPORT_NAMES)}")

    def tls_context(self) -> ssl.SSLContext | None:
        """The context for all connections; None without TLS. Raises `SimulateError`."""
        if not self.tls:
            return None
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        try:
            if self.certificate is not None:
                context.load_cert_chain(self.certificate)
            else:
                with tempfile.NamedTemporaryFile(buffering=0) as file:
                    file.write(self_signed_certificate())
                    context.load_cert_chain(file.name)
        except OSError as error:
            raise SimulateError(
                f"simulator: certificate {self.certificate} cannot be used ({error.strerror}); "
                "give a PEM file with the certificate and its key"
            ) from None
        return context


def self_signed_certificate() -> bytes:
    """A certificate and its key in PEM, like the one that a camera makes for itself."""
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec

    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "Simulated camera")])
    certificate = x509.CertificateBuilder(
        name, name, key.public_key(), x509.random_serial_number(), now, now + timedelta(days=3650)
    ).sign(key, hashes.SHA256())
    pem = serialization.Encoding.PEM
    return certificate.public_bytes(pem) + key.private_bytes(
        pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )


class SessionKeys:
    """The SRTP keys of one connection."""

    def __init__(self, mode: SrtpMode) -> None:
        self._mode = mode
        self._key = SrtpKey(material=secrets.token_bytes(30))

    def describe(self, plain: Description) -> Description:
        """The description with encrypted media."""
        line = ""
        if self._mode is SrtpMode.MIKEY:
            now_us = time.time_ns() // 1000
            data = build_mikey(self._key, random=secrets.token_bytes(20), wall_us=now_us)
            line = f"a=key-mgmt:mikey {data}\r\n"
        elif self._mode is SrtpMode.CRYPTO:
            data = base64.b64encode(self._key.material).decode()
            line = f"a=crypto:1 {self._key.suite} inline:{data}\r\n"
        head, mark, media = plain.sdp.replace(b" RTP/AVP ", b" RTP/SAVP ").partition(b"\nm=")
        media = media.replace(b"a=control:", line.encode() + b"a=control:")
        return replace(plain, sdp=head + mark + media)

    def accepts(self, key_header: str) -> bool:
        """Whether a SETUP with this KeyMgmt header is allowed."""
        if self._mode is not SrtpMode.CLIENT_KEY:
            return True
        key = parse_key_header(key_header)
        return key is not None and len(key.mki) == 4

    def cipher(self, track: ServedTrack) -> SrtpCipher:
        """Encrypts the packets of a track."""
        own = parse_key_header(track.key_header) if self._mode is SrtpMode.CLIENT_KEY else None
        return SrtpCipher(own or self._key, sending=True)

"""Mutual TLS between machines, with one certificate that each derives from the shared key file.

There is nothing to issue or renew. The certificate is valid at all times, so clocks do not matter.
"""

import os
import ssl
from datetime import UTC, datetime

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from kilocam.core.machine.system_calls import create_memory_file

_PURPOSE = b"kilocam footage server certificate"
_NO_EXPIRY = datetime(9999, 12, 31, 23, 59, 59, tzinfo=UTC)
"""RFC 5280, section 4.1.2.5."""


class MachineTls:
    """The contexts of both sides; each trusts only holders of the same secret."""

    def __init__(self, secret: bytes) -> None:
        certificate, key = _derive_certificate(secret)
        self.server = _context(ssl.PROTOCOL_TLS_SERVER, certificate, key)
        self.server.num_tickets = 0
        self.client = _context(ssl.PROTOCOL_TLS_CLIENT, certificate, key)


def _derive_certificate(secret: bytes) -> tuple[bytes, bytes]:
    """Certificate and key as PEM. Ed25519 signatures have no random part, so all get the same."""
    seed = HKDF(hashes.SHA256(), length=32, salt=None, info=_PURPOSE).derive(secret)
    key = Ed25519PrivateKey.from_private_bytes(seed)
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "Kilocam machine")])
    certificate = x509.CertificateBuilder(
        issuer_name=name,
        subject_name=name,
        public_key=key.public_key(),
        serial_number=1,
        not_valid_before=datetime(1950, 1, 1, tzinfo=UTC),
        not_valid_after=_NO_EXPIRY,
    ).sign(key, None)
    pem = serialization.Encoding.PEM
    return certificate.public_bytes(pem), key.private_bytes(
        pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )


def _context(side: int, certificate: bytes, key: bytes) -> ssl.SSLContext:
    context = ssl.SSLContext(side)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.check_hostname = False  # each request names the machine it is meant for
    context.verify_mode = ssl.CERT_REQUIRED
    context.load_verify_locations(cadata=certificate.decode())
    # The library loads keys from files only; this one is in memory.
    with os.fdopen(create_memory_file("kilocam-tls"), "wb", buffering=0) as memory:
        memory.write(certificate + key)
        context.load_cert_chain(f"/proc/self/fd/{memory.fileno()}")
    return context

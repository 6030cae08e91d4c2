"""The certificate that Kilocam makes for itself, and the address for which it is made.

Phones install only authorities, so one signs it. The key of that authority is never stored: who
breaks into the server cannot sign for other sites in front of those phones.
"""

import fcntl
import socket
from contextlib import suppress
from datetime import datetime, timedelta
from ipaddress import ip_address
from pathlib import Path

import psutil
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID

from kilocam.core.files import write_atomic

PEM = serialization.Encoding.PEM
_LIFETIME = timedelta(days=820)
"""Apple's systems refuse more than 825 days."""
_RENEW_BEFORE = timedelta(days=14)
_SIGNS_CERTIFICATES = x509.KeyUsage(
    digital_signature=False, content_commitment=False, key_encipherment=False,
    data_encipherment=False, key_agreement=False, key_cert_sign=True, crl_sign=True,
    encipher_only=False, decipher_only=False,
)  # fmt: skip


def find_own_address() -> str | None:
    """This machine's IPv4 address, preferably on the interface of the default route."""
    routed: set[str] = set()
    with suppress(OSError):
        routes = map(str.split, Path("/proc/net/route").read_text().splitlines())
        routed = {name for name, destination, *_ in routes if destination == "00000000"}
    states = psutil.net_if_stats()
    found = [
        (name not in routed, each.address)
        for name, addresses in psutil.net_if_addrs().items()
        if name in states and states[name].isup
        for each in addresses
        if each.family == socket.AF_INET and not ip_address(each.address).is_loopback
    ]
    return min(found)[1] if found else None


def read_chain(file: Path) -> list[x509.Certificate]:
    """The server's certificate first; raises OSError or ValueError."""
    return x509.load_pem_x509_certificates(file.read_bytes())


def list_hosts(certificate: x509.Certificate) -> list[str]:
    """The names and then the addresses for which it is valid, without wildcards."""
    try:
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return []
    hosts = [*names.get_values_for_type(x509.DNSName), *names.get_values_for_type(x509.IPAddress)]
    return [host for host in map(str, hosts) if "*" not in host]


def format_fingerprint(certificate: x509.Certificate) -> str:
    """Its SHA-256, as browsers show it."""
    return certificate.fingerprint(hashes.SHA256()).hex(" ").upper()


def ensure_certificate(file: Path, host: str, now: datetime) -> None:
    """Write chain and key into `file`, unless it has ones for `host` that last. Blocks."""
    file.parent.mkdir(mode=0o700, exist_ok=True)
    with file.with_suffix(".lock").open("a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # all API processes must show the same one
        with suppress(FileNotFoundError, ValueError):
            present = read_chain(file)[0]
            if host in list_hosts(present) and now + _RENEW_BEFORE < present.not_valid_after_utc:
                return
        write_atomic(file, _issue(host, now))


def _issue(host: str, now: datetime) -> bytes:
    signer, key = ec.generate_private_key(ec.SECP256R1()), ec.generate_private_key(ec.SECP256R1())
    # Browsers confuse two authorities of one name.
    issuer = f"Kilocam {host[:30]} {now:%Y-%m-%d %H:%M:%S}"
    begin = now - timedelta(days=1)  # a phone's clock may be behind

    def certify(name: str, owner: ec.EllipticCurvePrivateKey, *more: x509.ExtensionType) -> bytes:
        builder = x509.CertificateBuilder(
            _common_name(issuer), _common_name(name), owner.public_key(),
            x509.random_serial_number(), begin, begin + _LIFETIME,
        )  # fmt: skip
        for each in (
            x509.SubjectKeyIdentifier.from_public_key(owner.public_key()),
            x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key()),
            *more,
        ):
            is_critical = isinstance(each, x509.BasicConstraints | x509.KeyUsage)
            builder = builder.add_extension(each, critical=is_critical)
        return builder.sign(signer, hashes.SHA256()).public_bytes(PEM)

    server = certify(
        "Kilocam",
        key,
        x509.BasicConstraints(ca=False, path_length=None),
        x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]),
        x509.SubjectAlternativeName([_general_name(host)]),
    )
    is_authority = x509.BasicConstraints(ca=True, path_length=0)
    secret = key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return server + certify(issuer, signer, is_authority, _SIGNS_CERTIFICATES) + secret


def _common_name(name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])


def _general_name(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(host))
    except ValueError:
        return x509.DNSName(host)

"""TLS to cameras, and the decision whether to trust a certificate (quirk 12).

Nothing is sent over a connection before its certificate is accepted.
"""

import asyncio
import hashlib
import logging
import socket
import ssl
from collections.abc import Awaitable, Callable
from functools import cache

from kilocam.cameras.ingest.errors import ConnectFailed
from kilocam.cameras.ingest.transport.certificate_pins import AUTHORITY, CertificatePins
from kilocam.cameras.ingest.transport.links import Layer, receive, send_all
from kilocam.core import GapCause
from kilocam.core.errors import undo_on_error

log = logging.getLogger(__name__)

_RECORD_BYTES = 16_384


class TlsLink(Layer):
    """Encrypts in memory, so that one read of the socket serves many TLS records."""

    def __init__(self, below: socket.socket, context: ssl.SSLContext, host: str) -> None:
        super().__init__(below)
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=host)

    @property
    def fingerprint(self) -> str:
        """SHA-256 of the camera's certificate."""
        return hashlib.sha256(self._tls.getpeercert(binary_form=True) or b"").hexdigest()

    async def negotiate(self) -> None:
        """Run the TLS handshake; raises `OSError`."""
        while True:
            try:
                self._tls.do_handshake()
            except ssl.SSLWantReadError:
                await send_all(self._below, self._outgoing.read())
                if data := await receive(self._below, _RECORD_BYTES):
                    self._incoming.write(data)
                else:
                    self._incoming.write_eof()
                await asyncio.sleep(0)
            else:
                await send_all(self._below, self._outgoing.read())
                return

    def _decode(self, data: memoryview) -> bytes:
        self._incoming.write(data)
        records = []
        try:
            while record := self._tls.read(_RECORD_BYTES):
                records.append(record)
        except ssl.SSLWantReadError:
            if self._outgoing.pending and not self._unsent:  # the camera renews its keys
                self._unsent = self._outgoing.read()
                self.flush()
            return b"".join(records)
        except ssl.SSLError as error:
            self._fail(f"TLS failed ({_reason(error)})")
        self._has_ended = True
        return b"".join(records)

    def _encode(self, data: bytes) -> bytes:
        self._tls.write(data)
        return self._outgoing.read()


def _reason(error: ssl.SSLError) -> str:
    return (error.reason or "no answer").replace("_", " ").lower()


@cache
def _context(authorities: ssl.DefaultVerifyPaths | None) -> ssl.SSLContext:
    """A TLS context that verifies with the system's authorities; with None it verifies nothing."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if authorities is None:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        # Older cameras have only RSA key exchange, and keys of 1024 bits.
        context.set_ciphers("HIGH:!aNULL:!PSK:!SRP:@SECLEVEL=1")
        context.options |= ssl.OP_LEGACY_SERVER_CONNECT
    else:
        context.load_default_certs()
    return context


async def open_tls(
    dial: Callable[[], Awaitable[socket.socket]],
    address: tuple[str, int],
    *,
    fingerprint: str,
    pins: CertificatePins | None,
) -> TlsLink:
    """Connect, and check the certificate.

    Args:
        dial: opens a TCP connection to `address`.
        address: host and port of the camera.
        fingerprint: from the camera's URL; if set, no other certificate is accepted.
        pins: certificates seen before. Without them, unknown certificates are refused.

    Raises:
        ConnectFailed: TLS failed, or the certificate is refused.
    """
    known = await pins.get(address) if pins else ""
    expected = fingerprint or known
    if expected in ("", AUTHORITY) and (link := await _try_authorities(dial, address)):
        return await _accept(link, address, pins, known, AUTHORITY)
    try:
        link = await _negotiate(dial, address[0], _context(None))
    except ssl.SSLError as error:
        text = (
            f"TLS failed ({_reason(error)}); is this its port for rtsps://, with TLS 1.2 or newer?"
        )
        raise ConnectFailed(GapCause.PROTOCOL, "{}:{}: ".format(*address) + text) from None
    shown = link.fingerprint
    if shown == expected or (not expected and pins is not None):
        return await _accept(link, address, pins, known, shown)
    link.close()
    may_be_renewed = not fingerprint and known not in ("", AUTHORITY)
    if may_be_renewed and (link := await _try_authorities(dial, address)):
        return await _accept(link, address, pins, known, AUTHORITY)
    raise _refusal(address, shown, fingerprint=fingerprint, known=known)


async def _try_authorities(
    dial: Callable[[], Awaitable[socket.socket]], address: tuple[str, int]
) -> TlsLink | None:
    context = await asyncio.to_thread(_context, ssl.get_default_verify_paths())
    try:
        return await _negotiate(dial, address[0], context)
    except ssl.SSLError, ConnectionResetError:
        return None


async def _negotiate(
    dial: Callable[[], Awaitable[socket.socket]], host: str, context: ssl.SSLContext
) -> TlsLink:
    connection = await dial()
    with undo_on_error(connection.close):
        link = TlsLink(connection, context, host)
        await link.negotiate()
    return link


async def _accept(
    link: TlsLink, address: tuple[str, int], pins: CertificatePins | None, known: str, pin: str
) -> TlsLink:
    if pins is None or pin == known:
        return link
    with undo_on_error(link.close):
        await pins.put(address, pin)
    if pin != AUTHORITY:
        log.info("%s:%d: pinned the certificate with SHA-256 fingerprint %s", *address, pin)
    return link


def _refusal(
    address: tuple[str, int], shown: str, *, fingerprint: str, known: str
) -> ConnectFailed:
    if fingerprint:
        problem = "does not match the fingerprint in its address"
    elif known == AUTHORITY:
        problem = "is no longer trusted by this system; it may have expired"
    elif known:
        problem = "has changed since the first connection"
    else:
        problem = "is signed by an unknown authority"
    return ConnectFailed(
        GapCause.PROTOCOL,
        f"{address[0]}:{address[1]}: its certificate {problem}; if the camera's own certificate "
        f"has this SHA-256 fingerprint, end the address with #sha256={shown}",
    )

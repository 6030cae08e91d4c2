"""Old handshakes are allowed only where the certificate is pinned."""

import ssl

from kilocam.cameras.ingest.transport.tls import _context

LEGACY_SERVER_CONNECT = getattr(ssl, "OP_LEGACY_SERVER_CONNECT", 0x4)


def test_context_for_pinned_certificates_allows_servers_without_secure_renegotiation() -> None:
    assert _context(None).options & LEGACY_SERVER_CONNECT


def test_context_for_authorities_keeps_the_strict_defaults() -> None:
    context = _context(ssl.get_default_verify_paths())
    assert context.options == ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).options
    assert (context.verify_mode, context.check_hostname) == (ssl.CERT_REQUIRED, True)

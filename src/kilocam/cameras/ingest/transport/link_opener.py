"""Opens the connection on which a handshake runs: TCP, with TLS and a tunnel where needed."""

import socket
from collections.abc import Awaitable, Callable

from kilocam.cameras.ingest.transport.certificate_pins import CertificatePins
from kilocam.cameras.ingest.transport.links import Link
from kilocam.cameras.ingest.transport.tls import open_tls
from kilocam.cameras.ingest.transport.tunnels import (
    WEBSOCKET_PATH,
    TunnelTarget,
    open_http_tunnel,
    open_websocket,
)
from kilocam.core.types.camera_options import Transport
from kilocam.media.rtsp import Handshake


class LinkOpener:
    """Opens links to the current URL of a handshake, which a redirect changes.

    Args:
        handshake: has the URL and the login.
        transport: any but `auto`.
        dial: opens a TCP connection; raises `ConnectFailed`.
        pins: see `open_tls`.
    """

    def __init__(
        self,
        handshake: Handshake,
        transport: Transport,
        dial: Callable[[tuple[str, int]], Awaitable[socket.socket]],
        pins: CertificatePins | None,
    ) -> None:
        self._handshake = handshake
        self._dial = dial
        self._pins = pins
        self.transport = transport
        self.fingerprint = ""
        """SHA-256 of the certificate of the last link; empty without TLS."""

    @property
    def address(self) -> tuple[str, int]:
        """Host and port. Without a port in the URL, tunnels use that of the web server."""
        url = self._handshake.target
        if url.has_port or self.transport in ("tcp", "udp"):
            return url.host, url.port
        return url.host, 443 if url.tls else 80

    async def open(self) -> Link:
        """Open a link; raises `ConnectFailed` or `OSError`."""
        if self.transport in ("tcp", "udp"):
            return await self._open_connection()
        url, (host, port) = self._handshake.target, self.address
        is_http = self.transport == "http"
        target = TunnelTarget(
            open_link=self._open_connection,
            host=f"[{host}]:{port}" if ":" in host else f"{host}:{port}",
            path=url.tunnel_path or ((url.path or "/") if is_http else WEBSOCKET_PATH),
            authenticator=self._handshake.make_authenticator(),
        )
        return await (open_http_tunnel(target) if is_http else open_websocket(target))

    async def _open_connection(self) -> Link:
        url, address = self._handshake.target, self.address
        if not url.tls:
            return await self._dial(address)
        link = await open_tls(
            lambda: self._dial(address), address, fingerprint=url.fingerprint, pins=self._pins
        )
        self.fingerprint = link.fingerprint
        return link

"""A port of the restream, which waits for a busy address and follows renewed certificates."""

import asyncio
import logging
import os
import ssl

from kilocam.api.https.listener import HttpsListener
from kilocam.core import ConfigError
from kilocam.core.network.stream_server import Serve, StreamServer
from kilocam.core.settings.http import split_address

_HANDSHAKE_S = 10.0
_BACKLOG = 512
_log = logging.getLogger(__name__)


class RestreamPort:
    """Listens at an address; with `https`, by TLS with the certificate of that port."""

    def __init__(self, listen: str, serve: Serve, https: HttpsListener | None = None) -> None:
        self.is_open = False
        self.problem = ""
        self.url = f"rtsps://{listen}" if https else f"rtsp://{listen}"
        self._listen = listen
        self._https = https
        self._context: ssl.SSLContext | None = None
        self._server = StreamServer(serve)

    async def refresh(self) -> None:
        """Load the certificate again, and open the port unless it is open."""
        try:
            if self._https is not None:
                self._context = await asyncio.to_thread(self._load_context, self._https)
            if not self.is_open:
                await self._open()
        except (ConfigError, OSError, ValueError) as error:
            problem = f"{'rtsp.tls_listen' if self._https else 'rtsp.listen'}: {error}"
            if problem != self.problem:
                _log.error("%s", problem)
            self.problem = problem
        else:
            self.problem = ""

    async def close(self) -> None:
        """Stop listening, and disconnect the clients."""
        await self._server.close()

    def _load_context(self, https: HttpsListener) -> ssl.SSLContext:
        # With different addresses, both processes would replace the self-signed one in turn.
        context = https.prepare(https.read_choice() or self._listen).context
        # The port keeps its first context. OpenSSL calls this also for clients without SNI.
        context.sni_callback = lambda tls, *_: setattr(tls, "context", self._context)
        return context

    async def _open(self) -> None:
        tls = {"ssl": self._context, "ssl_handshake_timeout": _HANDSHAKE_S} if self._https else {}
        host, port = split_address(self._listen)
        try:
            await self._server.listen(host, port, backlog=_BACKLOG, **tls)
        except OSError as error:
            cause = os.strerror(error.errno) if error.errno else error
            raise ConfigError(
                f"cannot listen at {self._listen}: {cause}; free that address or choose another"
            ) from None
        self.is_open = True

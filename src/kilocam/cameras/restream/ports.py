"""The ports of the restream, which wait for a busy address and follow renewed certificates."""

import asyncio
import logging
import os
import ssl
from collections.abc import Callable
from contextlib import ExitStack

from kilocam.cameras.restream.service import RestreamService
from kilocam.cameras.restream.udp import bind_shared, udp_ports
from kilocam.core import ConfigError
from kilocam.core.failures import LastingFailure
from kilocam.core.network.stream_server import Serve, StreamServer
from kilocam.core.settings.http import split_address

_HANDSHAKE_S = 10.0
_BACKLOG = 512
_log = logging.getLogger(__name__)


class PortState:
    """Whether a port works; the log and Health learn why not.

    Args:
        setting: the one that names the port.
        url: the port in the state of the process.
    """

    def __init__(self, setting: str, url: str) -> None:
        self.is_open = False
        self.problem = ""
        self.url = url
        self._setting = setting
        self._failure = LastingFailure("restream_failing", "machines", subject=setting, after_s=0)

    def _note_problem(self, text: str) -> None:
        if (problem := f"{self._setting}: {text}") != self.problem:
            _log.error("%s", problem)
        self.problem = problem
        self._failure.report(problem)

    def _clear_problem(self) -> None:
        self.problem = ""
        self._failure.clear()


class RestreamPort(PortState):
    """Listens at an address; by TLS if `load_tls` gives the context for that address."""

    def __init__(
        self, listen: str, serve: Serve, load_tls: Callable[[str], ssl.SSLContext] | None = None
    ) -> None:
        setting, scheme = ("rtsp.tls_listen", "rtsps") if load_tls else ("rtsp.listen", "rtsp")
        super().__init__(setting, f"{scheme}://{listen}")
        self._listen = listen
        self._load_tls = load_tls
        self._context: ssl.SSLContext | None = None
        self._server = StreamServer(serve)

    async def refresh(self) -> None:
        """Load the certificate again, and open the port unless it is open."""
        try:
            if self._load_tls is not None:
                self._context = await asyncio.to_thread(self._load_context, self._load_tls)
            if not self.is_open:
                await self._open()
        except (ConfigError, OSError, ValueError) as error:
            self._note_problem(str(error))
        else:
            self._clear_problem()

    async def close(self) -> None:
        """Stop listening, and disconnect the clients."""
        self._clear_problem()
        await self._server.close()

    def _load_context(self, load: Callable[[str], ssl.SSLContext]) -> ssl.SSLContext:
        context = load(self._listen)
        # The port keeps its first context. OpenSSL calls this also for clients without SNI.
        context.sni_callback = lambda tls, *_: setattr(tls, "context", self._context)
        return context

    async def _open(self) -> None:
        tls = (
            {"ssl": self._context, "ssl_handshake_timeout": _HANDSHAKE_S} if self._load_tls else {}
        )
        host, port = split_address(self._listen)
        try:
            await self._server.listen(host, port, backlog=_BACKLOG, **tls)
        except OSError as error:
            cause = os.strerror(error.errno) if error.errno else error
            raise ConfigError(
                f"cannot listen at {self._listen}: {cause}; free that address or choose another"
            ) from None
        self.is_open = True


class RestreamUdpPorts(PortState):
    """Holds the two UDP ports beside `listen`, and lets the service offer UDP once it has them."""

    def __init__(self, listen: str, service: RestreamService) -> None:
        self._address = split_address(listen)
        self._ports = udp_ports(listen)
        super().__init__("rtsp.udp", "UDP ports {} and {}".format(*self._ports))
        self._service = service
        self._sockets = ExitStack()

    async def refresh(self) -> None:
        """Take the ports unless they are taken."""
        try:
            for port in () if self.is_open else self._ports:
                self._sockets.enter_context(bind_shared(self._address, port))
        except OSError as error:
            self._sockets.close()
            self._note_problem(
                f"cannot use the {self.url}: {error.strerror}; "
                "free them, choose another port in rtsp.listen, or set rtsp.udp = false"
            )
        else:
            self.is_open, self._service.udp_ports = True, self._ports
            self._clear_problem()

    async def close(self) -> None:
        """Give the ports back."""
        self._clear_problem()
        self._sockets.close()

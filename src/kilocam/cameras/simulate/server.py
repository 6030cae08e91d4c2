"""The running simulator: one port, all cameras, their connections and the ledger."""

import asyncio
import contextlib
import random
import socket
import ssl
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Self

from kilocam.cameras.simulate.camera import SimulatorCamera
from kilocam.cameras.simulate.connection import ClientConnection
from kilocam.cameras.simulate.errors import ListenError, SimulateError
from kilocam.cameras.simulate.fleet import SimulatedFleet
from kilocam.cameras.simulate.ledger import Ledger
from kilocam.cameras.simulate.player import SAMPLE_S, MonotonicClock
from kilocam.cameras.simulate.timer_wheel import TimerWheel
from kilocam.cameras.simulate.transports import SimulatedTransports
from kilocam.cameras.simulate.udp_sender import ServerPorts
from kilocam.core.background import finish_in_thread
from kilocam.core.errors import undo_on_error
from kilocam.core.files import write_atomic
from kilocam.core.machine.open_file_limit import raise_file_limit
from kilocam.media.rtsp import Credentials

BACKLOG = 256 * 1024
"""Maximum size of a client's backlog, in addition to the socket's buffer."""
_ACCEPTS_AT_ONCE = 64
_LISTEN_BACKLOG = 4096
_OUT_OF_FILES_S = 0.2
_STOP_S = 3.0
_LINES_AT_ONCE = 50


class Simulator:
    """Cameras at `rtsp://host:port/cam/0`, `/cam/1`, ...; use it as an async context manager."""

    def __init__(
        self,
        fleet: SimulatedFleet,
        *,
        host: str = "127.0.0.1",
        port: int = 0,
        credentials: Credentials | None = None,
        cache: Path | None = None,
        backlog: int = BACKLOG,
        transports: SimulatedTransports | None = None,
        sample_s: float = SAMPLE_S,
        gather_s: float = 0.0,
    ) -> None:
        """`ledger` knows of the data that had arrived `sample_s` ago; `save` is up to date.

        A block waits `gather_s` seconds, and is sent with those that became due meanwhile.
        """
        self.gather_s = gather_s
        self.sample_s = sample_s
        self.transports = transports or SimulatedTransports()
        self.tls: ssl.SSLContext | None = None
        self.udp: ServerPorts | None = None
        self.tunnels: dict[bytes, Callable[[bytes], None]] = {}
        self.ledger = Ledger()
        self._saving = asyncio.Lock()
        self.credentials = credentials
        self.backlog = backlog
        self.clock = MonotonicClock()
        self.loop: asyncio.AbstractEventLoop
        self.wheel: TimerWheel
        self._fleet = fleet
        self._host = host
        self.port = port
        self._cache = cache
        self._cameras: dict[str, SimulatorCamera] = {}
        self._connections: set[ClientConnection] = set()
        self._socket: socket.socket | None = None
        self._emptied = asyncio.Event()

    @property
    def cameras(self) -> list[SimulatorCamera]:
        """All cameras, by number."""
        return list(self._cameras.values())

    @property
    def worst_late_s(self) -> float:
        """Longest delay of a block that the simulator itself caused."""
        return self.wheel.worst_late_s

    def url(self, camera: int) -> str:
        """URL of a camera, without credentials."""
        host = f"[{self._host}]" if ":" in self._host else self._host
        scheme = "rtsps" if self.transports.tls else "rtsp"
        return f"{scheme}://{host}:{self.port}/cam/{camera}"

    async def __aenter__(self) -> Self:
        """Load all footage, then listen.

        Raises:
            ConfigError: a file cannot be read.
            SimulateError: there are no cameras, or the system is not Linux.
            ListenError: the port is not available.
        """
        if sys.platform != "linux":
            raise SimulateError(
                "the simulator needs Linux, whose kernel says which data has arrived; "
                "run it in a Linux container"
            )
        self.loop = asyncio.get_running_loop()
        self.wheel = TimerWheel(self.loop)
        plans = await asyncio.to_thread(self._fleet.load, self._cache)
        self.tls = self.transports.tls_context()
        raise_file_limit()
        try:
            self._socket = self._listen()
        except OSError as error:
            raise ListenError(
                f"simulator: cannot listen on {self._host}:{self.port} ({error.strerror}); "
                "choose another with --port, or 0 for any free one"
            ) from None
        started = time.monotonic()
        for plan in plans:
            camera = SimulatorCamera(
                plan,
                self.loop,
                started=started,
                started_us=self.clock.wall_us(started),
                rng=random.Random(f"{self._fleet.seed}/{plan.index}"),  # noqa: S311 - no secret
            )
            self._cameras[plan.path] = camera
            self.ledger.add_camera(camera.timeline, camera.content)
        self.loop.add_reader(self._socket.fileno(), self._accept)
        return self

    async def __aexit__(self, *_: object) -> None:
        """Stop listening, wait until the sent data has arrived, and close all connections."""
        assert self._socket is not None
        self.loop.remove_reader(self._socket.fileno())
        self._socket.close()
        for camera in self._cameras.values():
            camera.close()
        for connection in list(self._connections):
            connection.end("simulator stopped")
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(_STOP_S):
                while self._connections:
                    self._emptied.clear()
                    await self._emptied.wait()
        for connection in list(self._connections):
            connection.finish("simulator stopped")
        self.wheel.close()
        if self.udp is not None:
            self.udp.close()

    async def save(self, path: Path) -> None:
        """Write the current ledger without delaying the cameras for long."""
        async with self._saving:  # otherwise two calls could write the same file
            for connection in self._connections:
                connection.sample()
            # A cancel waits for the writes, because the last save writes the same files.
            await finish_in_thread(partial(self.ledger.save_contents, path.parent))
            lines = []
            for count, line in enumerate(self.ledger.lines()):
                lines.append(line)
                if count % _LINES_AT_ONCE == 0:
                    await asyncio.sleep(0)
            content = "".join(lines)
            await finish_in_thread(partial(write_atomic, path, content, durable=False, mode=0o644))

    # -- methods for connections ----------------------------------------------------------------

    def camera(self, path: str) -> SimulatorCamera | None:
        """The camera at a path."""
        return self._cameras.get(path)

    def closed(self, connection: ClientConnection) -> None:
        """A connection is closed."""
        self._connections.discard(connection)
        self._emptied.set()

    # -- listening -----------------------------------------------------------------------------

    def _listen(self) -> socket.socket:
        family, kind, protocol, _, address = socket.getaddrinfo(
            self._host, self.port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE
        )[0]
        sock = socket.socket(family, kind, protocol)
        with undo_on_error(sock.close):
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            # Every user may choose Reno. It costs less than BBR, which cameras do not have either.
            with contextlib.suppress(OSError):
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"reno")
            sock.setblocking(False)
            sock.bind(address)
            sock.listen(_LISTEN_BACKLOG)
            if "udp" in self.transports.offered:
                self.udp = ServerPorts(self.loop, sock)
        self.port = sock.getsockname()[1]
        return sock

    def _accept(self) -> None:
        assert self._socket is not None
        for _ in range(_ACCEPTS_AT_ONCE):
            try:
                sock, peer = self._socket.accept()
            except BlockingIOError:
                return
            except ConnectionError:
                continue
            except OSError:  # no free file descriptors: try again later
                self.loop.remove_reader(self._socket.fileno())
                self.loop.call_later(_OUT_OF_FILES_S, self._accept_again)
                return
            sock.setblocking(False)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._connections.add(ClientConnection(self, sock, f"{peer[0]}:{peer[1]}"))

    def _accept_again(self) -> None:
        assert self._socket is not None
        if self._socket.fileno() >= 0:
            self.loop.add_reader(self._socket.fileno(), self._accept)

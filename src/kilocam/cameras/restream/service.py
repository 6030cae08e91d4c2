"""All clients of the restream: their limits, and the regular check of their permissions."""

import asyncio
import logging
from collections.abc import Callable

from kilocam.cameras.restream.access import RestreamAccess, StreamGrant
from kilocam.cameras.restream.connection import RestreamConnection
from kilocam.cameras.restream.streams import SharedStreams
from kilocam.core import SECOND_US, KilocamError, SystemClock
from kilocam.core.cache import Cache
from kilocam.core.token_bucket import TokenBucket
from kilocam.fleet.access import Problem

MAX_WAITING, MAX_WAITING_OF_ADDRESS = 1000, 200
"""Connections that are not admitted yet. A further one replaces the oldest."""
_CHECK_EVERY_S = 2.0
_LOG_AGAIN_US = 600 * SECOND_US
_log = logging.getLogger(__name__)


class RestreamService:
    """Serves the connections of all ports.

    Attributes:
        udp_ports: for RTP and RTCP; None while new clients cannot have UDP.
    """

    def __init__(
        self,
        access: RestreamAccess,
        streams: SharedStreams,
        max_clients: int,
        problem_of: Callable[[KilocamError], Problem],
    ) -> None:
        self.access = access
        self.streams = streams
        self.udp_ports: tuple[int, int] | None = None
        self._max_clients = max_clients
        self._connections: dict[RestreamConnection, asyncio.WriteTransport] = {}
        self._problem_of = problem_of
        self._logged = Cache[tuple[str, str], None](1000)
        self._log_lines = TokenBucket(1 / SECOND_US, 100, SystemClock())

    @property
    def client_count(self) -> int:
        """The admitted clients."""
        return sum(each.grant is not None for each in self._connections)

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Serve a connection to its end."""
        connection = RestreamConnection(self, writer)
        waiting = [each for each in self._connections if each.grant is None]
        own = [each for each in waiting if each.address == connection.address]
        if len(own) >= MAX_WAITING_OF_ADDRESS or len(waiting) >= MAX_WAITING:
            self._connections.pop((own or waiting)[0]).abort()
        self._connections[connection] = writer.transport
        try:
            await connection.serve(reader)
        finally:
            self._connections.pop(connection, None)

    async def run(self) -> None:
        """Check the clients regularly, until cancelled."""
        while True:
            await asyncio.gather(self.check_clients(), asyncio.sleep(_CHECK_EVERY_S))

    async def close(self) -> None:
        """End all tasks; the ports end the connections."""
        await self.streams.close()
        await self.access.close()

    async def check_clients(self) -> None:
        """Disconnect the clients that have lost their permission or missed a deadline."""
        for connection in self._connections:
            connection.check_timeout()
        grants = {each.grant for each in self._connections if each.grant is not None}
        await asyncio.gather(self.streams.check_deadlines(), *map(self._check, grants))

    async def _check(self, grant: StreamGrant) -> None:
        try:
            await self.access.check(grant)
        except KilocamError as error:
            for connection in self._connections:
                if connection.grant == grant:
                    connection.end(str(error))

    def check_room(self) -> None:
        """Raise if no further client may be admitted."""
        if self.client_count >= self._max_clients:
            text = f"{self._max_clients} clients read already: end one, or raise rtsp.max_clients"
            raise Problem(503, "busy", text)

    def note_refusal(self, address: str, error: KilocamError) -> Problem:
        """Count and log a refusal; returns what the client may know of it."""
        problem = self._problem_of(error)
        self.streams.counts.refusals[problem.kind] += 1
        self.log_once(address, f"refused: {problem}")
        return problem

    def log_once(self, address: str, text: str) -> None:
        """Log a line about a client, once in ten minutes: players try again without end."""
        if (address, text) not in self._logged and self._log_lines.is_available:
            self._logged.put((address, text), None, lifetime_us=_LOG_AGAIN_US)
            self._log_lines.spend(1)
            _log.warning("RTSP client %s: %s", address, text)

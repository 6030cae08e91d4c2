"""The order in which the transports of a camera are tried, and what earlier sessions showed."""

from collections.abc import Awaitable, Callable

from kilocam.cameras.ingest.errors import ConnectFailed, NotRtsp, TransportRefused
from kilocam.core import GapCause
from kilocam.core.types.camera_options import Transport

_TUNNELS: tuple[Transport, ...] = ("http", "websocket")
_ORDERS: dict[Transport, tuple[Transport, ...]] = {
    "auto": ("tcp", "udp", *_TUNNELS),  # TCP loses nothing
    "udp": ("udp", "tcp"),
}


class TransportChoice:
    """Finds a transport that works for one camera, and remembers it.

    Args:
        setting: the camera's `transport`.
    """

    def __init__(self, setting: Transport) -> None:
        self._first_order = _ORDERS.get(setting, (setting,))
        self._order = list(self._first_order)
        self._has_worked = False
        self.end_stale_session: Callable[[], Awaitable[None]] | None = None
        """Ends the last session at the camera, if it may still run there (quirk 10)."""

    async def connect[Result](
        self,
        attempt: Callable[[Transport], Awaitable[Result]],
        *,
        has_port: bool,
        allows_udp: bool,
    ) -> Result:
        """Try the transports in turn, until one works or the failure is not the transport's fault.

        Args:
            attempt: connects with one transport.
            has_port: the URL names a port, so tunnels do not use that of the web server.
            allows_udp: the caller can live with lost packets.

        Raises:
            ConnectFailed: no transport works, or the camera refuses for another reason.
        """
        remaining = [transport for transport in self._order if allows_udp or transport != "udp"]
        failures: dict[Transport, ConnectFailed] = {}
        while remaining:
            transport = remaining.pop(0)
            try:
                result = await attempt(transport)
            except ConnectFailed as failure:
                if failure.cause in (GapCause.UNAUTHORIZED, GapCause.NOT_FOUND):
                    raise  # more attempts could lock the account
                failures[transport] = failure
                remaining = self._worth_trying(remaining, failure, has_port=has_port)
            else:
                self._order.sort(key=lambda other: other != transport)
                return result
        if not self._has_worked:
            self._order = list(self._first_order)
        last = failures[transport]
        if last.status and not isinstance(last, TransportRefused):
            # The camera understood this transport. It may be busy with ending the refused session.
            self._order.sort(key=lambda other: other != transport)
            raise last
        raise _summary(failures)

    def _worth_trying(
        self, remaining: list[Transport], failure: ConnectFailed, *, has_port: bool
    ) -> list[Transport]:
        if isinstance(failure, TransportRefused):
            return remaining
        is_closed = failure.cause is GapCause.REFUSED and not has_port
        # A camera that has worked before is only restarting.
        if (is_closed or isinstance(failure, NotRtsp)) and not self._has_worked:
            return [transport for transport in remaining if transport in _TUNNELS]
        return []

    def report_end(self, *, had_packets: bool) -> None:
        """Note a session's end.

        If no session ever had packets, the next transport is tried first.
        """
        self._has_worked = self._has_worked or had_packets
        if not self._has_worked:
            self._order.append(self._order.pop(0))


def _summary(failures: dict[Transport, ConnectFailed]) -> ConnectFailed:
    """Combine the failures of all transports: the first one, and a list of those tried."""
    first, *others = failures.values()
    if not others:
        return first
    return ConnectFailed(
        first.cause,
        f"{first} (transports tried: {', '.join(failures)})",
        answered=first.answered,
        status=first.status,
    )

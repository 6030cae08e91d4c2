"""Free ports on loopback, for programs that cannot choose one themselves."""

import socket
from contextlib import ExitStack


def free_ports(count: int, kind: int = socket.SOCK_STREAM) -> list[int]:
    """Different ports that are free now. For a minute, nobody else gets one of TCP by chance."""
    with ExitStack() as stack:
        probes = [stack.enter_context(socket.socket(type=kind)) for _ in range(count)]
        for probe in probes:
            probe.bind(("127.0.0.1", 0))
            if kind == socket.SOCK_STREAM:
                _reserve(probe)
        return [probe.getsockname()[1] for probe in probes]


def free_port(kind: int = socket.SOCK_STREAM) -> int:
    return free_ports(1, kind)[0]


def _reserve(probe: socket.socket) -> None:
    """Leave a connection of its port in TIME_WAIT.

    Linux gives such a port to nobody who asks for any port. A server that names it gets it, if it
    sets one of these options, as servers do.
    """
    for option in (socket.SO_REUSEADDR, socket.SO_REUSEPORT):
        probe.setsockopt(socket.SOL_SOCKET, option, 1)
    probe.listen()
    with socket.create_connection(probe.getsockname()):
        probe.accept()[0].close()  # the side that closes first waits

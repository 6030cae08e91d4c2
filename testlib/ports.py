"""Free ports on loopback, for programs that cannot choose one themselves."""

import socket
from contextlib import ExitStack


def free_ports(count: int, kind: int = socket.SOCK_STREAM) -> list[int]:
    """Different ports that are free now; another process may take them at any time."""
    with ExitStack() as stack:
        probes = [stack.enter_context(socket.socket(type=kind)) for _ in range(count)]
        for probe in probes:
            probe.bind(("127.0.0.1", 0))
        return [probe.getsockname()[1] for probe in probes]


def free_port(kind: int = socket.SOCK_STREAM) -> int:
    return free_ports(1, kind)[0]

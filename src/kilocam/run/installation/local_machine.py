"""The name of this machine among several, and the address of its footage server."""

import re
import socket
from pathlib import Path
from urllib.parse import urlsplit

from kilocam.core.files import read_text_or_empty
from kilocam.core.settings import Settings

FOOTAGE_PORT = 8001
_NAME = re.compile(r"[a-z0-9][a-z0-9-]{0,62}")
_ALL_ADDRESSES = ("0.0.0.0", "::")  # noqa: S104 - compared, not bound


def is_machine_name(text: str) -> bool:
    """Whether a machine may have this name."""
    return _NAME.fullmatch(text) is not None


def machine_name(settings: Settings, stored: Path) -> str:
    """`machine.name`, or else the name of the last start, or else one from the host name.

    The name is stored because the host name of a container changes with each start.
    """
    last = read_text_or_empty(stored).strip()
    host = "-".join(re.findall("[a-z0-9]+", socket.gethostname().partition(".")[0].lower()))
    return settings.machine.name or (last if is_machine_name(last) else host[:63] or "machine")


def footage_address(settings: Settings) -> tuple[str, int]:
    """Host and port at which the footage server listens (blocking).

    Raises:
        OSError: `machine.listen` is not set, and no route leads to the queue now.
    """
    host, _, port = settings.machine.listen.rpartition(":")
    return host.strip("[]") or _address_towards(settings.bus.url), int(port or FOOTAGE_PORT)


def announced_address(settings: Settings) -> str:
    """`HOST:PORT` at which other machines reach the footage server; raises as `footage_address`."""
    host, port = footage_address(settings)
    if host in _ALL_ADDRESSES:
        host = _address_towards(settings.bus.url)
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def _address_towards(bus_url: str) -> str:
    """The address of this machine on the way to the queue; no packet is sent to find it.

    A server of the queue on this machine does not count if there are others.
    """
    found, failure = "", OSError("bus.url names no server")
    for server in map(str.strip, bus_url.split(",")):
        host = urlsplit(server if "://" in server else f"nats://{server}").hostname
        try:
            family, kind, _, _, address = socket.getaddrinfo(host, 4222, type=socket.SOCK_DGRAM)[0]
            with socket.socket(family, kind) as probe:
                probe.connect(address)
                found = probe.getsockname()[0]
        except OSError as error:
            failure = error
        if found and not found.startswith(("127.", "::1")):
            break
    if not found:
        raise failure
    return found

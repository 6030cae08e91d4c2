"""The sections `machine`, `bus` and `database`, by which machines work together."""

import re
from typing import Annotated
from urllib.parse import urlsplit

from pydantic import (
    AfterValidator,
    BeforeValidator,
    Field,
)

from kilocam.core.settings.fields import (
    HOST_FORM,
    Section,
    written_as,
)


def _machine_address(value: str) -> str:
    host, _, port = value.rpartition(":")
    is_port = port.isascii() and port.isdigit() and 0 < int(port) < 65536
    if value and not (is_port and re.fullmatch(HOST_FORM, host.strip("[]"))):
        raise ValueError("write it as 10.0.0.5:8001")
    return value


_MachineLabel = Annotated[
    str, written_as(r"[^\s,]([^,\n]{0,98}[^\s,])?", "{!r} is no label: write it as site=harbour")
]
_BAD_MACHINE_NAME = "{!r} is no name: use up to 63 small letters, digits and hyphens"


class MachineSettings(Section):
    """This machine as one of several, which share `database.url` and `bus.url`."""

    name: Annotated[str, written_as(r"([a-z0-9][a-z0-9-]{0,62})?", _BAD_MACHINE_NAME)] = ""
    """Name under which the machine joins the others. Default: the host name at its first start."""
    labels: Annotated[tuple[_MachineLabel, ...], Field(max_length=50)] = ()
    """Labels such as `["site=harbour"]`. A camera with one of them is recorded only by machines
    that have it."""
    listen: Annotated[str, AfterValidator(_machine_address)] = ""
    """Address and port at which other machines read the footage of this one. Default: the address
    that leads to the queue, and port 8001."""
    recorders: Annotated[int, Field(ge=1, le=64)] = 1
    """Recorder processes. Use several if one CPU core is not enough."""


def _bus_url(value: object) -> object:
    for server in value.split(",") if isinstance(value, str) and value else ():
        text = server.strip()
        try:
            parts = urlsplit(text if "://" in text else f"nats://{text}")
            good = parts.scheme in _BUS_SCHEMES and bool(parts.hostname) and parts.port != 0
        except ValueError:
            good = False
        if not good:
            raise ValueError("write it as nats://user:password@host:4222, several with commas")
    return value


_BUS_SCHEMES = ("nats", "tls", "ws", "wss")


class BusSettings(Section):
    """The message queue. Kilocam brings its own NATS server."""

    url: Annotated[str, BeforeValidator(_bus_url)] = ""
    """Another NATS server: `nats://user:password@host:4222`. Separate several with commas.
    Default: the embedded server."""


class DatabaseSettings(Section):
    """The database. Kilocam brings its own Postgres server."""

    url: str = ""
    """Another Postgres server: `postgresql://user:password@host/name`. Similarity search needs
    pgvector there. Default: the embedded server."""

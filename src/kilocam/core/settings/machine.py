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
    SizeBytes,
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
    """This machine, alone or as one of several that share `database.url` and `bus.url`."""

    name: Annotated[str, written_as(r"([a-z0-9][a-z0-9-]{0,62})?", _BAD_MACHINE_NAME)] = ""
    """Name under which the machine joins the others. Default: the host name at its first start."""
    labels: Annotated[tuple[_MachineLabel, ...], Field(max_length=50)] = ()
    """Labels such as `["site=harbour"]`. A camera with one of them is recorded only by machines
    that have it."""
    listen: Annotated[str, AfterValidator(_machine_address)] = ""
    """Address and port at which other machines read the footage of this one. Default: the address
    that leads to the queue, and port 8001."""
    recorders: Annotated[int, Field(ge=1, le=64)] | None = None
    """Recorder processes, and the weight of this machine when cameras are placed. Default: as the
    cameras need them, up to one for 4 cores, and the weight 1."""
    cores: Annotated[float, Field(gt=0, le=8192)] | None = None
    """Cores by which the numbers of processes are chosen. Default: those of the machine, or the
    limit of its container."""
    memory: SizeBytes | None = None
    """Memory by which the numbers of processes and the caches are chosen. Default: that of the
    machine, or the limit of its container."""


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


def _enough_cache(size: int) -> int:
    if size < 16_000_000:
        raise ValueError("it is too small: write 16MB at least")
    return size


class DatabaseSettings(Section):
    """The database. Kilocam brings its own Postgres server."""

    url: str = ""
    """Another Postgres server: `postgresql://user:password@host/name`. Similarity search needs
    pgvector there. Default: the embedded server."""
    connections: Annotated[int, Field(ge=30, le=5000)] | None = None
    """Most connections of the embedded server. Default: 40, and 10 for each analyst and each API
    process."""
    parallel_workers: Annotated[int, Field(ge=0, le=256)] | None = None
    """Processes of the embedded server that help with large queries and indexes. Default: one for
    each 4 cores beyond the first 4."""
    cache: Annotated[SizeBytes, AfterValidator(_enough_cache)] | None = None
    """Cache of the embedded server. Default: an eighth of the memory, up to 2 GiB for each core."""

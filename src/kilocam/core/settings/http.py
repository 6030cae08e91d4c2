"""The section `http`."""

import ipaddress
from typing import Annotated

from pydantic import (
    AfterValidator,
    Field,
)

from kilocam.core.settings.fields import (
    Section,
    written_as,
)

_ORIGIN = written_as(r"(https?://[^/\s@?#]+/?)?", "write it as https://cams.example.org")


def _network(text: str) -> str:
    try:
        return str(ipaddress.ip_network(text, strict=False))
    except ValueError:
        raise ValueError(f"{text[:80]!r} is no address: write 10.0.0.5 or 10.0.0.0/24") from None


class HttpSettings(Section):
    """The web UI and the HTTP API."""

    listen: str = "127.0.0.1:8000"
    """Address and port of the web UI and the HTTP API. `0.0.0.0:8000` accepts other machines."""
    processes: Annotated[int, Field(ge=1, le=64)] | None = None
    """API processes, which share that port. Default: as the load needs them, up to one for 4
    cores."""
    public_url: Annotated[str, _ORIGIN] = ""
    """Address at which people open the web UI, such as `https://cams.example.org`. Links in
    notifications need it."""
    trusted_proxies: list[Annotated[str, AfterValidator(_network)]] = []
    """Addresses or networks of load balancers on other machines, such as `["10.0.0.0/24"]`. Kilocam
    believes their headers `X-Forwarded-For` and `X-Forwarded-Proto`, as it does on its own
    machine."""

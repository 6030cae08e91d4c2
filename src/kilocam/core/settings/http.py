"""The section `http`."""

import ipaddress
from contextlib import suppress
from typing import Annotated, Self

from pydantic import AfterValidator, Field, model_validator

from kilocam.core.settings.fields import Section, written_as

_ORIGIN = written_as(r"(https?://[^/\s@?#]+/?)?", "write it as https://cams.example.org")


def _network(text: str) -> str:
    try:
        return str(ipaddress.ip_network(text, strict=False))
    except ValueError:
        raise ValueError(f"{text[:80]!r} is no address: write 10.0.0.5 or 10.0.0.0/24") from None


def split_address(text: str) -> tuple[str, int]:
    """IP address and port of `ADDRESS:PORT`; raises ValueError."""
    host, _, port = text.rpartition(":")
    with suppress(ValueError):
        if 0 < int(port) <= 65535:
            return str(ipaddress.ip_address(host.strip("[]"))), int(port)
    raise ValueError("write an address of this machine and a port, such as 0.0.0.0:8443")


def _tls_address(text: str) -> str:
    if text:
        split_address(text)
    return text


TlsAddress = Annotated[str, AfterValidator(_tls_address)]


class HttpSettings(Section):
    """The web UI and the HTTP API."""

    listen: str = "127.0.0.1:8000"
    """Address and port of the web UI and the HTTP API. `0.0.0.0:8000` accepts other machines."""
    tls_listen: TlsAddress | None = None
    """Address and port for HTTPS, such as `0.0.0.0:8443`; empty: none. Default: as chosen in the
    web UI, at first none."""
    certificate: str = ""
    """PEM file with the certificate for HTTPS and its chain. A renewed file needs no restart.
    Default: a self-signed one."""
    certificate_key: str = ""
    """PEM file with its key, without a password. Default: the key is in `certificate`."""
    processes: Annotated[int, Field(ge=1, le=64)] | None = None
    """API processes, which share these ports. Default: as the load needs them, up to one for 4
    cores."""
    public_url: Annotated[str, _ORIGIN] = ""
    """Address at which people open the web UI, such as `https://cams.example.org`. Links in
    notifications and the digest need it."""
    trusted_proxies: list[Annotated[str, AfterValidator(_network)]] = []
    """Addresses or networks of load balancers on other machines, such as `["10.0.0.0/24"]`. Kilocam
    believes their headers `X-Forwarded-For` and `X-Forwarded-Proto`, as it does on its own
    machine."""

    @model_validator(mode="after")
    def _check_certificate(self) -> Self:
        if self.certificate_key and not self.certificate:
            raise ValueError("certificate_key needs certificate: name both files")
        return self

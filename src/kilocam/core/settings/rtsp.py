"""The section `rtsp`."""

from typing import Annotated, Self

from pydantic import AfterValidator, Field, model_validator

from kilocam.core.settings.fields import Section
from kilocam.core.settings.http import split_address


def _address(text: str) -> str:
    text = text.replace("localhost:", "127.0.0.1:")
    try:
        if text:
            split_address(text)
    except ValueError:
        raise ValueError("write an IP address and a port, such as 0.0.0.0:8554") from None
    return text


class RtspSettings(Section):
    """The RTSP restream, which gives the cameras' streams to other programs."""

    listen: Annotated[str, AfterValidator(_address)] = ""
    """Address and port for `rtsp://any:TOKEN@HOST:PORT/CAMERA`, such as `0.0.0.0:8554`; empty:
    none."""
    udp: bool = True
    """Whether clients of `listen` may get their packets by UDP, from its port and the next one.
    Switch it off if a proxy or a firewall passes only TCP."""
    tls_listen: Annotated[str, AfterValidator(_address)] = ""
    """Address and port for `rtsps://`, such as `0.0.0.0:8322`; empty: none. It shows the
    certificate of HTTPS."""
    max_clients: Annotated[int, Field(ge=1, le=10_000)] = 200
    """The most clients at once on this machine. A stalled one holds up to 12 MB of memory."""

    @property
    def is_on(self) -> bool:
        """Whether the restream has a port."""
        return bool(self.listen or self.tls_listen)

    @model_validator(mode="after")
    def _check_ports(self) -> Self:
        if self.listen and self.listen == self.tls_listen:
            raise ValueError("listen and tls_listen are the same: give each a port of its own")
        return self

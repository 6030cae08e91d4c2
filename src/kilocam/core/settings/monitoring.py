"""The sections `log`, `metrics` and `tracing`."""

import re
from typing import Annotated, Literal

from pydantic import AfterValidator, Field

from kilocam.core.settings.fields import Section, written_as


def _host_and_port(text: str) -> str:
    found = re.fullmatch(r"([\w.-]{1,63}|\[[0-9a-f:]+\]):(\d{1,5})", text, re.ASCII)
    if text and not (found and 0 < int(found[2]) < 65536):
        raise ValueError(f"{text[:80]!r} is no address: write it as 0.0.0.0:9464")
    return text


class LogSettings(Section):
    """The log of all processes, on standard error."""

    format: Literal["text", "json"] = "text"
    """`json` writes one object in each line, with the ids of its trace, for a log collector."""


class MetricsSettings(Section):
    """Probes and metrics of this machine, whichever roles it runs."""

    listen: Annotated[str, AfterValidator(_host_and_port)] = ""
    """Address and port for `/healthz`, `/readyz` and `/metrics`, such as `0.0.0.0:9464`. It needs
    no token, so keep it in a private network. Default: none."""


_COLLECTOR = written_as(
    r"(https?://[^/\s@?#]+(/[^\s?#]*)?)?", "write it as http://collector:4318, without a login"
)
_HEADERS = written_as(
    r"([\w-]+=[ -+\--~]*(, ?[\w-]+=[ -+\--~]*)*)?", "write it as name=value,name=value"
)


class TracingSettings(Section):
    """OpenTelemetry traces of windows and requests."""

    endpoint: Annotated[str, _COLLECTOR] = ""
    """Collector that takes OTLP over HTTP, such as `http://collector:4318`. Default: no traces."""
    sample: Annotated[float, Field(ge=0, le=1)] = 0.01
    """Share of windows and requests that are traced. Set the same on all machines. A request with a
    `traceparent` header follows its caller's choice."""
    headers: Annotated[str, _HEADERS, Field(repr=False)] = ""
    """Headers for the collector, such as `Authorization=Bearer TOKEN`; commas separate several.
    Values may be percent-encoded."""

"""Checks the settings of outputs and creates them."""

import re
from collections.abc import Callable, Iterable
from importlib.util import find_spec
from pathlib import Path
from urllib.parse import SplitResult, urlsplit

from kilocam.alerts.outputs.home_assistant.interfaces import Home
from kilocam.alerts.outputs.interfaces import ConfiguredOutput, OpenAddress
from kilocam.core import Clock, ConfigError
from kilocam.core.settings import HOST_FORM, StreamSettings

_NEEDS = {
    "kafka": ("confluent_kafka", "confluent-kafka"),
    "webhook": ("httpx2", "httpx2"),
    "mqtt": ("aiomqtt", "aiomqtt"),
    "parquet": ("pyarrow", "pyarrow"),
}
"""The module and the package that each kind of output needs; Kafka's and Parquet's are optional
extras."""
RESTRICTABLE_KINDS = ("webhook", "mqtt")
"""The kinds of output that can be confined to a tenant's networks. Kafka cannot: a broker sends its
clients to further addresses."""
_TOPIC = re.compile(r"[A-Za-z0-9._-]{1,249}")
_BROKER = re.compile(r"([\w.-]+|\[[0-9A-Fa-f:.]+\]):\d{1,5}")


def check_outputs(streams: Iterable[StreamSettings]) -> None:
    """Refuse outputs with invalid settings or missing packages.

    Raises:
        ConfigError: names the output and the problem, but no address, which may be secret.
    """
    for stream in streams:
        if problem := _CHECKS[stream.kind](stream):
            raise ConfigError(f"stream {stream.name!r}: {problem}")
        module, package = _NEEDS[stream.kind]
        if find_spec(module) is None:
            raise ConfigError(
                f"stream {stream.name!r} needs the package {package}, an extra of "
                f"Kilocam's: .venv/bin/pip install {package}"
            )


def create_output(
    stream: StreamSettings,
    clock: Clock,
    home: Home | None = None,
    open_address: OpenAddress | None = None,
    *,
    is_second: bool = False,
    has_output: Callable[[str], bool] | None = None,
) -> ConfiguredOutput:
    """Create an output whose settings passed `check_outputs`.

    `open_address` is for `RESTRICTABLE_KINDS`; `MqttOutput` explains the other options.
    """
    match stream.kind:
        case "kafka":
            from kilocam.alerts.outputs.kafka import KafkaOutput

            return KafkaOutput(stream)
        case "webhook":
            from kilocam.alerts.outputs.webhook import WebhookOutput

            return WebhookOutput(stream, clock, open_address=open_address)
        case "mqtt":
            from kilocam.alerts.outputs.mqtt import MqttOutput

            return MqttOutput(
                stream,
                clock,
                home,
                open_address=open_address,
                is_second=is_second,
                has_output=has_output,
            )
        case "parquet":
            from kilocam.alerts.outputs.parquet import ParquetOutput

            return ParquetOutput(stream)


def _parts(url: str) -> SplitResult:
    """The parts of an address; all are empty if it is not valid."""
    try:
        return urlsplit(url)
    except ValueError:
        return urlsplit("")


def _has_host(parts: SplitResult) -> bool:
    try:
        return bool(re.fullmatch(HOST_FORM, parts.hostname or "")) and parts.port != 0
    except ValueError:  # the port
        return False


def _kafka(stream: StreamSettings) -> str:
    parts = _parts(stream.url)
    form = "write url as kafka://host:9092,host:9092/topic (kafkas:// for TLS)"
    if parts.scheme not in ("kafka", "kafkas") or parts.query or parts.fragment:
        return form
    if "@" in parts.netloc:
        return "url holds a login: put it into user and secret"
    if not all(_BROKER.fullmatch(broker) for broker in parts.netloc.split(",")):
        return form
    if not _TOPIC.fullmatch(parts.path.removeprefix("/")):
        return form
    if stream.user and parts.scheme == "kafka":
        return "a password would travel readable: use kafkas://"
    return ""


def _webhook(stream: StreamSettings) -> str:
    parts = _parts(stream.url)
    if not _has_host(parts) or parts.scheme not in ("http", "https") or parts.fragment:
        return "write url as https://host/path"
    if "@" in parts.netloc:
        return "url holds a login: leave it out, requests are signed with secret"
    if len(stream.secret) < 16:
        return "secret is shorter than 16 characters: choose a longer one, it signs requests"
    return ""


def _mqtt(stream: StreamSettings) -> str:
    parts = _parts(stream.url)
    more = parts.path.strip("/") or parts.query or parts.fragment
    if not _has_host(parts) or parts.scheme not in ("mqtt", "mqtts") or more:
        return "write url as mqtt://host:1883 or mqtts://host:8883"
    if "@" in parts.netloc:
        return "url holds a login: put it into user and secret"
    return ""


def _parquet(stream: StreamSettings) -> str:
    if not Path(stream.path).is_absolute():
        return f"path {stream.path!r} is not absolute: begin it with /"
    return ""


_CHECKS: dict[str, Callable[[StreamSettings], str]] = {
    "kafka": _kafka,
    "webhook": _webhook,
    "mqtt": _mqtt,
    "parquet": _parquet,
}
"""For each kind of output, the function that returns the problem of its settings, or an empty
text."""

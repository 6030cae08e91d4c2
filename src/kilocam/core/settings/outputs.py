"""The tables `[[stream]]`."""

from typing import Annotated, Literal, Self

from pydantic import BeforeValidator, Field, model_validator

from kilocam.core.settings.fields import DurationUs, ProxyUrl, Section, checked_id, written_as

_OUTPUT_KEYS: dict[str, tuple[tuple[str, ...], tuple[str, ...]]] = {
    "kafka": (("url",), ("user", "secret", "sasl_mechanism")),
    "webhook": (("url", "secret"), ("alerts", "proxy")),
    "mqtt": (("url",), ("user", "secret", "pictures", "live", "switches", "discovery_prefix")),
    "parquet": (("path",), ("every",)),
}
"""Required and optional keys for each kind of output."""
_DISCOVERY_PREFIX = written_as(
    r"([A-Za-z0-9_.-]+(/[A-Za-z0-9_.-]+)*)?", "{!r} is no MQTT topic: write it as homeassistant"
)
SaslMechanism = Annotated[
    Literal["", "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"],
    BeforeValidator(lambda name: name.upper() if isinstance(name, str) else name),
]


class StreamSettings(Section):
    """An output, which sends events to another program. Write one `[[stream]]` for each."""

    name: Annotated[str, checked_id("stream")]
    """Name of the output."""
    kind: Literal["kafka", "webhook", "mqtt", "parquet"]
    """Kind of the receiver."""
    url: str = ""
    """Address of the receiver. Not for `parquet`."""
    path: str = ""
    """Folder for the files. Only for `parquet`."""
    tenant: Annotated[str, checked_id("tenant")] = "default"
    """Tenant whose events are sent."""
    classes: tuple[Annotated[str, Field(min_length=1)], ...] = ()
    """Classes or groups of objects whose events are sent. Default: all but `unknown`."""
    alerts: bool = False
    """Send only alerts of saved searches. Only for `webhook`."""
    unmasked: bool = False
    """Also send what masks and blurs hide: in events, alerts and pictures."""
    proxy: ProxyUrl = ""
    """HTTP proxy for the receiver: `http://host:3128` or `http://user:password@host:3128`. Only for
    `webhook`. Default: none, whatever `HTTPS_PROXY` says."""
    pictures: bool = False
    """Publish the picture of each camera's last event. Only for `mqtt`."""
    live: bool = False
    """Publish each camera's present picture every few seconds. Only for `mqtt`."""
    switches: bool = False
    """Let clients of the broker switch the mode and each camera's notifications. Only for
    `mqtt`."""
    discovery_prefix: Annotated[str, _DISCOVERY_PREFIX] = ""
    """Where Home Assistant looks for entities. Only for `mqtt`. Default: `homeassistant`."""
    user: str = ""
    """Login at the receiver. Only for `kafka` and `mqtt`."""
    secret: Annotated[str, Field(repr=False)] = ""
    """Password of `user`. For `webhook` the key that signs requests, at least 16 characters."""
    sasl_mechanism: SaslMechanism = ""
    """How `user` logs in. Only for `kafka`. Default: `PLAIN`."""
    since: Literal["", "all", "now"] = ""
    """Where a new output begins: with `all` stored events, or with new ones from `now` on.
    Default: `all` for `kafka` and `parquet`, else `now`."""
    every: DurationUs | None = None
    """How often a file is written. Only for `parquet`. Default: `1m`."""

    @model_validator(mode="after")
    def _fits_its_kind(self) -> Self:
        needed, known = _OUTPUT_KEYS[self.kind]
        for key in needed:
            if not getattr(self, key):
                raise ValueError(f"{key} is missing; an output of kind {self.kind!r} needs it")
        for key in [each for pair in _OUTPUT_KEYS.values() for keys in pair for each in keys]:
            if getattr(self, key) and key not in (*needed, *known):
                raise ValueError(f"{key} does not belong to kind {self.kind!r}; leave it out")
        if "user" in known and bool(self.user) != bool(self.secret):
            raise ValueError("user and secret belong together: write both or neither")
        if self.sasl_mechanism and not self.user:
            raise ValueError("user is missing; sasl_mechanism needs it")
        return self

    @property
    def home_assistant_prefix(self) -> str:
        """`discovery_prefix`, or Home Assistant's default."""
        return self.discovery_prefix or "homeassistant"

    @property
    def begins(self) -> Literal["all", "now"]:
        """Where a new output begins: copies need all events, notifications only new ones."""
        return self.since or ("all" if self.kind in ("kafka", "parquet") else "now")

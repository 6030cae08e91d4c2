"""Settings: defaults, then the TOML file, then `KILOCAM_SECTION__KEY`.

The descriptions of sections and keys are the text of docs/reference/settings.md.
"""

import ipaddress
import os
import re
from collections.abc import Callable
from datetime import tzinfo
from pathlib import Path
from typing import Annotated, Literal, Self
from urllib.parse import urlsplit

from pydantic import (
    AfterValidator,
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    PlainSerializer,
    ValidationError,
    model_validator,
)
from pydantic_settings import (
    BaseSettings,
    PydanticBaseSettingsSource,
    SettingsConfigDict,
    SettingsError,
)

from kilocam.core.errors import ConfigError
from kilocam.core.ids import check_id
from kilocam.core.network_rule import check_network
from kilocam.core.settings_file import SettingsFile
from kilocam.core.types.accelerators import Accelerator
from kilocam.core.types.camera_options import CameraOptions, Transport
from kilocam.core.types.camera_url import is_loopback
from kilocam.core.types.retention_rule import check_margin
from kilocam.core.types.store_url import parse_store_url
from kilocam.core.units import find_timezone, parse_duration, parse_size


def _checked(kind: str) -> BeforeValidator:
    def check(value: object) -> object:
        try:
            return check_id(kind, value) if isinstance(value, str) else value
        except ConfigError as error:
            raise ValueError(str(error)) from None

    return BeforeValidator(check)


def _written_as(form: str, problem: str) -> BeforeValidator:
    """Refuse text that the regular expression `form` does not match; `problem` may show it."""
    pattern = re.compile(form)

    def check(value: object) -> object:
        if isinstance(value, str) and not pattern.fullmatch(value):
            raise ValueError(problem.format(value[:80]))
        return value

    return BeforeValidator(check)


def _from_text(parse: Callable[[str], int]) -> BeforeValidator:
    def check(value: object) -> object:
        if not isinstance(value, str):
            raise ValueError("write it as text in quotes, with a unit")  # noqa: TRY004 - pydantic
        try:
            return parse(value)
        except ConfigError as error:
            raise ValueError(str(error)) from None

    return BeforeValidator(check)


def _exact(us: int) -> str:
    """A duration for child processes, which might refuse a rounded one."""
    return f"{us // 1000}.{us % 1000:03d}ms"


DurationUs = Annotated[
    int,
    _from_text(parse_duration),
    PlainSerializer(_exact, when_used="json"),
    Field(gt=0),
]
MAX_RETENTION_US = parse_duration("36525d")
"""100 years. Settings, API and database share this limit: no footage is older."""
Retention = Annotated[DurationUs, AfterValidator(lambda us: min(us, MAX_RETENTION_US))]
"""Longer durations are cut, because users write `99999d` for "for ever"."""
_DurationOrZeroUs = Annotated[
    int, _from_text(parse_duration), PlainSerializer(_exact, when_used="json")
]
OptionalRetention = Annotated[
    _DurationOrZeroUs, AfterValidator(lambda us: min(us, MAX_RETENTION_US))
]
EventMargin = Annotated[_DurationOrZeroUs, AfterValidator(check_margin)]
SizeBytes = Annotated[
    int,
    _from_text(parse_size),
    PlainSerializer(lambda size: f"{size}B", when_used="json"),
    Field(gt=0),
]


class _Section(BaseModel):
    model_config = ConfigDict(extra="forbid", frozen=True)


def _zone(value: object) -> object:
    if isinstance(value, str):
        try:
            find_timezone(value)
        except ConfigError as error:
            raise ValueError(str(error)) from None
    return value


class SiteSettings(_Section):
    """The place of the cameras."""

    timezone: Annotated[str, BeforeValidator(_zone)] = ""
    """Time zone of searches, questions and digests, such as `Europe/Berlin`. Default: the
    machine's."""

    @property
    def zone(self) -> tzinfo:
        """The time zone object."""
        return find_timezone(self.timezone)


_ORIGIN = _written_as(r"(https?://[^/\s@?#]+/?)?", "write it as https://cams.example.org")


def _network(text: str) -> str:
    try:
        return str(ipaddress.ip_network(text, strict=False))
    except ValueError:
        raise ValueError(f"{text[:80]!r} is no address: write 10.0.0.5 or 10.0.0.0/24") from None


class HttpSettings(_Section):
    """The web page and the HTTP API."""

    listen: str = "127.0.0.1:8000"
    """Address and port of the web page and the HTTP API. `0.0.0.0:8000` accepts other machines."""
    public_url: Annotated[str, _ORIGIN] = ""
    """Address at which people open the page, such as `https://cams.example.org`. Links in
    notifications need it."""
    trusted_proxies: list[Annotated[str, AfterValidator(_network)]] = []
    """Addresses or networks of load balancers on other machines, such as `["10.0.0.0/24"]`. Kilocam
    believes their headers `X-Forwarded-For` and `X-Forwarded-Proto`, as it does on its own
    machine."""


def _host_and_port(text: str) -> str:
    found = re.fullmatch(r"([\w.-]{1,63}|\[[0-9a-f:]+\]):(\d{1,5})", text, re.ASCII)
    if text and not (found and 0 < int(found[2]) < 65536):
        raise ValueError(f"{text[:80]!r} is no address: write it as 0.0.0.0:9464")
    return text


class MetricsSettings(_Section):
    """Probes and metrics of this machine, whichever roles it runs."""

    listen: Annotated[str, AfterValidator(_host_and_port)] = ""
    """Address and port for `/healthz`, `/readyz` and `/metrics`, such as `0.0.0.0:9464`. It needs
    no token, so keep it in a private network. Default: none."""


_COLLECTOR = _written_as(
    r"(https?://[^/\s@?#]+(/[^\s?#]*)?)?", "write it as http://collector:4318, without a login"
)
_HEADERS = _written_as(
    r"([\w-]+=[ -+\--~]*(, ?[\w-]+=[ -+\--~]*)*)?", "write it as name=value,name=value"
)


class TracingSettings(_Section):
    """OpenTelemetry traces of windows and requests."""

    endpoint: Annotated[str, _COLLECTOR] = ""
    """Collector that takes OTLP over HTTP, such as `http://collector:4318`. Default: no traces."""
    sample: Annotated[float, Field(ge=0, le=1)] = 0.01
    """Share of windows and requests that are traced. Set the same on all machines. A request with a
    `traceparent` header follows its caller's choice."""
    headers: Annotated[str, _HEADERS, Field(repr=False)] = ""
    """Headers for the collector, such as `Authorization=Bearer TOKEN`; commas separate several.
    Values may be percent-encoded."""


def _store_url(text: str) -> str:
    try:
        if text:
            parse_store_url(text)
    except ConfigError as error:
        raise ValueError(str(error)) from None
    return text


class StorageSettings(_Section):
    """Where footage is stored, and how much of it."""

    path: str | list[str] = ""
    """Folder for footage. Several folders share the cameras; if a disk fails, the next one takes
    over. Default: `footage` in the data directory."""
    keep: Retention = parse_duration("7d")
    """How long all footage is stored. More than 100 years counts as 100 years."""
    keep_events: OptionalRetention | None = None
    """How long the footage of events is stored. Default: as long as all footage."""
    keep_key_frames: OptionalRetention | None = None
    """How long key frames are stored, which play as stills. Default: as long as all footage."""
    before_event: EventMargin = parse_duration("10s")
    """Footage before an event that stays with it; 10 minutes at most."""
    after_event: EventMargin = parse_duration("10s")
    """Footage after an event that stays with it; 10 minutes at most."""
    max_size: SizeBytes = parse_size("500GB")
    """Limit for the footage of all cameras. The oldest footage is deleted first."""
    encrypt: bool = False
    """Encrypt new footage and kept clips with a key for each tenant. Set it on all machines."""
    cold: Annotated[str, AfterValidator(_store_url), Field(repr=False)] = ""
    """Object store for copies and old footage: `s3://bucket/prefix?endpoint=https://host`.
    With it, `max_size` limits only the disks. Default: none."""
    cold_access_key: Annotated[str, Field(repr=False)] = ""
    """Access key for `cold`. Default: the variable `AWS_ACCESS_KEY_ID`."""
    cold_secret_key: Annotated[str, Field(repr=False)] = ""
    """Secret key for `cold`. Default: the variable `AWS_SECRET_ACCESS_KEY`."""
    copy_every: DurationUs = parse_duration("1h")
    """How soon the newest footage is copied to `cold`, too. A machine that is lost takes at most
    this much footage with it."""


def _machine_address(value: str) -> str:
    host, _, port = value.rpartition(":")
    is_port = port.isascii() and port.isdigit() and 0 < int(port) < 65536
    if value and not (is_port and re.fullmatch(HOST_FORM, host.strip("[]"))):
        raise ValueError("write it as 10.0.0.5:8001")
    return value


_MachineLabel = Annotated[
    str, _written_as(r"[^\s,]([^,\n]{0,98}[^\s,])?", "{!r} is no label: write it as site=harbour")
]
_BAD_MACHINE_NAME = "{!r} is no name: use up to 63 small letters, digits and hyphens"


class MachineSettings(_Section):
    """This machine as one of several, which share `database.url` and `bus.url`."""

    name: Annotated[str, _written_as(r"([a-z0-9][a-z0-9-]{0,62})?", _BAD_MACHINE_NAME)] = ""
    """Name under which the machine joins the others. Default: the host name at its first start."""
    labels: Annotated[tuple[_MachineLabel, ...], Field(max_length=50)] = ()
    """Labels such as `["site=harbour"]`. A camera with one of them is recorded only by machines
    that have it."""
    listen: Annotated[str, AfterValidator(_machine_address)] = ""
    """Address and port at which other machines read the footage of this one. Default: the address
    that leads to the queue, and port 8001."""
    recorders: Annotated[int, Field(ge=1, le=64)] = 1
    """Recorder processes. Use several if one processor core is not enough."""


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


class BusSettings(_Section):
    """The message queue. Kilocam brings its own NATS server."""

    url: Annotated[str, BeforeValidator(_bus_url)] = ""
    """Another NATS server: `nats://user:password@host:4222`. Separate several with commas.
    Default: the embedded server."""


class DatabaseSettings(_Section):
    """The database. Kilocam brings its own Postgres server."""

    url: str = ""
    """Another Postgres server: `postgresql://user:password@host/name`. Similarity search needs
    pgvector there. Default: the embedded server."""


ModelReference = Annotated[
    str,
    _written_as(
        r"([A-Za-z0-9][A-Za-z0-9._+-]*(@[A-Za-z0-9._+-]+)?)?",
        "model {!r} is not valid: write NAME or NAME@VERSION",
    ),
]


def _within_a_year(us: int) -> int:
    if us > _YEAR_US:
        raise ValueError("it is over a year: write 365d at most")
    return us


_YEAR_US = parse_duration("365d")
MIN_WEIGHT, MAX_WEIGHT = 0.1, 10.0
Weight = Annotated[float, Field(ge=MIN_WEIGHT, le=MAX_WEIGHT)]


class AnalysisSettings(_Section):
    """Detection of objects.

    Write a model as `NAME` or `NAME@VERSION`, as in the models directory.
    """

    detector: Annotated[ModelReference, Field(min_length=1)] = "ssdlite-mobilenet-v2-int8"
    """Model that detects objects."""
    accelerator: Accelerator = "cpu"
    """Device that detects objects. All but `cpu` need another package of ONNX Runtime."""
    canary: ModelReference = ""
    """Another detector, on trial on some cameras. It is promoted if it agrees with `detector`, and
    rolled back if not."""
    canary_share: Annotated[float, Field(gt=0, le=1)] = 0.25
    """Share of the cameras on which the canary runs."""
    canary_least: Annotated[DurationUs, AfterValidator(_within_a_year)] = parse_duration("1d")
    """Shortest trial before the canary can be promoted; 365 days at most."""
    likeness: ModelReference = "likeness-mobilenet-v2"
    """Model that computes embeddings for similarity search. `""` switches similarity search off."""
    classes: tuple[str, ...] = ()
    """Classes or groups of objects to detect, such as `["person", "vehicle"]`. Default: all."""
    tenant_weight: dict[Annotated[str, _checked("tenant")], Weight] = {}
    """How often the cameras of a tenant are analysed if the machine is overloaded:
    `{ acme = 2.0 }` means twice as often as others. Between 0.1 and 10."""


def _base_url(value: object) -> object:
    if isinstance(value, str) and value:
        try:
            parts = urlsplit(value)
            plain = bool(re.fullmatch(HOST_FORM, parts.hostname or "")) and parts.port != 0
        except ValueError:
            raise ValueError(_BAD_BASE_URL) from None
        if parts.scheme not in ("http", "https") or not plain or parts.query or parts.fragment:
            raise ValueError(_BAD_BASE_URL)
        if parts.path.rstrip("/").endswith("/chat/completions"):
            raise ValueError(_BAD_BASE_URL)
        if "@" in parts.netloc:
            raise ValueError("it contains a login: put the key into llm.api_key")
    return value


def _name_of_model(value: object) -> object:
    if isinstance(value, str) and not value.isprintable():
        raise ValueError("it contains characters that no model name has: copy it again")
    return value


_KEY = _written_as(r"[!-~]*", "it contains spaces or characters that no key has: copy it again")
HOST_FORM = r"[\w-]+(\.[\w-]+)*\.?|[0-9a-f]*:[0-9a-f:.]+"
"""A host name or an address, without its port."""
_BAD_BASE_URL = "write it as https://host/v1, up to and without /chat/completions"
_LOOKS = 8


class LlmSettings(_Section):
    """A language model that writes captions and helps to answer questions."""

    base_url: Annotated[str, BeforeValidator(_base_url)] = ""
    """OpenAI-compatible endpoint, up to `/v1`. Pictures are sent there. Default: no language
    model."""
    model: Annotated[str, BeforeValidator(_name_of_model)] = ""
    """Name of the model at that endpoint. Required with `base_url`."""
    api_key: Annotated[str, _KEY, Field(repr=False)] = ""
    """Key for the endpoint, if it requires one."""
    descriptions_per_day: Annotated[int, Field(ge=0, le=1_000_000)] = 500
    """Captions for each tenant and UTC day. `0`: none."""
    tokens_per_question: Annotated[int, Field(ge=0, le=1_000_000)] = 30_000
    """Limit for the tokens of one question, in both directions. `0`: the model gets no
    questions."""
    looks_per_question: Annotated[int, Field(ge=0, le=50)] | None = None
    """Pictures that the model may see for one question. Default: 8, or 0 if
    `descriptions_per_day` is 0."""

    @model_validator(mode="after")
    def _names_a_model(self) -> Self:
        if self.base_url and not self.model:
            raise ValueError("base_url is set and model is not: set the name of the model")
        return self

    @property
    def describes(self) -> bool:
        """Whether new events get captions."""
        return bool(self.base_url) and self.descriptions_per_day > 0

    @property
    def answers(self) -> bool:
        """Whether the model helps to answer questions."""
        return bool(self.base_url) and self.tokens_per_question > 0

    @property
    def looks(self) -> int:
        """Pictures that the model may see for one question.

        The default is 0 if captions are off: the user may not want to send pictures to the model.
        """
        if self.looks_per_question is None:
            return _LOOKS if self.describes else 0
        return self.looks_per_question


_PRINTABLE = _written_as(
    r"[ -~]*", "it contains characters that mail servers refuse: use printable ASCII"
)
_MAIL_HOST = _written_as(
    f"({HOST_FORM})?", "write a name or an address alone, such as smtp.example.org"
)
_TIME_OF_DAY = _written_as(
    r"([01][0-9]|2[0-3]):[0-5][0-9]", "{!r} is no time of the day: write it as 07:00"
)
_MAIL_PORTS = {"starttls": 587, "tls": 465, "none": 25}
MailAddress = Annotated[
    str,
    _written_as(
        r"([A-Za-z0-9_.!#$%&'*+/=?^`{|}~-]+@[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*)?",
        "{!r} is no address: write it as name@example.org",
    ),
]


class MailSettings(_Section):
    """The daily digest by e-mail."""

    host: Annotated[str, _MAIL_HOST] = ""
    """Mail server, such as `smtp.example.org`. Default: no e-mail is sent."""
    port: Annotated[int, Field(ge=0, le=65535)] = 0
    """Port of the mail server. Default: 587 for `starttls`, 465 for `tls`, 25 for `none`."""
    security: Literal["starttls", "tls", "none"] = "starttls"
    """Encryption. `none` is allowed only for a mail server on this machine."""
    user: Annotated[str, _PRINTABLE] = ""
    """Login at the mail server. Requires `secret`."""
    secret: Annotated[str, _PRINTABLE, Field(repr=False)] = ""
    """Password of `user`."""
    sender: MailAddress = ""
    """Address in the From field. Required with `host`."""
    to: tuple[Annotated[MailAddress, Field(min_length=1)], ...] = ()
    """Addresses that get the digest. Required with `host`."""
    tenant: Annotated[str, _checked("tenant")] = "default"
    """Tenant of the digest."""
    at: Annotated[str, _TIME_OF_DAY] = "07:00"
    """Time of day in the site's time zone. The digest is about the day before."""

    @model_validator(mode="after")
    def _can_be_sent(self) -> Self:
        if self.host and not (self.sender and self.to):
            raise ValueError("host is set, and sender or to is not: set both")
        if self.host and self.security == "none" and not is_loopback(self.host):
            raise ValueError(
                "security 'none' would send the e-mail and the password unencrypted: use it only "
                "for localhost"
            )
        if bool(self.user) != bool(self.secret):
            raise ValueError("user and secret belong together: write both or neither")
        return self

    @property
    def server(self) -> tuple[str, int]:
        """Host and port."""
        return self.host, self.port or _MAIL_PORTS[self.security]

    @property
    def minute(self) -> int:
        """`at` in minutes since midnight."""
        return 60 * int(self.at[:2]) + int(self.at[3:])


def _centre(value: object) -> object:
    if isinstance(value, str) and value:
        try:
            parts = urlsplit(value)
            good = bool(parts.hostname) and parts.port != 0
        except ValueError:
            raise ValueError("write it as https://host") from None
        local = is_loopback(parts.hostname or "")
        if parts.scheme not in ("https", "http") or not good or "@" in parts.netloc:
            raise ValueError("write it as https://host")
        if parts.scheme == "http" and not local:
            raise ValueError("http:// would send the token unencrypted: write it as https://host")
    return value


class EdgeSettings(_Section):
    """A site: this machine sends its events to a central server."""

    centre: Annotated[str, BeforeValidator(_centre)] = ""
    """Address of the central server: `https://host`. Default: this machine is no site."""
    token: Annotated[str, _KEY, Field(repr=False)] = ""
    """Token from the central server: `kilocam token create --role site --name SITE`."""
    tenant: Annotated[str, _checked("tenant")] = "default"
    """Tenant whose cameras the central server shows."""
    rate: Annotated[int, Field(ge=0, le=10_000_000)] = 0
    """Limit for what is sent, in kbit/s: 64 or more. `0`: no limit."""
    pictures: bool = True
    """Send the best picture of each event."""
    footage: tuple[Annotated[str, Field(min_length=1)], ...] = ()
    """Classes or groups whose events are sent with their footage, 2 minutes at most. Default:
    none."""

    @model_validator(mode="after")
    def _can_speak(self) -> Self:
        if bool(self.centre) != bool(self.token):
            raise ValueError("centre and token belong together: write both or neither")
        if 0 < self.rate < 64:
            raise ValueError("rate is below 64 kbit/s, which is too little: raise it")
        return self


_ISSUER = _written_as(
    r"((https://[^/\s@]+|http://(localhost|127\.0\.0\.1)(:\d+)?)(/\S*)?)?",
    "write it with https, such as https://login.example.org/realms/staff",
)
_ROLE_OR_GRANT = _written_as(
    r"admin|(operator|viewer)(:[^,]{1,100})?",
    "{!r} is no role: write admin, operator or viewer, or viewer:GROUP for a group of cameras",
)


class OidcSettings(_Section):
    """Sign-in with an OpenID Connect provider."""

    issuer: Annotated[str, _ISSUER] = ""
    """Address of the provider, without `/.well-known/openid-configuration`. Default: none."""
    client_id: str = "kilocam"
    """Id under which Kilocam is registered there."""
    client_secret: Annotated[str, Field(repr=False)] = ""
    """Its secret. Default: a public client."""
    scopes: str = "openid profile email"
    """Scopes to request. Some providers send groups only with the scope `groups`."""
    groups_claim: str = "groups"
    """Claim that lists the groups of a user. Dots lead into it: `realm_access.roles`."""
    roles: dict[str, Annotated[str, _ROLE_OR_GRANT]] = {}
    """Role for each group of the provider: `{ it = "admin", guards = "viewer:Harbour" }`. A group
    of cameras may follow the colon. Users in none of the groups are refused."""
    tenant: Annotated[str, _checked("tenant")] = "default"
    """Tenant of these users."""
    session: Annotated[DurationUs, Field(gt=0)] = parse_duration("12h")
    """Time after which the provider is asked again."""


class PushSettings(_Section):
    """Web push: notifications on phones and in browsers."""

    hosts: tuple[str, ...] = (
        "fcm.googleapis.com", "push.services.mozilla.com", "push.apple.com", "notify.windows.com",
    )  # fmt: skip
    """Push services, with their subdomains, to which messages may be sent. `[]`: none."""
    contact: Annotated[MailAddress, Field(min_length=1)] = "kilocam@example.org"
    """Address at which push services can reach you."""


class SecuritySettings(_Section):
    """The keys of this installation, and the networks of its tenants."""

    key_file: str = ""
    """File with the keys that encrypt the passwords of the cameras. Default: `keys.json` in the
    data directory."""
    tenant_networks: dict[
        Annotated[str, _checked("tenant")],
        tuple[Annotated[str, AfterValidator(check_network)], ...],
    ] = {}
    """Networks in which a further tenant may add cameras and notification services:
    `{ acme = ["public", "192.168.7.0/24"] }`. Default for each tenant: `["public"]`, the internet.
    Set it on all machines."""


class _CameraBasics(_Section):
    id: Annotated[str, _checked("camera")]
    """Name of the camera in searches, on the page and in the API."""
    url: str
    """Address, such as `rtsp://user:password@192.168.1.10/stream1`."""
    detect_url: str = ""
    """Address of the smaller sub stream, which is analysed in place of `url`."""
    transport: Transport = "auto"
    """How packets travel: `tcp`, `udp`, or in an `http` or `websocket` tunnel. `auto` finds one
    that works."""
    tenant: Annotated[str, _checked("tenant")] = "default"
    """Tenant that owns the camera."""
    keep: Retention | None = None
    """How long all footage of this camera is stored. Default: the longest rule of its groups, or
    else `storage.keep`. The next four keys have such defaults, too."""
    keep_events: OptionalRetention | None = None
    """How long the footage of its events is stored. `"0s"`: no longer than the rest."""
    keep_key_frames: OptionalRetention | None = None
    """How long its key frames are stored. `"0s"`: no longer than the rest."""
    before_event: EventMargin | None = None
    """Footage before an event that stays with it."""
    after_event: EventMargin | None = None
    """Footage after an event that stays with it."""
    weight: Weight = 1.0
    """How often this camera is analysed if the machine is overloaded: `2` means twice as often as
    others. Between 0.1 and 10."""


class CameraSettings(CameraOptions, _CameraBasics):
    """A camera. Write one `[[camera]]` for each."""


_OUTPUT_KEYS: dict[str, tuple[tuple[str, ...], tuple[str, ...]]] = {
    "kafka": (("url",), ("user", "secret")),
    "webhook": (("url", "secret"), ("alerts",)),
    "mqtt": (("url",), ("user", "secret")),
    "parquet": (("path",), ("every",)),
}
"""Required and optional keys for each kind of output."""


class StreamSettings(_Section):
    """An output, which sends events to another program. Write one `[[stream]]` for each."""

    name: Annotated[str, _checked("stream")]
    """Name of the output."""
    kind: Literal["kafka", "webhook", "mqtt", "parquet"]
    """Kind of the receiver."""
    url: str = ""
    """Address of the receiver. Not for `parquet`."""
    path: str = ""
    """Folder for the files. Only for `parquet`."""
    tenant: Annotated[str, _checked("tenant")] = "default"
    """Tenant whose events are sent."""
    classes: tuple[Annotated[str, Field(min_length=1)], ...] = ()
    """Classes or groups of objects whose events are sent. Default: all."""
    alerts: bool = False
    """Send only alerts of saved searches. Only for `webhook`."""
    user: str = ""
    """Login at the receiver. Only for `kafka` and `mqtt`."""
    secret: Annotated[str, Field(repr=False)] = ""
    """Password of `user`. For `webhook` the key that signs requests, at least 16 characters."""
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
        for key in ("url", "path", "user", "secret", "every", "alerts"):
            if getattr(self, key) and key not in (*needed, *known):
                raise ValueError(f"{key} does not belong to kind {self.kind!r}; leave it out")
        if "user" in known and bool(self.user) != bool(self.secret):
            raise ValueError("user and secret belong together: write both or neither")
        return self

    @property
    def begins(self) -> Literal["all", "now"]:
        """Where a new output begins: copies need all events, notifications only new ones."""
        return self.since or ("all" if self.kind in ("kafka", "parquet") else "now")


class Settings(BaseSettings):
    """All settings of an installation."""

    model_config = SettingsConfigDict(
        env_prefix="KILOCAM_", env_nested_delimiter="__", extra="forbid", frozen=True
    )

    site: SiteSettings = SiteSettings()
    http: HttpSettings = HttpSettings()
    metrics: MetricsSettings = MetricsSettings()
    tracing: TracingSettings = TracingSettings()
    storage: StorageSettings = StorageSettings()
    machine: MachineSettings = MachineSettings()
    bus: BusSettings = BusSettings()
    database: DatabaseSettings = DatabaseSettings()
    analysis: AnalysisSettings = AnalysisSettings()
    llm: LlmSettings = LlmSettings()
    mail: MailSettings = MailSettings()
    edge: EdgeSettings = EdgeSettings()
    oidc: OidcSettings = OidcSettings()
    push: PushSettings = PushSettings()
    security: SecuritySettings = SecuritySettings()
    camera: list[CameraSettings] = []
    stream: list[StreamSettings] = []

    @property
    def is_shared(self) -> bool:
        """Whether other machines can join, because queue and database are not embedded."""
        return bool(self.bus.url and self.database.url)

    @classmethod
    def settings_customise_sources(
        cls,
        settings_cls: type[BaseSettings],  # noqa: ARG003 - the library's signature
        init_settings: PydanticBaseSettingsSource,
        env_settings: PydanticBaseSettingsSource,
        dotenv_settings: PydanticBaseSettingsSource,  # noqa: ARG003
        file_secret_settings: PydanticBaseSettingsSource,  # noqa: ARG003
    ) -> tuple[PydanticBaseSettingsSource, ...]:
        """The environment has priority over the file, whose values are the init arguments."""
        return (env_settings, init_settings)


def load_settings(file: Path | None = None) -> Settings:
    """Load the settings from `file` (TOML) and the environment.

    Raises:
        ConfigError: the file cannot be read or parsed, or a key or value is wrong.
    """
    read = SettingsFile.read(file) if file is not None else SettingsFile()
    try:
        settings = Settings(**read.values)
    except ValidationError as error:
        raise read.explain(error, Settings) from None
    except SettingsError as error:  # a list in the environment that is no JSON
        section = str(error).partition('"')[2].partition('"')[0]
        begins = f"KILOCAM_{section}".upper()
        names = ", ".join(sorted(name for name in os.environ if name.upper().startswith(begins)))
        raise ConfigError(
            f"environment variable {names}: lists and tables are JSON there, such as "
            """'["person", "vehicle"]'"""
        ) from None
    _check_unique(read, settings)
    return settings


def _check_unique(read: SettingsFile, settings: Settings) -> None:
    """Refuse two cameras, or two outputs, with the same name."""
    seen: set[tuple[str, ...]] = set()
    named: list[tuple[str, tuple[str, ...], str]] = [
        ("camera", (each.tenant, each.id), f"camera {each.id!r} of tenant {each.tenant!r}")
        for each in settings.camera
    ]
    named += [("stream", (each.name,), f"stream {each.name!r}") for each in settings.stream]
    first = {"camera": 0, "stream": len(settings.camera)}
    for number, (table, key, shown) in enumerate(named):
        if (table, *key) in seen:
            where = read.where((table, number - first[table]))
            raise ConfigError(f"{where}: {shown} is defined twice; rename or remove one")
        seen.add((table, *key))

"""Types of the fleet. Times are microseconds since 1970 UTC."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import Enum, StrEnum
from typing import Any

from kilocam.core import CameraKey
from kilocam.core.database import SYSTEM
from kilocam.core.types.camera_options import DEFAULT_OPTIONS, CameraOptions, Transport
from kilocam.fleet.errors import Forbidden

DEFAULT_TENANT = "default"


class Unset(Enum):
    """Marks a field that stays unchanged, where None is a valid value."""

    UNSET = "unset"


UNSET = Unset.UNSET


@dataclass(frozen=True, slots=True, kw_only=True)
class ListPage[Item]:
    """A page of a list, and the cursor of the next page."""

    items: tuple[Item, ...]
    next_cursor: str | None


@dataclass(frozen=True, slots=True, kw_only=True)
class Tenant:
    """One customer, site or household."""

    id: str
    name: str
    created_us: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Camera:
    """A camera; its addresses have no credentials."""

    tenant: str
    id: str
    url: str
    detect_url: str
    transport: Transport
    options: CameraOptions = DEFAULT_OPTIONS
    keep_us: int | None
    """None: the installation's default."""
    enabled: bool
    weight: float
    """How often the camera is analysed under overload: 2 is twice as often as others."""
    declared: bool
    """The configuration file declares the camera, which can only be changed there."""
    version: int
    created_us: int
    updated_us: int

    @property
    def key(self) -> CameraKey:
        """The camera's full name."""
        return CameraKey(self.tenant, self.id)

    @property
    def has_address(self) -> bool:
        """Without one it only has imported footage, and is never enabled."""
        return bool(self.url)


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraInput:
    """Settings of a camera; its addresses contain credentials."""

    id: str
    url: str = field(repr=False)
    detect_url: str = field(default="", repr=False)
    transport: Transport = "auto"
    options: CameraOptions = DEFAULT_OPTIONS
    keep_us: int | None = None
    enabled: bool = True
    weight: float = 1.0
    restricted: bool = False
    """A further tenant gave the addresses, so its network rule applies to each connection."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraChange:
    """Changed settings of a camera; all others are `UNSET`."""

    url: str | Unset = field(default=UNSET, repr=False)
    detect_url: str | Unset = field(default=UNSET, repr=False)
    transport: Transport | Unset = UNSET
    options: Mapping[str, Any] = field(default_factory=dict)
    """The changed keys of `CameraOptions`."""
    keep_us: int | Unset | None = UNSET
    enabled: bool | Unset = UNSET
    weight: float | Unset = UNSET


@dataclass(frozen=True, slots=True, kw_only=True)
class Assignment:
    """Settings for recording and analysing a camera; contains credentials, so it is never shown."""

    tenant: str
    camera: str
    url: str = field(repr=False)
    detect_url: str = field(repr=False)
    transport: Transport
    options: CameraOptions = DEFAULT_OPTIONS
    keep_us: int | None
    version: int
    restricted: bool = False

    @property
    def key(self) -> CameraKey:
        """The camera's full name."""
        return CameraKey(self.tenant, self.camera)


@dataclass(frozen=True, slots=True, kw_only=True)
class StoredRule:
    """A rule of a camera, as the user defined it."""

    camera: str
    name: str
    definition: Mapping[str, Any]
    """JSON, as `kilocam.core.types.camera_rules` reads it."""
    version: int
    updated_us: int


class Role(StrEnum):
    """Permissions of a caller; the API's catalogue has the role that each operation needs."""

    ADMIN = "admin"
    OPERATOR = "operator"
    VIEWER = "viewer"
    SERVICE = "service"
    SITE = "site"
    """Another machine with cameras: it may only report its state and send requested footage."""


def token_subject(token: str) -> str:
    """The subject of a token, in the audit log and in its sessions."""
    return f"token/{token}"


@dataclass(frozen=True, slots=True, kw_only=True)
class Token:
    """An API token without its secret, which is not stored."""

    tenant: str
    id: str
    role: Role
    name: str
    created_us: int
    expires_us: int | None
    revoked_us: int | None

    @property
    def principal(self) -> Principal:
        """The caller that the token authenticates."""
        subject = token_subject(self.id)
        return Principal(tenant=self.tenant, role=self.role, subject=subject, name=self.name)


@dataclass(frozen=True, slots=True, kw_only=True)
class NewToken:
    """A new token; `secret` is shown once."""

    token: Token
    secret: str = field(repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class Principal:
    """An authenticated caller: subject (`token/<id>`, `user/<id>`), tenant and role."""

    tenant: str
    """`SYSTEM`: a token of the installation, which may act in every tenant."""
    role: Role
    subject: str
    name: str = ""
    """Name of the token, the user or the site."""
    stamp: str = ""
    """Only users have one. A new stamp ends all sessions of the user."""
    cameras: frozenset[str] | None = None
    """The only cameras that it may see; None: all."""
    operated: frozenset[str] = frozenset()
    """Cameras for which a viewer has the role operator."""
    live_only: bool = False
    """A wall screen, which sees nothing of the past."""
    is_first_administrator: bool = False
    """Invited by the installation's administrator; see `Caller.manages_installation`."""

    @property
    def user(self) -> str:
        """The id of the named user; empty for tokens and links."""
        return self.subject.removeprefix("user/") if self.stamp else ""

    def sees(self, camera: str) -> bool:
        """Whether it may see a camera of its tenant."""
        return self.cameras is None or camera in self.cameras

    def as_member_of(self, tenant: str) -> Principal:
        """For code that reads in a user's own tenant: that of the installation has no cameras."""
        return replace(self, tenant=self.tenant_for(tenant))

    def tenant_for(self, requested: str | None) -> str:
        """The tenant to act in: `requested`, or the principal's own.

        Raises:
            Forbidden: the principal belongs to another tenant.
        """
        if self.tenant == SYSTEM:
            return requested or DEFAULT_TENANT
        if requested not in (None, self.tenant):
            raise Forbidden(
                f"{self.subject} of tenant {self.tenant!r} may not act in {requested!r}"
            )
        return self.tenant


@dataclass(frozen=True, slots=True, kw_only=True)
class FleetEvent:
    """An entry of the event store, which is also the audit log and the outbox."""

    id: int
    tenant: str
    aggregate: str
    """`camera/<id>`, `rule/<camera>/<name>`, `token/<id>`, `tenant/<id>`."""
    version: int
    kind: str
    data: Mapping[str, Any] = field(repr=False)
    """JSON: the new state, with encrypted addresses and hashed tokens."""
    actor: str
    at_us: int

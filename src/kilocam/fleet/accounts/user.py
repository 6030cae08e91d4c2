"""A user, and the permissions that follow from role, grants and camera groups."""

import json
import unicodedata
from collections.abc import Container, Iterable
from itertools import chain, count
from typing import Annotated, Literal

from blake3 import blake3
from pydantic import BaseModel, ConfigDict, Field

from kilocam.fleet import CameraDetails, DisplayName, Document, Principal, Role, Tags, random_id

UserRole = Literal["admin", "operator", "viewer"]
UserKind = Literal["person", "screen", "oidc", "ingress"]
EXTERNAL_KINDS = ("oidc", "ingress")
"""Another server signs these users in, so they come without an invitation."""
REFUSED_US = 0
"""For `User.confirmed_until_us`: the provider has refused the user."""


class Grant(BaseModel):
    """A role for some cameras: those in one of `groups`, and those in `cameras`."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    role: Literal["operator", "viewer"] = "viewer"
    groups: Tags = ()
    cameras: Annotated[tuple[DisplayName, ...], Field(max_length=1000)] = ()

    def resolve(self, details: Iterable[CameraDetails]) -> set[str]:
        """The ids of these cameras."""
        groups = set(self.groups)
        return {*self.cameras, *(each.id for each in details if groups.intersection(each.groups))}


class Passkey(BaseModel):
    """The public half of a passkey; id and key are base64url."""

    id: str
    name: str
    public_key: str
    origin: str


class User(Document):
    """A person or a wall screen."""

    KIND = "user"

    name: str
    kind: UserKind = "person"
    role: UserRole | None = None
    """For all cameras; None: only `grants`."""
    grants: tuple[Grant, ...] = ()
    enabled: bool = True
    stamp: str = Field(default_factory=random_id)
    """Sessions contain it, so a new one ends them."""
    password_hash: str = Field(default="", repr=False)
    code_key: str = Field(default="", repr=False)
    """Encrypted key of the one-time codes; empty if the password is enough."""
    passkeys: tuple[Passkey, ...] = ()
    passkey_handle: str = ""
    """Stands for the user in authenticators; empty until the user begins to add a passkey."""
    invitation_hash: str = Field(default="", repr=False)
    invited_until_us: int = 0
    invited_by: str = ""
    """The subject who has made the last invitation."""
    confirmed_until_us: int | None = None
    """For a user of the OpenID provider: when its last word on the user stops counting."""
    is_first_administrator: bool = False
    """Invited by the installation's administrator, or the first of an ingress; only one user is."""

    @property
    def has_role(self) -> bool:
        """Whether the user has a role for all cameras, or for some."""
        return bool(self.role or self.grants)

    def is_confirmed(self, now_us: int) -> bool:
        """False for a user whom the OpenID provider has refused, or has not confirmed for long."""
        return self.confirmed_until_us is None or now_us < self.confirmed_until_us

    def principal(self, tenant: str, details: Iterable[CameraDetails]) -> Principal:
        """The user's permissions with these camera groups."""
        granted: dict[str, set[str]] = {"viewer": set(), "operator": set()}
        for grant in self.grants:
            granted[grant.role] |= grant.resolve(details)
        screen = self.kind == "screen"
        return Principal(
            tenant=tenant,
            role=Role(self.role) if self.role and not screen else Role.VIEWER,
            subject=f"user/{self.id}",
            name=self.name,
            stamp=self.stamp,
            cameras=None if self.role else frozenset(granted["viewer"] | granted["operator"]),
            operated=frozenset(() if screen else granted["operator"]),
            live_only=screen,
            is_first_administrator=self.is_first_administrator,
        )


class RemovedUser(Document):
    """The id of a removed user. Nobody gets it again, so nobody inherits what refers to it."""

    KIND = "removed user"
    MAX_COUNT = 100_000

    name: str = ""
    """Only while the user is kept out."""
    kind: UserKind = "person"
    removed_us: int = 0
    is_kept_out: bool = False
    """For the external kinds, until an administrator lets the user in again."""


def list_successive_ids(first_id: str, removed: Container[str]) -> list[str]:
    """The ids of the removed users of one name, oldest first, and last that of the next user."""
    ids = []
    for id_ in chain([first_id], (f"{first_id}-{number}" for number in count(2))):
        ids.append(id_)
        if id_ not in removed:
            break
    return ids


def user_id(name: str) -> str:
    """The id of the first user who signs in with `name`; capitals and extra spaces do not count."""
    plain = " ".join(unicodedata.normalize("NFKC", name).casefold().split())
    return blake3(plain.encode()).hexdigest(12)


def external_user_id(kind: str, *names: str) -> str:
    """The first id of a user whom another server signs in, and knows by these names."""
    return f"{kind}-{blake3(json.dumps(names).encode()).hexdigest(12)}"


def printable_name(name: str) -> str:
    """A name from another server, in the form in which it is stored."""
    return "".join(filter(str.isprintable, name))[:100]

"""An authenticated caller, and the checks of its role."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, auto

from kilocam.fleet import DEFAULT_TENANT, SYSTEM, AuditEntry, AuditLog, Principal, Role
from kilocam.fleet.access.outside import is_for_outside
from kilocam.fleet.access.problem import Problem
from kilocam.fleet.errors import missing_camera

ROLE_RANK = {Role.VIEWER: 1, Role.OPERATOR: 2, Role.SERVICE: 2, Role.ADMIN: 3}
"""A role has the permissions of all lower ranks. The role of sites has no rank."""
LIVE_ENDPOINTS = frozenset({
    "get_plan", "get_snapshot", "get_status", "list_cameras", "list_layouts", "watch_live",
    "get_streams", "get_still", "list_active_cameras", "list_turned_away",
})  # fmt: skip
"""All that a wall screen may do."""
NO_CAMERA = "-"
"""No valid id, so a filter with it finds nothing."""


class Reach(Enum):
    """What an endpoint concerns, which matters for callers with a role for some cameras."""

    TENANT = auto()
    """It needs the role for all cameras."""
    CAMERA = auto()
    """It needs the role for the camera in its field `id`."""
    PERMITTED = auto()
    """It needs the role for any camera, and leaves the other cameras out by itself."""


def role_allows(has: Role, needs: Role) -> bool:
    """Whether role `has` includes the permissions of role `needs`."""
    return has is needs or (needs in ROLE_RANK and ROLE_RANK.get(has, 0) >= ROLE_RANK[needs])


@dataclass(frozen=True, slots=True, kw_only=True)
class Caller:
    """An authenticated caller, and the tenant to act in."""

    tenant: str
    principal: Principal
    until_us: int | None = None
    """When its session or token expires; None: never."""
    session: str = ""
    """The id of its session; empty with a token."""
    address: str = ""
    audit_log: AuditLog | None = None
    key: str | None = None
    """From the `Idempotency-Key` of a long call; `fingerprint` is the hash of its request."""
    fingerprint: str = ""
    is_forwarded: bool = False
    """It is signed in at the central server, and comes through this site's tunnel."""
    base_path: str = ""
    """The path below which it sees Kilocam."""
    asked_regions: set[str] = field(default_factory=set, compare=False)
    silent_regions: set[str] = field(default_factory=set, compare=False)
    """Those of the asked regions that have not answered; the request does not ask them again."""
    regions_without_plates: set[str] = field(default_factory=set, compare=False)
    """Those that were asked for plates and have switched them off. They answer all else."""

    @classmethod
    def of(cls, user: Principal) -> Caller:
        """A user without a request, such as the receiver of a notification."""
        return cls(tenant=user.tenant, principal=user)

    @property
    def actor(self) -> str:
        """The name in the audit log, such as `token/3f…`."""
        return self.principal.subject

    @property
    def is_owner(self) -> bool:
        """Whether it belongs to the installation's owner, not to a further tenant."""
        return self.principal.tenant in (SYSTEM, DEFAULT_TENANT)

    @property
    def manages_installation(self) -> bool:
        """Whether it may change what serves all tenants: models, machines and settings."""
        who = self.principal
        return who.role is Role.ADMIN and (who.tenant == SYSTEM or who.is_first_administrator)

    def need_installation(self, subject: str) -> None:
        """Raise 403 unless it `manages_installation`; `subject` is a plural, such as machines."""
        if not self.manages_installation:
            raise Problem(
                403,
                "forbidden",
                f"{subject} are only for the administrator of the installation: use the first "
                "administrator's account or the token in admin-token, or sign in with "
                "`kilocam link`",
            )

    def need(
        self, role: Role, endpoint: str, *, in_system: bool = False, reach: Reach = Reach.TENANT
    ) -> None:
        """Raise 403 if the caller lacks `role`, 422 if the tenant has no such endpoint."""
        if self.tenant == SYSTEM and not in_system:
            raise Problem(
                422,
                "invalid",
                f"{endpoint} does not work in tenant {SYSTEM!r}, which has tokens only: "
                "name another with ?tenant=",
            )
        has = self.principal.role
        if reach is Reach.PERMITTED and has is Role.VIEWER and self.principal.operated:
            has = Role.OPERATOR
        if not role_allows(has, role):
            refusal = f"needs the role {role}, {self.actor} has {has}"
        elif self.principal.live_only and endpoint not in LIVE_ENDPOINTS:
            refusal = "is not for wall screens: sign in as a person"
        elif reach is Reach.TENANT and self.principal.cameras is not None:
            refusal = "concerns all cameras, and you see only some: ask an administrator"
        else:
            return
        raise Problem(403, "forbidden", f"{endpoint} {refusal}")

    def operates(self, camera: str) -> bool:
        """Whether it has at least the role operator for a camera."""
        return camera in self.principal.operated or role_allows(self.principal.role, Role.OPERATOR)

    def sees_behind_masks(self, camera: str) -> bool:
        """Whether it gets a camera without masks: as its operator, and not for anybody outside."""
        return self.operates(camera) and not is_for_outside()

    def for_camera(self, camera: str) -> Caller:
        """The caller with its role for one camera; a camera that it may not see does not exist."""
        principal = self.principal
        if not principal.sees(camera):
            raise missing_camera(self.tenant, camera)
        if principal.role is Role.VIEWER and camera in principal.operated:
            return replace(self, principal=replace(principal, role=Role.OPERATOR))
        return self

    def narrow(self, cameras: Sequence[str]) -> tuple[str, ...]:
        """A filter of cameras without those that it may not see; an empty filter means all."""
        permitted = self.principal.cameras
        if permitted is None:
            return tuple(cameras)
        return tuple(sorted(permitted.intersection(cameras or permitted))) or (NO_CAMERA,)

    def audit(
        self, action: str, camera: str = "", detail: str = "", *, repeats: bool = False
    ) -> None:
        """Add an entry to the audit log; for `repeats` see `AuditLog.add`."""
        if self.audit_log is not None:
            entry = AuditEntry(
                tenant=self.tenant,
                actor=self.actor,
                actor_name=self.principal.name,
                address=self.address,
                action=action,
                camera=camera,
                detail=detail[:1000],
            )
            self.audit_log.add(entry, repeats=repeats)


def sees_unmasked(caller: Caller) -> bool:
    """Whether the caller sees the hidden areas of all its cameras."""
    return role_allows(caller.principal.role, Role.OPERATOR) and not is_for_outside()

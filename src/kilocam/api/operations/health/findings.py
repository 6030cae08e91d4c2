"""What a check of health can find, and who may learn of it."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from enum import Enum, auto

from kilocam.api.catalogue import Caller, role_allows
from kilocam.core.units import SECOND_US
from kilocam.fleet import SYSTEM, Role

UNCHECKED = "unchecked"
"""The kind for something of which nothing is known now. It is neither well nor a problem."""
OFF = "off"
"""The kind for a part that this installation does not use."""


class Audience(Enum):
    """Who may learn of something. Owners are all but further tenants."""

    ALL = auto()
    OPERATORS = auto()
    ADMINISTRATORS = auto()
    OWNING_OPERATORS = auto()
    OWNING_ADMINISTRATORS = auto()
    INSTALLATION = auto()

    def includes(self, caller: Caller) -> bool:
        """Whether the caller is one of them."""
        principal = caller.principal
        operates = principal.cameras is None and role_allows(principal.role, Role.OPERATOR)
        administers = operates and principal.role is Role.ADMIN
        return {
            Audience.ALL: True,
            Audience.OPERATORS: operates,
            Audience.ADMINISTRATORS: administers,
            Audience.OWNING_OPERATORS: operates and caller.is_owner,
            Audience.OWNING_ADMINISTRATORS: administers and caller.is_owner,
            Audience.INSTALLATION: administers and principal.tenant == SYSTEM,
        }[self]


@dataclass(frozen=True, slots=True, kw_only=True)
class HealthFinding:
    """Something that is wrong, unknown or not in use."""

    kind: str
    camera: str = ""
    cameras: frozenset[str] | None = None
    """Those of a site. Callers who see only other cameras do not learn of it."""
    subject: str = ""
    """The name of a site, a machine, a process, an output or a model."""
    cause: str = ""
    detail: str = ""
    since_us: int | None = None
    """None if the report does not tell; then the first check that found it counts."""
    is_usual_at_start: bool = False
    """It counts as unchecked until it has lasted for some time."""
    audience: Audience = Audience.ALL
    detail_audience: Audience = Audience.ALL
    """Others get neither `subject` nor `detail`."""

    @property
    def key(self) -> str:
        """Stays the same while the problem lasts."""
        return f"{self.kind}/{self.camera}/{self.subject}"

    @property
    def is_problem(self) -> bool:
        """Whether something is known to be wrong."""
        return self.kind not in (UNCHECKED, OFF)


@dataclass(frozen=True, slots=True, kw_only=True)
class HealthCheck:
    """The check of one part, such as the disks."""

    area: str
    find: Callable[[str], Awaitable[Sequence[HealthFinding]]]
    """Takes the tenant. If it fails or takes too long, the part is unchecked."""
    audience: Audience = Audience.ALL
    is_for_tenant: bool = True
    """Otherwise all tenants share its result."""
    is_shown_if_off: bool = True
    lifetime_us: int = 10 * SECOND_US

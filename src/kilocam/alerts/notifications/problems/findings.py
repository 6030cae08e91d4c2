"""The findings of Health's checks, and which users may see each."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from enum import StrEnum, auto
from functools import cached_property

from kilocam.core import group_values
from kilocam.core.failures import TASK_FAILING
from kilocam.fleet import DEFAULT_TENANT, SYSTEM, Principal, Role

UNCHECKED = "unchecked"
"""The kind of finding for a part whose state is unknown now. It is neither well nor a problem."""
OFF = "off"
"""The kind of finding for a part that this installation does not use."""
_SILENCING = ("machine_away", "site_silent", "shard_away", "output_stopped")
"""While a machine, site, shard or output has one of these problems, it cannot report its other
ones. So those do not count as over."""


class Audience(StrEnum):
    """The users who may see a finding. `OWNING_` ones are of the installation's own tenant."""

    ALL = auto()
    VIEWERS = auto()
    """Users who may see all cameras. `OPERATORS` and `ADMINISTRATORS` also need all cameras."""
    OPERATORS = auto()
    ADMINISTRATORS = auto()
    OWNING_VIEWERS = auto()
    OWNING_OPERATORS = auto()
    OWNING_ADMINISTRATORS = auto()
    INSTALLATION = auto()

    def includes(self, user: Principal) -> bool:
        """Whether a user belongs to this audience."""
        views, owns = user.cameras is None, user.tenant in (SYSTEM, DEFAULT_TENANT)
        operates = views and user.role in (Role.OPERATOR, Role.ADMIN)
        administers = operates and user.role is Role.ADMIN
        return {
            Audience.ALL: True,
            Audience.VIEWERS: views,
            Audience.OPERATORS: operates,
            Audience.ADMINISTRATORS: administers,
            Audience.OWNING_VIEWERS: views and owns,
            Audience.OWNING_OPERATORS: operates and owns,
            Audience.OWNING_ADMINISTRATORS: administers and owns,
            Audience.INSTALLATION: administers and user.tenant == SYSTEM,
        }[self]


@dataclass(frozen=True, slots=True, kw_only=True)
class HealthFinding:
    """One result of a Health check: something that is wrong, unknown or not in use."""

    kind: str
    area: str = ""
    """The part of the installation, such as `cameras`. If empty, the check's own area is filled
    in."""
    camera: str = ""
    cameras: frozenset[str] | None = None
    """For a site's problem: the site's cameras. Users who see none of them do not see the
    finding."""
    subject: str = ""
    """The name of a site, a machine, a process, an output or a model."""
    others: int = 0
    """Number of further tasks that fail for the same reason."""
    cause: str = ""
    detail: str = ""
    event: str = ""
    """For a camera's fault: the id of the event that records it."""
    since_us: int | None = None
    """When the problem began; None if its report does not say. The first check that found it counts
    then."""
    usual_for_us: int = 0
    """A state that is normal for a short while counts as unchecked until it has lasted this
    time."""
    is_failure: bool = False
    """Whether this is a failure that a process reports itself, and forgets when it restarts."""
    audience: Audience = Audience.ALL
    """Who may see the finding. `ALL` is replaced by the audience of its check."""
    detail_audience: Audience = Audience.ALL
    """Who may see `subject` and `detail`; other users get the finding without them."""

    @property
    def key(self) -> str:
        """Identifies the problem; it stays the same while the problem lasts."""
        return f"{self.kind}/{self.camera}/{self.subject}"

    @property
    def is_problem(self) -> bool:
        """Whether something is known to be wrong."""
        return self.kind not in (UNCHECKED, OFF)


@dataclass(frozen=True)
class HealthReport:
    """All findings for a tenant."""

    findings: Sequence[HealthFinding]

    def shown_to(self, user: Principal) -> list[HealthFinding]:
        """What Health shows a user. Findings that differ only in a hidden name become one."""
        audiences = {each for each in Audience if each.includes(user)}
        permitted = user.cameras
        shown = (
            each if each.detail_audience in audiences else replace(each, subject="", detail="")
            for each in self.findings
            if each.audience in audiences and (not each.camera or user.sees(each.camera))
            if each.cameras is None or permitted is None or permitted & each.cameras
        )
        distinct = {(each.area, each.key): each for each in shown}.values()
        known = [each for each in distinct if not each.is_failure]
        return known + _without_consequences((e for e in distinct if e.is_failure), known)

    def may_last(self, earlier: HealthFinding) -> bool:
        """Whether a problem found earlier may still exist.

        It may if it is found again, if its part is unchecked, or if another problem hides it.
        """
        areas = earlier.area, "machines" if earlier.is_failure else ""
        for each in (*self._by_camera[""], *self._by_camera[earlier.camera]):
            is_its_camera = bool(each.camera) and each.area == "cameras"
            if (
                (earlier.key in (each.key, f"{each.kind}/{each.camera}/"))
                or (each.kind == UNCHECKED and (each.area in areas or is_its_camera))
                or (each.kind == "offline" and is_its_camera)
                or (each.kind in _SILENCING and each.subject in earlier.subject.split(", "))
            ):
                return True
        return False

    @cached_property
    def _by_camera(self) -> defaultdict[str, list[HealthFinding]]:
        return group_values((each.camera, each) for each in self.findings)


def _without_consequences(
    failures: Iterable[HealthFinding], known: Sequence[HealthFinding]
) -> list[HealthFinding]:
    """Drop the failures that a known problem explains, so that one cause is one problem.

    Tasks that fail for the same reason become one finding.
    """
    offline = {each.camera for each in known if each.kind == "offline"}
    has_database = all(each.kind != "database_away" for each in known)
    details = "\n".join({each.detail for each in known if not each.camera})
    alike = defaultdict[tuple[str, str], list[HealthFinding]](list)
    for each in failures:
        is_task = each.kind == TASK_FAILING
        if each.camera in offline or (is_task and not has_database):
            continue
        if not each.detail or each.detail not in details:
            alike[each.area, each.detail if is_task else each.key].append(each)
    return [replace(first, others=len(others)) for first, *others in alike.values()]

"""What one process knows of all machines: the content of their bucket, and who is away."""

from dataclasses import dataclass, field

from kilocam.core.versions import is_too_old
from kilocam.fleet.machines import records
from kilocam.fleet.machines.lease_timer import LeaseTimer

RENEW_S = 1.0


@dataclass(frozen=True, slots=True)
class LeaseStamp:
    """The last renewal of a lease; `at_us` is by the clock of the queue."""

    revision: int
    at_us: int


@dataclass(slots=True, kw_only=True)
class MachinesView:
    """The values of the bucket by machine; `MachineRegistry` keeps them current."""

    reports: dict[str, records.MachineReport] = field(default_factory=dict)
    stamps: dict[str, LeaseStamp] = field(default_factory=dict)
    claims: dict[str, records.NameClaim] = field(default_factory=dict)
    recorded: dict[str, records.RecordedCameras] = field(default_factory=dict)
    declarations: dict[str, records.Declaration] = field(default_factory=dict)
    orders: dict[str, records.MachineOrder] = field(default_factory=dict)
    camera_lists: dict[str, records.CameraList] = field(default_factory=dict)
    plan: records.PlacementPlan | None = None
    plan_revision: int = 0
    timer: LeaseTimer = field(default_factory=LeaseTimer)
    is_synced: bool = False
    changes: int = 0
    """Grows with each change other than the renewal of a lease."""

    @property
    def has_all_cameras(self) -> bool:
        """Whether the list of cameras is complete."""
        return len(self.camera_lists) >= records.CAMERA_LISTS

    def cameras(self) -> dict[str, records.ListedCamera]:
        """All cameras of the installation."""
        lists = self.camera_lists.values()
        return {key: camera for each in lists for key, camera in each.cameras.items()}

    def is_away(self, name: str) -> bool:
        """Whether a machine has stopped, or its lease has ended."""
        report = self.reports.get(name)
        if report is None or report.has_stopped or name in self.timer.ended:
            return True
        return self.plan is not None and self.plan.away.get(name) == self.stamps[name].revision

    def running(self) -> dict[str, records.MachineReport]:
        """The machines that are not away."""
        return {name: each for name, each in self.reports.items() if not self.is_away(name)}

    def fits(self, name: str, keys: str) -> bool:
        """Whether a machine can work with this one, which has these keys."""
        report = self.reports.get(name)
        if report is None or is_too_old(report.version):
            return False
        return (report.keys, report.protocol) == (keys, records.PROTOCOL)

    def order(self, name: str) -> str:
        """`drain`, `remove` or nothing."""
        return self.orders[name].order if name in self.orders else ""

    def recorded_by(self, name: str) -> frozenset[str]:
        """The cameras whose packets arrive at a machine; none if it is away."""
        recorded = self.recorded.get(name)
        if recorded is None or self.is_away(name):
            return frozenset()
        return recorded.cameras if recorded.instance == self.reports[name].instance else frozenset()

    def holders_of_other_keys(self, keys: str) -> list[str]:
        """Running machines that have the installation's keys, if these are not the same."""
        if self.plan is None or self.plan.keys == keys:
            return []
        return sorted(name for name, each in self.running().items() if each.keys == self.plan.keys)

    def rival(self, name: str) -> records.NameClaim | None:
        """A second running machine that wants this name."""
        claim = self.claims.get(name)
        is_live = claim is not None and f"{records.NameClaim.KIND}.{name}" not in self.timer.ended
        return claim if claim and is_live and claim.is_refused else None


MAX_OFFSET_US = 1_000_000
"""A clock that differs more from the others is reported, and corrected for footage."""

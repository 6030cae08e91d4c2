"""What one process knows of all machines: the content of their bucket, and who is away."""

import math
from dataclasses import dataclass, field

from kilocam.core.versions import is_too_old
from kilocam.fleet.machines import records

RENEW_S = 1.0
LEASE_S = 5.0
_PAUSE_S = 2.5
"""Without any renewal for this long, the fault may be with the queue or with this process."""
_GRACE_S = 7.0
"""Added to all leases after such a pause, for machines that have to connect again."""


class LeaseTimer:
    """The time at which each lease ends, by a monotonic clock."""

    def __init__(self) -> None:
        self._ends: dict[str, float] = {}
        self._last_s = -math.inf
        self.ended: set[str] = set()

    def renew(self, name: str, now_s: float) -> None:
        """Count a renewal, and end the leases that are overdue."""
        after_pause = now_s - self._last_s > _PAUSE_S
        self._last_s = now_s
        self.ended.discard(name)
        is_new = name not in self._ends  # perhaps the last renewal before an outage
        self._ends[name] = now_s + LEASE_S + (_GRACE_S if is_new else 0)
        if after_pause:
            self._ends = dict.fromkeys(self._ends, now_s + LEASE_S + _GRACE_S)
        self.ended |= {other for other, end_s in self._ends.items() if end_s < now_s}

    def forget(self, name: str) -> None:
        """Remove a lease."""
        self._ends.pop(name, None)
        self.ended.discard(name)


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


def clock_offsets(view: MachinesView) -> dict[str, int]:
    """How far the clock of each machine is ahead of the installation's time.

    That time is the median of all clocks, with that of the queue as one of them. So one wrong clock
    is outvoted, wherever it is. Machines that are away count, too: a failure must not shift the
    time. A machine that is alone is right.
    """
    offsets = {
        name: report.clock_offset_us
        for name, report in view.reports.items()
        if report.clock_offset_us is not None
    }
    if not offsets:
        return {}
    votes = sorted([*offsets.values(), 0] if len(view.reports) > 1 else offsets.values())
    median = min(votes[(len(votes) - 1) // 2], votes[len(votes) // 2], key=abs)
    return {name: offset_us - median for name, offset_us in offsets.items()}

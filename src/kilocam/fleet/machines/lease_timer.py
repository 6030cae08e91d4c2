"""Decides whose lease has ended, from the renewals of all machines in their order.

A lease ends only at the moment at which another renewal arrives. That renewal shows that the queue
works and that this process is up to date. So no lease ends while the queue is away or elects a
leader, or while this process is frozen. Clocks of machines are never compared.
"""

import math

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

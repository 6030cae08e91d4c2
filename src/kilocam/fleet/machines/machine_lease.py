"""The lease of this machine: takes its name, renews it, and measures its clock."""

import secrets
from dataclasses import dataclass

from kilocam.core import Clock
from kilocam.core.bus import RevisionConflict
from kilocam.fleet.machines.records import MachineOrder, MachineReport, NameClaim
from kilocam.fleet.machines.registry import MachineRegistry

_MAX_ROUND_TRIP_US = 400_000
"""A slower renewal says too little about the clock."""
_CLOCK_STEP_US = 200_000
"""Smaller changes of the offset are not reported, so that most renewals change nothing."""


@dataclass(frozen=True, slots=True)
class _Renewal:
    revision: int
    at_us: int
    monotonic_us: int
    """The middle of its round trip, by both clocks of this machine."""


class MachineLease:
    """Holds a name for one process. Methods raise `BusError` without the queue.

    Attributes:
        instance: the random name of this process; its successor passes it as `predecessor`.
        rival: the host of a running machine that has the name; empty if there is none.
        queue_zero_us: the time of the queue at which the monotonic clock was 0, once measured.
    """

    def __init__(
        self, registry: MachineRegistry, name: str, clock: Clock, *, predecessor: str = ""
    ) -> None:
        self._registry = registry
        self._name = name
        self._clock = clock
        self._predecessor = predecessor
        self._revision: int | None = None
        self._foreign_revision: int | None = None
        self._timed: _Renewal | None = None
        self._offset_us: int | None = None
        self.instance = secrets.token_hex(8)
        self.rival = ""
        self.queue_zero_us: int | None = None

    @property
    def is_held(self) -> bool:
        """Whether the name was this machine's at the last renewal."""
        return self._revision is not None

    async def renew(self, report: MachineReport) -> None:
        """Renew the lease with this report, or wait for the name if another machine has it."""
        self._measure_clock()
        revision = await self._take_name(report) if self._revision is None else self._revision
        if revision is None:
            return
        report = report.model_copy(update={"clock_offset_us": self._offset_us})
        at_us, sent_us = self._clock.wall_us(), self._clock.monotonic_us()
        try:
            self._revision = await self._registry.replace(self._name, report, revision)
        except RevisionConflict:  # another machine, or a renewal whose answer was lost
            self._revision = None
            return
        round_trip_us = self._clock.monotonic_us() - sent_us
        if round_trip_us < _MAX_ROUND_TRIP_US:
            half_us = round_trip_us // 2
            self._timed = _Renewal(self._revision, at_us + half_us, sent_us + half_us)

    async def give_up(self) -> None:
        """Leave the list of machines."""
        revision, self._revision = self._revision, None
        if revision is not None:
            await self._registry.delete(MachineReport, self._name, revision)

    async def _take_name(self, own: MachineReport) -> int | None:
        """The revision to replace; None while another machine has the name."""
        registry, name = self._registry, self._name
        entry = await registry.get(MachineReport, name)
        holder = entry and entry.value
        if entry and holder and not self._is_free(holder, entry.revision):
            if self._foreign_revision not in (None, entry.revision):
                self.rival = holder.host or "another host"
            self._foreign_revision = entry.revision
            await registry.put(name, NameClaim(host=own.host, is_refused=bool(self.rival)))
            return None
        if holder and self._offset_us is None:  # until it is measured: the median must not move
            self._offset_us = holder.clock_offset_us
        if self._foreign_revision is not None:
            await registry.delete(NameClaim, name)
        self._foreign_revision, self.rival = None, ""
        order = await registry.get(MachineOrder, name)
        if order and order.value and order.value.order == "remove":
            await registry.delete(MachineOrder, name)
        return entry.revision if entry else 0

    def _is_free(self, holder: MachineReport, revision: int) -> bool:
        if holder.has_stopped or holder.instance in (self.instance, self._predecessor):
            return True
        view = self._registry.view
        stamp = view.stamps.get(self._name)
        return stamp is not None and stamp.revision == revision and view.is_away(self._name)

    def _measure_clock(self) -> None:
        """Compare the time of the last renewal with the time at which the queue has stored it."""
        stamp, timed = self._registry.view.stamps.get(self._name), self._timed
        if stamp is not None and timed is not None and stamp.revision == timed.revision:
            offset_us = timed.at_us - stamp.at_us
            self.queue_zero_us = stamp.at_us - timed.monotonic_us
            if self._offset_us is None or abs(offset_us - self._offset_us) > _CLOCK_STEP_US:
                self._offset_us = offset_us

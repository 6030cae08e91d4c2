"""Finds cameras that are offline, whose footage is not stored, or that are not analysed.

Too little space for the promised retention is a fault, too. So is a machine that is away.
These have no camera.
"""

from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from typing import Protocol

from kilocam.core import CameraKey
from kilocam.core.types.footage import NOT_STORED
from kilocam.core.types.reported_status import OFFLINE_AFTER_US, offline_reason
from kilocam.events import EventQueries
from kilocam.fleet import DEFAULT_TENANT, Fleet
from kilocam.notifications.rules import FaultKind, Occurrence

_ANALYSED_US = 120_000_000
_PATIENCE_US = {
    "offline": OFFLINE_AFTER_US,
    "disk": 30_000_000,
    "no_analysis": 180_000_000,
    "retention": 30_000_000,
    "machine_away": 30_000_000,
}
"""Shorter faults, such as a reconnect or a restart, are not worth a message."""


class _Status(Protocol):
    @property
    def state(self) -> str: ...
    @property
    def reason(self) -> str: ...


class HealthMonitor:
    """Knows since when each fault lasts; `statuses` gives the reports of the recorders."""

    def __init__(
        self,
        fleet: Fleet,
        events: EventQueries,
        statuses: Callable[[], Awaitable[Mapping[CameraKey, _Status]]],
        is_short_of_space: Callable[[], Awaitable[bool]] | None = None,
        away_machines: Callable[[], Awaitable[Sequence[str]]] | None = None,
    ) -> None:
        self._away_machines = away_machines
        self._is_short_of_space = is_short_of_space
        self._fleet = fleet
        self._events = events
        self._statuses = statuses
        self._since: dict[str, dict[str, int]] = {}
        self.unanalysed_at_regions: Callable[[str], Collection[str]] = lambda _: ()
        """What the regions of a tenant have last answered to `find_unanalysed`."""

    async def find_unanalysed(self, tenant: str, now_us: int) -> list[str]:
        """The cameras that are recorded, but not analysed now."""
        faults = await self._camera_faults(tenant, now_us)
        return [each.camera for each in faults if each.kind == "no_analysis"]

    async def _camera_faults(self, tenant: str, now_us: int) -> list[Occurrence]:
        statuses, recent_us = await self._statuses(), now_us - _ANALYSED_US
        counts = await self._events.window_counts(tenant, since_us=recent_us)
        analysed = {each.camera for each in counts if (each.last_look_us or 0) >= recent_us}
        stalled, faults = self.unanalysed_at_regions(tenant), []
        for camera in await self._fleet.enabled_cameras(tenant):
            status = statuses.get(CameraKey(tenant, camera))
            is_remote = status is not None and status.state == "at_site"
            is_analysed = camera not in stalled if is_remote else camera in analysed
            if kind := _fault(status, analysed=is_analysed):
                faults.append(Occurrence(kind=kind, camera=camera, at_us=now_us))
        return faults

    async def check(self, tenant: str, now_us: int) -> tuple[list[str], list[Occurrence]]:
        """The keys of all present faults, and the faults that have lasted long enough."""
        faults = await self._camera_faults(tenant, now_us)
        if self._is_short_of_space is not None and await self._is_short_of_space():
            faults.append(Occurrence(kind="retention", camera="", at_us=now_us))
        if self._away_machines is not None and tenant == DEFAULT_TENANT:
            faults += [
                Occurrence(kind="machine_away", camera="", machine=name, at_us=now_us)
                for name in await self._away_machines()
            ]
        before = self._since.get(tenant, {})
        since = self._since[tenant] = {each.key: before.get(each.key, now_us) for each in faults}
        return list(since), [e for e in faults if now_us - since[e.key] >= _PATIENCE_US[e.kind]]


def _fault(status: _Status | None, *, analysed: bool) -> FaultKind | None:
    if status is None or offline_reason(status.state):
        return "offline"
    if status.reason.startswith(NOT_STORED):
        return "disk"
    return None if analysed else "no_analysis"

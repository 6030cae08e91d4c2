"""Finds cameras that are offline, whose footage is not stored, or that are not analysed.

Too little space for the promised retention is a fault, too. So is a machine that is away.
These have no camera.
"""

from collections.abc import Awaitable, Callable, Mapping, Sequence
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

    async def check(self, tenant: str, now_us: int) -> tuple[list[str], list[Occurrence]]:
        """The keys of all present faults, and the faults that have lasted long enough."""
        statuses, recent_us = await self._statuses(), now_us - _ANALYSED_US
        counts = await self._events.window_counts(tenant, since_us=recent_us)
        analysed = {each.camera for each in counts if (each.last_look_us or 0) >= recent_us}
        faults = [
            Occurrence(kind=kind, camera=camera, at_us=now_us)
            for camera in await self._fleet.enabled_cameras(tenant)
            if (
                kind := _fault(statuses.get(CameraKey(tenant, camera)), analysed=camera in analysed)
            )
        ]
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
    return None if analysed or status.state == "at_site" else "no_analysis"

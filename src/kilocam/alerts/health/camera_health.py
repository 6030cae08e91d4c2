"""Watches the connections of cameras in the API process, and adds their faults to their status.

Only an API server has the reports of all recorders. Of several, the holder of a lock checks.
"""

import asyncio
import logging
import random
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import cast

from kilocam.analysis.health.connection_check import ConnectionCheck
from kilocam.core import (
    SECOND_US,
    CameraKey,
    Clock,
    KilocamError,
    RetryDelay,
    SystemClock,
    group_values,
)
from kilocam.core.cache import Cache
from kilocam.core.database import TenantDatabase
from kilocam.core.failures import LastingFailure
from kilocam.core.types.reported_status import (
    CameraFault,
    CameraStatusSource,
    ReportedCameraStatus,
    offline_reason,
)
from kilocam.core.types.turned_away import OPEN_END_US
from kilocam.events import CameraFaultStore
from kilocam.events.kinds.reported_events import FaultLabel, FaultVerdict
from kilocam.fleet.views.store import ViewStore
from kilocam.fleet.watched_cameras import load_watched_cameras
from kilocam.recording.playback import FootageTimeline

_CHECK_S = 3.0, 7.0
"""Shortest and longest pause between checks. It varies, or every sample of a bit rate could miss
the camera's key frame."""
_TURNED_AWAY_US = 300 * SECOND_US
_SAVE_RATES_US = 300 * SECOND_US
_LOOK_BACK_US = 300 * SECOND_US, 7 * 86_400 * SECOND_US
_LOOK_AGAIN_US = 300 * SECOND_US
_MANY_CAMERAS, _RECENT_US = 200, 2 * SECOND_US
"""With more cameras than this, requests share one result for this time, until the recorders report
again."""
_log = logging.getLogger(__name__)

ReadFootage = Callable[[CameraKey, int, int], Awaitable[FootageTimeline]]
_Statuses = Mapping[CameraKey, ReportedCameraStatus]


@dataclass(slots=True)
class _Tenant:
    saved_us: int
    checks: dict[str, ConnectionCheck] = field(default_factory=dict)
    without_footage: dict[str, int] = field(default_factory=dict)
    """For each offline camera: when its last footage was searched for without success."""


class CameraHealthMonitor:
    """A `CameraStatusSource` with faults; without the database, those last known.

    Args:
        database: has the cameras and their faults.
        statuses: the reports of the recorders.
        tenants: lists the tenants.
        footage: reads a camera's timeline.
        is_checker: whether this server is the one that checks now.
        region_faults: the lasting faults that the regions of a tenant have reported.
        clock: the time.
    """

    def __init__(
        self,
        database: TenantDatabase,
        statuses: CameraStatusSource,
        *,
        tenants: Callable[[], Awaitable[Sequence[str]]],
        footage: ReadFootage,
        is_checker: Callable[[], bool],
        region_faults: Callable[[str], Sequence[CameraFault]],
        clock: Clock | None = None,
    ) -> None:
        self._database = database
        self._statuses = statuses
        self._list_tenants = tenants
        self._footage = footage
        self._is_checker = is_checker
        self._region_faults = region_faults
        self._clock = clock or SystemClock()
        self._store = CameraFaultStore(database, self._clock)
        self._tenants: dict[str, _Tenant] = {}
        self._lasting: dict[str, dict[str, list[CameraFault]]] = {}
        self._recent = Cache[None, _Statuses](1, self._clock)
        self._noticed_us: dict[CameraKey, int] = {}

    async def figures(self) -> _Statuses:
        """The last status of each camera. That of an offline one has the start of its outage."""
        if (recent := self._recent.get(None)) is not None:
            return recent
        found = dict(await self._statuses.figures())
        for tenant, cameras in self._lasting.items():
            for camera, faults in cameras.items():
                if status := found.get(key := CameraKey(tenant, camera)):
                    found[key] = replace(status, faults=tuple(faults))
        for key, noticed_us in self._note_outages(found).items():
            status = found[key]
            # A restarted recorder knows no last packet, and a camera without footage has no fault.
            starts = (each.start_us for each in status.faults if each.label == "offline")
            since_us = status.last_packet_us or min(starts, default=noticed_us)
            found[key] = replace(status, since_us=since_us)
        if len(found) > _MANY_CAMERAS:
            self._recent.put(None, found, lifetime_us=_RECENT_US)
        return found

    def _note_outages(self, statuses: _Statuses) -> dict[CameraKey, int]:
        """Remember when each outage was first reported, as every retry resets the report's time."""
        self._noticed_us = {
            key: self._noticed_us.get(key, status.since_us)
            for key, status in statuses.items()
            if offline_reason(status.state)
        }
        return self._noticed_us

    async def graph(self, key: CameraKey) -> str:
        """See `CameraStatusSource`."""
        return await self._statuses.graph(key)

    async def run(self) -> None:
        """Check until cancelled."""

        async def step() -> None:
            await asyncio.sleep(random.uniform(*_CHECK_S))  # noqa: S311 - no secret
            await self.check()

        retry = RetryDelay(_log, "checking the connections of cameras", first_s=1, longest_s=10)
        await retry.repeat(step, every_s=0)

    async def check(self) -> None:
        """Check all tenants once; one whose database fails holds up no other."""
        tenants, statuses = await self._list_tenants(), await self._statuses.figures()
        self._note_outages(statuses)
        for gone in self._lasting.keys() - set(tenants):
            del self._lasting[gone]
            self._tenants.pop(gone, None)
        failure: KilocamError | None = None
        for tenant in tenants:
            try:
                await self._read_lasting(tenant)
                if self._is_checker():
                    await self._check_tenant(tenant, statuses)
                    await self._report_turned_away(tenant, statuses)
                else:
                    self._tenants.pop(tenant, None)
            except KilocamError as error:
                failure = error
        if failure is not None:
            raise failure

    async def _report_turned_away(self, tenant: str, statuses: _Statuses) -> None:
        """Tell Health of cameras that viewers have not seen for longer than a turn takes."""
        for camera, times in (await ViewStore(self._database).turned_away(tenant)).items():
            start_us, end_us = times[-1]
            is_long = self._clock.wall_us() - start_us >= _TURNED_AWAY_US
            if end_us == OPEN_END_US and is_long and CameraKey(tenant, camera) in statuses:
                LastingFailure(
                    "turned_away", "cameras", tenant=tenant, camera=camera, after_s=0
                ).report(
                    "its masks were drawn in another view, so viewers get no picture and no "
                    "events; turn it back, or confirm that the masks fit",
                    valid_s=3 * max(_CHECK_S),
                )

    async def _read_lasting(self, tenant: str) -> None:
        faults = *await self._store.lasting(tenant), *self._region_faults(tenant)
        self._lasting[tenant] = dict(group_values((each.camera, each) for each in faults))

    async def _check_tenant(self, tenant: str, statuses: _Statuses) -> None:
        now_us = self._clock.wall_us()
        state = self._tenants.setdefault(tenant, _Tenant(saved_us=now_us))
        watched = await load_watched_cameras(self._database, tenant)
        lasting = {
            camera: {each.label for each in faults if not each.of_site}
            for camera, faults in self._lasting[tenant].items()
        }
        saved = await self._store.usual_rates(tenant) if watched - state.checks.keys() else {}
        state.checks = {
            camera: state.checks.get(camera)
            or ConnectionCheck(
                CameraKey(tenant, camera), saved.get(camera, {}), lasting.get(camera, ())
            )
            for camera in watched
        }
        offsets = await self._store.clock_offsets(tenant) if watched else {}
        verdicts = [
            FaultVerdict(
                key=CameraKey(tenant, camera),
                label=cast("FaultLabel", label),
                is_present=False,
                since_us=now_us,
                at_us=now_us,
            )
            for camera in lasting.keys() - watched
            for label in lasting[camera]
        ]
        for camera, check in state.checks.items():
            report, known = statuses.get(check.key), lasting.get(camera, ())
            for verdict in check.observe(now_us, report, offsets.get(camera), known):
                if verdict.label in known or verdict.label != "offline":
                    verdicts.append(verdict)
                else:
                    verdicts += await self._from_last_footage(state, verdict)
        if verdicts:
            await self._store.apply(tenant, verdicts)
            await self._read_lasting(tenant)
        if abs(now_us - state.saved_us) >= _SAVE_RATES_US:
            rates = {camera: check.usual_rates() for camera, check in state.checks.items()}
            await self._store.save_usual_rates(tenant, rates)
            state.saved_us = now_us

    async def _from_last_footage(self, state: _Tenant, offline: FaultVerdict) -> list[FaultVerdict]:
        """Date an offline verdict from the camera's last footage; no verdict without footage."""
        key, now_us = offline.key, offline.at_us
        looked_us = state.without_footage.get(key.camera, 0)
        if looked_us >= offline.since_us and 0 <= now_us - looked_us < _LOOK_AGAIN_US:
            return []
        for back_us in _LOOK_BACK_US:
            try:
                ranges = (await self._footage(key, now_us - back_us, now_us)).ranges
            except KilocamError as error:
                _log.warning("camera %s is offline, and its footage cannot be read: %s", key, error)
                break
            if ranges:
                return [
                    replace(
                        offline, since_us=max(ranges[-1].start_us, ranges[-1].end_us - SECOND_US)
                    )
                ]
        state.without_footage[key.camera] = now_us
        return []

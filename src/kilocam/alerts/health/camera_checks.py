"""The checks of a tenant's cameras, of their analysis, and of its database."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial

from kilocam.alerts.health.checks import STARTING_US, HealthCheck
from kilocam.alerts.notifications.problems.findings import OFF, UNCHECKED, Audience, HealthFinding
from kilocam.cameras.types.analysis_effort import Effort, EffortCause, EffortReports
from kilocam.core import MINUTE_US, SECOND_US, CameraKey, Clock, KilocamError, group_values
from kilocam.core.cache import Cache, SharedResults
from kilocam.core.types.footage import NOT_STORED, GapCause
from kilocam.core.types.reported_status import (
    OFFLINE_AFTER_US,
    UNREPORTED,
    CameraStatusSource,
    ReportedCameraStatus,
    offline_reason,
)
from kilocam.events import CameraWindowCounts, EventQueries
from kilocam.events.retention.data_disk import DATA_DISK_FULL, DataDiskWatch
from kilocam.fleet import Fleet, FleetUnavailable
from kilocam.fleet.access import Caller

_FRESH_US = 2 * SECOND_US
_DATABASE_S = 4.0
_NOT_ANALYSED_US = 5 * MINUTE_US
_REGION_REPORTS_US = 2 * MINUTE_US
"""A region reports a camera that has had no analysis for this time. The central server then waits
for the rest of `_NOT_ANALYSED_US`."""
_MIN_SKIPPED = 30
"""More skipped windows than this, a minute's worth, are a problem. A restart skips fewer."""
_NEEDLESS = ("quiet", "camera")
_LACK_OF_TIME = ("overload", "too_old")
_CAUSES = {"refused": "rejected"}
"""Renames skip reasons for findings: there, the cause `refused` already means that a camera refuses
connections."""
_MAX_TENANTS = 10_000
_UNREPORTED = HealthFinding(
    kind="offline", cause="unknown", detail=UNREPORTED, usual_for_us=STARTING_US
)
EffortGroup = tuple[Effort, EffortCause, list[str]]
"""A level of analysis effort, its cause, and the cameras that are analysed at that level."""


class CameraChecks:
    """The Health checks of a tenant's cameras, analysis and database.

    `is_analysis_off` tells whether the installation runs without an analyst on purpose.

    Attributes:
        unanalysed_at_regions: what the regions of a tenant have answered to `find_unanalysed`.
    """

    def __init__(
        self,
        fleet: Fleet,
        statuses: CameraStatusSource,
        events: EventQueries,
        is_analysis_off: Callable[[], Awaitable[bool]],
        clock: Clock,
        *,
        efforts: EffortReports,
        data_disk: DataDiskWatch,
    ) -> None:
        self.unanalysed_at_regions: Callable[[str], Collection[str]] = lambda _: ()
        self._fleet = fleet
        self._statuses = statuses
        self._events = events
        self._is_analysis_off = is_analysis_off
        self._clock = clock
        self._efforts = efforts
        self._data_disk = data_disk
        self._answers = SharedResults[str](_MAX_TENANTS, clock)
        self._enabled = Cache[str, frozenset[str]](_MAX_TENANTS)
        """The enabled cameras of each tenant as last read, for times when the database is down."""

    def checks(self) -> list[HealthCheck]:
        """The checks for the areas `cameras`, `analysis` and `database`."""
        return [
            HealthCheck(area="cameras", find=self._check_cameras, lifetime_us=_FRESH_US),
            HealthCheck(area="analysis", find=self._check_analysis, lifetime_us=25 * SECOND_US),
            HealthCheck(area="database", find=self._check_database, lifetime_us=_FRESH_US),
        ]

    async def group_by_effort(
        self, caller: Caller, findings: Sequence[HealthFinding]
    ) -> list[EffortGroup]:
        """Group the caller's recording cameras by how closely they are analysed, the least first.

        Cameras whose analysis fails are left out.
        """
        failing = {
            each.camera
            for each in findings
            if each.kind == "not_analysed"
            or (each.kind == "mostly_skipped" and each.cause not in _LACK_OF_TIME)
        }
        try:
            figures = await self._statuses.figures()
        except KilocamError, OSError:  # the check of the cameras reports it
            return []
        groups = group_values(
            (found, key.camera)
            for key, status in figures.items()
            if key.tenant == caller.tenant and caller.principal.sees(key.camera)
            if status.state == "recording" and key.camera not in failing
            if (found := self._efforts.effort_of(key))
        )
        return [
            (effort, cause, sorted(groups[effort, cause]))
            for effort, cause in sorted(groups, key=lambda each: (each[0].rank, each[1]))
        ]

    async def _database_failure(self, tenant: str) -> str:
        """Why the database does not answer; empty if it does."""
        return await self._answers.get(tenant, _FRESH_US, partial(self._read_cameras, tenant))

    async def _read_cameras(self, tenant: str) -> str:
        try:
            async with asyncio.timeout(_DATABASE_S):
                self._enabled.put(tenant, frozenset(await self._fleet.enabled_cameras(tenant)))
        except FleetUnavailable as error:
            return str(error) or "the database does not answer"
        except TimeoutError:
            return f"the database has not answered within {_DATABASE_S:.0f} s"
        return ""

    async def _check_database(self, tenant: str) -> list[HealthFinding]:
        failure, full_disk = await asyncio.gather(
            self._database_failure(tenant), asyncio.to_thread(self._data_disk.problem)
        )
        found = []
        finding = partial(HealthFinding, detail_audience=Audience.OWNING_ADMINISTRATORS)
        if full_disk:
            machine = self._data_disk.machine
            found.append(finding(kind=DATA_DISK_FULL, subject=machine, detail=full_disk))
        if failure:
            detail = "the database does not answer, and its disk is full" if full_disk else failure
            found.append(finding(kind="database_away", detail=detail))
        return found

    async def _check_cameras(self, tenant: str) -> list[HealthFinding]:
        has_database = not await self._database_failure(tenant)
        statuses, now_us = await self._statuses.figures(), self._clock.wall_us()
        cameras, found = self._enabled.get(tenant) or frozenset(), []
        if not has_database:  # the faults of pictures come through it
            cameras |= {key.camera for key in statuses if key.tenant == tenant}
            found.append(HealthFinding(kind=UNCHECKED))
        for camera in sorted(cameras):
            status = statuses.get(CameraKey(tenant, camera))
            if status is None:
                found.append(replace(_UNREPORTED, camera=camera))
            elif offline_reason(status.state):
                found.append(_offline(camera, status, now_us))
            else:
                found += _faults(camera, status)
        return found

    async def find_unanalysed(self, tenant: str) -> list[str]:
        """The cameras without recent analysis, which a region reports to its central server."""
        found = await self._check_own_analysis(tenant, _REGION_REPORTS_US)
        return [each.camera for each in found if each.kind in ("not_analysed", UNCHECKED)]

    async def _check_analysis(self, tenant: str) -> list[HealthFinding]:
        rest_us = _NOT_ANALYSED_US - _REGION_REPORTS_US
        return await self._check_own_analysis(tenant, _NOT_ANALYSED_US) + [
            HealthFinding(kind="not_analysed", camera=camera, usual_for_us=rest_us)
            for camera in sorted(self.unanalysed_at_regions(tenant))
        ]

    async def _check_own_analysis(self, tenant: str, within_us: int) -> list[HealthFinding]:
        if await self._is_analysis_off():
            return [HealthFinding(kind=OFF)]
        recent_us = self._clock.wall_us() - within_us
        counts = {e.camera: e for e in await self._events.window_counts(tenant, since_us=recent_us)}
        found = []
        for key, status in (await self._statuses.figures()).items():
            if key.tenant != tenant or status.state != "recording":
                continue
            windows = counts.get(key.camera) or CameraWindowCounts(camera=key.camera)
            reason, skipped = _skipped(windows)
            failing = self._efforts.failure_of(key)
            reason = failing.reason if failing else reason
            finding = partial(HealthFinding, camera=key.camera, cause=_CAUSES.get(reason, reason))
            if failing:
                finding = partial(finding, detail=failing.detail, since_us=failing.since_us)
                found.append(finding(kind="not_analysed", detail_audience=Audience.OPERATORS))
            elif (windows.last_look_us or 0) < recent_us:
                # A camera that reconnects every few minutes is always new.
                is_hopeless = skipped > _MIN_SKIPPED and reason not in (*_LACK_OF_TIME, "away")
                kind = "not_analysed" if is_hopeless or status.since_us <= recent_us else UNCHECKED
                found.append(finding(kind=kind, since_us=windows.last_look_us))
            elif skipped > max(windows.looked, _MIN_SKIPPED):
                found.append(finding(kind="mostly_skipped"))
        return found


def _skipped(windows: CameraWindowCounts) -> tuple[str, int]:
    """The most frequent reason to skip windows that needed analysis, and their total number."""
    counts = {reason: count for reason, count in windows.skipped.items() if reason not in _NEEDLESS}
    return max(counts, key=counts.__getitem__, default=""), sum(counts.values())


def _offline(camera: str, status: ReportedCameraStatus, now_us: int) -> HealthFinding:
    cause = status.state if status.state in ("unknown", "site_away") else status.cause
    is_starting = cause == GapCause.NOT_CONNECTED and now_us - status.since_us < OFFLINE_AFTER_US
    has_fault = any(each.label == "offline" for each in status.faults)
    is_dated = status.last_packet_us or has_fault or cause == "site_away"
    return HealthFinding(
        kind=UNCHECKED if is_starting else "offline",
        camera=camera,
        cause=cause,
        detail=status.reason,
        since_us=status.since_us if is_dated else None,
    )


def _faults(camera: str, status: ReportedCameraStatus) -> Iterator[HealthFinding]:
    """The findings for a camera that sends video.

    Its fault `offline` is left out, because that ends only some time after the camera is back.
    """
    finding = partial(HealthFinding, camera=camera)
    for fault in status.faults:
        if fault.label != "offline":
            yield finding(
                kind=fault.label, detail=fault.text, since_us=fault.start_us, event=fault.event
            )
    if status.reason:
        kind = "not_stored" if status.reason.startswith(NOT_STORED) else "bad_video"
        yield finding(kind=kind, detail=status.reason)
    if status.sub_problem:
        yield finding(kind="no_sub_stream", detail=status.sub_problem)

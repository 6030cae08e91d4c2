"""Runs the Health checks on request, and at intervals to notice when a problem begins."""

import asyncio
import logging
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from typing import Literal

from kilocam.alerts.health.camera_checks import CameraChecks, EffortGroup
from kilocam.alerts.health.checks import HealthCheck
from kilocam.alerts.health.failure_checks import FailureChecks
from kilocam.alerts.health.problem_starts import ProblemStarts
from kilocam.alerts.health.system_checks import HealthUsageOut, SystemChecks
from kilocam.alerts.notifications.problems.findings import (
    OFF,
    UNCHECKED,
    Audience,
    HealthFinding,
    HealthReport,
)
from kilocam.alerts.notifications.problems.published import PublishedProblems
from kilocam.core import SECOND_US, Clock, KilocamError, RetryDelay
from kilocam.core.cache import SharedResults
from kilocam.fleet import SYSTEM, Fleet
from kilocam.fleet.access import Caller

_CHECK_S = 6.0
_WATCH_EVERY_S = 30.0
_MAX_RESULTS = 10_000
_log = logging.getLogger(__name__)

AreaState = Literal["well", "problems", "unchecked", "off"]


@dataclass(frozen=True, slots=True)
class HealthOverview:
    """The state of each area that a caller may see, and the problems in the order of the areas."""

    areas: Mapping[str, AreaState]
    problems: Sequence[HealthFinding]

    @property
    def state(self) -> Literal["well", "problems", "unchecked"]:
        """The overall state. It is `well` only if every part in use was checked."""
        is_partial = "unchecked" in self.areas.values()
        return "problems" if self.problems else "unchecked" if is_partial else "well"

    @property
    def count(self) -> int:
        """The number of problems. One of the analysis counts once for all its cameras."""
        return len({each.kind if each.area == "analysis" else each.key for each in self.problems})


class HealthService:
    """`overview` lists the problems that a caller may see, and `report` all of a tenant.

    Of several API servers, the one for which `is_checker` holds publishes a tenant's problems.
    """

    def __init__(
        self,
        cameras: CameraChecks,
        system: SystemChecks,
        failures: FailureChecks,
        fleet: Fleet,
        clock: Clock,
        *,
        is_checker: Callable[[], bool],
    ) -> None:
        self._cameras = cameras
        self._system = system
        self._checks = [*cameras.checks(), *system.checks()]
        self._failures = failures
        self._fleet = fleet
        self._clock = clock
        self._is_checker = is_checker
        self._results = SharedResults[list[HealthFinding]](_MAX_RESULTS, clock)
        self._usage = SharedResults[HealthUsageOut](1, clock)
        self._starts: dict[tuple[str, str], ProblemStarts] = {}
        self._tenants: Sequence[str] = ()

    def add(self, check: HealthCheck) -> None:
        """Add the check of a further area."""
        self._checks.append(check)

    async def overview(self, caller: Caller) -> HealthOverview:
        """The states and problems that the caller may see.

        Details can contain cameras' addresses.
        """
        user = caller.principal
        found: dict[str, list[HealthFinding]] = {
            each.area: [] for each in self._checks if each.audience.includes(user)
        }
        report = await self.report(caller.tenant, None if user.cameras is None else found)
        for each in report.shown_to(user):
            found.setdefault(each.area, []).append(each)
        for check in self._checks:
            if not check.is_shown_if_off and _state(found.get(check.area, ())) == "off":
                del found[check.area]
        return HealthOverview(
            {area: _state(its) for area, its in found.items()},
            [each for each in chain(*found.values()) if each.is_problem],
        )

    async def efforts(self, caller: Caller) -> list[EffortGroup]:
        """How closely the caller's cameras are watched."""
        report = await self.report(caller.tenant, ["analysis"])
        return await self._cameras.group_by_effort(caller, report.findings)

    async def usage(self, caller: Caller) -> HealthUsageOut | None:
        """The use of processor and disks, for the owner's operators."""
        if not Audience.OWNING_OPERATORS.includes(caller.principal):
            return None
        return await self._usage.get("", 5 * SECOND_US, self._system.measure_usage)

    async def report(self, tenant: str, areas: Collection[str] | None = None) -> HealthReport:
        """The findings of all checks, or those of some areas, and the failures of processes."""
        checks = [each for each in self._checks if areas is None or each.area in areas]
        results = await asyncio.gather(*(self._findings(each, tenant) for each in checks))
        return HealthReport([*chain(*results), *await self._failures.find(tenant)])

    async def run(self) -> None:
        """Watch until cancelled."""
        retry = RetryDelay(_log, "checking the health", first_s=5, longest_s=_WATCH_EVERY_S)
        await retry.repeat(self.watch, every_s=_WATCH_EVERY_S)

    async def watch(self) -> None:
        """Check all tenants, and store their problems, and since when these last."""
        with suppress(KilocamError):  # a database that is away is one of the findings
            self._tenants = await self._fleet.tenant_ids()
            known = {SYSTEM, *self._tenants}
            self._starts = {key: each for key, each in self._starts.items() if key[0] in known}
        for tenant in self._tenants:
            if tenant != SYSTEM:
                report = await self.report(tenant)
                with suppress(KilocamError):
                    await self._publish(tenant, report)
        for starts in list(self._starts.values()):
            with suppress(KilocamError):
                await starts.save(self._fleet.documents)

    async def _publish(self, tenant: str, report: HealthReport) -> None:
        if self._is_checker():
            published = PublishedProblems.of(tenant, report, self._clock.wall_us())
            if published != await self._fleet.documents.get_or(tenant, PublishedProblems()):
                await self._fleet.documents.put(tenant, published)

    async def _findings(self, check: HealthCheck, tenant: str) -> list[HealthFinding]:
        owner = tenant if check.is_for_tenant else SYSTEM
        run = partial(self._run_check, check, owner)
        return await self._results.get((owner, check.area), check.lifetime_us, run)

    async def _run_check(self, check: HealthCheck, owner: str) -> list[HealthFinding]:
        try:
            async with asyncio.timeout(_CHECK_S):
                found = await check.find(owner)
        except (KilocamError, OSError, ValueError, KeyError) as error:  # the last three: files
            _log.debug("%s of tenant %s cannot be checked: %r", check.area, owner, error)
            found = [HealthFinding(kind=UNCHECKED)]
        found = [
            replace(
                each,
                area=check.area,
                audience=check.audience if each.audience is Audience.ALL else each.audience,
            )
            for each in found
        ]
        key = owner, check.area
        return self._starts.setdefault(key, ProblemStarts(*key, self._clock)).date(found)


def _state(findings: Sequence[HealthFinding]) -> AreaState:
    kinds = {each.kind for each in findings}
    if kinds - {UNCHECKED, OFF}:
        return "problems"
    return "unchecked" if UNCHECKED in kinds else "off" if kinds else "well"

"""The endpoints that tell whether all is well, or what is wrong and since when."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import Annotated, Literal

from pydantic import AfterValidator, Field

from kilocam import __version__
from kilocam.alerts.health.checks import HealthCheck
from kilocam.alerts.health.problem_starts import ProblemStarts
from kilocam.alerts.notifications.problems.findings import (
    OFF,
    UNCHECKED,
    Audience,
    HealthFinding,
    HealthReport,
)
from kilocam.alerts.notifications.problems.published import PublishedProblems
from kilocam.api.catalogue import Catalogue, Endpoint
from kilocam.api.endpoints.health.camera_effort import CameraEffortOut
from kilocam.api.endpoints.health.failure_checks import FailureChecks
from kilocam.core import Clock, KilocamError, RetryDelay, format_time
from kilocam.core.cache import SharedResults
from kilocam.core.languages import ENGLISH, parse_language, use_language
from kilocam.core.problem_kinds import PROBLEM_KINDS, describe_problem
from kilocam.core.types.api_model import ApiModel
from kilocam.core.units import SECOND_US
from kilocam.events.retention.storage_reports import StorageReport
from kilocam.events.visibility.mask_access import redact_urls_for
from kilocam.fleet import SYSTEM, Fleet, Role
from kilocam.fleet.access.caller import Caller, Reach
from kilocam.fleet.reports import ReportReader

_CHECK_S = 6.0
_WATCH_EVERY_S = 30.0
_MAX_RESULTS = 10_000
_log = logging.getLogger(__name__)

_AreaState = Literal["well", "problems", "unchecked", "off"]


class HealthIn(ApiModel):
    """How much to tell."""

    brief: Annotated[bool, Field(description="Leave out `problems`, `effort` and `usage`.")] = False


class HealthProblemOut(ApiModel):
    """Something that is wrong."""

    area: str
    kind: Annotated[str, Field(description="Such as `offline`, `frozen` or `short_of_space`.")]
    camera: str
    subject: Annotated[str, Field(description="Name of the machine, process, output or model.")]
    cause: Annotated[str, Field(description="Why a camera is offline, or is not analysed.")]
    detail: str
    since: Annotated[str, Field(description="Its beginning; retries do not change it.")]


class HealthAreaOut(ApiModel):
    """A part of the installation."""

    name: Annotated[
        str,
        Field(
            description="cameras, analysis, database, shards, disks, outputs, machines, models "
            "or sites."
        ),
    ]
    state: Annotated[_AreaState, Field(description="`off`: the installation does not use it.")]


class HealthUsageOut(ApiModel):
    """The processor of the busiest machine, and the space for footage on all machines."""

    cpu_share: float
    used_bytes: int
    capacity_bytes: int


class HealthOut(ApiModel):
    """The health of all that the caller may see."""

    state: Annotated[
        Literal["well", "problems", "unchecked"],
        Field(description="`well` only if every part in use was checked."),
    ]
    count: Annotated[
        int, Field(description="Problems. One of the analysis counts once for all its cameras.")
    ]
    areas: list[HealthAreaOut]
    problems: list[HealthProblemOut]
    effort: Annotated[
        list[CameraEffortOut], Field(description="How closely the cameras that record are watched.")
    ]
    version: str
    usage: Annotated[HealthUsageOut | None, Field(description="Only for the owner's operators.")]


class ListProblemKinds(ApiModel):
    """The language of the texts, such as `de`."""

    language: Annotated[str, AfterValidator(parse_language)] = ENGLISH


class ProblemKindOut(ApiModel):
    """What is wrong, and what to do."""

    kind: str
    title: str
    advice: str


class ProblemKindList(ApiModel):
    """The most harmful first."""

    items: list[ProblemKindOut]
    next_cursor: None = None


class HealthEndpoints:
    """Runs the checks for callers, and by itself, to notice when a problem begins.

    Of several API servers, the one for which `is_checker` holds publishes a tenant's problems.
    """

    def __init__(
        self,
        checks: Sequence[HealthCheck],
        failures: FailureChecks,
        fleet: Fleet,
        storage: ReportReader[StorageReport],
        clock: Clock,
        *,
        efforts: Callable[[Caller, Sequence[HealthFinding]], Awaitable[list[CameraEffortOut]]],
        measure_cpu: Callable[[], Awaitable[float]],
        is_checker: Callable[[str], Awaitable[bool]] | None = None,
    ) -> None:
        self._is_checker = is_checker
        self._checks = list(checks)
        self._failures = failures
        self._fleet = fleet
        self._storage = storage
        self._efforts = efforts
        self._measure_cpu = measure_cpu
        self._clock = clock
        self._results = SharedResults[list[HealthFinding]](_MAX_RESULTS, clock)
        self._usage = SharedResults[HealthUsageOut](1, clock)
        self._starts: dict[tuple[str, str], ProblemStarts] = {}
        self._tenants: Sequence[str] = ()

    def add(self, check: HealthCheck) -> None:
        """Add a check that needs this object."""
        self._checks.append(check)

    def register(self, catalogue: Catalogue) -> None:
        """Add the operations to the catalogue."""
        catalogue.add(
            Endpoint(
                name="get_health",
                summary="Get what is wrong and since when; works without the database.",
                method="GET",
                path="/v1/health",
                needs=Role.VIEWER,
                reach=Reach.PERMITTED,
                takes=HealthIn,
                gives=HealthOut,
                call=self.health,
            )
        )
        catalogue.add(
            Endpoint(
                name="list_problem_kinds",
                summary="List the kinds of problems that alerts can name.",
                method="GET",
                path="/v1/problem-kinds",
                needs=Role.VIEWER,
                reach=Reach.PERMITTED,
                takes=ListProblemKinds,
                gives=ProblemKindList,
                call=_list_kinds,
            )
        )

    async def health(self, caller: Caller, given: HealthIn) -> HealthOut:
        """The caller's part of the shared results."""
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
        areas = [HealthAreaOut(name=area, state=_state(its)) for area, its in found.items()]
        problems = [(area, each) for area, its in found.items() for each in its if each.is_problem]
        is_partial = any(each.state == "unchecked" for each in areas)
        usage = None
        if not given.brief and Audience.OWNING_OPERATORS.includes(user):
            usage = await self._usage.get("", 5 * SECOND_US, self._measure_usage)
        return HealthOut(
            state="problems" if problems else "unchecked" if is_partial else "well",
            count=len({each.kind if area == "analysis" else each.key for area, each in problems}),
            areas=areas,
            problems=[] if given.brief else [_problem_out(caller, *each) for each in problems],
            effort=[] if given.brief else await self._efforts(caller, report.findings),
            version=__version__,
            usage=usage,
        )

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
        if self._is_checker is None or await self._is_checker(tenant):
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

    async def _measure_usage(self) -> HealthUsageOut:
        reports = await self._storage.current()
        return HealthUsageOut(
            cpu_share=round(await self._measure_cpu(), 2),
            used_bytes=sum(each.used_bytes for each in reports),
            capacity_bytes=sum(each.capacity_bytes for each in reports),
        )


def _state(findings: Sequence[HealthFinding]) -> _AreaState:
    kinds = {each.kind for each in findings}
    if kinds - {UNCHECKED, OFF}:
        return "problems"
    return "unchecked" if UNCHECKED in kinds else "off" if kinds else "well"


def _problem_out(caller: Caller, area: str, found: HealthFinding) -> HealthProblemOut:
    subject = f"{found.subject} (+{found.others})" if found.others else found.subject
    return HealthProblemOut(
        area=area,
        kind=found.kind,
        camera=found.camera,
        subject=subject,
        cause=found.cause,
        detail=redact_urls_for(caller, found.detail),
        since=format_time(found.since_us or 0),
    )


async def _list_kinds(_caller: Caller, given: ListProblemKinds) -> ProblemKindList:
    with use_language(given.language):
        words = {kind: describe_problem(kind) for kind in PROBLEM_KINDS}
    return ProblemKindList(
        items=[ProblemKindOut(kind=k, title=e.title, advice=e.advice) for k, e in words.items()]
    )

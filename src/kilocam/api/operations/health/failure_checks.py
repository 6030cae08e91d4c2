"""The lasting failures that processes report, on this machine and on the others."""

from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace

from kilocam.api.operations.health.findings import Audience, HealthFinding
from kilocam.api.operations.health.shared_results import SharedResults
from kilocam.api.operations.system.machines import MachineSource
from kilocam.core import Clock
from kilocam.core.failures import TASK_FAILING, FailureReport
from kilocam.core.units import SECOND_US
from kilocam.machines import MachineError

_FRESH_US = 2 * SECOND_US
_ByMachine = dict[str, Sequence[FailureReport]]


class FailureChecks:
    """Turns reported failures into findings.

    Args:
        read_local: those of this machine, which need no queue.
        own_name: the name of this machine.
        machines: None on a single machine.
        clock: for the age of the last result.
    """

    def __init__(
        self,
        read_local: Callable[[], Awaitable[Sequence[FailureReport]]],
        own_name: str,
        machines: MachineSource | None,
        clock: Clock,
    ) -> None:
        self._read_local = read_local
        self._own_name = own_name
        self._machines = machines
        self._results = SharedResults[_ByMachine](1, clock)

    async def find(self, tenant: str) -> dict[str, list[HealthFinding]]:
        """By area, for the callers of a tenant."""
        found = defaultdict[str, list[HealthFinding]](list)
        for machine, reports in (await self._results.get("", _FRESH_US, self._read)).items():
            for each in reports:
                if not each.camera or each.tenant == tenant:
                    found[each.area].append(_finding(each, machine, tenant))
        return found

    async def _read(self) -> _ByMachine:
        if self._machines is None:
            return {"": await self._read_local()}
        found: _ByMachine = {}
        with suppress(MachineError):  # the area of the machines is unchecked then
            found = {each.name: each.failures for each in (await self._machines.states()).machines}
        return found | {self._own_name: await self._read_local()}


def without_consequences(
    failures: Iterable[HealthFinding], known: Sequence[HealthFinding]
) -> list[HealthFinding]:
    """One cause is one problem: without failures that a known problem explains.

    Tasks that fail for the same reason become one finding.
    """
    offline = {each.camera for each in known if each.kind == "offline"}
    has_database = all(each.kind != "database_away" for each in known)
    details = "\n".join({each.detail for each in known if not each.camera})
    alike = defaultdict[str, list[HealthFinding]](list)
    for each in failures:
        is_task = each.kind == TASK_FAILING
        if each.camera in offline or (is_task and not has_database):
            continue
        if not each.detail or each.detail not in details:
            alike[each.detail if is_task else each.key].append(each)
    return [
        replace(first, subject=f"{first.subject} (+{len(others)})") if others else first
        for first, *others in alike.values()
    ]


def _finding(report: FailureReport, machine: str, tenant: str) -> HealthFinding:
    """A cause may name servers and paths, so further tenants learn only the kind."""
    if report.camera:
        return HealthFinding(
            kind=report.kind, camera=report.camera, detail=report.detail,
            since_us=report.since_us, detail_audience=Audience.OPERATORS,
        )  # fmt: skip
    audience, other_tenant = Audience.OWNING_ADMINISTRATORS, ""
    if report.tenant == tenant:
        audience = Audience.ADMINISTRATORS
    elif report.tenant:
        audience, other_tenant = Audience.INSTALLATION, f"tenant {report.tenant}"
    subject = report.subject.removeprefix(f"tenant {report.tenant}: ")  # names from the log
    return HealthFinding(
        kind=report.kind,
        subject=", ".join(filter(None, (subject, other_tenant, machine))),
        detail=report.detail,
        since_us=report.since_us,
        audience=audience,
        detail_audience=Audience.OWNING_ADMINISTRATORS,
    )

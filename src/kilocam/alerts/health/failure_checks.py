"""The lasting failures that processes report, on this machine and on the others."""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import replace

from kilocam.alerts.notifications.problems.findings import Audience, HealthFinding
from kilocam.core import SECOND_US, Clock
from kilocam.core.cache import SharedResults
from kilocam.core.failures import FailureReport
from kilocam.fleet.machines import MachineError
from kilocam.fleet.machines.admin import MachineAdmin

_FRESH_US = 2 * SECOND_US
_ByMachine = dict[str, Sequence[FailureReport]]


class FailureChecks:
    """Turns reported failures into findings; `read_local` needs no queue."""

    def __init__(
        self,
        read_local: Callable[[], Awaitable[Sequence[FailureReport]]],
        machines: MachineAdmin,
        clock: Clock,
    ) -> None:
        self._read_local = read_local
        self._machines = machines
        self._results = SharedResults[_ByMachine](1, clock)

    async def find(self, tenant: str) -> list[HealthFinding]:
        """The failures that processes report, as findings for one tenant."""
        return [
            replace(_finding(each, machine, tenant), area=each.area, is_failure=True)
            for machine, reports in (await self._results.get("", _FRESH_US, self._read)).items()
            for each in reports
            if not each.camera or each.tenant == tenant
        ]

    async def _read(self) -> _ByMachine:
        if not self._machines.is_shared:
            return {"": await self._read_local()}
        found: _ByMachine = {}
        with suppress(MachineError):  # the area of the machines is unchecked then
            found = {each.name: each.failures for each in (await self._machines.states()).machines}
        return found | {self._machines.own_name: await self._read_local()}


def _finding(report: FailureReport, machine: str, tenant: str) -> HealthFinding:
    """The finding for a failure.

    Operators see the detail of a camera's failure. Other details may name servers, so only the
    administrators of the installation see them.
    """
    if report.camera:
        return HealthFinding(
            kind=report.kind,
            camera=report.camera,
            detail=report.detail,
            since_us=report.since_us,
            detail_audience=Audience.OPERATORS,
        )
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

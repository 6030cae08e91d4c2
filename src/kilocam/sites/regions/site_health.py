"""The check of the sites that have a tunnel: whether they answer, and what their Health says."""

import asyncio
from functools import partial
from typing import Annotated

from pydantic import BaseModel, Field

from kilocam.alerts.health.checks import HealthCheck
from kilocam.alerts.health.service import HealthService
from kilocam.alerts.notifications.problems.findings import OFF, Audience, HealthFinding
from kilocam.core import KilocamError
from kilocam.core.types.api_model import Nothing
from kilocam.fleet import Principal, Role
from kilocam.fleet.access import Caller
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import Regions

_ANSWER_S = 5.0


class _SiteProblems(BaseModel):
    kinds: Annotated[set[Annotated[str, Field(pattern="^[a-z_]{1,40}$")]], Field(max_length=50)]


def site_check(regions: Regions, health: HealthService) -> HealthCheck:
    """The check; `health` answers if this server is a site itself."""

    async def own_problems(caller: Caller, _: Nothing) -> _SiteProblems:
        problems = (await health.overview(caller)).problems
        return _SiteProblems(kinds={each.kind for each in problems if each.area != "cameras"})

    call = regions.share("list_problems", Nothing, _SiteProblems, own_problems, longest_s=_ANSWER_S)

    async def ask(site: LinkedSite) -> HealthFinding | None:
        principal = Principal(tenant=site.tenant, role=Role.OPERATOR, subject="server/health")
        finding = partial(HealthFinding, subject=site.name, cameras=site.cameras)
        try:
            found = await call.at(Caller(tenant=site.tenant, principal=principal), site, Nothing())
        except KilocamError:
            return finding(kind="site_silent")
        if not found.kinds:
            return None
        detail = ", ".join(sorted(found.kinds)).replace("_", " ")
        return finding(kind="site_problem", detail=detail, audience=Audience.OPERATORS)

    async def find(tenant: str) -> list[HealthFinding]:
        try:
            sites = [
                each for each in await regions.links.directory.sites(tenant) if each.allow != "none"
            ]
        except KilocamError:  # the check of the database reports it
            sites = []
        found = await asyncio.gather(*map(ask, sites))
        return [*filter(None, found)] if sites else [HealthFinding(kind=OFF)]

    return HealthCheck(area="sites", find=find, is_shown_if_off=False)

"""A case with the cameras of a region is stored and signed there. This server only shows it."""

from collections.abc import Sequence
from functools import partial

from pydantic import BaseModel

from kilocam.api.endpoints.cases.case_schemas import CaseList, CaseOut, ShareCase
from kilocam.api.endpoints.system.operation_states import ListOperations, OperationStatusList
from kilocam.core.types.api_model import Nothing
from kilocam.events.cases.keep_footage import KeepFootage
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access import Caller, Problem, Reach
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import CENTRAL, Regions, central_id, locate
from kilocam.sites.forwarding.dispatcher import Dispatcher, Functions, central_status, key_header
from kilocam.sites.forwarding.site_calls import AnyEndpoint, SiteCalls

_LISTED_KINDS = frozenset({"keep_footage", "export", "apply_rule"})
"""Of the operations that a region runs for this server."""


class RegionCases:
    """The ways of cases, and of the list of operations. `own` is this server's endpoint."""

    def __init__(self, calls: SiteCalls, regions: Regions, dispatcher: Dispatcher) -> None:
        self._calls, self._dispatcher = calls, dispatcher
        self._regions = regions

    def one(self, own: AnyEndpoint) -> Functions:
        """The region is in the id of the case, or is that of its cameras."""
        return {"call": partial(self._call, own), "begin": own.begin and partial(self._begin, own)}

    def case_list(self, own: AnyEndpoint) -> Functions:
        """A viewer gets no case, so a region that only allows `view` does not count as silent."""
        shared = self._regions.share(own.name, Nothing, CaseList, own.call, merge=_merge_cases)
        return {"call": shared.ask}

    def operation_list(self, own: AnyEndpoint) -> Functions:
        """Regions are asked only for the kinds that they run."""
        shared = self._regions.share(
            own.name, ListOperations, OperationStatusList, own.call, merge=_merge_operations
        )

        async def call(caller: Caller, given: ListOperations) -> object:
            is_shared = given.kind in {"all", *_LISTED_KINDS}
            return await (shared.ask if is_shared else own.call)(caller, given)

        return {"call": call}

    async def _call(self, own: AnyEndpoint, caller: Caller, given: BaseModel) -> object:
        site, given = await self._locate(caller, given)
        if site is None:
            return await own.call(caller, given)
        if isinstance(given, ShareCase):
            raise Problem(
                409,
                "conflict",
                f"the case stays in region {site.name}, and this server shows it to no outsider: "
                "hand over its ZIP file, or sign in at the region and share it there",
            )
        answer = await self._calls.call(caller, site, own, given, headers=key_header(caller))
        return _central_case(site.name, answer) if isinstance(answer, CaseOut) else answer

    async def _begin(self, own: AnyEndpoint, caller: Caller, given: BaseModel) -> BaseModel:
        return await self._dispatcher.begin(own, caller, *await self._locate(caller, given))

    async def _locate(
        self, caller: Caller, given: BaseModel
    ) -> tuple[LinkedSite | None, BaseModel]:
        site, given = await locate(self._regions, caller, given)
        if not isinstance(given, KeepFootage):
            return site, given
        places = [site] if given.id else []
        for camera in given.cameras:
            caller.for_camera(camera).need(Role.OPERATOR, "keep_footage", reach=Reach.CAMERA)
            places.append(await self._regions.of_camera(caller, camera))
        names = {each.name if each else "" for each in places}
        if len(names) > 1:
            raise InvalidField(
                "cameras",
                f"footage of region {max(names)} stays there, so it cannot share a case with other "
                "cameras: make one case for each region",
            )
        if (site := places[0]) and site.allow == "view":
            detail = f'region {site.name} only allows viewing: set edge.allow = "operate" there'
            raise Problem(403, "forbidden", detail)
        return site, given


def _central_case(region: str, case: CaseOut) -> CaseOut:
    return case.model_copy(update={"id": central_id(region, case.id)})


def _merge_cases(answers: dict[str, CaseList], _sites: Sequence[LinkedSite]) -> CaseList:
    here = answers.pop(CENTRAL)
    there = [_central_case(region, e) for region, found in answers.items() for e in found.items]
    return CaseList(
        items=sorted([*here.items, *there], key=lambda each: each.created, reverse=True),
        fingerprints=here.fingerprints,
        region_fingerprints={region: found.fingerprints for region, found in answers.items()},
    )


def _merge_operations(
    answers: dict[str, OperationStatusList], sites: Sequence[LinkedSite]
) -> OperationStatusList:
    items = answers[CENTRAL].items + [
        central_status(site, each)
        for site in sites
        if site.name in answers
        for each in answers[site.name].items
        if each.kind in _LISTED_KINDS
    ]
    return OperationStatusList(items=sorted(items, key=lambda e: e.created, reverse=True))

"""A case with the cameras of a region is stored and signed there. This server only shows it."""

from dataclasses import replace
from functools import partial

from pydantic import BaseModel

from kilocam.api.catalogue import Catalogue
from kilocam.api.endpoints.cases.case_schemas import CaseList, CaseOut, KeepFootage, ShareCase
from kilocam.api.endpoints.footage.exports import ExportEndpoints
from kilocam.api.forwarding.long_operations import RegionOperations, key_header
from kilocam.api.forwarding.site_calls import AnyEndpoint, SiteCalls
from kilocam.core.types.api_model import Nothing
from kilocam.fleet import InvalidField, Role
from kilocam.fleet.access.caller import Caller, Reach
from kilocam.fleet.access.problem import Problem
from kilocam.sites.calls.links import LinkedSite
from kilocam.sites.calls.region_calls import CENTRAL, Regions
from kilocam.sites.calls.region_ids import central_id, locate

_OF_ONE_CASE = (
    "keep_footage", "remove_case", "add_case_note", "get_kept_clip", "get_kept_picture",
    "export_case", "share_case", "revoke_share_link",
)  # fmt: skip


def forward_cases_and_operations(
    catalogue: Catalogue, calls: SiteCalls, regions: Regions, exports: ExportEndpoints
) -> None:
    """Change the operations of a complete catalogue, after `forward_to_sites`."""
    exports.read_through("clip", catalogue["get_clip"])
    exports.read_through("timelapse", catalogue["get_timelapse"])
    long = RegionOperations(catalogue, calls, regions)
    long.install()
    listing: AnyEndpoint = catalogue["list_cases"]
    cases = _RegionCases(calls, regions, long, listing)
    catalogue.replace(replace(listing, call=cases.list))
    for own in (catalogue[name] for name in _OF_ONE_CASE):
        begin = partial(cases.begin, own) if own.begin else None
        catalogue.replace(replace(own, call=partial(cases.call, own), begin=begin))


class _RegionCases:
    """Methods get this server's `own` operation."""

    def __init__(
        self, calls: SiteCalls, regions: Regions, long: RegionOperations, listing: AnyEndpoint
    ) -> None:
        self._calls = calls
        self._regions = regions
        self._long = long
        # A viewer gets no case, so a region that only allows `view` does not count as silent.
        self._listing = regions.share(listing.name, Nothing, CaseList, listing.call)

    async def list(self, caller: Caller, given: Nothing) -> CaseList:
        answers = await self._listing.gather(caller, given)
        here = answers.pop(CENTRAL)
        there = [_central_case(region, e) for region, found in answers.items() for e in found.items]
        return CaseList(
            items=sorted([*here.items, *there], key=lambda each: each.created, reverse=True),
            fingerprints=here.fingerprints,
            region_fingerprints={region: found.fingerprints for region, found in answers.items()},
        )

    async def call(self, own: AnyEndpoint, caller: Caller, given: BaseModel) -> object:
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

    async def begin(self, own: AnyEndpoint, caller: Caller, given: BaseModel) -> BaseModel:
        return await self._long.begin(own, caller, *await self._locate(caller, given))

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

"""Calls one function here and at the regions: the sites whose events stay there.

Every Kilocam shares the same functions under the same names. `region_route` is the region's side.
"""

import asyncio
import json
import logging
import re
from collections.abc import Awaitable, Callable, Collection, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from pydantic import BaseModel, Field, TypeAdapter

from kilocam.core import KilocamError
from kilocam.core.background import cancel_tasks
from kilocam.fleet import Fleet, InvalidField, Role
from kilocam.fleet.access import Caller, Problem
from kilocam.sites.calls.camera_ids import from_site, to_site
from kilocam.sites.calls.links import LinkedSite, SiteLinks

CENTRAL = "_central"
"""Stands for this server among the regions; no site can have this name."""
CALL_PATH = "/v1/site/calls/"
SILENT_S = 2.5
"""A region that works on an answer sends heartbeats. After this time without one, it counts as
silent."""
PLATES_OFF = "number plates are switched off"
"""The refusal of a region that is asked for plates; it belongs to the protocol between releases."""
_MAX_ANSWER_BYTES = 32 << 20
_FIRST_US, _LAST_US = -2_208_988_800_000_000, 253_402_214_400_000_000
"""The years 1900 to 9999, as for input."""
_log = logging.getLogger(__name__)
type Merge[Out] = Callable[[dict[str, Out], Sequence[LinkedSite]], Out]
"""Makes one answer of those by region. It also gets the asked regions, of which some are silent."""
_ID = re.compile(r"[0-9a-f-]{1,36}")


class _RegionProblem(BaseModel):
    status: int = Field(ge=400, le=599)
    type: str = Field(pattern=r"^urn:kilocam:problem:[a-z-]{1,40}$")
    detail: str


class Regions:
    """The regions of all tenants, and the shared functions; without `links` there is no region."""

    def __init__(self, links: SiteLinks | None = None) -> None:
        self._links = links
        self.calls: dict[str, RegionCall[Any, Any]] = {}  # `Any`: each has its own types

    @property
    def links(self) -> SiteLinks:
        """The connections to the regions that `concerned` or `of_camera` has found."""
        assert self._links is not None
        return self._links

    def share[In, Out](
        self,
        name: str,
        takes: type[In],
        gives: type[Out],
        function: Callable[[Caller, In], Awaitable[Out]],
        *,
        needs: Role = Role.VIEWER,
        longest_s: float = 10.0,
        merge: Merge[Out] | None = None,
    ) -> RegionCall[In, Out]:
        """Offer a function to the central server, and return the way to call it at regions.

        `function` works on local data only, and applies the caller's cameras and masks. Name and
        types belong to the protocol between releases: add only fields that have a default.
        `merge` is for `RegionCall.ask`; `regions/camera_split.py` has the usual ones.
        """
        call = self.calls[name] = RegionCall(
            self, name, takes, gives, function, needs, longest_s, merge
        )
        return call

    async def concerned(
        self, caller: Caller, cameras: Collection[str] = ()
    ) -> Sequence[LinkedSite]:
        """The regions with one of `cameras` (empty: any camera) that the caller sees."""
        if self._links is None or caller.is_forwarded:
            return ()
        regions = [
            s for s in await self._links.directory.sites(caller.tenant) if s.events == "stay"
        ]
        if regions and (wanted := caller.narrow(tuple(cameras))):
            regions = [site for site in regions if not site.cameras.isdisjoint(wanted)]
        caller.asked_regions.update(site.name for site in regions)
        return regions

    async def note_disconnected(self, caller: Caller) -> None:
        """For a list that regions fill in the background: their news may be missing."""
        regions = await self.concerned(caller)
        caller.silent_regions.update(e.name for e in regions if not self.links.is_connected(e))

    async def of_camera(self, caller: Caller, camera: str) -> LinkedSite | None:
        """The region that keeps the events of a camera; None: they are here."""
        return next(iter(await self.concerned(caller, [camera])), None)


@dataclass(frozen=True)
class RegionCall[In, Out]:
    """A shared function; see `Regions.share`."""

    regions: Regions
    name: str
    takes: type[In]
    gives: type[Out]
    function: Callable[[Caller, In], Awaitable[Out]]
    needs: Role
    longest_s: float
    merge: Merge[Out] | None

    @cached_property
    def input_type(self) -> TypeAdapter[In]:
        """Built at the first use, since most installations have no region."""
        return TypeAdapter(self.takes)

    @cached_property
    def output_type(self) -> TypeAdapter[Out]:
        """The same for answers."""
        return TypeAdapter(self.gives)

    async def ask(
        self, caller: Caller, value: In | Callable[[str], In], cameras: Collection[str] = ()
    ) -> Out:
        """The answers of `gather` as one, by the call's `merge`."""
        assert self.merge is not None
        sites = await self.regions.concerned(caller, cameras)
        return self.merge(await self.gather(caller, value, cameras), sites)

    async def gather(
        self, caller: Caller, value: In | Callable[[str], In], cameras: Collection[str] = ()
    ) -> dict[str, Out]:
        """The answers by region, `CENTRAL` first; `caller` notes which are missing, and why."""

        def value_for(region: str) -> In:
            return value(region) if callable(value) else value

        tasks = {
            site.name: asyncio.create_task(self.at(caller, site, value_for(site.name)))
            for site in await self.regions.concerned(caller, cameras)
        }
        try:
            answers = {CENTRAL: await self.function(caller, value_for(CENTRAL))}
            for region, task in tasks.items():
                try:
                    answers[region] = await task
                except KilocamError as error:
                    if str(error).endswith(PLATES_OFF):
                        caller.regions_without_plates.add(region)
                    else:
                        caller.silent_regions.add(region)
            return answers
        finally:
            await cancel_tasks(tasks.values())

    async def at(self, caller: Caller, site: LinkedSite | None, value: In) -> Out:
        """The answer of one region, or without one that of this server.

        Raises:
            Problem: that of the function, or 503 if the region is silent.
        """
        if site is None:
            return await self.function(caller, value)
        if site.name in caller.silent_regions:
            raise _silent(site)
        caller.asked_regions.add(site.name)
        sent = to_site(self.input_type.dump_python(value, mode="json", by_alias=True), site)
        try:
            return self._parse(await self._exchange(caller, site, json.dumps(sent)), site)
        except Problem as problem:
            _log.debug("region %s: %s has status %d", site.name, self.name, problem.status)
            if problem.status >= 500:
                caller.silent_regions.add(site.name)
            raise

    async def _exchange(self, caller: Caller, site: LinkedSite, body: str) -> bytes:
        request = self.regions.links.request(
            caller,
            site,
            "POST",
            CALL_PATH + self.name,
            content=body.encode(),
            headers={"Content-Type": "application/json"},
        )
        received, now = bytearray(), asyncio.get_running_loop().time
        end = now() + self.longest_s
        try:
            async with asyncio.timeout(SILENT_S) as deadline, request as response:
                async for chunk in response.aiter_raw():
                    deadline.reschedule(min(end, now() + SILENT_S))
                    received += chunk
                    if len(received) > _MAX_ANSWER_BYTES:
                        raise _silent(site, "sent too large an answer: ask for less")
        except TimeoutError:
            raise _silent(site) from None
        return bytes(received)

    def _parse(self, body: bytes, site: LinkedSite) -> Out:
        try:
            content = json.loads(body, object_hook=_checked_times)
            if "answer" in content:
                answer = json.dumps(from_site(content["answer"], site))
                return self.output_type.validate_json(answer, extra="ignore")
            problem = _RegionProblem.model_validate(content)
        except ValueError, TypeError, RecursionError:  # their text quotes the region's data
            _log.warning("region %s: its answer to %s is not valid", site.name, self.name)
            raise _silent(site, "sent an answer that is not valid: upgrade both servers") from None
        if problem.status == 401:  # it would end the session at this server
            raise _silent(site)
        kind = problem.type.rpartition(":")[2]
        raise Problem(problem.status, kind, f"region {site.name}: {problem.detail[:500]}")


def _checked_times(members: dict[str, object]) -> dict[str, object]:
    """A time that cannot be shown would fail the whole answer, also for the other regions."""
    for name, value in members.items():
        if (
            name.endswith("_us")
            and isinstance(value, int | float)
            and not _FIRST_US <= value <= _LAST_US
        ):
            raise ValueError(name)
    return members


def _silent(site: LinkedSite, what: str = "did not answer: try again later") -> Problem:
    return Problem(503, "unavailable", f"region {site.name} {what}", silent_regions=[site.name])


def central_id(region: str, id_: object) -> str:
    """The case or operation `3f…` of the region `north` is `north.3f…` at this server.

    The id becomes part of links, so a malformed one is replaced.
    """
    return f"{region}.{id_ if _ID.fullmatch(str(id_)) else '-'}"


async def locate[Given: BaseModel](
    regions: Regions, caller: Caller, given: Given
) -> tuple[LinkedSite | None, Given]:
    """The region that the `id` of an input names, and the input for it; None: this server."""
    name, _, id_ = dict(given)["id"].partition(".")
    if _ID.fullmatch(id_):
        for site in await regions.concerned(caller):
            if site.name == name:
                return site, given.model_copy(update={"id": id_})
    return None, given


async def narrow_to_region(links: SiteLinks, fleet: Fleet, caller: Caller, region: str) -> Caller:
    """For `?region=`: the caller with only its cameras at a site, or at `CENTRAL`."""
    principal = caller.principal
    by_site = {site.name: site.cameras for site in await links.directory.sites(caller.tenant)}
    if region == CENTRAL:
        every = frozenset(each.id for each in await fleet.camera_names(caller.tenant))
        cameras = every.difference(*by_site.values())
    elif region in by_site and (principal.cameras is None or principal.cameras & by_site[region]):
        cameras = by_site[region]
    else:
        raise InvalidField("region", f"there is no region {region!r}: `GET /v1/sites` lists them")
    permitted = frozenset(filter(principal.sees, cameras))
    return replace(caller, principal=replace(principal, cameras=permitted))

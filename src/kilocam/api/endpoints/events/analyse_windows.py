"""Orders the analysis of footage that live analysis has left out; an analyst does the work."""

from functools import partial
from typing import Annotated

from pydantic import Field

from kilocam.api.catalogue import Catalogue, Endpoint
from kilocam.core import SITE_SCHEME, now_us, url_scheme
from kilocam.core.operations import NewOperation
from kilocam.core.types.api_model import ApiModel, Moment
from kilocam.core.units import DAY_US
from kilocam.events.visibility.camera_lookup import refuse_unknown_cameras
from kilocam.fleet import Camera, Fleet, Role
from kilocam.fleet.access.caller import Caller
from kilocam.fleet.access.long_calls import LongCalls, OperationStatus
from kilocam.fleet.access.problem import Problem, check_time_order
from kilocam.fleet.pagination import read_all_pages

_MAX_DAYS = 31


class AnalyseWindows(ApiModel):
    """Cameras and time."""

    cameras: Annotated[
        tuple[str, ...], Field(max_length=1000, description="Default: all cameras.")
    ] = ()
    start: Annotated[Moment, Field(alias="from", description="First moment (RFC 3339).")]
    end: Annotated[Moment, Field(alias="to", description="Last moment (RFC 3339).")]


class SkippedWindowEndpoints:
    """The endpoint that analyses skipped windows."""

    def __init__(self, long: LongCalls, fleet: Fleet) -> None:
        self._begin = long.starter(self._prepare)
        self._fleet = fleet

    def register(self, catalogue: Catalogue) -> None:
        """Add the operation to the catalogue."""
        catalogue.add(
            Endpoint(
                name="analyse_windows",
                summary="Analyse stored footage that was skipped under overload or in an outage.",
                method="POST",
                path="/v1/analysis/skipped",
                needs=Role.OPERATOR,
                status=202,
                takes=AnalyseWindows,
                gives=OperationStatus,
                call=self._begin,
                begin=self._begin,
            )
        )

    async def _prepare(self, caller: Caller, given: AnalyseWindows) -> NewOperation:
        check_time_order(given.start, given.end)
        to_us, named = min(given.end, now_us()), sorted(set(given.cameras))
        if not 0 < to_us - given.start <= _MAX_DAYS * DAY_US:
            detail = f"'from' has to be in the past, and at most {_MAX_DAYS} days before 'to'"
            raise Problem(422, "invalid", detail)
        pages = partial(self._fleet.cameras, caller.tenant, only=named or None)
        found = {each.id: _is_analysed_here(each) for each in await read_all_pages(pages)}
        refuse_unknown_cameras(caller.tenant, [each for each in named if each not in found])
        if other := next((each for each in named if not found[each]), None):
            detail = f"camera {other!r} gets its events from its site or its own detector"
            raise Problem(422, "invalid", f"{detail}: leave it out")
        order = {"cameras": [*filter(found.get, found)], "from_us": given.start, "to_us": to_us}
        return NewOperation("analyse_windows", order, cameras=named, role=Role.OPERATOR)


def _is_analysed_here(camera: Camera) -> bool:
    is_replaced = bool(camera.options.onvif_url) and camera.options.camera_events == "replace"
    return url_scheme(camera.url) != SITE_SCHEME and not is_replaced

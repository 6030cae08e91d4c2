"""Counts by hour and heat maps, with the permissions of a caller."""

from dataclasses import dataclass, replace
from datetime import date, tzinfo
from functools import partial

from kilocam.core.types.camera_rules import Redactions
from kilocam.core.units import find_timezone
from kilocam.events.reports.charts.hours import ChartHour
from kilocam.events.reports.charts.service import ChartScope, ChartService, HeatMap
from kilocam.events.visibility.camera_lookup import CameraLookup, permitted_cameras
from kilocam.fleet import Fleet, FleetNotFound, InvalidField
from kilocam.fleet.access import Caller, Problem
from kilocam.fleet.access.rate_limit import ConcurrencyLimit

_MAX_REQUESTS = 16
"""Of one tenant at once."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HoursRequest:
    """A day to count by hour."""

    scope: ChartScope
    day: date
    timezone: str
    with_usual: bool
    only_with_zone: bool
    """Cameras that lack the scope's zone are left out; only their region knows which."""


@dataclass(frozen=True, slots=True)
class Hours:
    """The counts of one Kilocam."""

    hours: list[ChartHour]
    has_any_camera: bool


class CallerCharts:
    """The charts of this Kilocam's events."""

    def __init__(self, charts: ChartService, fleet: Fleet, cameras: CameraLookup) -> None:
        self.service, self._fleet, self._cameras = charts, fleet, cameras
        busy = "too many charts are being counted; try again in a moment"
        self._requests = ConcurrencyLimit(_MAX_REQUESTS, partial(Problem, 503, "busy", busy))

    async def choose_cameras(self, caller: Caller, camera: str, group: str) -> tuple[str, ...]:
        """One camera, a group or all. A group of hidden cameras does not exist."""
        if camera and group:
            raise InvalidField("group", "name a camera or a group, not both")
        if camera:
            return await permitted_cameras(self._cameras, caller, [camera])
        visible = (await self._cameras.query_context(caller)).cameras
        ids = {each.id for each in visible if not group or group in each.groups}
        if group and not ids:
            raise FleetNotFound(f"group {group!r} does not exist")
        return tuple(sorted(ids))

    async def hours(self, caller: Caller, request: HoursRequest) -> Hours:
        """The hours of those cameras of a request that the caller sees."""
        scope = request.scope
        cameras = set(filter(caller.principal.sees, scope.cameras))
        with self._requests.hold(caller.tenant):
            if scope.zone and request.only_with_zone:
                _, zones = await self._fleet.rules.zones(caller.tenant)
                cameras &= {each.camera for each in zones if each.name == scope.zone}
            scope = replace(
                scope,
                tenant=caller.tenant,
                cameras=tuple(sorted(cameras)),
                is_whole_tenant=scope.is_whole_tenant and caller.principal.cameras is None,
            )
            hours = await self.service.hours(
                scope,
                request.day,
                find_timezone(request.timezone),
                with_usual=request.with_usual,
                rule_changed_us=await self._check_rule(scope),
                expected=await self._fleet.enabled_cameras(caller.tenant),
            )
        return Hours(hours, has_any_camera=bool(cameras))

    async def heat_map(
        self, scope: ChartScope, day: date, zone: tzinfo, hidden: Redactions
    ) -> HeatMap:
        """The heat map of one camera, without the `hidden` areas."""
        await self._check_rule(scope)
        with self._requests.hold(scope.tenant):
            return await self.service.heat_map(scope, day, zone, hidden)

    async def _check_rule(self, scope: ChartScope) -> int | None:
        """Refuse a zone or line that a single camera lacks; return when it was last changed."""
        kind, name = ("line", scope.line) if scope.line else ("zone", scope.zone)
        if not name or len(scope.cameras) != 1:
            return None
        rule = await self._fleet.rules.rule(scope.tenant, scope.cameras[0], name)
        if rule.definition["kind"] != kind:
            raise InvalidField(kind, f"the rule {name!r} is no {kind}: choose another")
        return rule.updated_us

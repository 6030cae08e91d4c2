"""Alerts as server-sent events; a browser that reconnects continues after the last one."""

from collections.abc import AsyncGenerator
from functools import partial
from typing import Annotated

from fastapi import FastAPI
from pydantic import Field
from starlette.requests import Request
from starlette.responses import Response

from kilocam.alerts.saved_searches import SavedSearchStore
from kilocam.alerts.types import AlertReference
from kilocam.api.authentication import CallerAuthenticator
from kilocam.api.endpoints.alerts.saved_searches import alert_out
from kilocam.api.input_checks import read_query
from kilocam.api.routing import RouteSet
from kilocam.api.sse import (
    KEEPALIVE_S,
    ListenerLimit,
    add_sse_route,
    format_event,
    format_keepalive,
    sse_response,
)
from kilocam.core.types.api_model import ApiModel
from kilocam.events import ChangeFeed
from kilocam.events.visibility.audience import for_caller
from kilocam.events.visibility.camera_lookup import CameraLookup
from kilocam.fleet import Role
from kilocam.fleet.access import Caller, Problem, Reach
from kilocam.sites.calls.region_calls import Regions
from kilocam.sites.regions.alerts.alert_reader import AlertReader, resume_number

_BATCH = 100
_MAX_UNREAD = 500
_POLL_S = 1.0
"""The check of a picture ends without a change of an event here, and so does a region's alert."""


class FollowAlerts(ApiModel):
    """Start of a stream of alerts."""

    after: Annotated[
        str, Field(description="Id of the last alert that you got. Default: only new alerts.")
    ] = ""


class AlertStreamRoute(RouteSet):
    """Sends new alerts of saved searches whenever events change."""

    def __init__(
        self,
        searches: SavedSearchStore,
        cameras: CameraLookup,
        feed: ChangeFeed,
        identity: CallerAuthenticator,
        regions: Regions | None = None,
    ) -> None:
        self._searches = searches
        self._regions = regions or Regions()
        self._reader = AlertReader(searches, cameras, self._regions)
        self._feed = feed
        self._identity = identity
        self._listeners = ListenerLimit("alerts")

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the route."""
        add_sse_route(
            app,
            "/v1/alerts/stream",
            cls.handler(app, cls.stream),
            FollowAlerts,
            name="stream_alerts",
            summary="Follow alerts (server-sent events).",
        )

    async def stream(self, request: Request) -> Response:
        """Server-sent events (WHATWG HTML, section 9.2)."""
        caller = await self._identity.caller(request)
        caller.need(Role.VIEWER, "stream_alerts", reach=Reach.PERMITTED)
        query = read_query(request.query_params.multi_items(), FollowAlerts.model_fields)
        last_id = request.headers.get("last-event-id") or query.get("after") or ""
        if last_id and not (last_id.isascii() and last_id.isdigit() and len(last_id) < 19):
            raise Problem(
                422, "invalid", "after is the id of an alert: give one as it was received"
            )
        self._listeners.check()
        after = (
            int(last_id) if last_id else (await self._searches.alerts(caller.tenant, limit=1))[1]
        )
        return sse_response(
            self._alerts(caller, after), partial(self._identity.check_session, request)
        )

    async def _alerts(self, caller: Caller, after: int) -> AsyncGenerator[str]:
        with self._listeners.count():
            changed = await self._feed.latest_cursor(caller.tenant)
            unread: list[AlertReference] = []
            while not self._feed.stopped:
                with for_caller(caller):
                    found, missing, last = await self._reader.read(caller, after, _BATCH)
                is_idle, after, unread = last == after, last, [*unread, *missing][-_MAX_UNREAD:]
                if is_idle:  # only now may a silent region take time
                    caller.silent_regions.clear()
                    found, unread = await self._reader.resolve(caller, unread)
                for each in found:
                    body = alert_out(each).model_dump_json(by_alias=True)
                    yield format_event("alert", body, resume_number(each.number, unread))
                if is_idle:
                    yield format_keepalive(resume_number(after, unread))
                    wait_s = _POLL_S if await self._has_to_poll(caller) else KEEPALIVE_S
                    events = await self._feed.next(caller.tenant, changed, wait_s)
                    changed = events[-1].changed if events else changed

    async def _has_to_poll(self, caller: Caller) -> bool:
        has_regions = bool(await self._regions.concerned(caller))
        return has_regions or await self._searches.has_descriptions(caller.tenant)

"""The routes that devices call with an event address, in the path or as a Basic password.

Devices add queries and bodies of their own, so both are ignored. The answer tells nothing about the
event, because the address is no permission to read.
"""

import base64
from contextlib import suppress

from fastapi import FastAPI
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response

from kilocam.api.access_log import HOOK_PATH
from kilocam.api.authentication import CallerAuthenticator, client_address
from kilocam.api.catalogue import Catalogue
from kilocam.api.endpoints.events.added_events import AddEvent
from kilocam.api.middleware import IS_HEAD
from kilocam.api.routing import RouteSet
from kilocam.fleet import Principal, Role
from kilocam.fleet.access import Problem
from kilocam.fleet.access.peers import ApiPeers
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.event_addresses import EventAddressStore

MAX_AT_ONCE = 10
_CHALLENGE = {"WWW-Authenticate": 'Basic realm="Kilocam event address"'}
"""Many devices send their password only after it (RFC 7617 section 2)."""
_EVENTS_PER_S = 0.5


class EventHookRoutes(RouteSet):
    """Adds the events of event addresses; `limit` is the rate limit of all callers."""

    def __init__(
        self,
        addresses: EventAddressStore,
        catalogue: Catalogue,
        identity: CallerAuthenticator,
        limit: RateLimit,
        peers: ApiPeers,
    ) -> None:
        self._addresses = addresses
        self._add_event = catalogue["add_event"]
        self._identity = identity
        self._requests = limit
        self._events = RateLimit(per_s=_EVENTS_PER_S, burst=MAX_AT_ONCE)
        self._events.share(peers, "event-addresses")

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the routes."""
        for path, route in (
            ("", cls.handler(app, cls.hook_with_password)),
            ("/{secret:text}", cls.handler(app, cls.hook)),
        ):
            for method in ("GET", "POST"):
                app.add_api_route(
                    HOOK_PATH + path,
                    route,
                    methods=[method],
                    response_class=PlainTextResponse,
                    operation_id=f"{method.lower()}_{route.__name__}",
                    summary=route.__doc__,
                )

    async def hook_with_password(self, request: Request) -> Response:
        """Add the event of an event address; its secret is the Basic password."""
        return await self.hook(request, "")

    async def hook(self, request: Request, secret: str) -> Response:
        """Add the event of an event address."""
        self._requests.take(client_address(request))
        found = await self._addresses.find(secret.strip("/ \r\n") or _basic_password(request))
        if found is None:
            detail = "this event address is incomplete or was revoked: create a new one"
            raise Problem(401, "unauthenticated", detail, headers=_CHALLENGE)
        tenant, address = found
        device = Principal(
            tenant=tenant,
            role=Role.OPERATOR,
            subject=f"address/{address.id}",
            name=address.name,
            cameras=frozenset({address.camera}),
        )
        request.state.actor = device.subject
        if IS_HEAD not in request.scope:  # a check of the link rings no bell
            self._events.take(f"{tenant} {address.id}")
            await self._events.share_now()
            event = AddEvent.model_validate({"camera": address.camera, "class": address.label})
            await self._add_event.run(self._identity.caller_for(request, device), event)
        return PlainTextResponse("ok\n")


def _basic_password(request: Request) -> str:
    kind, _, encoded = request.headers.get("authorization", "").partition(" ")
    if kind.lower() == "basic":
        with suppress(ValueError):
            return base64.b64decode(encoded).rpartition(b":")[2].decode().strip()
    return ""

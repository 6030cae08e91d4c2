"""Sign-in on the page: a one-time link or an API token becomes a session cookie (`/v1/session`).

A link needs no database. A token needs it, unless it was checked within the last hour.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass
from datetime import tzinfo
from typing import Annotated, Self

from fastapi import FastAPI
from pydantic import Field, model_validator
from starlette.requests import Request
from starlette.responses import JSONResponse, RedirectResponse, Response

from kilocam import __version__
from kilocam.api.authentication import SESSION_COOKIE, CallerAuthenticator, client_address
from kilocam.api.routing import RouteSet
from kilocam.core.types.api_model import ApiModel
from kilocam.fleet import TokenStore, Unauthenticated
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts.sessions import SessionManager


class SignIn(ApiModel):
    """Either a link or a token."""

    link: Annotated[str, Field(repr=False, description="Secret part of a sign-in link.")] = ""
    token: Annotated[str, Field(repr=False, description="API token.")] = ""

    @model_validator(mode="after")
    def _one(self) -> Self:
        if bool(self.link.strip()) == bool(self.token.strip()):
            raise ValueError("give either 'link' or 'token'")
        return self


class SignedIn(ApiModel):
    """The answer sets the session's cookie."""

    signed_in: bool


class SessionOut(ApiModel):
    """The signed-in user."""

    tenant: str
    role: str
    subject: str
    name: str
    user: Annotated[str, Field(description="Id of the named user; empty for tokens and links.")]
    all_cameras: bool
    operated: Annotated[list[str], Field(description="Cameras for which a viewer is operator.")]
    live_only: Annotated[bool, Field(description="True for a wall screen.")]
    timezone: Annotated[
        str,
        Field(
            description="Time zone of the site, such as Europe/Berlin. Questions and answers use "
            "it."
        ),
    ]
    version: Annotated[str, Field(description="Version of Kilocam on the answering server.")]
    manages_installation: Annotated[
        bool, Field(description="It may change settings, models and machines, and read the log.")
    ] = False


@dataclass(frozen=True, slots=True)
class SignInRoutes(RouteSet):
    """Signing in and out, and the signed-in user with the time zone."""

    tokens: TokenStore
    sessions: SessionManager
    identity: CallerAuthenticator
    limit: RateLimit
    zone_of: Callable[[str], tzinfo]

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the routes."""
        app.add_api_route(
            "/v1/session/link", cls.handler(app, cls._follow), include_in_schema=False
        )
        app.add_api_route(
            "/v1/session",
            cls.handler(app, cls._sign_in),
            methods=["POST"],
            operation_id="sign_in",
            summary="Sign in with an API token or a sign-in link.",
            response_model=SignedIn,
        )
        app.add_api_route(
            "/v1/session",
            cls.handler(app, cls._who),
            operation_id="who_am_i",
            summary="Get the signed-in user.",
        )
        app.add_api_route(
            "/v1/session",
            cls.handler(app, cls._sign_out),
            methods=["DELETE"],
            operation_id="sign_out",
            summary="Sign out.",
            status_code=204,
        )

    async def _redeem(self, link: str, request: Request, response: Response) -> None:
        self.identity.sign_in(
            request, response, await asyncio.to_thread(self.sessions.redeem, link), "link"
        )

    async def _follow(self, link: str, request: Request) -> Response:
        """Sign in with a link, then redirect to a URL without its secret."""
        self.limit.take(client_address(request))
        response = RedirectResponse("/", status_code=303)
        try:
            await self._redeem(link, request, response)
        except Unauthenticated:
            if "text/html" not in request.headers.get("accept", ""):
                raise
            # In a browser, the page explains the error; the user may be signed in already.
            return RedirectResponse("/#/link-refused", status_code=303)
        return response

    async def _sign_in(self, body: SignIn, request: Request) -> Response:
        """Attempts count towards the rate limit of the client's address."""
        self.limit.take(client_address(request))
        response = JSONResponse({"signed_in": True})
        if link := body.link.strip():
            await self._redeem(link, request, response)
        else:
            token = await self.tokens.find_token(body.token.strip())
            text = self.sessions.issue(token.principal, until_us=token.expires_us)
            self.identity.sign_in(request, response, text, "token")
        return response

    async def _who(self, request: Request, response: Response) -> SessionOut:
        """The caller. This request renews the session of a user."""
        caller = await self.identity.caller(request)
        if caller.principal.user and (session := self.identity.session(request)):
            self.identity.set_cookie(request, response, self.sessions.renew(session))
        return SessionOut(
            tenant=caller.tenant,
            role=caller.principal.role,
            subject=caller.principal.subject,
            timezone=str(self.zone_of(caller.tenant)),
            name=caller.principal.name,
            user=caller.principal.user,
            all_cameras=caller.principal.cameras is None,
            operated=sorted(caller.principal.operated),
            live_only=caller.principal.live_only,
            version=__version__,
            manages_installation=caller.manages_installation,
        )

    async def _sign_out(self, request: Request) -> Response:
        """The session ends on the server, for all copies of its cookie."""
        self.limit.take(client_address(request))
        try:
            session = self.identity.session(request)
        except Unauthenticated:
            session = None  # it has ended already
        if session is not None:
            await asyncio.to_thread(self.sessions.end, session)
        response = Response(status_code=204)
        response.delete_cookie(SESSION_COOKIE, httponly=True, samesite="lax")
        return response

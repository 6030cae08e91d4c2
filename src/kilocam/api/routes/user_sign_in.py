"""Sign-in of named users: by password, passkey, invitation or OpenID Connect."""

from dataclasses import dataclass
from typing import Annotated
from urllib.parse import quote

from fastapi import Depends, FastAPI
from pydantic import Field
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from kilocam.api.authentication import CallerAuthenticator, client_address, set_private_cookie
from kilocam.api.endpoints.accounts.account import PasskeyAnswer, Secret
from kilocam.api.routes.sign_in import SignedIn
from kilocam.api.routing import RouteSet
from kilocam.core import KilocamError, now_us
from kilocam.core.types.api_model import ApiModel
from kilocam.fleet import DEFAULT_TENANT, DisplayName, InvalidField, Principal, Unauthenticated
from kilocam.fleet.access import Problem
from kilocam.fleet.access.rate_limit import GuessLimit
from kilocam.fleet.accounts import Credentials, OidcClient, Passkeys, UserDirectory, user_id
from kilocam.fleet.accounts.oidc import OfflineAccessRefused
from kilocam.fleet.accounts.sessions import LINK_US, SessionManager

_OIDC = "/v1/session/oidc"
_FLOW_COOKIE = "kilocam_oidc"
_END = f"{_OIDC}/end"
_ID_TOKEN_COOKIE = "kilocam_id_token"  # noqa: S105 - a name
_MAX_COOKIE_BYTES = 2600
"""By default, nginx refuses an answer with more than 4 KiB of headers."""
_PROBLEM_COOKIE = "kilocam_problem"
"""Tells the page why a sign-in failed. In the address, strangers could choose the text."""


class SignInOptions(ApiModel):
    """The ways to sign in."""

    has_users: bool
    has_tenants: Annotated[bool, Field(description="Whether a further tenant has users.")]
    oidc: Annotated[bool, Field(description=f"Whether browsers can sign in at {_OIDC}.")]
    challenge: Annotated[str, Field(description="For one use of a passkey, as UTF-8.")]


class PasswordSignIn(ApiModel):
    """Name and password, and the one-time code if the user has turned codes on."""

    name: DisplayName
    password: Secret
    code: Secret = ""
    tenant: DisplayName = DEFAULT_TENANT


class OneInvitation(ApiModel):
    """The last part of an invitation's link."""

    invitation: Secret


class AcceptInvitation(OneInvitation):
    """An invitation and the new password; wall screens need none."""

    password: Secret = ""


class InvitedOut(ApiModel):
    """The invited user."""

    tenant: str
    name: str
    kind: str


@dataclass(frozen=True, slots=True, kw_only=True)
class UserSignInRoutes(RouteSet):
    """The routes, which need no authentication; without `public_url` the request's is used."""

    users: UserDirectory
    credentials: Credentials
    passkeys: Passkeys
    oidc: OidcClient | None
    sessions: SessionManager
    identity: CallerAuthenticator
    guesses: GuessLimit
    public_url: str

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the routes."""
        limit = [Depends(cls.handler(app, cls._admit))]
        for method, path, route in (
            ("GET", "options", cls.handler(app, cls.get_sign_in_options)),
            ("POST", "password", cls.handler(app, cls.sign_in_by_password)),
            ("POST", "passkey", cls.handler(app, cls.sign_in_by_passkey)),
            ("POST", "invitation", cls.handler(app, cls.check_invitation)),
            ("PUT", "invitation", cls.handler(app, cls.accept_invitation)),
        ):
            app.add_api_route(
                f"/v1/session/{path}",
                route,
                methods=[method],
                dependencies=limit,
                operation_id=route.__name__,
                summary=route.__doc__,
            )
        for path, redirect in (
            ("", cls.handler(app, cls._begin)),
            ("/callback", cls.handler(app, cls._finish)),
            ("/end", cls.handler(app, cls._end)),
        ):
            app.add_api_route(_OIDC + path, redirect, dependencies=limit, include_in_schema=False)

    async def _admit(self, request: Request) -> None:
        await self.identity.admit_anonymous(request)

    async def get_sign_in_options(self) -> SignInOptions:
        """Get the ways to sign in, and a challenge for a passkey."""
        return SignInOptions(
            has_users=bool(self.users.tenants()),
            has_tenants=any(each != DEFAULT_TENANT for each in self.users.tenants()),
            oidc=self.oidc is not None,
            challenge=self.passkeys.challenge(),
        )

    async def sign_in_by_password(
        self, body: PasswordSignIn, request: Request, response: Response
    ) -> SignedIn:
        """Sign in with name and password."""
        tenant = body.tenant.lower()
        id_ = self.users.present_id(tenant, user_id(body.name))
        try:
            async with self.guesses.attempt(f"{tenant}/{id_}", client_address(request)):
                principal = await self.credentials.sign_in(
                    tenant, body.name, body.password, body.code
                )
        except (Unauthenticated, InvalidField) as error:
            wrong = "password" if isinstance(error, Unauthenticated) else body.code and "code"
            if wrong and (known := self.users.principal(tenant, id_)):
                caller = self.identity.caller_for(request, known)
                caller.audit("sign_in_refused", detail=wrong, repeats=True)
            raise
        return self._sign_in(request, response, principal, "password")

    async def sign_in_by_passkey(
        self, body: PasskeyAnswer, request: Request, response: Response
    ) -> SignedIn:
        """Sign in with a passkey."""
        principal = await self.passkeys.sign_in(body.challenge, body.credential)
        return self._sign_in(request, response, principal, "passkey")

    async def check_invitation(self, body: OneInvitation) -> InvitedOut:
        """Get the user of an invitation without using it."""
        tenant, user = self.credentials.find_invited(body.invitation)
        return InvitedOut(tenant=tenant, name=user.name, kind=user.kind)

    async def accept_invitation(
        self, body: AcceptInvitation, request: Request, response: Response
    ) -> SignedIn:
        """Use an invitation: set a password and sign in."""
        principal = await self.credentials.accept(body.invitation, body.password)
        return self._sign_in(request, response, principal, "invitation")

    def _sign_in(
        self, request: Request, response: Response, principal: Principal, how: str
    ) -> SignedIn:
        self.identity.sign_in(request, response, self.sessions.issue(principal), how)
        return SignedIn(signed_in=True)

    async def _begin(self, request: Request) -> Response:
        return await self._send_to_provider(request, offline=True)

    async def _send_to_provider(self, request: Request, *, offline: bool) -> Response:
        try:
            back = self._url(request, f"{_OIDC}/callback")
            url, flow = await self._provider().begin(back, offline=offline)
        except KilocamError as error:
            return _back_to_page(error)
        response = RedirectResponse(url, 303)
        set_private_cookie(request, response, _FLOW_COOKIE, flow, now_us() + LINK_US, path=_OIDC)
        return response

    async def _finish(self, request: Request) -> Response:
        flow = request.cookies.get(_FLOW_COOKIE, "")
        try:
            done = await self._provider().finish(
                self._url(request, f"{_OIDC}/callback"), flow, request.query_params
            )
            response = RedirectResponse("/", 303)
            cookie = self.sessions.issue(done.principal, until_us=done.until_us)
            self.identity.sign_in(request, response, cookie, "OpenID Connect")
            kept = done.id_token if len(done.id_token) <= _MAX_COOKIE_BYTES else ""
            set_private_cookie(request, response, _ID_TOKEN_COOKIE, kept, done.until_us, path=_END)
        except OfflineAccessRefused:
            return await self._send_to_provider(request, offline=False)
        except KilocamError as error:
            response = _back_to_page(error)
        response.delete_cookie(_FLOW_COOKIE, _OIDC)
        return response

    async def _end(self, request: Request) -> Response:
        back, id_token = self._url(request, "/"), request.cookies.get(_ID_TOKEN_COOKIE, "")
        try:
            response = RedirectResponse(await self._provider().sign_out_url(back, id_token), 303)
        except KilocamError as error:
            response = _back_to_page(error)
        response.delete_cookie(_ID_TOKEN_COOKIE, _END)
        return response

    def _provider(self) -> OidcClient:
        if self.oidc is None:
            raise Problem(404, "not-found", "this server has no provider: set oidc.issuer")
        return self.oidc

    def _url(self, request: Request, path: str) -> str:
        return (self.public_url or str(request.base_url)).rstrip("/") + path


def _back_to_page(error: KilocamError) -> RedirectResponse:
    response = RedirectResponse("/", 303)
    # Quoting makes three bytes of one.
    text = str(error).encode(errors="replace")[: _MAX_COOKIE_BYTES // 3].decode(errors="ignore")
    response.set_cookie(_PROBLEM_COOKIE, quote(text, safe=""), max_age=60)
    return response

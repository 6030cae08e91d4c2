"""Authentication of callers by a bearer token, by the page's session cookie, or by an ingress.

Only the health checks, the page's static files, sign-in, and media URLs and share links, which
have their own secret, work without it.
"""

from contextlib import suppress
from dataclasses import replace
from email.utils import formatdate
from urllib.parse import urlsplit

from starlette.requests import HTTPConnection
from starlette.responses import Response

from kilocam.api.proxies import BASE_PATH, INGRESS_USER
from kilocam.core import check_id
from kilocam.fleet import (
    SYSTEM,
    AuditLog,
    FleetUnavailable,
    Principal,
    Token,
    TokenStore,
    Unauthenticated,
)
from kilocam.fleet.access import Caller, Problem, unauthenticated_problem
from kilocam.fleet.access.rate_limit import RateLimit
from kilocam.fleet.accounts import UserDirectory
from kilocam.fleet.accounts.sessions import LoginSession, SessionManager
from kilocam.fleet.tokens import has_token_prefix

SESSION_COOKIE = "kilocam_session"
FORWARDED_PRINCIPAL = "kilocam.forwarded"
"""A key of the ASGI scope, which only a site's socket for the tunnel sets."""
_SAFE_METHODS = frozenset({"GET", "HEAD"})


class CallerAuthenticator:
    """Authenticates callers. Sessions need no database, and valid tokens are cached."""

    def __init__(
        self,
        tokens: TokenStore,
        sessions: SessionManager,
        limit: RateLimit,
        users: UserDirectory | None = None,
        audit_log: AuditLog | None = None,
    ) -> None:
        self._users = users
        self._audit_log = audit_log
        self._tokens = tokens
        self._sessions = sessions
        self._limit = limit

    async def caller(self, request: HTTPConnection) -> Caller:
        """The authenticated caller, in the tenant of `?tenant=` or in its own.

        Raises:
            Problem: 401 without a token or session, 403 for a cross-site use of the cookie, 429
                if the caller, or the address without authentication, sends too many requests.
            FleetError: the token is not valid, or the tenant is not the caller's.
        """
        try:
            principal, until_us, session = await self._principal(request)
        except Problem, Unauthenticated:
            self._limit.take(client_address(request))
            raise
        self._limit.take(f"{principal.tenant} {principal.subject}")
        request.state.actor, request.state.principal = principal.subject, principal
        wanted = request.query_params.get("tenant")
        if wanted is not None and wanted != SYSTEM:  # `tenant_for` checks the permission
            check_id("tenant", wanted)
        caller = self.caller_for(request, principal, wanted)
        return replace(caller, until_us=until_us, session=session)

    async def admit_anonymous(self, request: HTTPConnection) -> None:
        """Count a request without authentication, and refuse pages of other sites."""
        self._limit.take(client_address(request))
        refuse_cross_site(request)

    def caller_for(
        self, request: HTTPConnection, principal: Principal, tenant: str | None = None
    ) -> Caller:
        """The caller for a principal that has been authenticated."""
        return Caller(
            tenant=principal.tenant_for(tenant),
            principal=principal,
            address=request.client.host[:100] if request.client else "",
            audit_log=self._audit_log,
            is_forwarded=FORWARDED_PRINCIPAL in request.scope,
            base_path=request.scope.get(BASE_PATH, ""),
        )

    async def _principal(self, request: HTTPConnection) -> tuple[Principal, int | None, str]:
        """The principal, when its token or session expires, and the session's id."""
        if forwarded := request.scope.get(FORWARDED_PRINCIPAL):
            return forwarded, None, ""
        if bearer := _bearer(request):
            token = await self._find_token(bearer)
            return token.principal, token.expires_us, ""
        if principal := await self._ingress_principal(request):
            return principal, None, ""
        try:
            session = self.session(request)
        except Unauthenticated:
            signed = self._sessions.verify(request.cookies[SESSION_COOKIE]).principal
            if self._users is not None:
                await self._users.recheck(signed.tenant)
            session = self.session(request)
        if session is None:
            raise unauthenticated_problem(
                "sign in first: send 'Authorization: Bearer TOKEN', or open the sign-in link that "
                "the server printed at its start (`kilocam link` prints a new one)"
            )
        return session.principal, session.expires_us, session.id

    async def _ingress_principal(self, request: HTTPConnection) -> Principal | None:
        if INGRESS_USER not in request.scope or self._users is None:
            return None
        refuse_cross_site(request)  # Home Assistant knows its user by a cookie
        return await self._users.admit_from_ingress(request.scope[INGRESS_USER])

    async def _find_token(self, bearer: str) -> Token:
        """The database may have missed a revocation while it was away."""
        token = await self._tokens.find_token(bearer)
        if self._sessions.has_ended(token.principal):
            raise Unauthenticated("the token was revoked: make a new one")
        return token

    async def present_principal(self, signed: Principal, session: str) -> Principal:
        """The present permissions of the caller in a signed link; raises `Unauthenticated`."""
        kind, _, id_ = signed.subject.partition("/")
        if self._sessions.has_ended(signed, session) or (
            kind == "token" and self._tokens.is_revoked(signed.tenant, id_)
        ):
            raise Unauthenticated("this session was ended: sign in again")
        if signed.stamp and self._users is not None:
            with suppress(Unauthenticated):
                return self._admit(signed)
            await self._users.recheck(signed.tenant)
        return self._admit(signed)

    async def check_session(self, request: HTTPConnection) -> None:
        """Raise if the session or token has ended, or permissions changed, during a long answer.

        The rate limit ignores this check. While the database does not answer, only a token
        that is known to be revoked ends.
        """
        if not (bearer := _bearer(request)):
            session = self.session(request)
            present = session.principal if session else await self._ingress_principal(request)
            if present and present != request.state.principal:
                raise Problem(409, "changed", "your permissions have changed; ask again")
            return
        with suppress(FleetUnavailable):
            await self._find_token(bearer)

    def session(self, request: HTTPConnection) -> LoginSession | None:
        """The session of the cookie; None without a cookie, and for a user of an ingress.

        Raises:
            Problem: 403, a page of another site uses the cookie.
            Unauthenticated: the session has ended or is not valid.
        """
        cookie = request.cookies.get(SESSION_COOKIE)
        if cookie is None or INGRESS_USER in request.scope:
            return None
        refuse_cross_site(request)
        return self.verify(cookie)

    def verify(self, cookie: str) -> LoginSession:
        """The session in a cookie; that of a user has the user's present permissions."""
        session = self._sessions.verify(cookie)
        return replace(session, principal=self._admit(session.principal))

    def _admit(self, signed: Principal) -> Principal:
        if not signed.stamp:
            if self._users is not None and self._users.is_paused(signed.tenant, signed.subject):
                raise Unauthenticated("the token of this session is paused: sign in again")
            return signed
        if self._users is None:
            raise Unauthenticated("this server has no users: sign in with a token")
        return self._users.admit(signed.tenant, signed.user, signed.stamp)

    def set_cookie(self, request: HTTPConnection, response: Response, cookie: str) -> LoginSession:
        """Give the browser a session."""
        session = self.verify(cookie)
        set_private_cookie(request, response, SESSION_COOKIE, cookie, session.expires_us)
        return session

    def sign_in(self, request: HTTPConnection, response: Response, cookie: str, how: str) -> None:
        """Give the browser a new session, and note it in the audit log."""
        principal = self.set_cookie(request, response, cookie).principal
        self.caller_for(request, principal).audit("sign_in", detail=how)


def set_private_cookie(
    request: HTTPConnection,
    response: Response,
    name: str,
    value: str,
    until_us: int,
    *,
    path: str = "/",
) -> None:
    """Set a cookie that scripts cannot read, and that a page with TLS never sends without it."""
    response.set_cookie(
        name,
        value,
        expires=formatdate(until_us / 1e6, usegmt=True),
        path=path,
        httponly=True,
        samesite="lax",
        secure=request.url.scheme == "https",
    )


def _bearer(request: HTTPConnection) -> str:
    """The token of a request. That of a proxy with single sign-on yields to the user's session."""
    values = (each.partition(" ") for each in request.headers.getlist("authorization"))
    bearers = [bearer.strip() for kind, _, bearer in values if kind.lower() == "bearer"]
    if own := next(filter(has_token_prefix, bearers), ""):
        return own
    is_signed_in = SESSION_COOKIE in request.cookies or INGRESS_USER in request.scope
    return bearers[0] if bearers and not is_signed_in else ""


def client_address(request: HTTPConnection) -> str:
    """The rate limit's name for a client without authentication."""
    return f"address {request.client.host if request.client else ''}"


def refuse_cross_site(request: HTTPConnection) -> None:
    """Raise 403 if a page of another site uses this browser's session cookie.

    The cookie is SameSite=Lax; this check also covers WebSockets and other ports of the host. Over
    HTTPS or on this machine, the browser says whether the page is Kilocam's own (Fetch Metadata).
    Otherwise, the page's origin must be the requested host, which a proxy may have rewritten.
    `X-Forwarded-Host` is safe here: a page can add it to a request to another site only after a
    CORS preflight, which never allows a cookie.
    """
    headers = request.headers
    origin = headers.get("origin")
    reads = request.scope["type"] == "http" and request.scope["method"] in _SAFE_METHODS
    if origin is None or reads or headers.get("sec-fetch-site") == "same-origin":
        return
    host = headers.get("host", "")
    hosts = [host, *headers.get("x-forwarded-host", "").split(",")]
    if not any(_is_host_of(origin, each.strip()) for each in hosts):
        raise Problem(
            403,
            "forbidden",
            f"a page of {origin[:200]} may not use this session: the Host header is "
            f"{host[:200]!r}. If it is Kilocam's own page, the proxy before Kilocam rewrites that "
            "header and has to pass it on (docs/how-to/remote-access.md)",
        )


def _is_host_of(origin: str, host: str) -> bool:
    """Whether `origin` has this host; `host` may include the default port."""
    page = urlsplit(origin)
    default_port = {"https": ":443", "http": ":80"}.get(page.scheme, "")
    return bool(host) and host.lower().removesuffix(default_port) == page.netloc.lower()

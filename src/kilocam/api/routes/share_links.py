"""Routes for outsiders with a link to a case. They see its clips and sender, but no notes.

The link's secret and password are exchanged for a cookie, so that neither stands in a URL.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import tzinfo
from typing import Annotated, Any

from fastapi import Depends, FastAPI
from pydantic import Field
from starlette.requests import Request
from starlette.responses import Response

from kilocam.api.authentication import CallerAuthenticator, client_address, set_private_cookie
from kilocam.api.endpoints.accounts.account import Secret
from kilocam.api.endpoints.cases.case_schemas import KeptClipOut, clip_out
from kilocam.api.endpoints.cases.cases import clip_answer, zip_answer
from kilocam.api.rest import binary_response
from kilocam.api.routing import RouteSet
from kilocam.core import Clock, SystemClock, format_time
from kilocam.core.types.api_model import ApiModel, Language
from kilocam.events.cases.store import CaseStore
from kilocam.fleet import (
    FleetNotFound,
    InvalidField,
    InvalidFleetRequest,
    Principal,
    Role,
    Unauthenticated,
)
from kilocam.fleet.access import BinaryAnswer
from kilocam.fleet.access.rate_limit import GuessLimit
from kilocam.fleet.accounts import verify_password
from kilocam.fleet.accounts.sessions import SessionManager
from kilocam.recording.evidence import Case, CaseExporter, Handover, ShareLink

_PATH = "/v1/shared"
_COOKIE = "kilocam_share"
_ENDED = "this link has ended or is incomplete: ask its sender for a new one"


class OpenShareLink(ApiModel):
    """The last part of a link, and its password if it has one."""

    link: Secret
    password: Secret = ""


class SharedOut(ApiModel):
    """The shared part of a case."""

    id: str
    name: str
    sender: Annotated[str, Field(description="Who made the link; empty if it has no name.")]
    sent: Annotated[str | None, Field(description="Null for links of earlier releases.")]
    fingerprint: Annotated[str, Field(description="Of the key that signs the ZIP file.")]
    expires: str
    timezone: str
    clips: list[KeptClipOut]


@dataclass(frozen=True, slots=True)
class _Shared:
    """A valid link, and its case with only the clips of the link."""

    tenant: str
    case: Case
    link: ShareLink


@dataclass(frozen=True, slots=True, kw_only=True)
class ShareLinkRoutes(RouteSet):
    """The routes; the audit log gets each of their requests."""

    cases: CaseStore
    exporter: CaseExporter
    sessions: SessionManager
    identity: CallerAuthenticator
    guesses: GuessLimit
    zone_of: Callable[[str], tzinfo]
    clock: Clock = field(default_factory=SystemClock)

    @classmethod
    def add_routes(cls, app: FastAPI) -> None:
        """Add the routes."""
        limit = [Depends(cls.handler(app, cls._admit))]
        app.add_api_route(
            _PATH,
            cls.handler(app, cls.open_share_link),
            methods=["POST"],
            dependencies=limit,
            operation_id="open_share_link",
            summary=cls.open_share_link.__doc__,
        )
        for path, route, media_type in (
            ("/{link}/clips/{clip}", cls.handler(app, cls.get_shared_clip), "video/mp4"),
            ("/{link}/export", cls.handler(app, cls.export_shared_case), "application/zip"),
        ):
            content: dict[str, Any] = {
                media_type: {"schema": {"type": "string", "format": "binary"}}
            }
            app.add_api_route(
                _PATH + path,
                route,
                dependencies=limit,
                response_class=Response,
                operation_id=route.__name__,
                summary=route.__doc__,
                responses={200: {"content": content}},
            )

    async def _admit(self, request: Request) -> None:
        await self.identity.admit_anonymous(request)

    async def open_share_link(
        self, body: OpenShareLink, request: Request, response: Response
    ) -> SharedOut:
        """Open a link to a case; the answer sets a cookie for its files."""
        shared = await self._find(body.link)
        link = shared.link
        if link.password_hash:
            if not body.password:
                raise InvalidField("password", "this link needs a password: ask its sender")
            async with self.guesses.attempt(link.id, client_address(request)):
                if not await asyncio.to_thread(verify_password, body.password, link.password_hash):
                    self._audit(request, shared, "sign_in_refused")
                    raise InvalidField("password", "the password is wrong: type it again")
        cookie = self.sessions.sign("share", {"link": body.link}, link.expires_us)
        set_private_cookie(
            request, response, _COOKIE, cookie, link.expires_us, path=f"{_PATH}/{link.id}"
        )
        self._audit(request, shared, "open_share_link")
        return self._out(shared)

    async def get_shared_clip(self, link: str, clip: str, request: Request) -> Response:
        """Get a clip of an opened link."""
        shared = await self._opened(request, link)
        answer = clip_answer(self.cases.files, shared.tenant, shared.case, clip)
        camera = next(each.camera for each in shared.case.clips if each.id == clip)
        self._audit(request, shared, "get_shared_clip", camera)
        return await self._send(request, link, answer)

    async def export_shared_case(
        self, link: str, request: Request, language: Language = ""
    ) -> Response:
        """Get the clips of an opened link as a ZIP file."""
        shared = await self._opened(request, link)
        out = self._out(shared)
        handover = Handover(
            tenant=shared.tenant,
            case=shared.case,
            description=out.model_dump_json(indent=2),
            zone=self.zone_of(shared.tenant),
            language=language,
            sender=out.sender,
        )
        self._audit(request, shared, "export_shared_case")
        return await self._send(request, link, zip_answer(self.exporter, handover))

    async def _send(self, request: Request, link: str, answer: BinaryAnswer) -> Response:
        """A download stops when its link ends."""

        async def check_link() -> None:
            await self._opened(request, link)

        return await binary_response(request, answer, check_link)

    async def _opened(self, request: Request, link_id: str) -> _Shared:
        if _COOKIE in request.cookies:
            shared = await self._find(self.sessions.read("share", request.cookies[_COOKIE])["link"])
            if shared.link.id == link_id:
                return shared
        raise Unauthenticated(_ENDED)

    async def _find(self, text: str) -> _Shared:
        try:
            tenant, case_id, secret = text.split(".")
            case = await self.cases.documents.get(tenant, Case, case_id)
        except ValueError, FleetNotFound, InvalidFleetRequest:
            raise Unauthenticated(_ENDED) from None
        link = case.find_link(secret)
        if link is None or link.expires_us <= self.clock.wall_us():
            raise Unauthenticated(_ENDED)
        if not await self.cases.may_share(case, link):
            raise Unauthenticated(_ENDED)
        clips = [each for each in case.clips if each.id in link.clips]
        return _Shared(tenant, case.replace(clips=clips, notes=(), events=()), link)

    def _audit(self, request: Request, shared: _Shared, action: str, camera: str = "") -> None:
        receiver = Principal(
            tenant=shared.tenant,
            role=Role.VIEWER,
            subject=f"share/{shared.link.id}",
            name=shared.link.name,
            cameras=frozenset(),
        )
        self.identity.caller_for(request, receiver).audit(action, camera, shared.case.name)

    def _out(self, shared: _Shared) -> SharedOut:
        link = shared.link
        return SharedOut(
            id=shared.link.id,
            name=shared.case.name,
            sender="" if link.author == link.author_subject else link.author,
            sent=format_time(link.created_us) if link.created_us else None,
            fingerprint=self.exporter.list_fingerprints(shared.tenant)[0],
            expires=format_time(link.expires_us),
            timezone=str(self.zone_of(shared.tenant)),
            clips=[clip_out(each) for each in shared.case.clips],
        )

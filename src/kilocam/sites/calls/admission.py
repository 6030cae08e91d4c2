"""The caller at the central server, as a site gets to know it, and the paths that it may reach."""

import re
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Sequence
from typing import Annotated, Self

from pydantic import BaseModel, Field

from kilocam.core.settings import EdgeSettings
from kilocam.core.types.camera_rules import Redactions
from kilocam.fleet import Principal, Role
from kilocam.fleet.access import Problem, role_allows
from kilocam.fleet.access.caller import ROLE_RANK

CALLER_HEADER = "kilocam-caller"
_LINE_BYTES = 6000
"""A WebSocket handshake takes lines of 8 kB at most, so the header may be repeated."""
_HIGHEST_ROLE = {"view": Role.VIEWER, "operate": Role.OPERATOR, "admin": Role.ADMIN}
_Line = Annotated[str, Field(max_length=300, pattern=r"^[^\x00\r\n]*$")]
_CAMERA = "/v1/cameras/[^/]+"
_USE = re.compile(
    rf"GET /v1/(cameras|events|incidents|timeline|operations)(/.*)?"
    rf"|GET /v1/(status|health|active-cameras|brands|zones)"
    rf"|(POST|DELETE) {_CAMERA}/(ptz/[^/]+|presets(/.*)?|rules/[^/]+/evaluate)"
    rf"|(PUT|DELETE) {_CAMERA}/corrections/[^/]+"
    rf"|(POST|PUT|DELETE) {_CAMERA}/state-boxes(/.+)?"
    rf"|POST /v1/(search|events|site/calls/[^/]+)"
    rf"|DELETE /v1/operations/[^/]+"
)
"""Requests that the caller's role decides about."""
_SET_UP = re.compile(
    rf"POST /v1/(probe|cameras|cameras\.csv|cameras/(probe|discover))"
    rf"|(PATCH|DELETE) {_CAMERA}|POST {_CAMERA}/(sub-stream|restore)"
    rf"|(PUT|DELETE) {_CAMERA}/(rules|ignored-areas)/[^/]+"
)
"""Requests that also need `allow = "admin"`: they change masks, or reach the site's network."""
_CASES = re.compile("(GET|DELETE) /v1/cases/.+|POST /v1/cases(/[^/]+/notes)?")
"""Only a region keeps cases for the central server. Share links would be lasting access."""
_SEGMENT = re.compile("GET /v1/media/[^/]+/(?P<tenant>[^/]+)/[^/]+/[^/]+")


class CentralCaller(BaseModel):
    """A principal with the site's camera ids, and what the central server hides."""

    role: Role
    subject: _Line
    name: _Line = ""
    address: _Line = ""
    cameras: frozenset[str] | None = None
    operated: frozenset[str] = frozenset()
    live_only: bool = False
    masks: dict[str, Redactions] = {}
    masks_us: dict[str, tuple[int, ...]] = {}
    """When the central server saved its own ones of `masks`."""
    switched_off: frozenset[str] = frozenset()
    """Names of privacy switches."""
    is_for_outside: bool = False
    """The answer leaves Kilocam, so masks apply whatever the role is."""

    def headers(self) -> list[tuple[str, str]]:
        """The headers that carry it."""
        text = urlsafe_b64encode(self.model_dump_json(exclude_defaults=True).encode()).decode()
        starts = range(0, len(text), _LINE_BYTES)
        return [(CALLER_HEADER, text[start : start + _LINE_BYTES]) for start in starts]

    @classmethod
    def from_headers(cls, lines: Sequence[str]) -> Self:
        """The reverse, from the values of `CALLER_HEADER`; raises 400 or 403."""
        try:
            caller = cls.model_validate_json(urlsafe_b64decode("".join(lines)))
        except ValueError:
            detail = "the site cannot read who is asking: give it the release of the central server"
            raise Problem(400, "bad-request", detail) from None
        if caller.role not in ROLE_RANK:
            raise Problem(403, "forbidden", f"the role {caller.role} cannot reach a site")
        return caller

    def principal(self, settings: EdgeSettings) -> Principal:
        """Its principal at the site: in `edge.tenant`, and with no more than `edge.allow`."""
        highest = _HIGHEST_ROLE[settings.allow]
        return Principal(
            tenant=settings.tenant,
            role=highest if role_allows(self.role, highest) else self.role,
            subject=f"centre/{self.subject}",
            name=self.name,
            cameras=self.cameras,
            operated=frozenset() if highest is Role.VIEWER else self.operated,
            live_only=self.live_only,
        )


def check_path(method: str, path: str, settings: EdgeSettings) -> None:
    """Raise 403 unless the site lets the central server send this request."""
    request = f"{'GET' if method == 'HEAD' else method} {path}"
    segment = _SEGMENT.fullmatch(request)
    if _USE.fullmatch(request) or (segment and segment["tenant"] == settings.tenant):
        return
    if settings.events == "stay" and _CASES.fullmatch(request):
        return
    if not _SET_UP.fullmatch(request):
        detail = "a site never lets the central server do this: sign in at the site"
        raise Problem(403, "forbidden", detail)
    if settings.allow != "admin":
        detail = 'the site does not allow the set-up of cameras: set edge.allow = "admin" there'
        raise Problem(403, "forbidden", detail)

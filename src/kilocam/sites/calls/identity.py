"""The caller at the central server, as a site gets to know it."""

from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Sequence
from typing import Annotated, Self

from pydantic import BaseModel, Field

from kilocam.core.settings import EdgeSettings
from kilocam.core.types.camera_rules import Redactions
from kilocam.fleet import Principal, Role
from kilocam.fleet.access.caller import role_allows

CALLER_HEADER = "kilocam-caller"
_LINE_BYTES = 6000
"""A WebSocket handshake takes lines of 8 kB at most, so the header may be repeated."""
_HIGHEST_ROLE = {"view": Role.VIEWER, "operate": Role.OPERATOR, "admin": Role.ADMIN}
_Line = Annotated[str, Field(max_length=300, pattern=r"^[^\x00\r\n]*$")]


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
    switched_off: frozenset[str] = frozenset()
    """Names of privacy switches."""

    def headers(self) -> list[tuple[str, str]]:
        """The headers that carry it."""
        text = urlsafe_b64encode(self.model_dump_json(exclude_defaults=True).encode()).decode()
        starts = range(0, len(text), _LINE_BYTES)
        return [(CALLER_HEADER, text[start : start + _LINE_BYTES]) for start in starts]

    @classmethod
    def from_headers(cls, lines: Sequence[str]) -> Self:
        """The reverse, from the values of `CALLER_HEADER`; raises `ValueError`."""
        return cls.model_validate_json(urlsafe_b64decode("".join(lines)))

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

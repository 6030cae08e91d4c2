"""The address of a stream: `/CAMERA` or `/CAMERA/sub`, optionally with `?tenant=TENANT`."""

import re
from contextlib import suppress
from dataclasses import dataclass
from urllib.parse import parse_qsl

from kilocam.core import ConfigError, check_id
from kilocam.fleet.access import Problem

_PATH = re.compile(r"/([^/]+)(/sub)?(?:/track[0-9]+)?")


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamAddress:
    """What a client asks for: `/CAMERA` or `/CAMERA/sub`, optionally with `?tenant=TENANT`."""

    camera: str
    is_sub: bool
    tenant: str | None
    """None: that of the token."""

    @property
    def path(self) -> str:
        """The path without a track."""
        return f"/{self.camera}/sub" if self.is_sub else f"/{self.camera}"


def parse_stream_address(path: str, query: str) -> StreamAddress:
    """Read an address, or raise 404. The error quotes nothing, as a token may be misplaced."""
    tenant = dict(parse_qsl(query)).get("tenant")
    if found := _PATH.fullmatch(path):
        with suppress(ConfigError):
            return StreamAddress(
                camera=check_id("camera", found[1]),
                is_sub=bool(found[2]),
                tenant=tenant and check_id("tenant", tenant),
            )
    text = "this is no address of a stream: ask for /CAMERA or /CAMERA/sub, with the camera's id"
    raise Problem(404, "not-found", text)

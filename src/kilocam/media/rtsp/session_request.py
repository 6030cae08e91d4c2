"""What a client asks of a camera beyond its live media: other media, and further headers."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from kilocam.media.rtsp.messages import Headers
from kilocam.media.rtsp.sdp import Sdp, SdpMedia


@dataclass(frozen=True, slots=True, kw_only=True)
class SessionRequest:
    """Changes to the usual handshake, for ONVIF's replay and back channel."""

    require: str = ""
    """The Require header of DESCRIBE, SETUP, PLAY and TEARDOWN (RFC 2326 section 12.32)."""
    headers: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    """Further headers for each method. They replace the usual ones with the same name."""
    choose_media: Callable[[Sdp], Sequence[SdpMedia]] | None = None
    """Picks the media to set up; by default those that can be recorded."""

    def headers_for(self, method: str, usual: Headers) -> Headers:
        """The `usual` headers of a request, with the added and replaced ones for its method."""
        added = dict(self.headers.get(method, {}))
        if self.require and method != "OPTIONS":
            added["Require"] = self.require
        names = {name.lower() for name in added}
        kept = (item for item in usual.items if item[0].lower() not in names)
        return Headers((*kept, *added.items()))


LIVE_MEDIA: Final = SessionRequest()
"""The request for a camera's live media, with no change to the handshake."""

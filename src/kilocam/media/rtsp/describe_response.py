"""Reads the response to DESCRIBE: base URLs and the media to set up."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from kilocam.media.rtsp.messages import Response
from kilocam.media.rtsp.quirks import Quirk
from kilocam.media.rtsp.sdp import Sdp, SdpMedia, lacks_parameter_sets, parse_sdp, recordable_media
from kilocam.media.rtsp.url import CameraUrl, join_control, repair_base

_LAST_STATIC = 34


@dataclass(frozen=True, slots=True, kw_only=True)
class MediaOffer:
    """The camera's media and the quirks of its response."""

    base: str
    """Base URL for the control URLs of the media."""
    aggregate: str
    """The URL for PLAY, keep-alives and TEARDOWN."""
    media: tuple[SdpMedia, ...] = ()
    """The offered media for which the client sends SETUP."""
    offered: str = "none"
    """Text for people that lists all offered media."""
    quirks: frozenset[Quirk] = frozenset()


def read_offer(
    response: Response,
    requested: CameraUrl,
    wanted: frozenset[str],
    choose: Callable[[Sdp], Sequence[SdpMedia]] | None = None,
) -> MediaOffer:
    """Read the base URL and the media from the response to DESCRIBE.

    The base URL is Content-Base, else Content-Location, else the requested URL (RFC 2326 section
    C.1.1). A base URL at session level of the SDP overrides all three, as in ffmpeg (quirk 6).
    """
    sdp = parse_sdp(response.body)
    base_header = response.headers.get("Content-Base") or response.headers.get("Content-Location")
    is_absolute = sdp.control.lower().startswith(("rtsp://", "rtsps://"))
    base, repaired = repair_base(sdp.control if is_absolute else base_header, requested)
    media = tuple(choose(sdp)) if choose else recordable_media(sdp, wanted)
    found = [
        (Quirk.NO_CONTENT_BASE, not base_header),
        (Quirk.REPAIRED_BASE, repaired),
        (Quirk.NO_CONTENT_TYPE, response.headers.get("Content-Type") is None),
        (Quirk.UNREADABLE_MEDIUM, sdp.unreadable > 0),
        (Quirk.ALL_BACK_CHANNELS, any(m.direction in ("sendonly", "inactive") for m in media)),
        (Quirk.NO_RTPMAP, any(not m.mapped and m.payload_type > _LAST_STATIC for m in media)),
        (Quirk.NO_PARAMETER_SETS, any(lacks_parameter_sets(m) for m in media)),
    ]
    return MediaOffer(
        base=base,
        aggregate=base if is_absolute else join_control(base, sdp.control),
        media=media,
        offered=", ".join(sorted({f"{m.media} over {m.protocol}" for m in sdp.media})) or "none",
        quirks=frozenset(quirk for quirk, applies in found if applies),
    )

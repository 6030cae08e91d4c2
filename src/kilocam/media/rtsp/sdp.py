"""Session descriptions (SDP, RFC 4566): a tolerant parser for cameras, and a builder.

The parser never fails. It skips unreadable lines, and drops a medium whose `m=` line is invalid
(quirk 24). Missing or unusual payload formats come from the static types of RFC 3551 and from known
cameras (quirk 25).
"""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Protocol

MAX_MEDIA = 32


class TrackLike(Protocol):
    """The fields of a track that this package needs."""

    @property
    def index(self) -> int: ...  # noqa: D102 - as in SDP
    @property
    def media(self) -> str: ...  # noqa: D102
    @property
    def codec(self) -> str: ...  # noqa: D102
    @property
    def payload_type(self) -> int: ...  # noqa: D102
    @property
    def clock_rate(self) -> int: ...  # noqa: D102
    @property
    def channels(self) -> int: ...  # noqa: D102
    @property
    def rtp_channel(self) -> int: ...  # noqa: D102
    @property
    def rtcp_channel(self) -> int: ...  # noqa: D102
    @property
    def fmtp(self) -> str: ...  # noqa: D102


@dataclass(frozen=True, slots=True, kw_only=True)
class SdpMedia:
    """One medium; `codec` is the RTP encoding name in lower case, empty if unknown."""

    media: str
    payload_type: int
    codec: str
    clock_rate: int
    channels: int = 1
    fmtp: str = ""
    control: str
    direction: str = ""
    """`sendonly`, `recvonly`, `sendrecv`, `inactive`, or empty if missing."""
    protocol: str = "RTP/AVP"
    mapped: bool = True
    """Whether the codec comes from a readable `a=rtpmap`."""
    others: tuple[SdpMedia, ...] = ()
    """The medium in the other formats of its `m=` line; the packets show which one is in use."""

    @classmethod
    def of_track(cls, track: TrackLike, control: str) -> SdpMedia:
        """The medium that describes a track."""
        return cls(
            media=track.media,
            payload_type=track.payload_type,
            codec=track.codec,
            clock_rate=track.clock_rate,
            channels=track.channels,
            fmtp=track.fmtp,
            control=control,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Sdp:
    """A parsed description; `unreadable` counts the dropped media."""

    media: tuple[SdpMedia, ...]
    control: str = ""
    unreadable: int = 0


# RFC 3551 section 6: codec, clock rate, channels of static payload types.
_STATIC = {
    0: ("pcmu", 8000, 1),
    3: ("gsm", 8000, 1),
    4: ("g723", 8000, 1),
    5: ("dvi4", 8000, 1),
    6: ("dvi4", 16000, 1),
    7: ("lpc", 8000, 1),
    8: ("pcma", 8000, 1),
    9: ("g722", 8000, 1),
    10: ("l16", 44100, 2),
    11: ("l16", 44100, 1),
    12: ("qcelp", 8000, 1),
    13: ("cn", 8000, 1),
    14: ("mpa", 90000, 1),
    15: ("g728", 8000, 1),
    16: ("dvi4", 11025, 1),
    17: ("dvi4", 22050, 1),
    18: ("g729", 8000, 1),
    25: ("celb", 90000, 1),
    26: ("jpeg", 90000, 1),
    28: ("nv", 90000, 1),
    31: ("h261", 90000, 1),
    32: ("mpv", 90000, 1),
    33: ("mp2t", 90000, 1),
    34: ("h263", 90000, 1),
    35: ("h264", 90000, 1),  # Bosch, quirk 25
}
_OTHER_NAMES = {
    "h.264": "h264", "h.265": "h265", "hevc": "h265", "g711a": "pcma", "g711u": "pcmu",
}  # fmt: skip
"""Codec names that some cameras use, and the registered name of each (quirk 25)."""
_DIRECTIONS = frozenset({"sendonly", "recvonly", "sendrecv", "inactive"})
_MEDIUM = re.compile(
    r"([A-Za-z]+)\s+\d+(?:/\d+)?\s+([A-Za-z0-9/]+)\s+(\d{1,3})((?:\s+\d{1,3})*)(?:\s.*)?"
)
_MAX_FORMATS = 16
_RTPMAP = re.compile(r"\s*(\d{1,3})\s+([^/\s]+)\s*(?:/\s*(\d{1,9}))?\s*(?:/\s*(\d{1,3}))?.*")
_PLAIN_RTP = re.compile(r"(?:TCP/)?RTP/AVP|MP2T/RTP/")
"""Matches the protocols of an `m=` line that mean unencrypted RTP. Some cameras also put `TCP/`
there, although SETUP decides the transport (quirk 24)."""
_FMTP = re.compile(r"\s*(\d{1,3})(?:\s+(.*))?")
_CONTROL = re.compile(r"[\x00-\x1f\x7f]")


@dataclass(slots=True)
class _Section:
    """An `m=` line and its attributes."""

    media: str
    protocol: str
    payload_types: tuple[int, ...]
    rtpmap: dict[int, re.Match[str]] = field(default_factory=dict)
    fmtp: dict[int, str] = field(default_factory=dict)
    control: str = ""
    direction: str = ""
    dimensions: str = ""


def parse_sdp(data: bytes) -> Sdp:
    """Parse a session description; never fails."""
    head = _Section("", "", ())
    sections: list[_Section] = []
    section: _Section | None = head
    unreadable = 0
    for line in data.decode("utf-8", "replace").split("\n"):
        kind, text = line.strip()[:2], _CONTROL.sub(" ", line.strip()[2:]).strip()
        if kind == "m=":
            section = _section(text) if len(sections) < MAX_MEDIA else None
            if section is None:
                unreadable += 1
            else:
                sections.append(section)
        elif kind == "a=" and section is not None:
            _attribute(section, text)
    media = tuple(_medium(section, head, sections) for section in sections)
    return Sdp(media=media, control=head.control, unreadable=unreadable)


def _section(text: str) -> _Section | None:
    match = _MEDIUM.fullmatch(text)
    if match is None or int(match[3]) > 127:
        return None
    types = (int(match[3]), *(int(text) for text in match[4].split() if int(text) < 128))
    types = tuple(dict.fromkeys(types))[:_MAX_FORMATS]
    return _Section(match[1].lower(), match[2].upper(), types)


def _attribute(section: _Section, text: str) -> None:
    name, _, value = text.partition(":")
    name = name.strip().lower()
    if name in _DIRECTIONS:
        section.direction = name
    elif name == "control":
        section.control = section.control or value.strip()
    elif name == "x-dimensions":
        section.dimensions = value.strip()
    elif name == "rtpmap":
        match = _RTPMAP.fullmatch(value)
        if match and int(match[1]) in section.payload_types:
            section.rtpmap.setdefault(int(match[1]), match)
    elif name == "fmtp" and (match := _FMTP.fullmatch(value)):
        section.fmtp.setdefault(int(match[1]), (match[2] or "").strip())


def _medium(section: _Section, head: _Section, sections: Sequence[_Section]) -> SdpMedia:
    first, *others = (_of_type(section, kind, head, sections) for kind in section.payload_types)
    return replace(first, others=tuple(others))


def _of_type(
    section: _Section, payload_type: int, head: _Section, sections: Sequence[_Section]
) -> SdpMedia:
    codec, clock_rate, channels = _format(section, payload_type)
    fmtp = _parameters(section, payload_type, sections)
    if codec == "jpeg" and section.dimensions:  # packets cannot hold a size over 2040 pixels
        fmtp = f"{fmtp};x-dimensions={section.dimensions}".removeprefix(";")
    return SdpMedia(
        media=section.media,
        payload_type=payload_type,
        codec=codec or _codec_by_parameters(fmtp),
        clock_rate=clock_rate,
        channels=channels,
        fmtp=fmtp,
        control=section.control,
        direction=section.direction or head.direction,
        protocol=section.protocol,
        mapped=payload_type in section.rtpmap,
    )


def _format(section: _Section, payload_type: int) -> tuple[str, int, int]:
    fallback = _STATIC.get(payload_type, ("", 8000 if section.media == "audio" else 90000, 1))
    rtpmap = section.rtpmap.get(payload_type)
    if rtpmap is None:
        return fallback
    codec = _OTHER_NAMES.get(rtpmap[2].lower(), rtpmap[2].lower())
    if codec == "opus":  # RFC 7587 section 4.1, even if the SDP differs (quirk 25)
        return "opus", 48000, 2
    return codec, int(rtpmap[3] or 0) or fallback[1], int(rtpmap[4] or 0) or 1


def _codec_by_parameters(fmtp: str) -> str:
    """The codec of a medium without `a=rtpmap`, if its parameters show it (quirk 25)."""
    if "sprop-sps" in fmtp:
        return "h265"
    return "h264" if "sprop-parameter-sets" in fmtp or "packetization-mode" in fmtp else ""


def _parameters(section: _Section, wanted: int, sections: Iterable[_Section]) -> str:
    """The medium's own `a=fmtp`, else one that stands below another medium (quirk 24)."""
    if wanted in section.fmtp:
        return section.fmtp[wanted]
    misplaced = (
        s.fmtp[wanted] for s in sections if wanted not in s.payload_types and wanted in s.fmtp
    )
    return next(misplaced, "")


def build_sdp(media: Sequence[SdpMedia], *, name: str = "Kilocam") -> bytes:
    """Build a description for the server (RFC 2326 appendix C)."""
    lines = [
        "v=0",
        "o=- 0 0 IN IP4 0.0.0.0",
        f"s={name}",
        "c=IN IP4 0.0.0.0",
        "t=0 0",
        "a=control:*",
        "a=range:npt=now-",
    ]
    for medium in media:
        channels = f"/{medium.channels}" if medium.channels > 1 else ""
        encoding = medium.codec.upper()
        lines += [
            f"m={medium.media} 0 {medium.protocol} {medium.payload_type}",
            f"a=rtpmap:{medium.payload_type} {encoding}/{medium.clock_rate}{channels}",
        ]
        if medium.fmtp:
            lines.append(f"a=fmtp:{medium.payload_type} {medium.fmtp}")
        if medium.direction:
            lines.append(f"a={medium.direction}")
        lines.append(f"a=control:{medium.control}")
    return "\r\n".join((*lines, "")).encode()


def recordable_media(sdp: Sdp, wanted: frozenset[str]) -> tuple[SdpMedia, ...]:
    """The media to set up over plain RTP.

    `a=sendonly` audio is a back channel from the client to the camera (ONVIF streaming, section
    5.3), and `inactive` media send nothing. Both are left out. Some cameras use these marks wrongly
    (quirk 11). So marks are ignored on video, and on all media if every medium has one.
    """
    media = tuple(m for m in sdp.media if m.media in wanted and _PLAIN_RTP.match(m.protocol))
    if all(_is_back_channel(m) for m in media):
        return media
    return tuple(m for m in media if m.media == "video" or not _is_back_channel(m))


def _is_back_channel(medium: SdpMedia) -> bool:
    return medium.direction in ("sendonly", "inactive")


def lacks_parameter_sets(medium: SdpMedia) -> bool:
    """Whether the parameter sets of an H.264 or H.265 medium only come in the stream (quirk 26)."""
    return medium.codec in ("h264", "h265") and "sprop-" not in medium.fmtp

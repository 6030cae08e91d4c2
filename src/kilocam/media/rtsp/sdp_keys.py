"""Takes the SRTP keys out of a session description, so that no other code sees them.

The remaining description is that of the decrypted media, which is what the log stores.
"""

import re
from dataclasses import dataclass

from kilocam.media.rtsp.errors import RemoteProtocolError, quote_peer_text
from kilocam.media.rtsp.mikey import SrtpKey, SrtpSuite, decode_key, parse_mikey

_KEY_LINE = re.compile(rb"(?i)\s*(?:k=|a=\s*(crypto|key-mgmt)\s*:(.*))")
_MEDIUM = re.compile(rb"\s*m=")
_SECURE = re.compile(rb"(?i)RTP/SAVPF?")
_CONTROL = re.compile(rb"(?i)\s*a=\s*control\s*:(.*)")
_CRYPTO = re.compile(r"\s*\d+\s+(\S+)\s+inline:([A-Za-z0-9+/=]+)([^\s;]*)")
_MKI = re.compile(r"\|(\d{1,30}):(\d{1,2})$")


@dataclass(frozen=True, slots=True, kw_only=True)
class MediumProtection:
    """What a description says about the encryption of a medium."""

    profile: str
    """For the Transport header: `RTP/SAVP` or `RTP/SAVPF`. With `RTP/AVP` SRTP is optional."""
    key: SrtpKey | None = None
    """The camera's key; None if the client chooses it, or with a `problem`."""
    is_mikey: bool = True
    """Whether the client sends a key of its own; with `a=crypto` it has no way to."""
    problem: str = ""
    """Why the camera's key cannot be used."""

    @property
    def is_required(self) -> bool:
        """Whether unencrypted packets are refused."""
        return self.profile != "RTP/AVP"


def remove_keys(sdp: bytes, *, prefer_srtp: bool) -> tuple[bytes, dict[str, MediumProtection]]:
    """The description without encryption, and the protection of media by their `a=control`.

    Of a medium that is offered with and without encryption, only the preferred form remains.
    """
    sections: list[list[bytes]] = [[]]
    for line in sdp.split(b"\n"):
        if _MEDIUM.match(line):
            sections.append([])
        sections[-1].append(line)
    head, *media = sections
    offers = [(_control(lines), bool(_SECURE.search(lines[0]))) for lines in media]
    offered, common_keys = set(offers), _key_lines(head)
    kept = [line for line in head if not _KEY_LINE.match(line)]
    protections = {}
    for lines, (control, is_secure) in zip(media, offers, strict=True):
        if is_secure != prefer_srtp and control and (control, prefer_srtp) in offered:
            continue
        keys = _key_lines(lines) or common_keys
        if secure := _SECURE.search(lines[0]):
            protections[control] = _protection(secure[0].decode().upper(), keys)
        elif keys and (optional := _protection("RTP/AVP", keys)).key is not None:
            protections[control] = optional
        kept.append(_SECURE.sub(b"RTP/AVP", lines[0]))
        kept += (line for line in lines[1:] if not _KEY_LINE.match(line))
    return b"\n".join(kept), protections


def _control(lines: list[bytes]) -> str:
    """The `a=control` value among a medium's SDP lines, cleaned as `parse_sdp` cleans it."""
    found = (match[1] for line in lines if (match := _CONTROL.match(line)) and match[1].strip())
    return re.sub(r"[\x00-\x1f\x7f]", " ", next(found, b"").decode("utf-8", "replace")).strip()


def _key_lines(lines: list[bytes]) -> list[tuple[str, str]]:
    """Name and value of the first key attributes."""
    found = [match for line in lines if (match := _KEY_LINE.match(line)) and match[1]]
    return [(match[1].decode().lower(), match[2][:4096].decode("latin-1")) for match in found[:8]]


def _protection(profile: str, keys: list[tuple[str, str]]) -> MediumProtection:
    problem = ""
    for name, value in keys:
        try:
            key = _parse_crypto(value) if name == "crypto" else _parse_key_management(value)
        except RemoteProtocolError as error:
            problem = problem or str(error)
        else:
            return MediumProtection(profile=profile, key=key, is_mikey=name != "crypto")
    return MediumProtection(profile=profile, problem=problem)


def _parse_key_management(value: str) -> SrtpKey:
    protocol, _, data = value.strip().partition(" ")
    if protocol.lower() != "mikey":
        raise RemoteProtocolError("its key management is not MIKEY")
    return parse_mikey(data)


def _parse_crypto(value: str) -> SrtpKey:
    """The key of `a=crypto` (RFC 4568 section 9.2)."""
    match = _CRYPTO.match(value)
    if match is None:
        raise RemoteProtocolError("its a=crypto line is malformed")
    try:
        suite = SrtpSuite(match[1].upper())
    except ValueError:
        raise RemoteProtocolError(f"its suite {quote_peer_text(match[1])} is unsupported") from None
    material, mki = decode_key(match[2]), _MKI.search(match[3])
    if len(material) != suite.material_bytes or (mki and int(mki[1]) >> 8 * int(mki[2])):
        raise RemoteProtocolError(f"its a=crypto line has no key for {suite}")
    identifier = int(mki[1]).to_bytes(int(mki[2]), "big") if mki else b""
    return SrtpKey(suite=suite, material=material, mki=identifier)

"""Tells what a user typed: the address of a stream, of an ONVIF service, or only a host."""

import re
from dataclasses import dataclass

_HOST = re.compile(
    r"(?i)(?:(rtsp|https?)://)?(?:[^/]*@)?([\w.-]{1,253}|\[[0-9a-f:]+\])(?::(\d{1,5}))?/?", re.ASCII
)
_ONVIF = re.compile(r"(?i)https?://[^/]*/(?:onvif/(?:device|service)s?|[^?#]*device_service)/?")


@dataclass(frozen=True, slots=True)
class CameraHost:
    """An address without a path; `scheme` is empty and `port` None if it has none."""

    scheme: str
    host: str
    port: int | None


def parse_camera_host(address: str) -> CameraHost | None:
    """The parts of an address without a path; None for all other addresses."""
    found = _HOST.fullmatch(address)
    if found is None or not 0 < int(found[3] or 1) < 65536:
        return None
    return CameraHost((found[1] or "").lower(), found[2], int(found[3]) if found[3] else None)


def is_onvif_address(address: str) -> bool:
    """Whether the address has one of the usual paths of ONVIF's device service."""
    return _ONVIF.fullmatch(address) is not None

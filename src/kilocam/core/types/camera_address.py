"""Tells what a user typed: the address of a stream, of an ONVIF service, or only a host."""

import re
from dataclasses import dataclass
from typing import NamedTuple
from urllib.parse import urlsplit

from kilocam.core.ids import CameraKey
from kilocam.core.types.camera_url import REMOTE_SCHEMES, url_scheme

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


class CameraHosts(NamedTuple):
    """Where a camera is; `restricted`: a further tenant gave the addresses."""

    key: CameraKey
    hosts: tuple[str, ...]
    restricted: bool = False


def connected_host(url: str) -> str:
    """The host of a camera on a network; empty for files, devices, sites and invalid addresses."""
    try:
        return (urlsplit(url).hostname or "") if url_scheme(url) in REMOTE_SCHEMES else ""
    except ValueError:
        return ""


def connected_hosts(*urls: str) -> tuple[str, ...]:
    """The hosts of a camera's addresses, each once."""
    return tuple(dict.fromkeys(filter(None, map(connected_host, urls))))

"""Translates the ids of cameras in JSON: `gate` at the site `north` is `north-gate` here.

Ids are recognised by the name of their field, and so are links. Other text is never changed.
"""

import re
from collections.abc import Callable
from typing import Any

from kilocam.fleet.access import NO_CAMERA
from kilocam.sites.calls.links import LinkedSite

_ID_FIELD = re.compile(r"(?:\w+_)?cameras?|permitted")
_CAMERA_PATH = re.compile(r"/v1/cameras/([\w-]+)(/[\w-]+\.\w+(?:\?[\w=&%:.,+-]*)?)")
_LINK_FIELDS = frozenset({"snapshot_url", "clip_url"})


def to_site(value: Any, site: LinkedSite) -> Any:
    """JSON of this server with the site's ids. `Any`: JSON."""
    return _renamed(value, lambda camera: site_camera_id(camera, site))


def from_site(value: Any, site: LinkedSite) -> Any:
    """JSON of a site with this server's ids; links to anything but its footage become empty."""
    return _renamed(value, lambda camera: f"{site.name}-{camera}")


def site_camera_id(camera: str, site: LinkedSite) -> str:
    """The id that a camera has at its site."""
    prefix = f"{site.name}-"
    return camera.removeprefix(prefix) if camera.startswith(prefix) else NO_CAMERA


def _renamed(value: Any, rename: Callable[[str], str], field: str = "") -> Any:
    if isinstance(value, dict):
        if field == "by_camera":
            return {rename(camera): _renamed(each, rename) for camera, each in value.items()}
        return {name: _renamed(each, rename, name) for name, each in value.items()}
    if isinstance(value, list | tuple):
        return [_renamed(each, rename, field) for each in value]
    if not isinstance(value, str) or not value:
        return value
    if field in _LINK_FIELDS:
        found = _CAMERA_PATH.fullmatch(value)
        return f"/v1/cameras/{rename(found[1])}{found[2]}" if found else ""
    return rename(value) if _ID_FIELD.fullmatch(field) else value

"""Known brands of cameras, from `known_cameras.toml`: their addresses, and how to tell them."""

import re
import tomllib
from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import cache
from importlib.resources import files
from typing import Any

from kilocam.fleet.errors import InvalidField

RTSP_PORT = 554
_MIN_TELLING_PATH = 12
"""Shorter paths, such as /stream1, are common among brands that the file does not list."""


@dataclass(frozen=True, slots=True, kw_only=True)
class KnownFault:
    """A deviation from the protocol, with the number of its quirk; `models` is empty for all."""

    quirk: int
    text: str
    models: str = ""


@dataclass(frozen=True, slots=True)
class StreamPair:
    """Addresses of a camera's main and sub stream; `sub` may be empty."""

    main: str
    sub: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraBrand:
    """An entry of `known_cameras.toml`, which explains the fields. Models can differ."""

    name: str
    sources: Mapping[str, str]
    """Addresses by title."""
    like: str = ""
    onvif_names: tuple[str, ...] = ()
    rtsp_names: tuple[str, ...] = ()
    main: str = ""
    sub: str = ""
    snapshot: str = ""
    port: int = RTSP_PORT
    onvif_port: int = 80
    fallbacks: tuple[StreamPair, ...] = ()
    settings: tuple[str, ...] = ()
    advice: tuple[str, ...] = ()
    faults: tuple[KnownFault, ...] = ()

    def streams(self, host: str, port: int | None = None) -> StreamPair:
        """The usual RTSP addresses at `host`, without a login."""
        port = port or self.port
        base = f"rtsp://{host}" if port == RTSP_PORT else f"rtsp://{host}:{port}"
        return StreamPair(base + self.main, self.sub and base + self.sub)

    def fallback_streams(self, host: str) -> list[StreamPair]:
        """Addresses for a camera whose usual RTSP does not work (quirk 37)."""
        return [
            StreamPair(each.main.replace("{host}", host), each.sub.replace("{host}", host))
            for each in self.fallbacks
        ]


@cache
def known_brands() -> Mapping[str, CameraBrand]:
    """All brands by name, common ones first."""
    data = tomllib.loads((files(__package__) / "known_cameras.toml").read_text("utf-8"))
    brands: dict[str, CameraBrand] = {}
    for entry in data["brand"]:
        values: dict[str, Any] = {
            key: tuple(value) if isinstance(value, list) else value for key, value in entry.items()
        }
        sources = [data["sources"][key] for key in entry["sources"]]
        values["sources"] = {each["title"]: each["url"] for each in sources}
        for key, kind in (("faults", KnownFault), ("fallbacks", StreamPair)):
            if key in entry:
                values[key] = tuple(kind(**each) for each in entry[key])
        if "like" in entry:
            brand = replace(brands[entry["like"]], **{"rtsp_names": (), **values})
        else:
            brand = CameraBrand(**values)
        brands[brand.name] = brand
    return brands


def brand_named(name: str) -> CameraBrand:
    """The brand of this name, in any case; raises `InvalidField`."""
    for brand in known_brands().values():
        if brand.name.casefold() == name.casefold():
            return brand
    names = ", ".join(sorted(known_brands(), key=str.casefold))
    raise InvalidField("brand", f"this brand is unknown: choose one of {names}")


def identify_brand(*, onvif: str = "", rtsp: str = "", url: str = "") -> CameraBrand | None:
    """The brand of a camera; None if nothing tells it.

    Args:
        onvif: manufacturer and model, or the scopes of discovery.
        rtsp: Server header, realm or session description.
        url: the address of a stream, which tells a brand if no other has its path.
    """
    brands, onvif, rtsp = known_brands().values(), onvif.lower(), rtsp.lower()
    for brand in brands:
        if any(re.search(rf"\b{re.escape(name)}", onvif) for name in brand.onvif_names):
            return brand
    for brand in brands:
        if any(name in rtsp for name in brand.rtsp_names):
            return brand
    by_path = [
        brand
        for brand in brands
        if not brand.like
        and len(brand.main) >= _MIN_TELLING_PATH
        and any(path and url.endswith(path[1:]) for path in (brand.main, brand.sub))
    ]
    return by_path[0] if len(by_path) == 1 else None


def brand_url(host: str, brand: str, *, sub_stream: bool = False) -> str:
    """The address of a brand's camera at `host`, which may have a port."""
    known = brand_named(brand)
    found = re.fullmatch(r"(?i)(?:(rtsp)://|(https?)://)?([\w.-]+|\[[0-9a-f:]+\])(:\d+)?/?", host)
    if found is None:
        raise InvalidField("url", "with a brand, give only the host, such as 192.168.1.10")
    if not known.main:
        raise InvalidField("brand", f"{known.name} has no fixed path. {' '.join(known.settings)}")
    if sub_stream and not known.sub:
        raise InvalidField("sub_stream", f"no sub stream of {known.name} is known: use the main")
    # People copy the address of the camera's web page, whose port is not that of RTSP.
    port = (not found[2] and found[4]) or (f":{known.port}" if known.port != RTSP_PORT else "")
    return f"rtsp://{found[3]}{port}{known.sub if sub_stream else known.main}"

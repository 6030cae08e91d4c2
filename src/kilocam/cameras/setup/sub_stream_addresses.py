"""Addresses at which a camera may send its sub stream, derived from that of its main stream.

Only path and query ever change. Scheme, login, host, port and certificate stay those of the main
stream, so the login goes to no other server and is never less encrypted.
"""

import re
from collections.abc import Iterable, Iterator, Sequence

from kilocam.cameras.onvif import MediaProfile, choose_streams
from kilocam.cameras.onvif.profiles import find_other_sources
from kilocam.cameras.setup.brands import StreamPair, known_brands

_ADDRESS = re.compile(r"([^/]*//[^/?#]*)([^#]*)(.*)", re.DOTALL)
_VARIABLE = re.compile(r"(\d+|\{user\}|\{password\})")


def addresses_by_brand(url: str) -> list[str]:
    """From the brands whose main path `url` has; a recorder's channel number stays."""
    target = _target(url)
    targets = (_sub_target(target, pair) for pair in _known_pairs())
    return _with_targets(url, filter(None, targets))


def addresses_by_onvif(url: str, profiles: Sequence[MediaProfile]) -> list[str]:
    """The sub stream of the video source that `url` shows; of each source if that is unknown."""
    others = find_other_sources(profiles, url)
    sources = dict.fromkeys(e.video_source for e in profiles if e.video_source not in others)
    subs = (choose_streams([e for e in profiles if e.video_source == s])[1] for s in sources)
    return _with_targets(url, (_target(sub.url) for sub in subs if sub))


def _known_pairs() -> Iterator[StreamPair]:
    for brand in known_brands().values():
        if brand.sub:
            yield StreamPair(brand.main, brand.sub)
        yield from (StreamPair(_target(e.main), _target(e.sub)) for e in brand.fallbacks if e.sub)


def _target(url: str) -> str:
    """Path and query."""
    parts = _ADDRESS.fullmatch(url)
    return parts[2] if parts else ""


def _with_targets(url: str, targets: Iterable[str]) -> list[str]:
    parts = _ADDRESS.fullmatch(url)
    if parts is None:
        return []
    # With an '@', a reader of the address could take what follows for the host.
    others = (each.replace("@", "%40") for each in targets if each != parts[2])
    return list(dict.fromkeys(f"{parts[1]}/{e.removeprefix('/')}{parts[3]}" for e in others))


def _sub_target(target: str, known: StreamPair) -> str:
    """`target`, changed as the known main stream differs from its sub stream; or empty."""
    (path, given), (main_path, main), (sub_path, sub) = map(_split, (target, known.main, known.sub))
    if not (path := _change_like(path, main_path, sub_path)):
        return ""
    for name, parameter in sub.items():
        if parameter != main.get(name):
            own = name in main and _change_like(given.get(name, ""), main[name], parameter)
            given[name] = own or parameter
    return f"{path}?{'&'.join(given.values())}" if given else path


def _split(target: str) -> tuple[str, dict[str, str]]:
    """The path, and each parameter as it is written by its name."""
    path, _, query = target.partition("?")
    return path, {each.partition("=")[0].lower(): each for each in query.split("&") if each}


def _change_like(text: str, before: str, after: str) -> str:
    """Empty unless `text` is like `before`; numbers that `after` keeps may differ."""
    start = _common_length(before, after)
    end = _common_length(before[start:][::-1], after[start:][::-1])
    old, new = before[start : len(before) - end], after[start : len(after) - end]
    head, tail = _pattern(before[:start]), _pattern(before[len(before) - end :])
    found = re.fullmatch(f"({head}){re.escape(old)}({tail}/?)", text, re.IGNORECASE)
    return found[1] + new + found[2] if found else ""


def _common_length(one: str, other: str) -> int:
    """Of the beginning that both texts have."""
    length = min(len(one), len(other))
    return next((at for at in range(length) if one[at] != other[at]), length)


def _pattern(text: str) -> str:
    parts = _VARIABLE.split(text)
    parts[::2] = map(re.escape, parts[::2])
    parts[1::2] = [r"\d{0,4}" if each.isdigit() else "[^/]{0,200}" for each in parts[1::2]]
    return "".join(parts)

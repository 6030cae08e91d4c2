"""Puts a camera's login into its addresses, and takes it out.

Some cameras want the login in the path. In an address without a login, `{user}` and `{password}`
mark these places.
"""

import re
from urllib.parse import quote, unquote

from kilocam.core.types.camera_url import redact_camera_url, url_login, url_scheme
from kilocam.fleet.errors import InvalidField

_NAMES = {"{user}": "user(?:name)?|usr|login", "{password}": "pass(?:word|wd)?|pwd"}
_HOST = re.compile(r"[^/]*://(\[[^\]]*\]|[^/:?#]*)")


def with_login(url: str, user: str, password: str) -> str:
    """`url` with this login, which may have any characters; unchanged without one."""
    if not user and not password:
        return url
    if not user:
        raise InvalidField("user", "a password needs its user: give both")
    url = mark_login(url, "***", "***")  # as the API shows a login in the path
    if "=***" in url:
        raise InvalidField("url", "*** stands for a secret: type the whole address again")
    if url_login(url):
        raise InvalidField("user", "the address has a login already: give it in one place only")
    return _insert(url, user, password)


def address_with_login(address: str, user: str, password: str) -> str:
    """Like `with_login`, also for a host without a scheme, which stays without one."""
    if "://" in address:
        return with_login(address, user, password)
    return with_login(f"rtsp://{address}", user, password).removeprefix("rtsp://")


def split_login(url: str) -> tuple[str, str, str]:
    """The address without its login, the user and the password."""
    login = url_login(url)
    if not login:
        return url, "", ""
    user, _, password = (unquote(each, errors="surrogateescape") for each in login.partition(":"))
    return mark_login(url.replace(f"://{login}@", "://", 1), user, password), user, password


def mark_login(url: str, user: str, password: str) -> str:
    """`url` with `{user}` and `{password}` where its parameters have this login."""
    for (mark, names), value in zip(_NAMES.items(), (user, password), strict=True):
        if value:
            url = _mark_values(url, names, (value, _escape(value)), mark)
    return url


def _mark_values(url: str, names: str, values: tuple[str, ...], mark: str) -> str:
    """Compares as text: compiling an expression from a login takes quadratic time."""
    parts, done = [], 0
    for name in re.finditer(rf"(?i:{names})=", url):
        for value in values:
            end = name.end() + len(value)
            is_whole = url[end : end + 1] in "&/?#;_"  # also at the end of the address
            if name.start() >= done and is_whole and url.startswith(value, name.end()):
                parts += [url[done : name.end()], mark]
                done = end
    return "".join(parts) + url[done:]


def share_login(url: str, detect_url: str, *, earlier_url: str = "") -> str:
    """The sub stream's address with the login of `url`, if it has the same host and no own login.

    The login of `earlier_url` does not count as its own, so a new password applies to both streams.
    """
    bare_url, user, password = split_login(url)
    bare_sub, *own = split_login(detect_url)
    if not user or not detect_url or url_host(bare_sub) != url_host(bare_url):
        return detect_url
    if any(own) and own != [*split_login(earlier_url)[1:]]:
        return detect_url
    return _insert(bare_sub, user, password)


def keep_login(url: str, earlier_url: str) -> str:
    """A changed address with the earlier one's login, unless it has its own.

    The password goes to no other host, and is not sent with another protocol or less encryption.
    """
    bare_earlier, user, password = split_login(earlier_url)
    scheme = url_scheme(bare_earlier)
    is_same = url_host(url) == url_host(bare_earlier) and url_scheme(url) in (scheme, f"{scheme}s")
    return with_login(url, user, password) if user and is_same and "@" not in url else url


def url_host(url: str) -> str:
    """The host of an address without a login, in lower case; empty if it has none."""
    found = _HOST.match(url)
    return found[1].lower() if found else ""


def _insert(url: str, user: str, password: str) -> str:
    user, password = _escape(user), _escape(password)
    # Elsewhere in the address, whoever may read a camera's settings would see the login.
    shown = redact_camera_url(url)
    for (mark, names), value in zip(_NAMES.items(), (user, password), strict=True):
        url = re.sub(rf"((?i:{names})=){re.escape(mark)}", rf"\g<1>{value}", url)
        if mark in url or mark in shown:
            raise InvalidField("url", f"write {mark} only as a parameter: {mark[1:-1]}={mark}")
    return url.replace("://", f"://{user}:{password}@", 1)


def _escape(text: str) -> str:
    return quote(text, safe="", errors="surrogateescape")

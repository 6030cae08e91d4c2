"""Camera URLs: credentials, a form without secrets for display, and control URLs (quirk 6).

Passwords may contain `%`, `@`, `:` and `/` (quirk 12). Valid percent escapes are decoded, all other
characters stay. The last `@` before the host ends the password.
"""

import re
from dataclasses import dataclass, field, replace
from urllib.parse import unquote

from kilocam.media.rtsp.errors import LocalProtocolError

DEFAULT_PORTS = {"rtsp": 554, "rtsps": 322}
_SCHEME = re.compile(r"(?i)(rtsps?)://(.*)", re.DOTALL)
_ABSOLUTE = re.compile(r"(?i)(?:rtsps?://)+")
_HOST = re.compile(r"(\[[0-9A-Fa-f:.%\w]+\]|[^\s/:@?#\[\]]+)(?::(\d{1,5}))?")
_AUTHORITY_END = re.compile(r"(?=[/?])|$")
_OPTION = re.compile(r"#(sha256|tunnel)=([^#]*)")
"""Options for Kilocam at the end of a URL. Any other `#` belongs to the camera's path."""
_INVALID = re.compile(r"[\x00-\x20\x7f]")
# Some cameras expect the password in the path: `?user=a&password=b`,
# `/user=a_password=b_channel=1`.
_SECRET = re.compile(
    r"(?i)((?:password|passwd|passw|pass|pwd|token|secret|auth|key)=)"
    r"[^&;/?]*?(?=[&;/?]|_(?:user|channel|stream|subtype)|$)"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Credentials:
    """A user and a password; `repr` shows only the user."""

    user: str
    password: str = field(repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class CameraUrl:
    """The parts of a camera's URL; `str()` returns it without secrets."""

    scheme: str
    host: str
    port: int
    path: str = field(repr=False)
    """Path and query, with the leading slash; empty for none."""
    credentials: Credentials | None = field(default=None, repr=False)
    has_port: bool = field(default=True, compare=False)
    """False if `port` is the default of the scheme, because the URL names none."""
    fingerprint: str = ""
    """From `#sha256=`: the only certificate to accept, in lower case and without colons."""
    tunnel_path: str = field(default="", repr=False)
    """From `#tunnel=`: the path of a tunnel at the camera's web server."""

    @property
    def tls(self) -> bool:
        """Whether the connection is encrypted."""
        return self.scheme == "rtsps"

    @property
    def wire(self) -> str:
        """The URL for requests, without credentials."""
        host = f"[{self.host}]" if ":" in self.host else self.host
        port = "" if self.port == DEFAULT_PORTS[self.scheme] else f":{self.port}"
        return f"{self.scheme}://{host}{port}{self.path}"

    def __str__(self) -> str:
        return _SECRET.sub(r"\1***", self.wire)


def parse_url(text: str) -> CameraUrl:
    """Parse a camera URL.

    Raises:
        LocalProtocolError: the URL is invalid; the message repeats no part that may hold a
            password.
    """
    match = _SCHEME.fullmatch(text.strip())
    if match is None:
        raise LocalProtocolError(
            "the camera URL does not begin with rtsp://; write it as rtsp://user:password@host/path"
        )
    scheme, rest = match[1].lower(), match[2]
    login, at, place = rest.rpartition("@")  # a password may look like an option
    options = dict(_OPTION.findall(place))
    userinfo, authority, path = _split(login + at + _OPTION.sub("", place))
    tunnel = options.get("tunnel", "")
    host = _HOST.fullmatch(authority)
    if host is None or not 0 < int(host[2] or 1) < 65536 or _INVALID.search(path + tunnel):
        raise LocalProtocolError(
            "the camera URL has no valid host, port or path; "
            "write it as rtsp://user:password@host:554/path"
        )
    return CameraUrl(
        scheme=scheme,
        host=host[1].strip("[]"),
        port=int(host[2] or DEFAULT_PORTS[scheme]),
        path=path if not path or path[0] == "/" else f"/{path}",
        credentials=_credentials(userinfo) if userinfo is not None else None,
        has_port=host[2] is not None,
        fingerprint=options.get("sha256", "").replace(":", "").lower(),
        tunnel_path=tunnel and "/" + tunnel.removeprefix("/"),
    )


def _split(rest: str) -> tuple[str | None, str, str]:
    """Split a URL into user and password (or None), host and port, and path.

    The host ends at the first `/` or `?`. If the text before is not a valid host, the slash belongs
    to the password. The host then starts after the last `@`.
    """
    authority, path = _AUTHORITY_END.split(rest, maxsplit=1)
    userinfo, at, host = authority.rpartition("@")
    if "@" in path and not _HOST.fullmatch(host):
        userinfo, at, tail = rest.rpartition("@")
        host, path = _AUTHORITY_END.split(tail, maxsplit=1)
    return (userinfo if at else None), host, path


def _credentials(userinfo: str) -> Credentials:
    user, _, password = (unquote(e, errors="surrogateescape") for e in userinfo.partition(":"))
    return Credentials(user=user, password=password)


def same_peer(a: CameraUrl, b: CameraUrl) -> bool:
    """Whether a redirect from `a` to `b` may get the password: same host, and TLS is not lost."""
    return a.host.lower() == b.host.lower() and (b.tls or not a.tls)


def join_control(base: str, control: str) -> str:
    """The control URL of a medium (RFC 2326 section C.1.1).

    The parts are concatenated as in live555 and ffmpeg, not resolved by RFC 3986, because cameras
    rely on it (quirk 6).
    """
    control = _INVALID.sub("%20", control.strip())
    if control in ("", "*"):
        return base
    if _ABSOLUTE.match(control):
        return control
    if control.startswith("?"):
        return base + control
    return f"{base.removesuffix('/')}/{control.removeprefix('/')}"


def repair_base(given: str | None, requested: CameraUrl) -> tuple[str, bool]:
    """Repair the base URL of a Content-Base header; the flag tells whether a repair was needed.

    Quirk 6: the scheme is missing or doubled, an IPv6 host has no brackets, or there is only a
    path. An unreadable URL is replaced by the requested URL.
    """
    if not given:
        return requested.wire, False
    without_scheme = _ABSOLUTE.sub("", given, count=1)
    if without_scheme.startswith("/"):
        without_scheme = f"{_authority(requested)}{without_scheme}"
    scheme = match[1].lower() if (match := _SCHEME.match(given)) else requested.scheme
    try:
        url = parse_url(f"{scheme}://{without_scheme}")
    except LocalProtocolError:
        return requested.wire, True
    return url.wire, not given.lower().startswith(f"{url.scheme}://{url.host}")


def resolve_location(location: str, requested: CameraUrl) -> CameraUrl:
    """The URL of a Location header (RFC 2326 section 12.25).

    Raises:
        LocalProtocolError: it is not a camera URL.
    """
    if location.startswith("/"):
        location = f"{requested.scheme}://{_authority(requested)}{location}"
    target = parse_url(location)
    # The options are the operator's: a camera can neither set nor remove them.
    is_same = target.host.lower() == requested.host.lower()
    return replace(
        target,
        fingerprint=requested.fingerprint if is_same else "",
        tunnel_path=requested.tunnel_path,
    )


def _authority(url: CameraUrl) -> str:
    return url.wire.partition("://")[2].removesuffix(url.path)

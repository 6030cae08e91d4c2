"""Validation of camera addresses."""

from urllib.parse import urlsplit

from kilocam.core import (
    AMBIGUOUS_URL_HINT,
    LOCAL_SCHEMES,
    REMOTE_SCHEMES,
    SITE_SCHEME,
    is_ambiguous_url,
    redact_camera_url,
    url_scheme,
)
from kilocam.fleet.errors import InvalidField

_MAX_URL_LENGTH = 2000


def check_camera_url(camera: str, url: str, *, local: bool = False) -> str:
    """Return `url` if it is a valid camera address.

    `local`: allow files and devices of the recorder's machine. Only the configuration file may name
    them; otherwise, users of the API could play any file of the machine.

    Raises:
        InvalidFleetRequest: the address is not valid; the message has no credentials.
    """
    problem = _problem(url, local=local)
    if problem:
        raise InvalidField(
            "url",
            f"camera {camera!r}: address {redact_camera_url(url)!r} {problem}: write it as "
            "rtsp://user:password@host:554/path",
        )
    return url


def _problem(url: str, *, local: bool) -> str:
    if not url:
        return "is empty, and recording needs one"
    if len(url) > _MAX_URL_LENGTH:
        return f"is longer than {_MAX_URL_LENGTH} characters"
    if any(character.isspace() or not character.isprintable() for character in url):
        return "contains a space or a control character"
    scheme = url_scheme(url)
    if scheme in LOCAL_SCHEMES:
        return "" if local else "is on the recorder's machine: declare it in the configuration file"
    if "://" not in url and scheme not in {*REMOTE_SCHEMES, SITE_SCHEME}:
        return "is not rtsp:// with the path of a stream"
    if scheme not in {*REMOTE_SCHEMES, SITE_SCHEME}:
        return f"is not rtsp:// (nor of {', '.join(sorted(REMOTE_SCHEMES - {'rtsp'}))})"
    if is_ambiguous_url(url):
        return AMBIGUOUS_URL_HINT
    try:
        parts = urlsplit(url)
        host, _ = parts.hostname, parts.port
    except ValueError:
        hint = " (in a password write / as %2F, ? as %3F, # as %23)" if "@" in url else ""
        return f"has a host or port that is not valid{hint}"
    return "" if host else "has no host"

"""The IANA name of this machine's time zone.

`TZ` comes first (tzset(3)), then `/etc/localtime`. That is a link into the zone database, or in
many containers a copy of one of its files, which is recognised by its content.
"""

import logging
import os
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path
from zoneinfo import TZPATH, ZoneInfo, available_timezones

LOCALTIME = Path("/etc/localtime")
_UTC = "UTC"
_log = logging.getLogger(__name__)


def machine_timezone() -> str:
    """The name; UTC and one warning if it cannot be found."""
    return _find(os.environ.get("TZ"), LOCALTIME)


@cache
def _find(variable: str | None, localtime: Path) -> str:
    if variable is None:
        name, source = _name_of(localtime), str(localtime)
    else:
        wanted, source = variable.removeprefix(":"), f"TZ={variable}"
        name = _name_of(Path(wanted)) if wanted.startswith("/") else _known(wanted or _UTC)
    if not name:
        _log.warning(
            "the time zone of this machine is unknown (%s), so questions and digests use UTC: "
            "set site.timezone, such as Europe/Berlin",
            source,
        )
    return name or _UTC


def _known(name: str) -> str:
    try:
        return ZoneInfo(name).key
    except KeyError, ValueError, OSError:  # KeyError: not found
        return ""


def _name_of(file: Path) -> str:
    """The zone of a file in the zone database, or of a copy."""
    if not file.exists():
        return _UTC  # like the C library
    path = os.path.realpath(file).partition("zoneinfo/")[2]
    if name := _known(path.removeprefix("posix/").removeprefix("right/")):
        return name
    try:
        content = file.read_bytes()
        return next((name for name, same in _files() if same.read_bytes() == content), "")
    except OSError:
        return ""


def _files() -> Iterator[tuple[str, Path]]:
    """Files of the zone database; of several names for one zone the principal one comes first."""
    principal = _principal_names()
    for name in sorted(available_timezones(), key=lambda name: (name not in principal, name)):
        for folder in TZPATH:
            if (file := Path(folder, name)).is_file():
                yield name, file
                break


def _principal_names() -> set[str]:
    rows = (line for line in read_zone_table("zone1970.tab") if line[:1] not in ("#", ""))
    return {row.split("\t")[2] for row in rows}


def read_zone_table(name: str) -> list[str]:
    """The lines of a table in the zone database; none if it is missing."""
    for folder in TZPATH:
        with suppress(OSError):
            return Path(folder, name).read_text("utf-8").splitlines()
    return []

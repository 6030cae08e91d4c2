"""Finds the user's npm registry and how to reach it, as npm does, without Node.js.

npm's settings are variables `npm_config_NAME`, then the user's `.npmrc`, then the machine's
(https://docs.npmjs.com/cli/configuring-npm/npmrc).
"""

import base64
import os
import re
import shutil
import urllib.request
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from kilocam.analysis.model_catalogue.download.http_download import DownloadOptions

DEFAULT_REGISTRY = "https://registry.npmjs.org"
_PREFIX = "npm_config_"
_VARIABLE = re.compile(r"\$\{([^${}?]+)\??\}")
_COMMENT = re.compile(r"(?<!\\)[;#]")


def npm_tarball(name: str, version: str) -> tuple[str, DownloadOptions]:
    """The address of a package without a scope, and the options for its download."""
    settings = _read_settings()
    registry = (settings.get("registry") or DEFAULT_REGISTRY).rstrip("/")
    host = registry.partition("://")[2].partition("/")[0]
    proxy = settings.get("https-proxy") or settings.get("proxy", "")
    no_proxy = {"no": settings.get("noproxy", "")}
    is_direct = urllib.request.proxy_bypass_environment(host, no_proxy)  # type: ignore[attr-defined] # not in the stubs
    options = DownloadOptions(
        authorization=_authorization(settings, registry),
        proxy="" if is_direct or proxy in ("null", "false") else proxy,
        certificates=_read_text(settings.get("cafile", "")),
        verify=settings.get("strict-ssl") != "false",
    )
    return f"{registry}/{name}/-/{name}-{version}.tgz", options


def parse_npmrc(text: str, variables: Mapping[str, str]) -> dict[str, str]:
    """The lines `key = value` of a file, with `${NAME}` replaced; other lines are ignored."""
    settings = {}
    for line in text.split("\n"):
        key, is_setting, value = (part.strip() for part in line.partition("="))
        if not is_setting or not key or key[0] in ";#":
            continue
        if len(value) > 1 and value[0] == value[-1] and value[0] in "\"'":
            value = value[1:-1]
        else:
            value = _COMMENT.split(value)[0].strip().replace("\\;", ";").replace("\\#", "#")
        settings[key] = _VARIABLE.sub(lambda found: variables.get(found[1], ""), value)
    return settings


def _read_settings() -> dict[str, str]:
    given = {}
    for name, value in os.environ.items():
        if name.lower().startswith(_PREFIX) and value:
            key = name[len(_PREFIX) :]
            given[key if key.startswith("//") else key.lower().replace("_", "-")] = value
    user = parse_npmrc(_read_text(given.get("userconfig", "~/.npmrc")), os.environ) | given
    node = shutil.which("node")
    prefix = user.get("prefix") or (Path(node).resolve().parents[1] if node else "/usr/local")
    # Debian's npm has its file in /etc.
    files = (
        [user["globalconfig"]] if "globalconfig" in user else ["/etc/npmrc", f"{prefix}/etc/npmrc"]
    )
    return parse_npmrc("\n".join(map(_read_text, files)), os.environ) | user


def _authorization(settings: Mapping[str, str], registry: str) -> str:
    """The login whose key names the registry, or the longest beginning of its path."""
    place = registry.partition("://")[2]
    while place:
        for key in (f"//{place}/:", f"//{place}:"):
            if token := settings.get(f"{key}_authToken"):
                return f"Bearer {token}"
            if login := settings.get(f"{key}_auth"):
                return f"Basic {login}"
            with suppress(KeyError, ValueError):
                user, password = settings[f"{key}username"], settings[f"{key}_password"]
                pair = user.encode() + b":" + base64.b64decode(password)
                return f"Basic {base64.b64encode(pair).decode()}"
        place = place.rpartition("/")[0]
    return ""


def _read_text(name: str) -> str:
    try:
        return Path(name).expanduser().read_text(errors="replace") if name else ""
    except OSError, RuntimeError, ValueError:  # RuntimeError: the user has no home
        return ""

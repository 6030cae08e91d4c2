"""Messages to chat, mail and push services through Apprise."""

import asyncio
import json
import os
import re
import sys
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from subprocess import DEVNULL
from tempfile import TemporaryDirectory
from typing import Any
from urllib.parse import unquote
from weakref import WeakValueDictionary

from kilocam.alerts.notifications import apprise_delivery
from kilocam.alerts.notifications.apprise_delivery import (
    EXIT_CLOSED,
    TIMEOUT_S,
    deliver,
    load_apprise,
)
from kilocam.core.background import start_in_thread
from kilocam.core.child_process import start_process
from kilocam.core.network.network_rule import AddressClosed, NetworkRule
from kilocam.fleet import DEFAULT_TENANT, InvalidField

_MEMORY = "/dev/shm"  # noqa: S108 - each message gets a private folder in it
"""Pictures are written to this folder in memory: Apprise's plug-ins want a file, and a region's
picture must not reach this machine's disk."""
_PROCESSES_PER_TENANT, _PROCESSES_PER_HOST = 8, 2
_OPTION = re.compile(r"[?&;]([^=&;?]*)=")
_FILE_WORD = re.compile("file|template|pgp|path|cert")
_NO_FILES = frozenset({"file_url", "filename", "path", "pgp", "profile", "template"})
"""URL options that match `_FILE_WORD` but name no file, in the services that declare them."""
_LOCAL_SERVICE = re.compile(r"(?i)\W*(blink1|dbus|gio|glib|gnome|kde|macosx|qt|syslog|windows):")


def check_service_url(url: str) -> str:
    """The name of the service at an Apprise URL; blocks. An error never contains the URL."""
    apprise = load_apprise()
    if _LOCAL_SERVICE.match(url) or _names_file(apprise, url):
        raise InvalidField(
            "services", "an address names a file, template or device of the server: leave that out"
        )
    service = apprise.Apprise.instantiate(url)
    if service is None:
        raise InvalidField(
            "services", "Apprise does not know an address: write it like ntfys://host/topic"
        )
    return str(service.service_name)


def _names_file(apprise: Any, url: str) -> bool:
    """Whether an Apprise URL has an option that may name a file of this server.

    Options that begin with `+`, `-` or `:` are harmless: they are headers and values for the
    receiver.
    """
    options = {name.strip().lower() for name in _OPTION.findall(unquote(url))}
    doubtful = {e for e in options if _FILE_WORD.search(e) and not e.startswith(("+", "-", ":"))}
    if not doubtful or doubtful - _NO_FILES:
        return bool(doubtful)
    parsed = apprise.plugins.url_to_dict(url)
    declared = apprise.plugins.N_MGR[parsed["schema"]].template_args if parsed else {}
    is_template_file = "path" in str(declared.get("template", {}).get("name", "")).lower()
    return bool(doubtful - declared.keys()) or ("template" in doubtful and is_template_file)


def messages_at_once(tenant: str) -> int:
    """How many messages may be under way to one URL.

    The installation's owner may have more, because its messages use threads and not processes.
    """
    return 4 if tenant == DEFAULT_TENANT else 1


class ServiceSender:
    """Sends messages through Apprise, so that no tenant or service waits for another.

    Each message of the installation's owner has a thread. Each message of another tenant has a
    process, which keeps to the tenant's network rule and can be ended when its time is over.
    """

    def __init__(self, rule_of: Callable[[str], Awaitable[NetworkRule]]) -> None:
        self._rule_of = rule_of
        self._turns = WeakValueDictionary[tuple[str, ...], asyncio.Semaphore]()

    async def send(self, tenant: str, url: str, title: str, body: str, picture: bytes) -> bool:
        """Send plain text, and a JPEG if there is one; return success.

        Raises:
            AddressClosed: the service is not in the tenant's networks.
            OSError: the time is over, or this machine cannot send now.
        """
        parent = _MEMORY if os.access(_MEMORY, os.W_OK) else None
        with TemporaryDirectory(dir=parent, ignore_cleanup_errors=True) as folder:
            file = f"{folder}/picture.jpg" if picture else ""
            if picture:
                await asyncio.to_thread(Path(file).write_bytes, picture)
            async with asyncio.timeout(TIMEOUT_S):
                if tenant == DEFAULT_TENANT:
                    sending = start_in_thread(partial(deliver, url, title, body, file), "apprise")
                    return await asyncio.wrap_future(sending)
                async with (
                    self._turn(_PROCESSES_PER_HOST, tenant, *url.split("/")[:3]),
                    self._turn(_PROCESSES_PER_TENANT, tenant),
                ):
                    order = {"url": url, "title": title, "body": body, "picture_file": file}
                    return await _send_in_process(order, await self._rule_of(tenant))

    def _turn(self, at_once: int, *key: str) -> asyncio.Semaphore:
        return self._turns.setdefault(key, asyncio.Semaphore(at_once))


async def _send_in_process(order: dict[str, str], rule: NetworkRule) -> bool:
    process = await start_process((sys.executable, "-P", apprise_delivery.__file__), stderr=DEVNULL)
    try:
        # Through the pipe, as the address is secret.
        process.stdin.write(json.dumps({**order, "rule": rule.as_json()}).encode() + b"\n")
        await process.wait()
    finally:
        process.kill()
        status = await process.wait()
    if status == EXIT_CLOSED:
        raise AddressClosed(rule.tenant)
    return status == 0

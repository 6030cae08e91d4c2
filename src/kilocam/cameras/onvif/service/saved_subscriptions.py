"""Remembers the subscription of each camera, in which it collects detections during an outage."""

import asyncio
import json
import logging
from contextlib import suppress
from pathlib import Path

from lxml import etree

from kilocam.cameras.onvif.device import ServiceEndpoint
from kilocam.core import CameraKey
from kilocam.core.files import write_atomic

_log = logging.getLogger(__name__)


class SavedSubscriptions:
    """In memory, and for the next process in `folder`. A disk that fails stops no subscription."""

    def __init__(self, folder: Path | None = None) -> None:
        self._folder = folder
        self._known: dict[CameraKey, tuple[str, ServiceEndpoint]] = {}

    async def load(self, key: CameraKey, url: str) -> ServiceEndpoint | None:
        """The last subscription of a camera, if it was made at this ONVIF address."""
        saved = self._known.get(key) or await asyncio.to_thread(self._read, key)
        return saved[1] if saved and saved[0] == url else None

    async def save(self, key: CameraKey, url: str, endpoint: ServiceEndpoint) -> None:
        """Remember a subscription."""
        if self._known.get(key) != (url, endpoint):
            self._known[key] = url, endpoint
            try:
                await asyncio.to_thread(self._write, key, url, endpoint)
            except OSError as error:
                _log.warning("camera %s: its subscription is not saved: %s", key, error)

    async def forget(self, key: CameraKey) -> None:
        """The subscription has ended, or its detections are not wanted."""
        self._known.pop(key, None)
        if file := self._file(key):
            with suppress(OSError):
                await asyncio.to_thread(file.unlink)

    def _file(self, key: CameraKey) -> Path | None:
        return self._folder / f"{key.tenant}.{key.camera}.json" if self._folder else None

    def _read(self, key: CameraKey) -> tuple[str, ServiceEndpoint] | None:
        if file := self._file(key):
            with suppress(OSError, ValueError, TypeError, etree.XMLSyntaxError):
                url, address, references = json.loads(file.read_bytes())
                return url, ServiceEndpoint(
                    address=address, references=[*map(etree.fromstring, references)]
                )
        return None

    def _write(self, key: CameraKey, url: str, endpoint: ServiceEndpoint) -> None:
        if file := self._file(key):
            file.parent.mkdir(exist_ok=True)
            references = [etree.tostring(e, with_tail=False).decode() for e in endpoint.references]
            write_atomic(file, json.dumps([url, endpoint.address, references]), durable=False)

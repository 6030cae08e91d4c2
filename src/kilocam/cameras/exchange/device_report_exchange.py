"""Carries the reports about ONVIF devices over the queue, to API servers and analysts."""

import asyncio
import logging
from collections.abc import Callable, Sequence
from functools import cache

from pydantic import TypeAdapter, ValidationError

from kilocam.cameras.types.device_reports import REPORT_EVERY_S, DeviceReport, DeviceReports
from kilocam.core import CameraKey
from kilocam.core.background import wait_for_event
from kilocam.core.bus import Bus

_TOPIC = "devices"
_MAX_BATCH_COUNT = 100
"""Keeps a message below the queue's limit of 1 MB."""
_PAUSE_S = 0.05

_log = logging.getLogger(__name__)


@cache
def _codec() -> TypeAdapter[list[DeviceReport]]:
    return TypeAdapter(list[DeviceReport])


class DeviceReportSender:
    """Sends each change at once, and all reports again every few seconds."""

    def __init__(self) -> None:
        self.reports: dict[CameraKey, DeviceReport] = {}
        self._changed: set[CameraKey] = set()
        self._wake = asyncio.Event()

    def update(self, report: DeviceReport) -> None:
        """Replace the report of a camera."""
        if self.reports.get(report.key) != report:
            self.reports[report.key] = report
            self._changed.add(report.key)
            self._wake.set()

    def remove(self, key: CameraKey) -> None:
        """Stop reporting a camera."""
        self.reports.pop(key, None)

    async def run(self, bus: Bus) -> None:
        """Send until cancelled."""
        topic, loop, all_at_s = bus.broadcast(_TOPIC), asyncio.get_running_loop(), 0.0
        while True:
            await wait_for_event(self._wake, all_at_s - loop.time())
            self._wake.clear()
            keys, self._changed = self._changed, set()
            if loop.time() >= all_at_s:
                keys, all_at_s = set(self.reports), loop.time() + REPORT_EVERY_S
            due = [self.reports[key] for key in keys if key in self.reports]
            for at in range(0, len(due), _MAX_BATCH_COUNT):
                await topic.send(_codec().dump_json(due[at : at + _MAX_BATCH_COUNT]))
            await asyncio.sleep(_PAUSE_S)


async def receive_device_reports(
    bus: Bus,
    reports: DeviceReports,
    on_reports: Callable[[Sequence[DeviceReport]], None] = lambda _: None,
) -> None:
    """Keep `reports` current until cancelled, and pass on what has arrived."""

    def receive(body: bytes) -> None:
        try:
            arrived = _codec().validate_json(body)
        except ValidationError:
            _log.warning("ignored a message about ONVIF devices that cannot be read")
            return
        reports.add(arrived)
        on_reports(arrived)

    await bus.broadcast(_TOPIC).listen(receive)

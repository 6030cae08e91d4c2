"""Carries the step of effort of each analyst over the queue, to API servers."""

import asyncio
import logging
from collections.abc import Callable
from functools import cache

from pydantic import TypeAdapter, ValidationError

from kilocam.cameras.types.analysis_effort import REPORT_EVERY_S, EffortReport, EffortReports
from kilocam.core.background import align_pause
from kilocam.core.bus import Bus

_TOPIC = "effort"

_log = logging.getLogger(__name__)


@cache
def _codec() -> TypeAdapter[EffortReport]:
    return TypeAdapter(EffortReport)


async def send_effort_reports(bus: Bus, report: Callable[[], EffortReport]) -> None:
    """Broadcast this analyst's `report()` at intervals, until cancelled."""
    topic = bus.broadcast(_TOPIC)
    while True:
        await topic.send(_codec().dump_json(report()))
        await asyncio.sleep(align_pause(REPORT_EVERY_S))


async def receive_effort_reports(bus: Bus, reports: EffortReports) -> None:
    """Keep `reports` current until cancelled."""

    def receive(body: bytes) -> None:
        try:
            reports.add(_codec().validate_json(body))
        except ValidationError:
            _log.warning("ignored a message about the effort of analysis that cannot be read")

    await bus.broadcast(_TOPIC).listen(receive)

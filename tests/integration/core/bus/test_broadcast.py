"""Reports about ONVIF devices reach the processes that listen."""

import asyncio

import pytest
from testlib.clock import FakeClock
from testlib.nats import Server
from tests.integration.core.bus.conftest import connected, until

from kilocam.cameras.exchange.device_report_exchange import (
    DeviceReportSender,
    receive_device_reports,
)
from kilocam.cameras.types.device_reports import DeviceReport, DeviceReports


@pytest.mark.asyncio
async def test_reports_reach_a_listener_that_starts_later(server: Server, monkeypatch) -> None:
    monkeypatch.setattr("kilocam.cameras.exchange.device_report_exchange.REPORT_EVERY_S", 0.1)
    sent = [DeviceReport(tenant="t", camera=f"c{n}", spans=((1, 2),)) for n in range(150)]
    sender, received = DeviceReportSender(), DeviceReports(FakeClock())
    for report in sent:
        sender.update(report)
    async with connected(server.target) as first, connected(server.target) as second:
        tasks = [
            asyncio.create_task(sender.run(first)),
            asyncio.create_task(receive_device_reports(second, received)),
        ]
        try:
            await until(lambda: [received.get(each.key) for each in sent] == sent)
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)

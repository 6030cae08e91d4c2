"""A subscription outlasts a camera's hang-ups, and is freed when its start is cancelled."""

import asyncio
from xml.etree.ElementTree import Element

import pytest

from kilocam.cameras.onvif import OnvifUnreachableError, subscription
from kilocam.cameras.onvif.subscription import PullPoint


class Device:
    def __init__(self, failing: str, error: BaseException) -> None:
        self.failing, self.error, self.calls = failing, error, []

    def named_address(self, _service):
        return "http://camera/events"

    async def call_xml(self, _service, operation, *_, **__):
        self.calls.append(operation)
        if operation == self.failing:
            raise self.error
        return Element("Response")


@pytest.mark.asyncio
async def test_hang_up_after_a_held_request_is_an_empty_answer(monkeypatch):
    monkeypatch.setattr(subscription, "_HELD_S", 0)
    error = OnvifUnreachableError("closed")
    error.__cause__ = ConnectionResetError()
    async with PullPoint(Device("PullMessages", error)) as point:
        assert await point.pull() == []


@pytest.mark.asyncio
async def test_cancelled_start_frees_the_subscription():
    device = Device("SetSynchronizationPoint", asyncio.CancelledError())
    with pytest.raises(asyncio.CancelledError):
        await PullPoint(device).__aenter__()
    assert device.calls[-1] == "Unsubscribe"

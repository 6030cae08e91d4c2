"""Damaged answers of a device are read or refused, and raise no other error."""

import random
from contextlib import suppress

import pytest
from tests.fakes.zeep_calls import call_with_zeep

from kilocam.cameras.ingest.http_client import HttpAnswer
from kilocam.cameras.onvif import OnvifDevice, OnvifError, choose_streams, read_profiles
from kilocam.cameras.onvif.http_post import HttpPoster
from kilocam.cameras.onvif.profiles import find_other_sources
from kilocam.cameras.onvif.subscription import PullPoint
from kilocam.cameras.simulate.onvif import DeviceProfile, SimulatedDevice

PIECES = [
    b"",
    b"<",
    b">",
    b"&",
    b'"',
    b":",
    b"[",
    b"-1",
    b"9" * 30,
    b"nan",
    b"\0",
    b"\xff",
    b"<x:y>",
]


async def dialogue(url: str) -> None:
    device = OnvifDevice(url, "admin", "secret")
    await device.open()
    await call_with_zeep(device, "devicemgmt", "GetDeviceInformation")
    profiles = await read_profiles(device)
    choose_streams(profiles)
    find_other_sources(profiles, "rtsp://camera/a")
    async with PullPoint(device) as subscription:
        await subscription.pull()


@pytest.mark.asyncio
async def test_damaged_answers_raise_only_onvif_errors(monkeypatch):
    async with SimulatedDevice(profiles=[DeviceProfile("a", "rtsp://camera:554/a")]) as camera:
        await dialogue(camera.url)
    chance, answers = random.Random(1), []

    async def post(*_):
        return HttpAnswer(status=200, challenges=(), body=answers.pop(0) if answers else b"")

    monkeypatch.setattr(HttpPoster, "post", post)
    for _ in range(150):
        answers[:] = camera.answers
        number = chance.randrange(len(answers))
        data = bytearray(answers[number])
        for _ in range(chance.randint(1, 4)):
            at = chance.randrange(min(answers[number].index(b"<s:Body>"), len(data) - 1), len(data))
            data[at : at + chance.randrange(4)] = chance.choice(PIECES)
        answers[number] = bytes(data)
        with suppress(OnvifError):
            await dialogue(camera.url)

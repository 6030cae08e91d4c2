"""Notification services that answer with too much, or too slowly."""

import asyncio
import gzip

import pytest
from tests.fakes.llm_server import answers, model_server, never_ends

from kilocam.alerts.notifications.apprise_services import ServiceSender
from kilocam.core.network.network_rule import NetworkRule

pytestmark = pytest.mark.asyncio


async def trickles(writer):
    writer.write(b"HTTP/1.1 200 OK\r\nX: ")
    while True:
        writer.write(b"x")
        await writer.drain()
        await asyncio.sleep(0.05)


async def loopback(tenant):
    return NetworkRule(tenant, ("127.0.0.1",))


@pytest.mark.parametrize("tenant", ["default", "acme"])
async def test_large_answers_fail(tenant):
    bomb = answers(gzip.compress(bytes(20_000_000)), headers="Content-Encoding: gzip\r\n")
    sender = ServiceSender(loopback)
    async with model_server() as server:
        server.will(bomb, never_ends, answers(b"{}"))
        url = f"json://127.0.0.1:{server.port}/"
        assert [await sender.send(tenant, url, "a", "b", b"") for _ in range(3)] == [
            False,
            False,
            True,
        ]


async def test_answer_without_end_frees_its_thread(monkeypatch):
    monkeypatch.setattr("kilocam.alerts.notifications.apprise_delivery.TIMEOUT_S", 0.5)
    async with model_server() as server:
        server.will(trickles)
        url = f"json://127.0.0.1:{server.port}/"
        await ServiceSender(loopback).send("default", url, "a", "b", b"")
    assert len(server.asked) == 1

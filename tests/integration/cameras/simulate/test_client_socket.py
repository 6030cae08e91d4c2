"""Sent and acknowledged data, over real TCP."""

import asyncio
import socket

import pytest

from kilocam.cameras.simulate.client_socket import ClientSocket

pytestmark = pytest.mark.asyncio


def pair() -> tuple[socket.socket, socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        near = socket.create_connection(listener.getsockname())
        far, _ = listener.accept()
    near.setblocking(False)
    far.setblocking(False)
    return near, far


async def eventually_acknowledged(wire: ClientSocket, count: int) -> None:
    async with asyncio.timeout(10):
        while wire.acknowledged() != count:
            await asyncio.sleep(0.005)


async def test_unread_data_is_acknowledged_by_the_kernel() -> None:
    near, far = pair()
    wire = ClientSocket(near, asyncio.get_running_loop(), backlog=1000)
    assert wire.send_block(b"x" * 500)
    assert (wire.queued, wire.written()) == (500, 500)
    await eventually_acknowledged(wire, 500)
    wire.close()
    far.close()


async def test_a_full_backlog_refuses_whole_blocks_and_drains_in_order() -> None:
    near, far = pair()
    wire = ClientSocket(near, asyncio.get_running_loop(), backlog=100_000)
    sent = bytearray()
    number = 0
    while wire.send_block(block := bytes((number % 251,)) * 50_000):
        sent += block
        number += 1
    assert wire.queued == len(sent)
    assert wire.acknowledged() <= wire.written() < wire.queued
    assert not wire.is_overfull
    assert wire.answered == 0
    wire.send_answer(b"an answer is never refused")
    assert wire.answered == len(b"an answer is never refused")
    sent += b"an answer is never refused"
    taken = bytearray()
    loop = asyncio.get_running_loop()
    async with asyncio.timeout(20):
        while len(taken) < len(sent):
            taken += await loop.sock_recv(far, 1 << 20)
    assert taken == sent
    await eventually_acknowledged(wire, len(sent))
    wire.close()
    far.close()


async def test_reset_by_the_client_is_noticed() -> None:
    near, far = pair()
    wire = ClientSocket(near, asyncio.get_running_loop(), backlog=1000)
    wire.send_block(b"never read")
    await eventually_acknowledged(wire, 10)
    far.close()  # with unread bytes: a reset
    async with asyncio.timeout(10):
        while not wire.broken:
            wire.send_block(b"more")
            await asyncio.sleep(0.005)
    assert wire.read() == b""
    assert wire.acknowledged() >= 10
    wire.close()


async def test_a_reset_reaches_the_peer_as_a_reset() -> None:
    near, far = pair()
    wire = ClientSocket(near, asyncio.get_running_loop(), backlog=1000)
    assert wire.read() is None
    wire.close(reset=True)
    with pytest.raises(ConnectionResetError):
        await asyncio.get_running_loop().sock_recv(far, 10)
    far.close()

"""No connection outlives its server, whenever it is closed."""

import asyncio
import gc
import socket
import ssl
from contextlib import suppress

import pytest
from tests.fakes.listening import listening

from kilocam.recording.footage_server.network import MachineTls

TLS = MachineTls(b"1" * 32)


async def wait_for_ever(reader, writer):
    await asyncio.Event().wait()


@pytest.mark.parametrize("is_secure", [False, True])
def test_a_connection_that_has_just_arrived_is_closed(is_secure):
    async def serve_briefly(turns):
        async with listening(wait_for_ever, ssl=TLS.server if is_secure else None) as port:
            client = socket.create_connection(("127.0.0.1", port))
            client.setblocking(False)
            if is_secure:
                client = TLS.client.wrap_socket(client, do_handshake_on_connect=False)
            for _ in range(turns):
                if is_secure:
                    with suppress(ssl.SSLWantReadError):
                        client.do_handshake()
                await asyncio.sleep(0)
        return client

    for turns in range(10):
        client = asyncio.run(serve_briefly(turns))
        with socket.socket(fileno=client.detach()) as plain, suppress(ConnectionResetError):
            plain.settimeout(30)
            while plain.recv(1 << 16):
                pass
    gc.collect()  # a socket that was left open warns here


@pytest.mark.asyncio
async def test_an_answer_arrives_whole_before_the_connection_closes():
    async def serve(reader, writer):
        writer.write(bytes(20_000_000))

    async with listening(serve) as port:
        reader, writer = await asyncio.open_connection("127.0.0.1", port)
        assert len(await reader.read()) == 20_000_000
        writer.close()
        await writer.wait_closed()

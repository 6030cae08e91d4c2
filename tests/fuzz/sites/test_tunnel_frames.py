"""Any frames end a tunnel only with its own error, and any bytes pass it unchanged."""

import asyncio
import random
import struct

import pytest

from kilocam.sites.tunnel import Tunnel, TunnelClosed

pytestmark = pytest.mark.asyncio


async def test_random_frames_close_all_streams():
    for seed in range(200):
        rng, incoming = random.Random(seed), asyncio.Queue()
        for _ in range(30):
            head = struct.pack("!BQ", rng.randrange(9), rng.randrange(20))
            incoming.put_nowait(head + rng.randbytes(rng.randrange(8)))
        incoming.put_nowait(rng.randbytes(rng.randrange(9)))  # shorter than a head
        streams = []
        tunnel = Tunnel(asyncio.Queue().put, incoming.get, on_stream=streams.append)
        with pytest.raises(TunnelClosed):
            await tunnel.run()
        assert all(each.is_closed for each in streams)


@pytest.mark.parametrize("seed", range(3))
async def test_streams_of_any_sizes_arrive_unchanged(seed):
    rng, (up, down, accepted) = random.Random(seed), (asyncio.Queue() for _ in range(3))
    centre = Tunnel(down.put, up.get)
    site = Tunnel(up.put, down.get, on_stream=accepted.put_nowait)

    async def read(stream, size):
        data = b""
        while len(data) < size:
            data += await stream.read(rng.randint(1, 100_000))
        return data

    async with asyncio.timeout(60), asyncio.TaskGroup() as tasks:
        ends = [tasks.create_task(each.run()) for each in (centre, site)]
        sent, readers = [rng.randbytes(rng.randint(1, 1 << bits)) for bits in (4, 16, 21)], []
        for data in sent:
            readers.append(read(centre.open(), len(data)))
            tasks.create_task((await accepted.get()).write(data))
        assert await asyncio.gather(*readers) == sent
        for each in ends:
            each.cancel()

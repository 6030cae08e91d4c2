"""Streams of a tunnel: order, credit, shares, and an end that breaks the protocol."""

import asyncio
import struct
from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest

from kilocam.sites import tunnel
from kilocam.sites.bandwidth import SendWindow
from kilocam.sites.tunnel import CREDIT_BYTES, Tunnel, TunnelClosed

LARGE = bytes(range(251)) * 10_000


@asynccontextmanager
async def two_streams():
    """A download and a live view, each as its ends at the central server and at the site."""
    up, down, opened = asyncio.Queue(), asyncio.Queue(), asyncio.Queue()
    centre, site = Tunnel(down.put, up.get), Tunnel(up.put, down.get, on_stream=opened.put_nowait)
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(each.run()) for each in (centre, site)]
        yield [(centre.open(is_live=each), await opened.get()) for each in (False, True)]
        for task in tasks:
            task.cancel()


async def read(stream, size):
    data = bytearray()
    while len(data) < size:
        data += await stream.read()
    return data


@pytest.mark.asyncio
async def test_unread_stream_is_bounded_and_holds_up_no_other():
    async with two_streams() as ((stuck, stuck_source), (live, live_source)):
        writing = asyncio.gather(stuck_source.write(LARGE), live_source.write(LARGE * 3))
        assert await read(live, 3 * len(LARGE)) == LARGE * 3
        assert len(stuck.incoming) == CREDIT_BYTES
        assert await read(stuck, len(LARGE)) == LARGE
        await writing
        live.close()
        assert await live_source.read() == b""
    assert await stuck.read() == b""


@pytest.mark.asyncio
async def test_live_view_gets_more_than_a_download():
    async with two_streams() as ((download, download_source), (live, live_source)):
        writing = asyncio.gather(download_source.write(LARGE), live_source.write(LARGE))
        await read(live, 300_000)
        assert 0 < len(download.incoming) < live_source.sent_bytes / 2
    await writing


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("frames", "reason"),
    [
        ([], "nothing"),
        ([b"x"], "protocol"),
        ([struct.pack("!BQ", 1, 7)], "opens"),
        ([struct.pack("!BQ", 2, 1) + bytes(60_000)] * 9, "more than"),
    ],
)
async def test_central_server_ends_a_silent_or_faulty_tunnel(monkeypatch, frames, reason):
    monkeypatch.setattr(tunnel, "_SILENCE_S", 0.01)
    arriving = asyncio.Queue()
    for frame in frames:
        arriving.put_nowait(frame)
    centre = Tunnel(asyncio.Queue().put, arriving.get)
    stream = centre.open()
    with pytest.raises(TunnelClosed, match=reason):
        await centre.run()
    assert stream.is_closed


@pytest.mark.parametrize("kbps", [512, 4000])
def test_window_fills_a_link_but_not_its_queue(kbps):
    now_us, free_us, frames, trips_us = 0, 0, [], []
    window = SendWindow(SimpleNamespace(monotonic_us=lambda: now_us))
    while now_us < 1_300_000_000:
        while not window.is_full:
            window.note_sent(8000)
            free_us = max(free_us, now_us) + 64_000_000 // kbps
            frames.append((now_us, free_us + 100_000))
        sent_us, now_us = frames.pop(0)
        window.note_arrival()
        trips_us.append(now_us - sent_us)
    assert max(trips_us) < 1_000_000
    assert len(trips_us) * 64 / 1300 > 0.95 * kbps

"""Measures the cost of WebRTC viewers, and the delay that they cause for other requests.

    python -m bench.webrtc --viewers 4 --mbits 2 --seconds 20

The viewers run in a separate process, so that only the time of the sender counts. There are 15
pictures a second, with the size that fits the bit rate. Every 2 s one is ten times as large, like a
key frame.
"""

import asyncio
import logging
import multiprocessing
import time
from itertools import count
from multiprocessing.connection import Connection

from aiortc import RTCConfiguration, RTCPeerConnection, RTCSessionDescription
from testlib.report import parse_options

from kilocam.media.bitstream import join_avcc
from kilocam.media.codecs import MediaTrack, PatternSpec, Sample, h264_format, pattern_media
from kilocam.media.codecs.webrtc import Peer

FPS, GOP, KEY = 15, 30, 10
PROBE_S = 0.005


async def watch(pipe: Connection, viewers: int) -> None:
    logging.disable()  # the test data is not a valid picture
    connections = [RTCPeerConnection(RTCConfiguration(iceServers=[])) for _ in range(viewers)]
    for connection in connections:
        connection.addTransceiver("video", "recvonly")
        await connection.setLocalDescription(await connection.createOffer())
        pipe.send(connection.localDescription.sdp)
        answer = RTCSessionDescription(await asyncio.to_thread(pipe.recv), "answer")
        await connection.setRemoteDescription(answer)
    await asyncio.to_thread(pipe.recv)  # the end of the measurement


def run_viewers(pipe: Connection, viewers: int) -> None:
    asyncio.run(watch(pipe, viewers))


async def longest_loop_delay() -> float:
    """Longest delay of the event loop caused by its own work, measured until cancelled.

    The delay is in CPU time, so that other load does not count.
    """
    worst = 0.0
    try:
        while True:
            before = time.process_time()
            await asyncio.sleep(PROBE_S)
            worst = max(worst, time.process_time() - before - PROBE_S)
    except asyncio.CancelledError:
        return worst


async def serve(pipe: Connection, viewers: int, mbits: float, seconds: float) -> None:
    film = pattern_media(PatternSpec(seconds=1)).video
    assert film is not None
    entry = h264_format(film.parameter_sets)
    assert entry is not None
    peers = [Peer([MediaTrack(id=1, timescale=FPS, formats=(entry,))]) for _ in range(viewers)]
    for peer in peers:
        pipe.send(await peer.answer(await asyncio.to_thread(pipe.recv)))
    while not all(peer.connected for peer in peers):
        await asyncio.sleep(0.1)
    size = int(mbits * 125_000 * GOP / FPS / (GOP - 1 + KEY))
    probe = asyncio.create_task(longest_loop_delay())
    begun, used = time.monotonic(), time.process_time()
    for number in count():
        if (passed := time.monotonic() - begun) > seconds:
            break
        key = number % GOP == 0
        data = join_avcc([(b"\x65" if key else b"\x41") + b"U" * size * (KEY if key else 1)])
        for peer in peers:
            peer.send(Sample(track=1, pts=number, dts=number, duration=1, key=key, data=data))
            await asyncio.sleep(0)  # one after the other, as in `playback.peers`
        await asyncio.sleep(max(0.0, (number + 1) / FPS - passed))
    share = 100 * (time.process_time() - used) / seconds / viewers
    probe.cancel()
    print(
        f"{viewers} viewers of {mbits:g} Mbit/s: {share:.2f} % of a core each, "
        f"longest delay of the event loop {1000 * await probe:.0f} ms"
    )
    pipe.send("")
    for peer in peers:
        await peer.close()


def main() -> None:
    options = parse_options(__doc__, viewers=4, mbits=(2.0, "Mbit/s for each viewer"), seconds=20.0)
    ours, theirs = multiprocessing.get_context("spawn").Pipe()
    process = multiprocessing.get_context("spawn").Process(
        target=run_viewers, args=(theirs, options.viewers)
    )
    process.start()
    asyncio.run(serve(ours, options.viewers, options.mbits, options.seconds))
    process.join()


if __name__ == "__main__":
    main()

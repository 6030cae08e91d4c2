"""Measures CPU usage and memory of the camera simulator.

    python -m bench.simulate --cameras 1000 --seconds 20

A client in its own process reads all sockets twice a second. Its cost does not count. The cameras
have 640x360 pixels, 15 fps, 256 kbit/s and a key frame every 2 s.
"""

import json
import multiprocessing
import secrets
import socket
import time
from multiprocessing.connection import Connection
from pathlib import Path

import uvloop
from bench.harness.report import parse_options

from kilocam.bench.cpu_usage import UsageMeter
from kilocam.media import PatternSpec
from kilocam.rtsp import NEED_DATA, Handshake, Playing
from kilocam.simulate import CameraGroup, SimulatedFleet, Simulator, run_simulator
from kilocam.simulate.server import raise_file_limit

READ_EVERY_S = 0.5


def play(cameras: int, spec: PatternSpec, cache: Path, pipe: Connection) -> None:
    fleet = SimulatedFleet(groups=[CameraGroup(count=cameras, source=spec)])

    def announce(simulator: Simulator) -> None:
        pipe.send(simulator.port)

    uvloop.run(run_simulator(fleet, cache=cache, announce=announce))


def drain(port: int, cameras: int, pipe: Connection) -> None:
    raise_file_limit()
    sockets = [connect(f"rtsp://127.0.0.1:{port}/cam/{camera}") for camera in range(cameras)]
    pipe.send("playing")
    received = 0
    buffer = bytearray(1 << 20)
    while not pipe.poll():
        turn = time.monotonic()
        for sock in sockets:
            try:
                received += sock.recv_into(buffer)
            except BlockingIOError:
                continue
        time.sleep(max(0.0, READ_EVERY_S - (time.monotonic() - turn)))
    pipe.recv()
    pipe.send(received)


def connect(url: str) -> socket.socket:
    handshake = Handshake(url, cnonce=secrets.token_hex(4))
    sock = socket.create_connection(handshake.address)
    sock.sendall(handshake.start())
    while not isinstance(event := handshake.next_event(), Playing):
        assert event is NEED_DATA, event
        sock.sendall(handshake.data_to_send())
        handshake.receive_data(sock.recv(65536))
    sock.setblocking(False)
    return sock


def measure(cameras: int, seconds: float, cache: Path) -> dict[str, float]:
    context = multiprocessing.get_context("spawn")
    here, there = context.Pipe()
    spec = PatternSpec()
    server = context.Process(target=play, args=(cameras, spec, cache, there))
    server.start()
    port = here.recv()
    assert server.pid is not None
    near, far = context.Pipe()
    client = context.Process(target=drain, args=(port, cameras, far))
    client.start()
    near.recv()
    time.sleep(3)  # each camera starts at its next key frame
    meter = UsageMeter([server.pid])
    time.sleep(seconds)
    used = meter.stop()
    near.send("stop")
    received = near.recv()
    client.join()
    server.terminate()
    server.join()
    return {
        "cameras": cameras,
        "seconds": round(used.wall_s, 1),
        "cpu_percent_of_core": round(used.cpu_percent_of_core, 1),
        "cpu_percent_of_core_per_camera": round(used.cpu_percent_of_core / cameras, 4),
        "rss_mb": round(used.rss_mb, 1),
        "received_mb": round(received / 1e6, 1),
    }


def main() -> None:
    options = parse_options(
        __doc__, cameras=1000, seconds=20.0, cache=(Path("build/bench-cache"), "encoded footage")
    )
    print(json.dumps(measure(options.cameras, options.seconds, options.cache), indent=1))


if __name__ == "__main__":
    main()

"""UDP, tunnels and SRTP against the simulator, whose ledger has each sent packet."""

import asyncio
import importlib
import socket
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from functools import cache
from pathlib import Path
from random import Random

import pytest
from bench.udp_loss import compare_session
from tests.fakes.memory_sink import MemoryPieceSink

from kilocam.cameras.ingest import (
    CameraSpec,
    CameraState,
    ConnectFailed,
    ConnectionManager,
    TcpDialler,
    connect,
)
from kilocam.cameras.ingest.probe import play_camera
from kilocam.cameras.ingest.transport.choice import TransportChoice
from kilocam.cameras.simulate import (
    CameraGroup,
    Faults,
    SimulatedFleet,
    SimulatedTransports,
    Simulator,
)
from kilocam.cameras.simulate.transports import SrtpMode
from kilocam.core import GapCause, SystemClock
from kilocam.core.types.camera_options import Transport
from kilocam.media.codecs import MediaFile, PatternSpec, pattern_media
from kilocam.media.rtsp import RECEIVER_SSRC, Credentials, SessionRequest

pytestmark = pytest.mark.asyncio
LOGIN = Credentials(user="admin", password="p@ss:%")
CONNECT = importlib.import_module(
    "kilocam.cameras.ingest.connect"
)  # the package exports a function, too


@cache
def footage() -> MediaFile:
    return pattern_media(
        PatternSpec(width=320, height=180, fps=30, key_interval_s=0.2, seconds=1, sound=True)
    )


def simulator(
    *offered: str, tls: bool = False, srtp: SrtpMode | None = None, faults: Faults | None = None
) -> Simulator:
    group = CameraGroup(source=footage(), faults=faults or Faults())
    transports = SimulatedTransports(offered=frozenset(offered), tls=tls, srtp=srtp)
    return Simulator(SimulatedFleet(groups=[group]), credentials=LOGIN, transports=transports)


def url_of(camera: Simulator, password: str = LOGIN.password) -> str:
    return camera.url(0).replace("//", f"//admin:{password}@")


class CountingDialler(TcpDialler):
    """Counts connections. Only the ports in `routes` are open, if there are any."""

    def __init__(self, routes: dict[int, int] | None = None) -> None:
        super().__init__()
        self.ports: list[int] = []
        self._routes = routes

    async def dial(self, address: tuple[str, int]) -> socket.socket:
        self.ports.append(port := address[1])
        if self._routes is not None and port not in self._routes:
            raise ConnectionRefusedError
        return await super().dial(("127.0.0.1", (self._routes or {}).get(port, port)))


async def until(condition: Callable[[], object]) -> None:
    async with asyncio.timeout(60):
        while not condition():
            await asyncio.sleep(0.02)


@asynccontextmanager
async def recording(
    url: str, transport: Transport, pins: Path | None = None
) -> AsyncIterator[tuple[ConnectionManager, MemoryPieceSink]]:
    sink = MemoryPieceSink()
    manager = ConnectionManager(
        sink=sink,
        clock=SystemClock(),
        random=Random(1),
        dialler=TcpDialler(),
        epoch=1,
        handshake_s=60,
        pin_folder=pins,
    )
    manager.apply([CameraSpec(tenant="default", camera="c", url=url, transport=transport)])
    running = asyncio.create_task(manager.run())
    try:
        yield manager, sink
    finally:
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)


async def record_whole_session(camera: Simulator, transport: Transport, frames: int) -> str:
    """Check a session against the ledger; return its transport."""
    async with recording(url_of(camera), transport) as (manager, sink):
        await until(lambda: manager.status()[0].frames >= frames)
        used = manager.status()[0].transport
        camera.cameras[0].flap(600)
        await until(lambda: manager.status()[0].state is not CameraState.RECORDING)
        counted = manager.status()[0].lost_packets
    (session,) = sink.sessions
    report = compare_session(camera.ledger, 0, session, sink.pieces)
    assert report.problems == []
    assert counted == report.lost
    assert report.clean
    for secret in (b"mikey", b"inline:", b"SAVP"):
        assert secret not in session.sdp
    return used


@pytest.mark.parametrize(
    ("offered", "tls", "srtp", "expected"),
    [
        ("tcp", True, None, "tcp+tls"),
        ("http", False, None, "http"),
        ("websocket", True, None, "websocket+tls"),
        ("tcp", False, SrtpMode.CRYPTO, "tcp+srtp"),
        ("udp", True, SrtpMode.MIKEY, "udp+tls+srtp"),
        ("http", True, SrtpMode.CLIENT_KEY, "http+tls+srtp"),
    ],
)
async def test_quirk_19_auto_finds_the_only_transport_and_stores_plain_packets(
    offered: str, *, tls: bool, srtp: SrtpMode | None, expected: str
) -> None:
    async with simulator(offered, tls=tls, srtp=srtp) as camera:
        assert await record_whole_session(camera, "auto", 10) == expected


async def test_quirk_16_udp_is_reordered_and_its_loss_is_counted() -> None:
    async with simulator("tcp", "udp", faults=Faults(lose=0.03, reorder=0.2)) as camera:
        assert await record_whole_session(camera, "udp", 90) == "udp"
        (record,) = camera.ledger.connections(0)
        assert record.lost
        assert record.reordered
        assert camera.udp is not None
        ours = RECEIVER_SSRC.to_bytes(4)
        assert any(data[:2] == b"\x81\xc9" and data[4:8] == ours for data in camera.udp.received)


async def test_quirk_16_blocked_udp_falls_back_to_tcp_and_is_remembered(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(CONNECT, "UDP_FIRST_PACKET_S", 0.05)
    choice, dialler = TransportChoice("udp"), CountingDialler()
    async with simulator("tcp", "udp", faults=Faults(udp_blocked=True)) as camera:
        for connections in (2, 3):
            connected = await connect(url_of(camera), dialler, transport=choice)
            connected.close()
            assert (connected.transport, len(dialler.ports)) == ("tcp", connections)
        await until(lambda: camera.ledger.connections(0)[0].reason == "torn down")


async def test_quirk_16_holes_are_punched_without_any_packet_of_the_camera(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(CONNECT, "UDP_FIRST_PACKET_S", 0.05)
    async with simulator("udp", faults=Faults(udp_blocked=True)) as camera:
        with pytest.raises(ConnectFailed, match="firewall") as caught:
            await connect(url_of(camera), TcpDialler(), transport="udp")
        assert caught.value.cause is GapCause.SILENT
        ports = camera.udp
        assert ports is not None
        async with asyncio.timeout(10):
            await until(lambda: len(ports.received) == 4)
        assert sorted(data[1] for data in ports.received) == [0, 0, 201, 201]


async def test_wrong_password_is_tried_with_one_transport() -> None:
    dialler = CountingDialler()
    async with simulator("tcp", "udp", "http", "websocket") as camera:
        with pytest.raises(ConnectFailed) as caught:
            await connect(url_of(camera, "wrong"), dialler, transport="auto")
    assert caught.value.cause is GapCause.UNAUTHORIZED
    assert len(dialler.ports) == 1


async def test_encrypted_camera_is_never_played_over_plain_udp() -> None:
    async with simulator("tcp", "udp", tls=True) as camera:
        report = (await play_camera(url_of(camera), 0.1, None, "udp")).report
    assert report.transport == "tcp+tls"
    assert len(report.fingerprint) == 64
    assert len(camera.ledger.connections(0)) == 1


async def test_named_transport_is_the_only_one() -> None:
    async with simulator("udp", "http") as camera:
        with pytest.raises(ConnectFailed, match=r'461.*transport = "auto"'):
            await connect(url_of(camera), TcpDialler(), transport="tcp")
        with pytest.raises(ConnectFailed, match=r"400.*#tunnel="):
            await connect(url_of(camera), TcpDialler(), transport="websocket")


async def test_replay_and_back_channel_do_not_use_udp() -> None:
    request = SessionRequest(headers={"PLAY": {"Rate-Control": "no"}})
    async with simulator("tcp", "udp") as camera:
        connected = await connect(url_of(camera), TcpDialler(), transport="udp", request=request)
        connected.close()
    assert connected.transport == "tcp"


async def test_closed_rtsp_port_leads_to_the_web_server_only_without_a_named_port() -> None:
    url = f"rtsp://admin:{LOGIN.password}@camera/cam/0"
    async with simulator("http") as camera:
        dialler = CountingDialler({80: camera.port})
        connected = await connect(url, dialler, transport="auto")
        connected.close()
        assert (connected.transport, dialler.ports) == ("http", [554, 80, 80])
        dialler.ports.clear()
        with pytest.raises(ConnectFailed, match="refuses"):
            await connect(url.replace("camera", "camera:554"), dialler, transport="auto")
        assert dialler.ports == [554]


async def test_camera_that_has_worked_is_dialled_once_while_it_restarts() -> None:
    choice, dialler = TransportChoice("auto"), CountingDialler({})
    choice.report_end(had_packets=True)
    with pytest.raises(ConnectFailed):
        await connect("rtsp://camera/a", dialler, transport=choice)
    assert dialler.ports == [554]


async def test_transport_that_plays_without_packets_gives_way() -> None:
    choice = TransportChoice("auto")
    async with simulator("tcp", "udp") as camera:
        used = []
        for had_packets in (False, True, False, False):
            connected = await connect(url_of(camera), TcpDialler(), transport=choice)
            connected.close()
            choice.report_end(had_packets=had_packets)
            used.append(connected.transport)
    assert used == ["tcp", "udp", "udp", "udp"]

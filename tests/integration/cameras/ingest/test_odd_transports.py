"""Cameras whose UDP and tunnels are unusual or broken, scripted for each test."""

import asyncio
import base64
import re
import socket
from collections.abc import Iterator
from contextlib import ExitStack, closing

import pytest
from tests.integration.cameras.ingest.test_bad_cameras import Handler, answers, server
from tests.unit.cameras.ingest.rtp_frames import P, RtpSender
from tests.unit.media.rtsp.conftest import ANSWERS, SDP

from kilocam.cameras.ingest import ConnectFailed, TcpDialler, connect
from kilocam.cameras.ingest.transport.choice import TransportChoice
from kilocam.cameras.ingest.transport.links import receive
from kilocam.cameras.ingest.transport.srtp_link import MAX_REJECTED, SrtpLink
from kilocam.cameras.ingest.transport.tunnels import HttpTunnel
from kilocam.cameras.ingest.transport.udp import MIN_INTERVAL_US, UdpLink, UdpPorts
from kilocam.core import GapCause
from kilocam.media.rtsp import SrtpChannels, SrtpCipher, SrtpKey, frame

OLD_LIVE555 = SDP.replace("m=", "a=tool:LIVE555 Streaming Media v2013.04.08\r\nm=", 1)


def answer(request: bytes, sdp: str = SDP) -> bytes:
    status, fields, body = ANSWERS.get(request.split(b" ")[0].decode(), ("200 OK", "", ""))
    body = body and sdp
    cseq = int(re.findall(rb"CSeq: (\d+)", request)[0])
    head = f"RTSP/1.0 {status}\r\nCSeq: {cseq}\r\n{fields}Content-Length: {len(body)}\r\n\r\n"
    return (head + body).encode()


class UdpPair:
    """A `UdpLink` for one track, the camera's end of its RTSP connection, and a clock."""

    def __init__(self, stack: ExitStack) -> None:
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        control = socket.create_connection(listener.getsockname())
        control.setblocking(False)
        self.camera = stack.enter_context(listener.accept()[0])
        self.ports, self.now_us, self._stack = UdpPorts(), 0, stack
        self.ports.attach(control)
        self.port = self.ports.open_pair(0)
        self.link = stack.enter_context(closing(UdpLink(control, self.ports, b"", self._tick)))

    def _tick(self) -> int:
        self.now_us += 100_000
        return self.now_us

    def sender(self, host: str = "127.0.0.1") -> socket.socket:
        udp = self._stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        udp.bind((host, 0))
        udp.connect(("127.0.0.1", self.port))
        return udp

    async def read(self, size: int) -> bytes:
        data = b""
        async with asyncio.timeout(10):
            while len(data) < size:
                data += await receive(self.link, 1 << 16)
        return data


@pytest.fixture
def udp() -> Iterator[UdpPair]:
    with ExitStack() as stack:
        yield UdpPair(stack)


@pytest.mark.asyncio
async def test_quirk_16_big_datagrams_arrive_from_any_port_of_the_camera(udp: UdpPair) -> None:
    assert udp.port % 2 == 0
    udp.ports.punch({0: udp.sender().getsockname()[1]})
    camera = RtpSender()
    frames = [camera.packet(P + bytes(10_000)) for _ in range(3)]
    for one in frames:
        udp.sender().send(one[4:])
    assert await udp.read(3 * len(frames[0])) == b"".join(frames)


@pytest.mark.asyncio
async def test_datagrams_of_other_hosts_are_dropped(udp: UdpPair) -> None:
    foreign, own = RtpSender().packet(b"foreign"), RtpSender().packet(b"the camera's")
    udp.sender("127.0.0.2").send(foreign[4:])
    udp.sender().send(own[4:])
    assert await udp.read(1) == own


@pytest.mark.asyncio
async def test_half_a_message_does_not_split_the_frames(udp: UdpPair) -> None:
    message, packet = b"RTSP/1.0 200 OK\r\nCSeq: 9\r\n\r\n", RtpSender().packet(P)
    udp.camera.sendall(message[:20])
    udp.sender().send(packet[4:])
    assert await udp.read(1) == packet
    udp.camera.sendall(message[20:])
    assert await udp.read(1) == message


@pytest.mark.asyncio
async def test_full_kernel_buffer_is_reported_and_shortens_the_interval(udp: UdpPair) -> None:
    udp.ports.by_channel[0].socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    camera, sender, before_us = RtpSender(), udp.sender(), udp.link.interval_us
    for count in (50, 1):
        for _ in range(count):
            sender.send(camera.packet(P)[4:])
        await udp.read(1)
    udp.link.reports()
    assert udp.link.lost_packets
    assert "rmem_max" in udp.link.notice
    assert udp.link.interval_us == max(MIN_INTERVAL_US, before_us // 2)
    for _ in range(12):
        udp.link.reports()
    assert udp.link.notice == ""


@pytest.mark.asyncio
@pytest.mark.parametrize(("sdp", "teardowns"), [(OLD_LIVE555, 2), (SDP, 0)], ids=["old", "other"])
async def test_quirk_10_broken_session_is_torn_down_before_the_next_one(
    sdp: str, teardowns: int
) -> None:
    requests: list[bytes] = []
    challenge = b'RTSP/1.0 401 No\r\nCSeq: 1\r\nWWW-Authenticate: Digest realm="r", nonce="n"'

    async def camera(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while request := await reader.readuntil(b"\r\n\r\n"):
            requests.append(request)
            is_refused = request.startswith(b"TEARDOWN") and b"Authorization" not in request
            writer.write(challenge + b"\r\n\r\n" if is_refused else answer(request, sdp))

    choice = TransportChoice("tcp")
    async with server(camera) as port:
        url = f"rtsp://user:secret@127.0.0.1:{port}/live"
        broken = await connect(url, TcpDialler(), transport=choice)
        broken.connection.close()
        assert broken.report_end is not None
        broken.report_end(True)
        requests.clear()
        (await connect(url, TcpDialler(), transport=choice)).connection.close()
    methods = [request.split(b" ")[0] for request in requests]
    assert methods == [b"TEARDOWN"] * teardowns + [b"OPTIONS", b"DESCRIBE", b"SETUP", b"PLAY"]
    assert all(b"Session: 5E55" in request for request in requests[:teardowns])
    assert choice.end_stale_session is None


def tunnel_behind_proxy(heads: list[bytes]) -> Handler:
    """An HTTP tunnel that wants a login, and sends its response in chunks."""
    gets: list[asyncio.StreamWriter] = []

    async def handler(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        heads.append(head := await reader.readuntil(b"\r\n\r\n"))
        if b"Authorization: Basic " + base64.b64encode(b"user:secret") not in head:
            writer.write(b'HTTP/1.1 401 No\r\nWWW-Authenticate: Basic realm="r"\r\n\r\n')
        elif head.startswith(b"GET"):
            gets.append(writer)
            writer.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
        while data := await reader.read(4096):
            response = answer(base64.b64decode(data))
            for part in (response[:7], response[7:]):
                gets[0].write(b"%x\r\n%b\r\n" % (len(part), part))

    return handler


@pytest.mark.asyncio
async def test_quirk_19_tunnel_has_its_own_path_login_and_chunks() -> None:
    heads: list[bytes] = []
    async with server(tunnel_behind_proxy(heads)) as port:
        url = f"rtsp://user:secret@127.0.0.1:{port}/live#tunnel=/rtsp_tunnel"
        (await connect(url, TcpDialler(), transport="http")).connection.close()
        starts = [head.split(b" HTTP")[0] for head in heads]
        assert starts == [b"GET /rtsp_tunnel", b"GET /rtsp_tunnel", b"POST /rtsp_tunnel"]
        with pytest.raises(ConnectFailed) as caught:
            await connect(url.replace("secret", "wrong"), TcpDialler(), transport="http")
    assert caught.value.cause is GapCause.UNAUTHORIZED
    assert len(heads) == 5


@pytest.mark.asyncio
@pytest.mark.parametrize(
    "response",
    [
        b"HTTP/1.1 302 Found\r\nLocation: /login\r\n\r\n",
        b"HTTP/1.1 101 Yes\r\nUpgrade: websocket\r\n\r\n",
        b"HTTP/1.1 200 OK\r\n" + b"X: y\r\n" * 9000,
    ],
    ids=["redirect", "bad upgrade", "endless head"],
)
async def test_web_server_without_tunnel_is_reported_in_one_line(response: bytes) -> None:
    async with server(answers(response)) as port:
        with pytest.raises(ConnectFailed, match="tried: tcp, http, websocket") as caught:
            await connect(f"rtsp://127.0.0.1:{port}/a", TcpDialler(), transport="auto")
    assert caught.value.cause is GapCause.PROTOCOL
    assert "\n" not in str(caught.value)


@pytest.mark.asyncio
async def test_chunks_may_be_cut_anywhere_and_invalid_ones_end_the_tunnel() -> None:
    ours, theirs = socket.socketpair()
    ours.setblocking(False)
    with closing(HttpTunnel(ours, ours, is_chunked=True, rest=b"")) as tunnel, theirs:
        theirs.sendall(b"3\r\nabc\r\nA;x=y\r\n0123456789\r\n" + b"z" * 400)
        assert b"".join([await receive(tunnel, 1) for _ in range(13)]) == b"abc0123456789"
        with pytest.raises(OSError, match="chunk"):
            await receive(tunnel, 1000)


def test_layer_fills_the_buffer_while_the_socket_has_more() -> None:
    """After a short read a session waits for its next turn, and a fast camera would fall behind."""
    ours, theirs = socket.socketpair()
    ours.setblocking(False)
    with closing(HttpTunnel(ours, ours, is_chunked=True, rest=b"")) as tunnel, theirs:
        theirs.sendall(b"A\r\n0123456789\r\n" * 25)
        buffer = memoryview(bytearray(100))
        assert [tunnel.recv_into(buffer) for _ in range(3)] == [100, 100, 50]


@pytest.mark.asyncio
@pytest.mark.parametrize("is_required", [True, False])
async def test_srtp_drops_plain_packets_once_it_is_certain(*, is_required: bool) -> None:
    key, camera = SrtpKey(material=bytes(range(30))), RtpSender()
    setup = SrtpChannels(channels=(0, 1), camera_keys=(key,), own_key=key, is_required=is_required)
    before, valid, after = (camera.packet(P) for _ in range(3))
    encrypted = frame(0, SrtpCipher(key, sending=True).encrypt(valid[4:]) or b"")
    ours, theirs = socket.socketpair()
    ours.setblocking(False)
    rest = before + encrypted + after + encrypted
    with closing(SrtpLink(ours, [setup], frozenset({0, 1}), rest)) as link, theirs:
        assert await receive(link, 1000) == (valid if is_required else before + valid)
        link.send(before)
        assert SrtpCipher(key, sending=False).decrypt(theirs.recv(1000)[4:]) == before[4:]
        theirs.sendall(after * MAX_REJECTED)
        with pytest.raises(OSError, match="key"):
            await receive(link, 1 << 16)

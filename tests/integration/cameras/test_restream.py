"""The restream with real sockets, tokens and masks; the tests play the recorder."""

import asyncio
import re
import socket
import ssl
from collections import defaultdict
from contextlib import AsyncExitStack
from dataclasses import replace
from functools import partial

import pytest
import pytest_asyncio
from testlib.ports import free_port
from testlib.restream_clients import PlainClient, plain_client
from tests.fakes.pieces import GATE, YARD, piece, session, track
from tests.fakes.shard_outage import refusing_connections

from kilocam.api.app import PROBLEMS
from kilocam.api.https.listener import HttpsListener
from kilocam.api.problems import ProblemTranslator
from kilocam.cameras.restream import connection, service, streams
from kilocam.cameras.restream.access import MAX_GUESSES, RestreamAccess
from kilocam.cameras.restream.ports import RestreamPort, RestreamUdpPorts
from kilocam.cameras.restream.udp import udp_ports
from kilocam.core import CameraKey, now_us
from kilocam.core.failures import current_failures
from kilocam.core.settings.http import HttpSettings
from kilocam.core.types.reported_status import ReportedCameraStatus
from kilocam.events.visibility.mask_access import MaskAccess
from kilocam.fleet import SYSTEM, AuditLog, CameraInput, Fleet, Keyring, Role, SiteCameras
from kilocam.media.rtsp import RtpPacket, build_rtp, parse_rtp
from kilocam.recording.footage_server.errors import FootageServerError
from kilocam.recording.log import Archive, LogOptions, LogWriter
from kilocam.recording.types.sub_streams import sub_stream_key
from kilocam.run.roles.restream import load_tls_context

pytestmark = pytest.mark.asyncio
SOUND = replace(track("pcma", "audio"), index=1, payload_type=8, rtp_channel=2, rtcp_channel=3)
SESSION = replace(session(), tracks=(track(), SOUND))
RECORDING = ReportedCameraStatus(
    state="recording", since_us=0, reason="", bitrate_bps=0, fps=0, last_packet_us=0
)
MASK = {"kind": "mask", "polygon": [[0, 0], [1, 0], [1, 1]]}


def frame(channel: int, packet: bytes) -> bytes:
    return b"$%c%b%b" % (channel, len(packet).to_bytes(2), packet)


async def expect(client: PlainClient, *frames: bytes) -> None:
    assert await client.reader.readexactly(sum(map(len, frames))) == b"".join(frames)


def rtp(sequence: int, body: bytes, ssrc: int = 7) -> bytes:
    return frame(0, build_rtp(RtpPacket(96, True, sequence, sequence * 9000, ssrc, body)))


async def read_rtp(client: PlainClient) -> RtpPacket:
    size = int.from_bytes((await client.reader.readexactly(4))[2:])
    return parse_rtp(await client.reader.readexactly(size))


def udp_socket(port: int = 0) -> socket.socket:
    made = socket.socket(type=socket.SOCK_DGRAM)
    made.setblocking(False)
    made.bind(("127.0.0.1", port))
    return made


def failing_ports() -> list[str]:
    return [each.subject for each in current_failures() if each.kind == "restream_failing"]


class Restream:
    def __init__(self, database, folder, stack):
        keyring = Keyring.open(folder / "keys.json")
        self.database, self.stack, self.masks_file = database, stack, folder / "masks.json"
        self.fleet, self.audit_log = Fleet(database, keyring), AuditLog(database)
        self.statuses = {GATE: replace(RECORDING, sub_state="recording"), YARD: RECORDING}
        self.queues, self.followed = defaultdict(asyncio.Queue), []
        own_fleet = Fleet(database, keyring)  # as in another process
        access = RestreamAccess(own_fleet, self.audit_log, self._statuses, self.masks_file)
        self.service = service.RestreamService(
            access, streams.SharedStreams(self._follow), 4, ProblemTranslator(PROBLEMS).problem
        )
        stack.push_async_callback(self.service.close)

    async def _statuses(self):
        return self.statuses

    async def _follow(self, key):
        self.followed.append(key)
        if self.statuses.get(key, RECORDING).state == "recording":
            yield SESSION, piece(payload=frame(0, b"before any key frame"))
        while True:
            if isinstance(item := await self.queues[key].get(), Exception):
                self.queues[key].task_done()
                raise item
            yield item
            self.queues[key].task_done()

    async def listen(self, number=0, https=None):
        tls = https and partial(load_tls_context, https)
        self.port = RestreamPort(f"127.0.0.1:{number or free_port()}", self.service.serve, tls)
        self.stack.push_async_callback(self.port.close)
        await self.port.refresh()

    async def send(self, *frames, key_offset=-1, key=GATE, of=SESSION):
        made = piece(payload=b"".join(frames))._replace(key_offset=key_offset)
        self.queues[key].put_nowait((of, made))
        await self.queues[key].join()

    async def token(self, role=Role.VIEWER, tenant="default"):
        return (await self.fleet.tokens.create(tenant, role, actor="test", name="wall")).secret

    async def connect(self, token, path="gate", tls=None):
        url = self.port.url.replace("//", f"//any:{token}@")
        return await self.stack.enter_async_context(plain_client(f"{url}/{path}", tls))

    async def play(self, token, path="gate", channels=(0, 2), tls=None):
        client = await self.connect(token, path, tls)
        await client.play(channels)
        return client

    async def offer_udp(self):
        ports = RestreamUdpPorts(f"127.0.0.1:{free_port(socket.SOCK_DGRAM)}", self.service)
        self.stack.push_async_callback(ports.close)
        while not ports.is_open:
            await ports.refresh()

    async def play_udp(self, token, more=""):
        """The client, and its socket for both RTP and RTCP."""
        client, own = await self.connect(token), self.stack.enter_context(udp_socket())
        offer = "Transport: RTP/AVP;unicast;client_port={0}-{0}".format(own.getsockname()[1])
        answer = await client.ask("SETUP", "/track0", offer + more)
        assert "server_port={}-{}".format(*self.service.udp_ports) in answer
        assert (await client.ask("PLAY")).startswith("200")
        return client, own

    async def refuses(self, token, path, status, word):
        line = (await (await self.connect(token, path)).ask("DESCRIBE")).splitlines()[0]
        assert line.startswith(str(status)), line
        assert word in line

    async def mask(self, camera):
        await self.fleet.rules.put("default", camera, "window", MASK, actor="test")


@pytest_asyncio.fixture
async def it(installation, tmp_path, monkeypatch):
    monkeypatch.setattr("kilocam.cameras.restream.access._DATABASE_S", 60)  # for a busy machine
    monkeypatch.setattr(streams, "_MAX_GOP_S", 60)
    async with installation.database() as database, AsyncExitStack() as stack:
        made = Restream(database, tmp_path, stack)
        await made.fleet.ensure_tenant("default", actor="test")
        for name in ("gate", "yard"):
            camera = CameraInput(id=name, url=f"rtsp://127.0.0.1:9/{name}")
            await made.fleet.add_camera("default", camera, actor="test")
        await made.listen()
        yield made


async def test_clients_share_one_read_and_start_at_a_key_frame(it):
    token = await it.token()
    first, sub = await it.play(token), await it.play(token, "gate/sub")
    await it.send(frame(0, b"old"))
    await it.send(frame(0, b"old"), frame(0, b"key"), frame(2, b"sound"), key_offset=7)
    await expect(first, frame(0, b"key"), frame(2, b"sound"))
    late = await it.play(token, channels=[6])
    await it.send(frame(1, b"report"))
    await expect(late, frame(6, b"key"), frame(7, b"report"))
    await it.send(frame(0, b"small"), key_offset=0, key=sub_stream_key(GATE))
    await expect(sub, frame(0, b"small"))
    assert it.followed == [GATE, sub_stream_key(GATE)]
    (entry,) = (await it.audit_log.entries("default")).items
    assert (entry.action, entry.camera, entry.address) == ("read_restream", "gate", "127.0.0.1")


async def test_new_codec_or_silence_ends_the_clients(it, monkeypatch):
    token = await it.token()
    before = await it.play(token)
    changed = replace(session(number=2), tracks=(track("h265"),))
    await it.send(frame(0, b"key"), key_offset=0, of=changed)
    assert await before.read_to_end() == 0
    after = await it.connect(token)
    assert "H265/90000" in await after.ask("DESCRIBE")
    monkeypatch.setattr(streams, "MAX_SILENCE_S", 0)
    monkeypatch.setattr(streams, "UNUSED_S", 0)
    await it.service.check_clients()
    await after.read_to_end()
    while len(it.service.streams):
        await it.service.check_clients()


async def test_refusals_name_their_cause(it, monkeypatch, caplog):
    monkeypatch.setattr(connection, "OFFLINE_WAIT_S", 0.01)
    await it.fleet.ensure_tenant("other", actor="test")
    await SiteCameras(it.database, it.fleet).sync_cameras("default", "shop", ["till"], actor="test")
    it.statuses[YARD] = replace(RECORDING, state="connecting")
    token, stranger = await it.token(), await it.token(Role.ADMIN, "other")
    await it.refuses("", "gate", 401, "password")
    await it.refuses(token + "x", "gate", 401, "not known")
    await it.refuses(await it.token(Role.SITE), "gate", 403, "role")
    await it.refuses(stranger, "gate", 404, "does not exist")
    await it.refuses(stranger, "gate?tenant=default", 403, "may not act")
    await it.refuses(token, "shop-till", 404, "site")
    await it.refuses(token, "yard/sub", 404, "no sub stream")
    await it.refuses(token, "yard", 503, "no video")
    await it.refuses(token, "gate.sub", 404, "/CAMERA")
    await it.refuses(token, token, 404, "/CAMERA")
    assert (await (await it.connect("")).ask("SETUP", "/track0")).startswith("401")
    confused = await it.connect(token)
    confused.writer.write(f"{token}\r\n\r\n".encode())
    await confused.read_to_end()
    assert token[-43:-30] not in caplog.text
    assert (it.followed, it.service.client_count) == ([YARD], 0)

    it.statuses[CameraKey("other", "gate")] = RECORDING
    owner = await it.play(await it.token(Role.ADMIN, SYSTEM), "gate?tenant=other")
    assert it.followed[-1].tenant == "other"
    assert (await owner.ask("DESCRIBE", "/sub")).startswith("455")


async def test_later_mask_and_revocation_end_streams(it):
    viewer, operator = await it.token(), await it.token(Role.OPERATOR)
    masked, unmasked = await it.play(viewer, "gate/sub"), await it.play(operator)
    await it.mask("gate")
    await it.service.check_clients()
    await masked.read_to_end()
    await it.refuses(viewer, "gate", 403, "masks")
    assert (await unmasked.ask("OPTIONS")).startswith("200")
    await it.fleet.tokens.revoke("default", operator.split(".")[2], actor="test")
    await it.service.check_clients()
    await unmasked.read_to_end()
    await it.refuses(operator, "gate", 401, "revoked")


async def test_known_tokens_and_masks_hold_without_the_database(it, installation):
    token, unused = await it.token(), await it.token()
    running = await it.play(token)
    await it.mask("yard")
    await MaskAccess(it.fleet.rules.masks, it.masks_file).refresh(YARD)  # as the API does
    async with refusing_connections(installation):
        await it.service.check_clients()
        new = await it.play(token)
        await it.send(frame(0, b"key"), key_offset=0)
        for client in (running, new):
            await expect(client, frame(0, b"key"))
        await it.refuses(token, "yard", 403, "masks")
        await it.refuses(unused, "gate", 503, "database")
        it.masks_file.write_text("damaged")
        await it.refuses(token, "gate", 403, "masks")


async def test_slow_clients_skip_or_end_and_hold_nobody_back(it, monkeypatch):
    token, large = await it.token(), frame(0, bytes(65_000)) * 8
    fast, slow, stalled = [await it.play(token) for _ in range(3)]
    while it.service.streams.counts.skips < 2:
        await it.send(large, key_offset=0)
        await expect(fast, large)
    slow.writer.write(b"OPTIONS * RTSP/1.0\r\nCSeq: 9\r\n\r\n")
    while await slow.reader.readexactly(1) == b"$":
        await expect(slow, large[1:])
    await slow.reader.readuntil(b"\r\n\r\n")
    await it.send(frame(0, b"old"), frame(0, b"key"), key_offset=7)
    await expect(slow, frame(0, b"key"))
    monkeypatch.setattr(streams, "MAX_BEHIND_S", 0)
    await it.service.check_clients()
    await stalled.read_to_end()
    assert it.service.client_count == 2


async def test_limits_on_guesses_clients_and_idle_connections(it, monkeypatch):
    token = await it.token()
    first = await it.play(token)
    for number in [0] * MAX_GUESSES + [*range(MAX_GUESSES)]:
        await it.refuses(f"wrong{number}", "gate", 401, "token")
    await it.refuses("one-more", "gate", 429, "too many")
    for _ in range(3):
        await it.play(token)
    await it.refuses(token, "gate", 503, "rtsp.max_clients")
    monkeypatch.setattr(connection, "AUTHENTICATE_S", 0.01)
    await (await it.connect(token)).read_to_end()
    assert (await first.ask("OPTIONS")).startswith("200")


async def test_new_connection_replaces_the_oldest_waiting_one(it, monkeypatch):
    monkeypatch.setattr(connection, "AUTHENTICATE_S", 3600)
    monkeypatch.setattr(service, "MAX_WAITING_OF_ADDRESS", 1)
    idle = await it.connect("")
    await idle.ask("OPTIONS")
    await it.play(await it.token())
    await idle.read_to_end()


async def test_tls_port_waits_for_its_address_and_follows_the_certificate(it, tmp_path):
    https, token = HttpsListener(HttpSettings(), tmp_path / "https"), await it.token()
    with socket.create_server(("127.0.0.1", 0)) as other:
        await it.listen(other.getsockname()[1], https)
        assert "rtsp.tls_listen" in it.port.problem
        assert failing_ports() == ["rtsp.tls_listen"]
    file, clients = tmp_path / "https" / "certificate.pem", []
    for _ in range(2):
        file.unlink()
        await it.port.refresh()
        clients.append(await it.play(token, tls=ssl.create_default_context(cafile=file)))
    await it.send(frame(0, b"key"), key_offset=0)
    for client in clients:
        await expect(client, frame(0, b"key"))
    assert failing_ports() == []


async def test_client_plays_on_after_a_reconnect_and_a_restarted_recorder(it):
    client = await it.play(await it.token())
    await it.send(rtp(500, b"first"), key_offset=0)
    again = replace(SESSION, session=2)
    await it.send(rtp(9, b"without its key frame", 8), of=again)
    await it.send(rtp(10, b"second", 8), key_offset=0, of=again)
    it.queues[GATE].put_nowait(FootageServerError("the recorder has ended"))
    await it.send(rtp(60_000, b"third", 9), key_offset=0, of=replace(SESSION, session=3))
    got = [await read_rtp(client) for _ in range(3)]
    assert [each.payload for each in got] == [b"first", b"second", b"third"]
    assert [(e.sequence - got[0].sequence, e.ssrc) for e in got] == [
        (number, got[0].ssrc) for number in range(3)
    ]
    assert got[0].timestamp < got[1].timestamp < got[2].timestamp


@pytest.mark.parametrize("is_too_large", [False, True])
async def test_first_client_starts_at_the_recorded_key_frame(
    it, tmp_path, monkeypatch, is_too_large
):
    monkeypatch.setattr("kilocam.cameras.restream.recorded_gop._WITHIN_S", 60)
    monkeypatch.setattr(streams, "MAX_GOP_BYTES", 100 if is_too_large else 100_000)
    writer, start_us = LogWriter([tmp_path / "footage"], "r0", LogOptions(reserve=0)), now_us()
    writer.start()
    writer.open_session(recorded := replace(SESSION, epoch=writer.epoch))
    pieces = [
        piece(wall_us=start_us + (n - 250) * 500_000, keyed=n in (0, 5), payload=rtp(n, b"%c" % n))
        for n in range(250)
    ]
    for each in pieces:
        writer.append(each)
    writer.close()

    async def follow(_key):
        yield recorded, pieces[-2]
        while True:
            yield await it.queues[GATE].get()
            it.queues[GATE].task_done()

    it.service.streams = streams.SharedStreams(follow, Archive([tmp_path / "footage"]))
    client = await it.connect(await it.token())
    await client.ask("SETUP", "/track0", "Transport: RTP/AVP/TCP;interleaved=0-1")
    begins = re.search(r"/gate/track0;seq=(\d+);rtptime=(\d+)", await client.ask("PLAY"))
    await it.send(pieces[-1].payload, of=recorded)
    await it.send(rtp(250, b"\xfa"), key_offset=0, of=recorded)
    wanted = [*range(5, 10), 250] if is_too_large else [*range(5, 251)]
    got = [await read_rtp(client) for _ in wanted]
    assert [each.payload[0] for each in got] == wanted
    assert (got[0].sequence, got[0].timestamp) == (int(begins[1]), int(begins[2]))


async def test_udp_goes_to_the_address_of_the_connection_until_teardown(it):
    await it.offer_udp()
    client, own = await it.play_udp(await it.token(), ";destination=127.0.0.2")
    await it.send(*(rtp(n, b"%d" % n) for n in range(20)), key_offset=0)
    for number in range(20):
        packet, source = await asyncio.get_running_loop().sock_recvfrom(own, 2000)
        assert (packet[12:], source[1]) == (b"%d" % number, it.service.udp_ports[0])
    await client.ask("TEARDOWN")
    await it.send(rtp(20, b"late"), key_offset=0)
    with pytest.raises(BlockingIOError):
        own.recv(2000)


@pytest.mark.parametrize("cause", ["silence", "revocation"])
async def test_udp_ends(it, monkeypatch, cause):
    await it.offer_udp()
    client, own = await it.play_udp(token := await it.token())
    if cause == "silence":
        monkeypatch.setattr(connection, "UDP_TIMEOUT_S", 0)
        own.sendto(b"report", ("127.0.0.1", it.service.udp_ports[1]))
        await it.service.check_clients()
        assert (await client.ask("OPTIONS")).startswith("200")
    else:
        await it.fleet.tokens.revoke("default", token.split(".")[2], actor="test")
    await it.service.check_clients()
    await client.read_to_end()
    await it.send(rtp(1, b"late"), key_offset=0)
    with pytest.raises(BlockingIOError):
        own.recv(2000)


async def test_udp_is_refused_where_it_is_unsafe(it, tmp_path):
    async def set_up(offer, tls=None):
        client = await it.connect(token, tls=tls)
        return (await client.ask("SETUP", "/track0", f"Transport: RTP/AVP;{offer}"))[:3]

    token = await it.token()
    await it.offer_udp()
    assert await set_up("unicast;client_port=53-54") == "461"
    assert await set_up("multicast;client_port=5000-5001") == "461"
    await it.listen(https=HttpsListener(HttpSettings(), tmp_path / "https"))
    tls = ssl.create_default_context(cafile=tmp_path / "https" / "certificate.pem")
    assert await set_up("unicast;client_port=5000-5001", tls) == "461"


async def test_busy_udp_port_shows_in_health_until_it_is_free(it):
    with udp_socket() as other:
        listen = f"127.0.0.1:{other.getsockname()[1]}"
        ports = RestreamUdpPorts(listen, it.service)
        it.stack.push_async_callback(ports.close)
        await ports.refresh()
        assert (failing_ports(), it.service.udp_ports) == (["rtsp.udp"], None)
    await ports.refresh()
    assert (failing_ports(), it.service.udp_ports) == ([], udp_ports(listen))

"""A restricted camera connects only to open addresses. All listeners belong to these tests."""

import asyncio
import socket
from contextlib import asynccontextmanager, closing, suppress
from itertools import cycle
from random import Random

import pytest
from tests.fakes.listening import listening
from tests.fakes.memory_sink import MemoryPieceSink
from tests.fakes.snapshot_camera import SnapshotCamera, answer, numbered_pictures

from kilocam.cameras.exchange.assignment_file import (
    AssignedCamera,
    read_assignment,
    write_assignment,
)
from kilocam.cameras.ingest import CameraState, ConnectFailed, ConnectionManager, TcpDialler
from kilocam.cameras.ingest.gstreamer_source import connect_camera
from kilocam.cameras.ingest.tenant_networks import TenantNetworks
from kilocam.cameras.ingest.transport.dns import DnsResolver
from kilocam.cameras.onvif import OnvifDevice, OnvifError
from kilocam.cameras.recorders.recorded_cameras import RecordedCameras
from kilocam.core import CameraKey, SystemClock
from kilocam.core.network.network_rule import AddressClosed
from kilocam.fleet import AddressCipher, Keyring
from kilocam.media.codecs import GStreamerPipelines
from kilocam.run.installation.local_assignments import recorded_elsewhere

pytestmark = pytest.mark.asyncio
OPEN, CLOSED = "127.0.0.2", "127.0.0.1"


@asynccontextmanager
async def listener(host, reply=None):
    """Gives its port, and a list with an item for each connection."""
    requests = []

    async def serve(reader, writer):
        requests.append(b"")
        with suppress(OSError):
            while reply is not None and (request := await reader.read(4096)):
                writer.write(reply(request))

    async with listening(serve, host) as port:
        yield port, requests


def limited():
    return TenantNetworks({"acme": [OPEN]}).limit("acme", restricted=True)


@pytest.mark.parametrize(
    "host",
    [CLOSED, "localhost", "127.1", "2130706433", "0x7f.1", "0177.0.0.1", "::ffff:7f00:1", "0"],
)
async def test_no_spelling_reaches_loopback(host):
    async with listener(CLOSED) as (port, requests):
        with limited(), pytest.raises(AddressClosed):
            await TcpDialler().dial((host, port))
    assert not requests


async def test_a_name_is_judged_again_at_each_connection():
    hosts = iter((OPEN, CLOSED))
    dialler = TcpDialler(DnsResolver(lambda _: [(socket.AF_INET, (next(hosts), 0))]))
    async with listener(OPEN) as (first, _), listener(CLOSED) as (second, requests):
        with limited():
            (await dialler.dial(("camera.test", first))).close()
            with pytest.raises(AddressClosed):
                await dialler.dial(("camera.test", second))
    assert not requests


async def test_an_onvif_device_keeps_its_rule():
    async with listener(CLOSED) as (port, requests):
        with limited():
            device = OnvifDevice(f"http://{CLOSED}:{port}/onvif/device_service")
        with pytest.raises(OnvifError, match="not open"):
            await device.open()
    assert not requests


def leading_to(target):
    def reply(request):
        if b"RTSP/1.0" in request:
            number = request.partition(b"CSeq: ")[2].split()[0].decode()
            fields = f"CSeq: {number}\r\nLocation: rtsp://{target}/a"
            status = "200 OK" if request.startswith(b"TEARDOWN") else "302 Moved"
            return f"RTSP/1.0 {status}\r\n{fields}\r\n\r\n".encode()
        if b".m3u8" in request:
            lines = f"#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\nhttp://{target}/a.ts\n"
            playlist = f"{lines}#EXT-X-ENDLIST\n".encode()
            return answer(200, playlist, "Content-Type: application/x-mpegurl\r\nConnection: close")
        return answer(302, b"", f"Location: http://{target}/a")

    return reply


@pytest.mark.parametrize(
    "form", ["rtsp://{}/a", "gst+rtsp://{}/a", "http://{}/a", "http://{}/a.m3u8"]
)
@pytest.mark.needs("gstreamer")
async def test_redirects_and_playlists_lead_to_no_closed_address(form, tmp_path):
    pipelines = GStreamerPipelines(tmp_path)
    async with (
        listener(CLOSED) as (inner, requests),
        listener(OPEN, leading_to(f"{CLOSED}:{inner}")) as (port, asked),
    ):
        try:
            with limited(), pytest.raises(ConnectFailed, match="not open to tenant 'acme'"):
                await connect_camera(form.format(f"{OPEN}:{port}"), TcpDialler(), pipelines)
        finally:
            await pipelines.close()
    assert asked
    assert not requests


class NoPipelines:
    async def start(self, pipeline):
        raise AssertionError(pipeline.shown)


@pytest.mark.parametrize(
    "url",
    [f"{each}://localhost:9" for each in ("srt", "udp", "rtp", "rtmp", "https")]
    + ["udp://0.0.0.0:9", f"srt://{OPEN}:9?mode=listener", f"srt://{OPEN}:9?%6cocalport=9"],
)
async def test_no_pipeline_starts_for_a_closed_address(url):
    with limited(), pytest.raises(ConnectFailed, match="not open"):
        await connect_camera(url, TcpDialler(), NoPipelines())


@pytest.mark.needs("gstreamer")
async def test_a_pipeline_plays_from_an_open_address(tmp_path):
    async def serve(reader, writer):
        with closing(writer):
            await reader.read(4096)
            kind = b"Content-Type: multipart/x-mixed-replace;boundary=b"
            writer.write(b"HTTP/1.0 200 OK\r\n" + kind + b"\r\n\r\n")
            for picture in cycle(numbered_pictures()):
                if writer.is_closing():
                    break
                writer.write(b"--b\r\nContent-Type: image/jpeg\r\n\r\n" + picture + b"\r\n")
                await asyncio.sleep(0.1)

    pipelines = GStreamerPipelines(tmp_path)
    async with listening(serve, OPEN) as port:
        url = f"http://{OPEN}:{port}/video"
        try:
            with limited():
                connected = await connect_camera(url, TcpDialler(), pipelines)
            assert connected.rest or await connected.receive()
            connected.close()
        finally:
            await pipelines.close()


async def test_a_recorder_limits_only_restricted_cameras_and_needs_only_its_file(tmp_path):
    networks = TenantNetworks({"acme": ["127.0.0.0/8"]})
    ingest = ConnectionManager(
        sink=MemoryPieceSink(),
        clock=SystemClock(),
        random=Random(1),
        dialler=TcpDialler(),
        epoch=1,
        restricted_dialler=networks.dialler_for,
    )
    file, cipher = tmp_path / "cameras.json", AddressCipher(Keyring.open(tmp_path / "keys.json"))
    async with SnapshotCamera().serving() as theirs, SnapshotCamera().serving() as stored:
        cameras = [
            AssignedCamera(
                tenant="acme", camera="new", url=theirs.url(), keep_us=1, restricted=True
            ),
            AssignedCamera(tenant="beta", camera="stored", url=stored.url(), keep_us=1),
            recorded_elsewhere(AssignedCamera(tenant="c", camera="c", url=theirs.url(), keep_us=1)),
        ]
        write_assignment(file, cameras, cipher)
        read = read_assignment(file, cipher)
        assert read[2].place.hosts == (CLOSED,)
        # An address that a tenant writes itself is checked when it is stored; a name is not.
        named = AssignedCamera(
            tenant="acme",
            camera="new",
            url=theirs.url().replace(CLOSED, "localhost"),
            keep_us=1,
            restricted=read[0].restricted,
        )
        RecordedCameras(ingest, networks=networks).apply([named, *read[1:]])
        running = asyncio.create_task(ingest.run())
        async with asyncio.timeout(30):
            while True:
                states = {CameraKey(e.tenant, e.camera): e for e in ingest.status()}
                if states[named.key].reason and states[read[1].key].state is CameraState.RECORDING:
                    break
                await asyncio.sleep(0.02)
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
    assert "not open" in states[named.key].reason
    assert not theirs.connections

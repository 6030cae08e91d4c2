"""Encrypted cameras (`rtsps://`) with a trusted or pinned certificate, and gst-rtsp-server."""

import asyncio
import hashlib
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from testlib.requirements import require
from tests.fakes.listening import listening
from tests.integration.cameras.ingest.test_bad_cameras import answers, server
from tests.integration.cameras.ingest.test_transports import (
    CountingDialler,
    footage,
    recording,
    simulator,
    until,
    url_of,
)

from kilocam.cameras.ingest import CertificatePins, ConnectFailed, TcpDialler, connect
from kilocam.cameras.ingest.gstreamer_source import connect_camera
from kilocam.cameras.simulate import CameraGroup, SimulatedFleet, SimulatedTransports, Simulator
from kilocam.core.types.camera_options import Transport
from kilocam.media.codecs import GStreamerPipelines
from kilocam.media.rtsp import AccessUnitReader

SERVER = Path(__file__).parents[2] / "media/rtsp/gst_server.py"


@pytest.fixture(scope="module")
def certificate(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A self-signed certificate of a camera."""
    file = tmp_path_factory.mktemp("camera") / "camera.pem"
    subject = ("-subj", "/CN=camera", "-addext", "subjectAltName=IP:127.0.0.1")
    new = ("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", *subject)
    subprocess.run([*new, "-keyout", file, "-out", f"{file}.crt"], check=True, capture_output=True)
    file.write_text(Path(f"{file}.crt").read_text() + file.read_text())
    return file


@contextmanager
def gst_server(scheme: str, *arguments: str) -> Iterator[str]:
    require("gstreamer")
    command = ("/usr/bin/python3", str(SERVER), *arguments)
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as running:
        assert running.stdout is not None
        try:
            yield f"{scheme}://127.0.0.1:{int(running.stdout.readline())}/test"
        finally:
            running.kill()


@pytest.fixture(scope="module")
def url(certificate: Path) -> Iterator[str]:
    with gst_server("rtsps", str(certificate)) as address:
        yield address


@pytest.mark.asyncio
async def test_self_signed_certificate_is_accepted_when_pinned(certificate: Path, url: str) -> None:
    body = certificate.read_text().partition("-----BEGIN PRIVATE")[0]
    fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert(body)).hexdigest()
    with pytest.raises(ConnectFailed, match=f"#sha256={fingerprint}"):
        await connect_camera(url, TcpDialler(), None)
    with pytest.raises(ConnectFailed, match="certificate"):
        await connect_camera(f"{url}#sha256={'0' * 64}", TcpDialler(), None, pins=CertificatePins())
    connected = await connect_camera(f"{url}#sha256={fingerprint}", TcpDialler(), None)
    connected.close()
    assert {track.codec for track in connected.tracks} == {"h264", "mpeg4-generic"}
    assert connected.fingerprint == fingerprint


@pytest.mark.asyncio
@pytest.mark.needs("gstreamer")
async def test_gstreamer_accepts_only_the_named_certificate(
    certificate: Path, url: str, tmp_path: Path
) -> None:
    body = certificate.read_text().partition("-----BEGIN PRIVATE")[0]
    fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert(body)).hexdigest()
    pipelines, url = GStreamerPipelines(tmp_path), f"gst+{url}"
    try:
        with pytest.raises(ConnectFailed, match=f"#sha256={fingerprint}"):
            await connect_camera(url, TcpDialler(), pipelines)
        with pytest.raises(ConnectFailed, match="certificate"):
            await connect_camera(f"{url}#sha256={'0' * 64}", TcpDialler(), pipelines)
        connected = await connect_camera(f"{url}#sha256={fingerprint}", TcpDialler(), pipelines)
        connected.connection.close()
        assert {track.codec for track in connected.tracks} == {"h264", "mpeg4-generic"}
    finally:
        await pipelines.close()


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("option", "transport", "expected"),
    [("udp", "auto", "udp"), ("srtp", "udp", "udp+tls+srtp"), ("srtp", "http", "http+tls+srtp")],
)
async def test_gst_rtsp_server_is_recorded(
    certificate: Path, option: str, transport: Transport, expected: str
) -> None:
    scheme, method = ("rtsps", str(certificate)) if option == "srtp" else ("rtsp", "none")
    with gst_server(scheme, method, option) as address:
        async with recording(address, transport) as (manager, sink):
            await until(lambda: manager.status()[0].frames >= 10)
            assert manager.status()[0].transport == expected
    session = sink.sessions[0]
    reader = AccessUnitReader(session.tracks)
    units = [unit for piece in sink.pieces for unit in reader.feed(piece.payload, None)]
    assert {unit.track for unit in units} == {0, 1}
    assert any(unit.key and unit.track == 0 and unit.parameter_sets for unit in units)
    assert not any(unit.damaged for unit in units)
    assert b"key-mgmt" not in session.sdp


async def fingerprint_of(port: int, pins: CertificatePins, option: str = "") -> str:
    """Connect to a simulator under the same name, whatever its port."""
    address = f"rtsps://admin:p@ss:%@127.0.0.1:322/cam/0{option}"
    connected = await connect(address, CountingDialler({322: port}), pins=pins, transport="auto")
    connected.close()
    return connected.fingerprint


@pytest.mark.asyncio
async def test_quirk_12_certificate_is_pinned_at_first_use(tmp_path: Path) -> None:
    async with simulator("tcp", tls=True) as first, simulator("tcp", tls=True) as replaced:
        old = await fingerprint_of(first.port, CertificatePins(tmp_path))
        assert await fingerprint_of(first.port, CertificatePins(tmp_path)) == old
        new = await fingerprint_of(replaced.port, CertificatePins(tmp_path, "other-tenant"))
        with pytest.raises(ConnectFailed, match=f"changed.*#sha256={new}"):
            await fingerprint_of(replaced.port, CertificatePins(tmp_path))
        assert len(replaced.ledger.connections(0)) == 1
        spelled = ":".join(new[at : at + 2] for at in range(0, 64, 2)).upper()
        await fingerprint_of(replaced.port, CertificatePins(tmp_path), f"#sha256={spelled}")
        assert await fingerprint_of(replaced.port, CertificatePins(tmp_path)) == new
        with pytest.raises(ConnectFailed, match="changed"):
            await fingerprint_of(first.port, CertificatePins(tmp_path))


@pytest.mark.asyncio
async def test_trusted_certificate_is_not_replaced_by_a_self_signed_one(
    certificate: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SSL_CERT_FILE", f"{certificate}.crt")
    fleet = SimulatedFleet(groups=[CameraGroup(source=footage())])
    trusted = Simulator(fleet, transports=SimulatedTransports(tls=True, certificate=certificate))
    pins = CertificatePins(tmp_path)
    async with trusted, simulator("tcp", tls=True) as self_signed:
        old = await fingerprint_of(self_signed.port, pins)
        await fingerprint_of(trusted.port, pins)
        with pytest.raises(ConnectFailed, match="no longer trusted"):
            await fingerprint_of(self_signed.port, pins)
        with pytest.raises(ConnectFailed, match="does not match"):
            await fingerprint_of(trusted.port, pins, f"#sha256={old}")


@pytest.mark.asyncio
async def test_pin_holds_in_memory_if_the_disk_fails(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    pins = CertificatePins(tmp_path / "file")
    async with simulator("tcp", tls=True) as first, simulator("tcp", tls=True) as replaced:
        await fingerprint_of(first.port, pins)
        with pytest.raises(ConnectFailed, match="changed"):
            await fingerprint_of(replaced.port, pins)


@pytest.mark.asyncio
async def test_recorder_stores_the_pin_for_its_tenant(tmp_path: Path) -> None:
    async with (
        simulator("tcp", tls=True) as camera,
        recording(url_of(camera), "tcp", tmp_path) as (manager, _),
    ):
        await until(lambda: manager.recording)
    assert len(await CertificatePins(tmp_path, "default").get(("127.0.0.1", camera.port))) == 64


@pytest.mark.asyncio
async def test_port_without_tls_is_reported() -> None:
    async with server(answers(b"RTSP/1.0 400 Bad Request\r\n\r\n")) as port:
        with pytest.raises(ConnectFailed, match="TLS failed"):
            await connect(f"rtsps://127.0.0.1:{port}/a", TcpDialler(), transport="auto")


@pytest.mark.asyncio
async def test_redirect_leads_to_tls_but_never_away_from_it(certificate: Path) -> None:
    def redirect(location: str) -> bytes:
        return f"RTSP/1.0 302 Moved\r\nCSeq: 1\r\nLocation: {location}\r\n\r\n".encode()

    pins, context = CertificatePins(), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate)
    async with simulator("tcp", tls=True) as camera, server(answers(redirect(camera.url(0)))) as to:
        connected = await connect(f"rtsp://admin:p@ss:%@127.0.0.1:{to}/a", TcpDialler(), pins=pins)
        connected.close()
        assert connected.transport == "tcp+tls"

        async def leave(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            writer.write(redirect(f"rtsp://127.0.0.1:{to}/a"))
            with suppress(OSError):
                await reader.read()

        async with listening(leave, ssl=context) as secure:
            address = f"rtsps://127.0.0.1:{secure}/a"
            with pytest.raises(ConnectFailed, match="not encrypted"):
                await connect(address, TcpDialler(), pins=pins, transport="auto")

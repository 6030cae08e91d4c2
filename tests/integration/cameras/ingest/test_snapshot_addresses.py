"""Pictures that are fetched over HTTP are recorded as one session."""

import asyncio
import ssl
from collections import deque
from itertools import pairwise
from pathlib import Path
from random import Random

import pytest
from testlib.clock import FakeClock
from tests.fakes.codec_footage import samples_in, store
from tests.fakes.encoded_footage import T0
from tests.fakes.memory_sink import MemoryPieceSink
from tests.fakes.snapshot_camera import SnapshotCamera, answer, numbered_pictures
from tests.integration.recording.playback.test_h265 import KEYS, shown

from kilocam.cameras.ingest import CameraSpec, ConnectFailed, ConnectionManager, TcpDialler
from kilocam.cameras.ingest.any_camera import open_camera, start_session
from kilocam.cameras.ingest.media_clock import ArrivalClock
from kilocam.cameras.ingest.probe import play_camera
from kilocam.cameras.ingest.snapshot_address import parse_snapshot_address
from kilocam.cameras.ingest.transport.certificate_pins import CertificatePins
from kilocam.cameras.simulate.transports import self_signed_certificate
from kilocam.core import CameraKey, CameraSession, GapCause, PieceFlag, SystemClock
from kilocam.recording.playback import Playback

S = 1_000_000
KEY = CameraKey("default", "yard")


class SteppedSession:
    """A session whose time passes only in `fetch`."""

    def __init__(self) -> None:
        self.sink, self.clock = MemoryPieceSink(), ArrivalClock(T0, 0)
        self.failures: list[ConnectFailed] = []
        self.now_us = 0

    async def open(self, url: str, pins: CertificatePins | None = None) -> SteppedSession:
        connected = await open_camera(url, TcpDialler(), None, pins=pins)
        self.session = CameraSession(
            tenant=KEY.tenant,
            camera=KEY.camera,
            session=1,
            epoch=1,
            started_us=T0,
            source=connected.source,
            sdp=connected.sdp,
            tracks=connected.tracks,
        )
        self.stream = start_session(
            session=self.session,
            connected=connected,
            sink=self.sink,
            arrival_clock=self.clock,
            now_us=0,
            last_freeze=lambda: (0, 0),
            on_end=lambda _, failure: self.failures.append(failure),
        )
        self.stream.receive(connected.rest, 0)
        return self

    async def fetch(self, count: int = 1, *, takes_us: int = 0) -> None:
        for _ in range(count):
            before = self.stream.end_us
            self.now_us = before - self.clock.at(0)
            self.stream.poll(self.now_us, memoryview(b""))
            self.now_us += takes_us
            async with asyncio.timeout(30):
                while self.stream.end_us == before and not self.failures:
                    await asyncio.sleep(0.001)
                    self.stream.poll(self.now_us, memoryview(b""))


@pytest.mark.asyncio
@pytest.mark.parametrize("login", ["", "basic", "digest"])
@pytest.mark.parametrize("keeps_connections", [True, False])
async def test_pictures_follow_each_other_without_gaps(login: str, keeps_connections: bool) -> None:
    async with SnapshotCamera(login, keeps_connections).serving() as camera:
        run = await SteppedSession().open(camera.url("/pic?size=1#fps=2"))
        await run.fetch(4)
        await run.fetch(takes_us=3 * S)
        run.stream.close()
    pieces = run.sink.pieces
    assert [piece.duration_us for piece in pieces] == [S // 2] * 5 + [3 * S]
    assert all(a.wall_us + a.duration_us == b.wall_us for a, b in pairwise(pieces))
    assert [piece.key_us for piece in pieces if piece.key_us] == [T0, T0 + 2 * S]
    assert not run.sink.gaps
    assert set(camera.targets) == {"/pic?size=1"}
    assert (camera.connections == 1) == keeps_connections
    assert "admin" not in run.session.source


@pytest.mark.asyncio
@pytest.mark.parametrize("fps", ["1", "0.2"])
async def test_pictures_are_exported_unchanged_and_played(fps: str, tmp_path: Path) -> None:
    async with SnapshotCamera().serving() as camera:
        run = await SteppedSession().open(camera.url(f"/a#fps={fps}"))
        await run.fetch(5)
        run.stream.close()
    archive, end_us = store(tmp_path / "log", run.session, run.sink.pieces), run.stream.end_us
    assert archive.coverage(KEY, T0, end_us)[1] == []
    async with Playback(archive, None, KEYS, clock=FakeClock(T0 + 200 * S)) as playback:
        await playback.export(KEY, T0, end_us, tmp_path / "a.mp4")
        taken = await playback.snapshot(KEY, end_us - 1)
        playlist = await playback.playlist(KEY, T0, end_us)
        film = b""
        for line in playlist.splitlines():
            if line.startswith("#EXT-X-MAP") or line.endswith(".m4s"):
                token, _, _, name = (line.partition('URI="')[2].rstrip('"') or line).split("/")
                film += await playback.media(token, KEY, name)
    assert samples_in(tmp_path / "a.mp4") == camera.sent
    assert [number for _, number in shown(taken.data)] == [5]
    assert "DISCONTINUITY" not in playlist
    assert list(shown(film)) == [(n / float(fps), n) for n in range(6)]


@pytest.mark.asyncio
async def test_failed_fetch_is_a_gap_with_its_cause() -> None:
    cut_off = numbered_pictures()[0][:-9]
    faults = deque([None, answer(503), answer(404), answer(200, cut_off), b"?\r\n\r\n"])
    async with SnapshotCamera(faults=faults).serving() as camera:
        run = await SteppedSession().open(camera.url())
        await run.fetch()
        assert "503" in run.stream.notice
        await run.fetch(4)
        run.stream.close()
    gaps = [gap for _, gap in run.sink.gaps]
    assert [(gap.start_us, gap.end_us) for gap in gaps] == [
        (T0 + n * S, T0 + (n + 1) * S) for n in range(1, 5)
    ]
    assert [gap.cause for gap in gaps[:2]] == [GapCause.PROTOCOL, GapCause.NOT_FOUND]
    assert "no complete JPEG" in gaps[2].detail
    assert "not HTTP" in gaps[3].detail
    assert [piece.wall_us for piece in run.sink.pieces] == [T0, T0 + 5 * S]
    assert (run.failures, run.stream.notice) == ([], "")


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("status", "cause", "fetches"), [(500, GapCause.PROTOCOL, 11), (403, GapCause.UNAUTHORIZED, 1)]
)
async def test_lasting_failure_ends_the_session(status: int, cause: GapCause, fetches: int) -> None:
    async with SnapshotCamera(faults=deque([None] + [answer(status)] * 20)).serving() as camera:
        run = await SteppedSession().open(camera.url())
        await run.fetch(fetches)
    assert [failure.cause for failure in run.failures] == [cause]
    assert len(run.sink.gaps) == fetches - 1


@pytest.mark.asyncio
async def test_set_clock_is_a_discontinuity() -> None:
    async with SnapshotCamera().serving() as camera:
        run = await SteppedSession().open(camera.url())
        run.clock.correct(T0 + 60 * S, 0)
        async with asyncio.timeout(30):
            while len(run.sink.pieces) < 2:
                run.stream.poll(S, memoryview(b""))
                await asyncio.sleep(0.001)
        run.stream.close()
    assert run.sink.pieces[1].flags == PieceFlag.DISCONTINUITY | PieceFlag.KEY
    assert [(gap.start_us, gap.end_us) for _, gap in run.sink.gaps] == [(T0 + S, T0 + 61 * S)]


@pytest.mark.asyncio
@pytest.mark.parametrize("login", ["basic", "digest"])
async def test_wrong_password_is_tried_once(login: str) -> None:
    async with SnapshotCamera(login).serving() as camera:
        with pytest.raises(ConnectFailed, match="password") as caught:
            await open_camera(camera.url(login="admin:wrong"), TcpDialler(), None)
    assert caught.value.cause is GapCause.UNAUTHORIZED
    assert "wrong" not in str(caught.value)
    assert len(camera.targets) == 2


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("fault", "problem"),
    [
        (answer(200, b"", "Content-Type: multipart/x-mixed-replace; boundary=b"), "video stream"),
        (answer(302, b"", "Location: /other"), "redirects"),
        (answer(200, bytes(17 << 20)), "16 MiB"),
    ],
    ids=["stream", "redirect", "huge"],
)
async def test_other_answers_go_to_gstreamer_unless_a_rate_is_given(
    fault: bytes, problem: str
) -> None:
    async with SnapshotCamera(faults=deque([fault, fault])).serving() as camera:
        with pytest.raises(ConnectFailed, match=problem):
            await open_camera(camera.url("/image.cgi#fps=1"), TcpDialler(), None)
        with pytest.raises(ConnectFailed, match="GStreamer"):
            await open_camera(camera.url("/image.cgi"), TcpDialler(), None)
    assert camera.targets == ["/image.cgi"] * 2


@pytest.mark.asyncio
async def test_certificate_is_pinned_before_the_login_is_sent(tmp_path: Path) -> None:
    (tmp_path / "camera.pem").write_bytes(self_signed_certificate())
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(tmp_path / "camera.pem")
    async with SnapshotCamera("digest").serving(tls) as camera:
        url, pins = camera.url().replace("http", "https"), CertificatePins()
        await pins.put(("127.0.0.1", camera.port), "0" * 64)
        with pytest.raises(ConnectFailed, match="has changed") as caught:
            await open_camera(url, TcpDialler(), None, pins=pins)
        assert not camera.targets
        run = await SteppedSession().open(f"{url}#fps=2#{str(caught.value).rpartition('#')[2]}")
        await run.fetch(2)
        run.stream.close()
    assert len(run.sink.pieces) == 3


@pytest.mark.asyncio
async def test_recorder_and_probe_take_a_snapshot_address() -> None:
    sink = MemoryPieceSink()
    manager = ConnectionManager(
        sink=sink, clock=SystemClock(), random=Random(1), dialler=TcpDialler(), epoch=1
    )
    async with SnapshotCamera("digest").serving() as camera, asyncio.timeout(60):
        url = camera.url("/a#fps=25")
        (track,) = (await play_camera(url, 0.05, None)).report.tracks
        manager.apply([CameraSpec(tenant=KEY.tenant, camera=KEY.camera, url=url)])
        running = asyncio.create_task(manager.run())
        while len(sink.pieces) < 4:
            await asyncio.sleep(0.01)
        (status,) = manager.status()
        running.cancel()
        await asyncio.wait([running])
    assert (track.codec, track.width, track.height) == ("jpeg", 320, 96)
    assert (status.state, len(sink.sessions)) == ("recording", 1)


@pytest.mark.parametrize(
    ("address", "interval_us"),
    [
        ("http://cam/cgi-bin/snapshot.cgi", S),
        ("https://a:b#fps=9@cam/ISAPI/Streaming/channels/101/picture", S),
        ("HTTP://cam/api.cgi?cmd=Snap", S),
        ("http://cam/one#fps=.5", 2 * S),
        ("http://cam/video.mjpg", None),
        ("http://images.example/live", None),
        ("https://cam/image/live.m3u8", None),
        ("rtsp://cam/jpeg", None),
    ],
)
def test_snapshot_addresses_are_recognised(address: str, interval_us: int | None) -> None:
    found = parse_snapshot_address(address)
    assert (found and found.interval_us) == interval_us


@pytest.mark.parametrize("rate", ["0", "26", "nan", "", "-1"])
def test_invalid_rate_is_refused(rate: str) -> None:
    with pytest.raises(ConnectFailed, match=r"0\.1 to 25"):
        parse_snapshot_address(f"http://cam/a.jpg#fps={rate}")

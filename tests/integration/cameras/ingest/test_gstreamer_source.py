"""Cameras without RTSP, simulated with common programs: their media is recorded unchanged."""

import asyncio
import os
import signal
import socket
import subprocess
import time
from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from contextlib import ExitStack, asynccontextmanager, contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from itertools import islice
from pathlib import Path
from random import Random
from threading import Thread

import av
import numpy as np
import psutil
import pytest
from testlib.ports import free_port
from testlib.requirements import require
from tests.fakes.memory_sink import MemoryPieceSink

from kilocam.cameras.ingest import CameraSpec, ConnectFailed, ConnectionManager, TcpDialler, connect
from kilocam.cameras.ingest.gstreamer_source import connect_camera, gstreamer_pipeline_for
from kilocam.cameras.recorders.camera_status_writer import CameraStatusWriter
from kilocam.cameras.simulate import CameraGroup, SimulatedFleet, Simulator
from kilocam.core import (
    CameraKey,
    CameraSession,
    GapCause,
    GStreamerElement,
    GStreamerPipeline,
    SystemClock,
)
from kilocam.media.bitstream import H264NalKind, h264_nal_kind
from kilocam.media.codecs import GStreamerPipelines, MediaFile, decode_pictures, open_media
from kilocam.media.rtsp import AccessUnit, AccessUnitReader, Credentials, UnitKind
from kilocam.run.installation.camera_status_reader import CameraStatusReader

pytestmark = pytest.mark.needs("gstreamer", "ffmpeg")

# Audio that always changes, so that no two frames are the same.
FILM = (
    "ffmpeg -v error -f lavfi -i testsrc2=size=320x240:rate=15 "
    "-f lavfi -i aevalsrc=0.5*sin(2*PI*(300+100*t)*t):s=48000 -t 60 "
    "-c:v libx264 -preset veryfast -bf 0 -g 15 -slices 2 -c:a aac -b:a 64k"
)
FRAMES = 45
"""Frames of 3 s."""
UNUSED = Path("/dev/null")
"""Only folders need a directory for notes."""
SLICES = (H264NalKind.SLICE, H264NalKind.IDR)


@pytest.fixture(scope="module")
def video_file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    file = tmp_path_factory.mktemp("film") / "film.mp4"
    subprocess.run([*FILM.split(), str(file)], check=True, timeout=60)
    return file


@contextmanager
def program(*command: str) -> Iterator[None]:
    with subprocess.Popen(command, stdin=subprocess.DEVNULL) as running:
        try:
            yield
        finally:
            running.kill()


@contextmanager
def sent(video_file: Path, *to: str) -> Iterator[None]:
    """Send the film in real time, unchanged unless `to` says otherwise."""
    copied = () if "-c:v" in to else ("-c", "copy")
    given = ("-re", "-i", str(video_file))
    with program("ffmpeg", "-v", "quiet", *given, *copied, *to):
        yield


@contextmanager
def srt(video_file: Path, _: Path) -> Iterator[str]:
    url = f"srt://127.0.0.1:{free_port(socket.SOCK_DGRAM)}"
    with sent(video_file, "-f", "mpegts", f"{url}?mode=listener"):
        yield url


@contextmanager
def udp(video_file: Path, _: Path) -> Iterator[str]:
    url = f"udp://127.0.0.1:{free_port(socket.SOCK_DGRAM)}"
    with sent(video_file, "-f", "mpegts", f"{url}?pkt_size=1316"):
        yield url


@contextmanager
def rtp(video_file: Path, _: Path) -> Iterator[str]:
    url = f"rtp://127.0.0.1:{free_port(socket.SOCK_DGRAM)}"
    with sent(video_file, "-f", "rtp_mpegts", url):
        yield f"{url}?encoding-name=MP2T"


@contextmanager
def web(folder: Path) -> Iterator[str]:
    """Serve the files of a folder."""

    class Handler(SimpleHTTPRequestHandler):
        def log_message(self, *_: object) -> None:
            """Nobody wants to know."""

    serve = partial(Handler, directory=str(folder))
    with ThreadingHTTPServer(("127.0.0.1", 0), serve) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@contextmanager
def hls(video_file: Path, folder: Path) -> Iterator[str]:
    listed = ("-hls_time", "1", "-hls_list_size", "8", "-hls_flags", "delete_segments")
    playlist = folder / "live.m3u8"
    with web(folder) as url, sent(video_file, "-f", "hls", *listed, str(playlist)):
        while not playlist.exists():
            time.sleep(0.1)
        yield f"{url}/live.m3u8"


@contextmanager
def rtmp(video_file: Path, folder: Path) -> Iterator[str]:
    """With nginx, to which cameras send and from which players read."""
    require("nginx-rtmp")
    port = free_port()
    (folder / "nginx.conf").write_text(
        f"load_module /usr/lib/nginx/modules/ngx_rtmp_module.so; daemon off; pid {folder}/pid; "
        f"error_log {folder}/log; events {{}} rtmp {{ access_log off; "
        f"server {{ listen 127.0.0.1:{port}; application live {{ live on; }} }} }}"
    )
    url = f"rtmp://127.0.0.1:{port}/live/gate"
    nginx = ("nginx", "-p", str(folder), "-c", str(folder / "nginx.conf"), "-e", "stderr")
    with program(*nginx), sent(video_file, "-f", "flv", url):
        yield url


@contextmanager
def file(video_file: Path, _: Path) -> Iterator[str]:
    yield f"file://{video_file}"


@asynccontextmanager
async def recorded(
    *urls: str, notes: Path = UNUSED
) -> AsyncIterator[tuple[ConnectionManager, MemoryPieceSink]]:
    """Record while the block runs; cameras are named by their numbers."""
    sink, pipelines = MemoryPieceSink(), GStreamerPipelines(notes)
    ingest = ConnectionManager(
        sink=sink,
        clock=SystemClock(),
        random=Random(1),
        dialler=TcpDialler(),
        epoch=1,
        runner=pipelines,
    )
    ingest.apply(CameraSpec(tenant="default", camera=str(n), url=u) for n, u in enumerate(urls))
    running = asyncio.create_task(ingest.run())
    try:
        yield ingest, sink
    finally:
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
        await pipelines.close()
        assert ingest.crashes == 0


def pipelines_running() -> list[psutil.Process]:
    """Process ids of the running pipelines, the oldest first."""
    (mother,) = (
        p for p in psutil.Process().children() if "gstreamer_child" in " ".join(p.cmdline())
    )
    return sorted(mother.children(), key=lambda each: each.create_time())


@pytest.mark.asyncio
@pytest.mark.parametrize(
    ("stroke", "why"), [(signal.SIGSEGV, "crashed (SIGSEGV)"), (signal.SIGSTOP, "hung")]
)
async def test_crashed_pipeline_is_restarted_and_affects_no_other(
    video_file: Path, stroke: signal.Signals, why: str
) -> None:
    async with (
        Simulator(SimulatedFleet(groups=[CameraGroup(source=video_file, count=2)])) as simulator,
        recorded(f"file://{video_file}", simulator.url(0), f"gst+{simulator.url(1)}") as (_, sink),
    ):
        async with asyncio.timeout(60):
            while len({piece.camera for piece in sink.pieces}) < 3:
                await asyncio.sleep(0.1)
            first = next(s for s in sink.sessions if s.source.startswith("file"))
            number = [
                s.source for s in sink.sessions if "//127" not in s.source or "gst" in s.source
            ]
            pipelines_running()[number.index(first.source)].send_signal(stroke)
            while sum(s.camera == "0" for s in sink.sessions) < 2:
                await asyncio.sleep(0.1)
    assert sorted(s.camera for s in sink.sessions) == ["0", "0", "1", "2"]
    gap_details = {(camera, gap.detail) for camera, gap in sink.gaps if gap.detail}
    assert [(camera, why in detail) for camera, detail in gap_details] == [("0", True)]


@pytest.mark.asyncio
async def test_pipeline_with_too_much_memory_is_ended() -> None:
    large = {"caps": "video/x-raw,width=1920,height=1080"}
    endless = {"max-size-buffers": "0", "max-size-bytes": "0", "max-size-time": "0"}
    greedy = (
        GStreamerElement(factory="videotestsrc"),
        GStreamerElement(factory="capsfilter", properties=large),
        GStreamerElement(factory="queue", properties=endless),
        GStreamerElement(factory="identity", properties={"sleep-time": "1000000"}),
        GStreamerElement(factory="decodebin"),
    )
    pipelines = GStreamerPipelines(UNUSED)
    try:
        run = await pipelines.start(GStreamerPipeline(address="-", shown="", elements=greedy))
        watcher = asyncio.create_task(connect(run.url, TcpDialler()))
        async with asyncio.timeout(30):
            await run.gone.wait()
        assert "memory" in run.why
        (await watcher).connection.close()
    finally:
        await pipelines.close()


@pytest.mark.asyncio
async def test_playlist_with_local_files_is_refused(video_file: Path, tmp_path: Path) -> None:
    """An HLS playlist names further files, and GStreamer would play any of them."""
    secret = tmp_path / "secret.ts"
    copy = ["ffmpeg", "-v", "error", "-i", str(video_file), "-c", "copy", str(secret)]
    subprocess.run(copy, check=True, timeout=60)
    (tmp_path / "web").mkdir()
    listed = f"#EXTM3U\n#EXT-X-TARGETDURATION:60\n#EXTINF:60,\nfile://{secret}\n#EXT-X-ENDLIST\n"
    for name in ("list.m3u8", "video"):
        (tmp_path / "web" / name).write_text(listed)
    pipelines = GStreamerPipelines(UNUSED)
    try:
        with web(tmp_path / "web") as url:
            for name in ("list.m3u8", "video"):
                with pytest.raises(ConnectFailed, match="this machine"):
                    await connect_camera(f"{url}/{name}", TcpDialler(), pipelines)
    finally:
        await pipelines.close()


@pytest.mark.asyncio
async def test_invalid_pipeline_affects_no_other(video_file: Path) -> None:
    pipelines = GStreamerPipelines(UNUSED)
    missing = GStreamerPipeline(
        address="-", shown="", elements=(GStreamerElement(factory="nosuchelement"),)
    )
    odd = GStreamerPipeline(
        address="-", shown="", elements=(GStreamerElement(factory="fakesrc"),)
    )  # no caps to set
    try:
        for bad in (missing, odd):
            run = await pipelines.start(bad)
            with pytest.raises(ConnectFailed):
                await connect(run.url, TcpDialler())
            run.stop()
        good = await connect_camera(f"file://{video_file}", TcpDialler(), pipelines)
        good.connection.close()
    finally:
        await pipelines.close()


@pytest.mark.asyncio
async def test_reason_of_an_early_pipeline_failure_is_reported() -> None:
    pipelines = GStreamerPipelines(UNUSED)
    try:
        for _ in range(10):
            with pytest.raises(ConnectFailed, match="not found"):
                await connect_camera("file:///nonesuch", TcpDialler(), pipelines)
    finally:
        await pipelines.close()


@pytest.mark.asyncio
async def test_missing_gstreamer_is_reported_with_the_package() -> None:
    pipelines = GStreamerPipelines(UNUSED, "/usr/bin/false")
    with pytest.raises(ConnectFailed, match="apt-get install"):
        await connect_camera("rtmp://127.0.0.1/live/gate", TcpDialler(), pipelines)
    await pipelines.close()


@pytest.mark.asyncio
async def test_motion_jpeg_is_converted_to_h264(video_file: Path) -> None:
    url = f"http://127.0.0.1:{free_port()}/video.mjpg"
    coded = ("-an", "-c:v", "mjpeg", "-q:v", "2", "-f", "mpjpeg", "-listen", "1")
    with sent(video_file, *coded, url):
        async with recorded(url) as (ingest, sink):
            await until_recorded(ingest, sink)
    (track,) = sink.sessions[-1].tracks
    assert track.codec == "h264"
    decoder = av.CodecContext.create("h264", "r")
    packets = [b"".join(b"\0\0\0\1" + nal for nal in unit.units) for unit in units(sink)]
    shown = [f for data in packets for f in decoder.decode(av.Packet(data))][:FRAMES]
    assert len(shown) > FRAMES // 2
    first = islice(decode_pictures(video_file), 3 * FRAMES)  # sending begins with the connection
    original = [np.asarray(picture.mean(axis=2)) for picture in first]
    for frame in shown[::10]:
        picture = frame.to_ndarray(format="rgb24").mean(axis=2)
        errors = [np.mean((picture - other) ** 2) for other in original]
        assert 10 * np.log10(255**2 / min(errors)) > 30


@pytest.mark.asyncio
async def test_frames_that_arrive_together_stay_in_order(video_file: Path) -> None:
    """Frames that arrive together, as after a pause of a wireless network."""
    count = 20
    coded = ("-an", "-frames:v", str(count), "-c:v", "mjpeg", "-f", "mpjpeg", "-")
    command = ["ffmpeg", "-v", "error", "-i", str(video_file), *coded]
    pictures = subprocess.run(command, check=True, capture_output=True, timeout=60).stdout

    class Camera(SimpleHTTPRequestHandler):
        def do_GET(self) -> None:
            kind = "multipart/x-mixed-replace;boundary=ffmpeg"
            self.wfile.write(f"HTTP/1.0 200 OK\r\nContent-Type: {kind}\r\n\r\n".encode())
            self.wfile.write(pictures)
            self.rfile.read()  # until the client disconnects

        def log_message(self, *_: object) -> None:
            """Nobody wants to know."""

    with ThreadingHTTPServer(("127.0.0.1", 0), Camera) as server:
        Thread(target=server.serve_forever, daemon=True).start()
        async with recorded(f"http://127.0.0.1:{server.server_port}/") as (ingest, sink):
            await until_recorded(ingest, sink, frames=count - 1)
        server.shutdown()
    times = [unit.ts for unit in units(sink)]
    assert times == sorted(set(times))


async def until_recorded(
    ingest: ConnectionManager, sink: MemoryPieceSink, frames: int = FRAMES
) -> None:
    async with asyncio.timeout(60):
        while sum(piece.frames for piece in sink.pieces) < frames:
            await asyncio.sleep(0.1)
            assert not ingest.crashes


def units(sink: MemoryPieceSink, session: CameraSession | None = None) -> list[AccessUnit]:
    """NAL units of the last session or another one."""
    session = session or sink.sessions[-1]
    reader = AccessUnitReader(session.tracks)
    pieces = [p for p in sink.pieces if (p.camera, p.session) == (session.camera, session.session)]
    return [
        u for p in pieces for u in reader.feed(p.payload, p.media_ts if p.media_ts >= 0 else None)
    ]


def check_follows(received: list[bytes], sent_: list[bytes]) -> None:
    """The recorded frames are a continuous part of the sent ones."""
    assert received
    first = sent_.index(received[0])
    assert received == sent_[first : first + len(received)]


@pytest.mark.asyncio
async def test_video_and_audio_are_recorded_unchanged(video_file: Path, tmp_path: Path) -> None:
    with ExitStack() as senders:
        sources = hls, srt, udp, rtp, rtmp, file
        urls = [senders.enter_context(source(video_file, tmp_path)) for source in sources]
        async with recorded(*urls) as (_, sink):

            def frames(number: int) -> int:
                return sum(each.frames for each in sink.pieces if each.camera == str(number))

            await until(lambda: min(map(frames, range(len(urls)))) >= FRAMES, within_s=60)
    last = {session.camera: session for session in sink.sessions}
    assert len(last) == len(sources)
    original = open_media(video_file)
    for session in last.values():
        print(session.source)  # names the source if it fails
        check_unchanged(units(sink, session), original)


def check_unchanged(came: list[AccessUnit], original: MediaFile) -> None:
    assert original.video is not None
    assert original.audio is not None
    pictures = [u for unit in came for u in unit.units if unit.kind is UnitKind.H264]
    check_follows(
        [nal for nal in pictures if h264_nal_kind(nal) in SLICES],
        [nal for s in original.video.samples for nal in s.units if h264_nal_kind(nal) in SLICES],
    )
    check_follows(
        [unit.units[0] for unit in came if unit.kind is UnitKind.AAC],
        [sample.units[0] for sample in original.audio.samples],
    )


def waiting_bytes(port: int) -> int:
    """Bytes in the kernel's buffer of a UDP port."""
    sockets = [line.split() for line in Path("/proc/net/udp").read_text().splitlines()]
    (mine,) = (each for each in sockets if each[1].endswith(f":{port:04X}"))
    return int(mine[4].partition(":")[2], 16)


@pytest.mark.asyncio
async def test_udp_packets_are_read_at_once_by_a_single_camera(
    video_file: Path, tmp_path: Path
) -> None:
    """Waiting packets got increasingly late timestamps, until some were lost."""
    pipelines = GStreamerPipelines(UNUSED)
    try:
        with udp(video_file, tmp_path) as url:
            pipeline = gstreamer_pipeline_for(url)
            assert pipeline is not None
            run = await pipelines.start(pipeline)
            port = int(run.url.split(":")[2].partition("/")[0])
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            writer.write(f"DESCRIBE {run.url} RTSP/1.0\r\nCSeq: 1\r\n\r\n".encode())
            await reader.readuntil(b"m=video")  # it has started and has no client yet
            with pytest.raises(ConnectFailed, match="in use") as caught:
                await connect_camera(url, TcpDialler(), pipelines)
            assert caught.value.cause is GapCause.NOT_CONNECTED
            await asyncio.sleep(1)  # the input: a second of packets that no client takes
            await until(lambda: not waiting_bytes(int(url.rpartition(":")[2])))
            writer.close()
    finally:
        await pipelines.close()


def has_reason(sink: MemoryPieceSink, shown: str, keyword: str) -> bool:
    """Whether a gap of this camera has a reason with `keyword`."""
    details = [gap.detail for _, gap in sink.gaps if gap.detail.startswith(shown)]
    return any(keyword in detail.removeprefix(shown) for detail in details)


@pytest.mark.asyncio
async def test_missing_video_is_reported_without_a_gstreamer_error(
    video_file: Path,
) -> None:
    srt = f"srt://127.0.0.1:{free_port(socket.SOCK_DGRAM)}"
    http = f"http://127.0.0.1:{free_port()}/video"
    with sent(video_file, "-f", "mpegts", f"{srt}?mode=listener&passphrase=right-phrase"):
        async with recorded(f"{srt}?passphrase=wrong-phrase", http) as (_, sink):
            await until(lambda: has_reason(sink, f"{srt}?passphrase=***: ", "authenticate"))
            await until(lambda: has_reason(sink, f"{http}: ", "port"))


@pytest.mark.asyncio
async def test_camera_with_a_new_codec_is_reconnected(video_file: Path) -> None:
    url = f"udp://127.0.0.1:{free_port(socket.SOCK_DGRAM)}"
    async with recorded(url) as (ingest, sink):
        with sent(video_file, "-f", "mpegts", f"{url}?pkt_size=1316"):
            await until_recorded(ingest, sink, frames=10)
        with sent(video_file, "-c:v", "mpeg2video", "-f", "mpegts", f"{url}?pkt_size=1316"):
            await until(lambda: len(sink.sessions) == 2)
    # The end of the old stream may be noticed long before the new one is known.
    assert has_reason(sink, f"{url}: ", "something else") or has_reason(sink, f"{url}: ", "its end")


def cut(video_file: Path, start: int, to: Path) -> list[bytes]:
    """A second of the film as a file that does not change; returns its slices."""
    given = ("-ss", str(start), "-t", "1", "-i", str(video_file), "-c", "copy", str(to))
    subprocess.run(["ffmpeg", "-v", "error", *given], check=True, timeout=60)
    stands_still(to)
    video = open_media(to).video
    assert video is not None
    return slices(unit for sample in video.samples for unit in sample.units)


def stands_still(file: Path) -> None:
    os.utime(file, (0, 0))


def slices(nals: Iterable[bytes]) -> list[bytes]:
    return [nal for nal in nals if h264_nal_kind(nal) in SLICES]


def played(sink: MemoryPieceSink) -> list[list[bytes]]:
    """The slices of each session."""
    return [
        slices(n for u in units(sink, session) if u.kind is UnitKind.H264 for n in u.units)
        for session in sink.sessions
    ]


async def until(true: Callable[[], bool], within_s: float = 30) -> None:
    async with asyncio.timeout(within_s):
        while not true():
            await asyncio.sleep(0.1)


@pytest.mark.asyncio
async def test_videos_of_a_folder_are_recorded_once_and_in_order(
    video_file: Path, tmp_path: Path
) -> None:
    folder, notes = tmp_path / "clips of the gate", tmp_path / "notes"
    (folder / "2026").mkdir(parents=True)
    url = folder.as_uri()
    ninth = cut(video_file, 0, folder / "2026" / "clip 9.mp4")
    (folder / "2026" / "clip 10.mp4").write_bytes(b"no film" * 1000)
    stands_still(folder / "2026" / "clip 10.mp4")
    (folder / "2026" / "clip 10.jpg").write_bytes(b"a picture")
    eleventh = cut(video_file, 10, folder / "2026" / "clip 11.mkv")
    last = folder / "2026" / "clip 12.mp4"
    twelfth = cut(video_file, 20, last)

    async with recorded(url, notes=notes) as (ingest, sink):

        def waits_while_it_is_written() -> bool:
            last.touch()
            reason = ingest.status()[0].reason
            return "clip 12.mp4" in reason and "written" in reason

        await until(waits_while_it_is_written)
        assert played(sink) == [ninth, eleventh]
        assert has_reason(sink, f"{url}: ", "clip 10.mp4")
        stands_still(last)
        await until(lambda: "after clip 12.mp4" in ingest.status()[0].reason)
        assert played(sink)[2:] == [twelfth]
    thirteenth = cut(video_file, 30, folder / "2026" / "clip 13.mp4")
    async with recorded(url, notes=notes) as (ingest, sink):
        await until(lambda: "after clip 13.mp4" in ingest.status()[0].reason)
        assert played(sink) == [thirteenth]


@pytest.mark.asyncio
async def test_video_in_a_folder_cannot_name_other_files(video_file: Path, tmp_path: Path) -> None:
    secret = tmp_path / "secret.ts"
    copy = ["ffmpeg", "-v", "error", "-i", str(video_file), "-c", "copy", str(secret)]
    subprocess.run(copy, check=True, timeout=60)
    (tmp_path / "clips").mkdir()
    listed = f"#EXTM3U\n#EXT-X-TARGETDURATION:60\n#EXTINF:60,\nfile://{secret}\n#EXT-X-ENDLIST\n"
    (tmp_path / "clips" / "list.mp4").write_text(listed)
    stands_still(tmp_path / "clips" / "list.mp4")
    async with recorded((tmp_path / "clips").as_uri(), notes=tmp_path / "notes") as (_, sink):
        await until(lambda: any("this machine" in g.detail for _, g in sink.gaps))
        assert not sink.sessions


@pytest.mark.asyncio
async def test_pipeline_graph_has_no_credentials(video_file: Path, tmp_path: Path) -> None:
    known = Credentials(user="admin", password="hunter2")
    fleet = SimulatedFleet(groups=[CameraGroup(source=video_file)])
    async with Simulator(fleet, credentials=known) as simulator:
        url = simulator.url(0).replace("rtsp://", "gst+rtsp://admin:hunter2@")
        async with recorded(url) as (ingest, sink):
            await until_recorded(ingest, sink)
            CameraStatusWriter(tmp_path / "r.cameras.json").write(ingest.status(), 1)
            graph = await CameraStatusReader(tmp_path).graph(CameraKey("default", "0"))
    assert graph.startswith("digraph pipeline {")
    for shown in ("GstRTSPSrc", "GstRtpH264Pay", "video/x-h264", "->", "[>]"):
        assert shown in graph
    for secret in ("hunter", "admin", "://"):
        assert secret not in graph


@pytest.mark.asyncio
async def test_pipeline_graph_has_no_address_from_caps() -> None:
    caps = 'video/x-raw,width=320,height=240,a-control=(string)"rtsp://admin:hunter2@cam/1"'
    elements = (
        GStreamerElement(factory="videotestsrc", properties={"is-live": "true"}),
        GStreamerElement(factory="capsfilter", properties={"caps": caps}),
        GStreamerElement(factory="decodebin"),
    )
    pipelines = GStreamerPipelines(UNUSED)
    try:
        run = await pipelines.start(GStreamerPipeline(address="-", shown="", elements=elements))
        connected = await connect(run.url, TcpDialler())
        reader, writer = await asyncio.open_unix_connection(f"\0{run.graph}")
        graph = (await reader.read()).decode()
        writer.close()
        connected.connection.close()
    finally:
        await pipelines.close()
    assert "a-control: " in graph
    assert "***" in graph
    assert "hunter2" not in graph

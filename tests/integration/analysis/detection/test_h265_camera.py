"""A simulated H.265 camera is recorded and analysed."""

import asyncio
from fractions import Fraction
from pathlib import Path
from random import Random

import av
import pytest
from av.video.stream import VideoStream
from tests.fakes.encoded_footage import pictures_of
from tests.fakes.memory_sink import MemoryPieceSink

from kilocam.analysis.detection.detector import SsdliteDetector
from kilocam.analysis.detection.pipeline import AnalysisTask, DetectionState, WindowAnalyser
from kilocam.analysis.picture_reader import PictureReader
from kilocam.cameras.ingest import CameraSpec, ConnectionManager, TcpDialler
from kilocam.cameras.ingest.probe import play_camera
from kilocam.cameras.simulate import CameraGroup, SimulatedFleet, Simulator
from kilocam.core import CameraKey, CameraSession, GopRef, Piece, SystemClock, Window
from kilocam.recording.log.gop_tracker import GopTracker

KEY = CameraKey("default", "gate")


@pytest.fixture(scope="module")
def film(street: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """6 s of the street as H.265 in MP4, a key frame a second."""
    file = tmp_path_factory.mktemp("film") / "street.mp4"
    with av.open(str(file), "w") as out:
        params = "keyint=10:min-keyint=10:scenecut=0:bframes=0"
        params += ":pools=none:frame-threads=1:log-level=none"
        options = {"preset": "ultrafast", "crf": "26", "x265-params": params}
        stream = out.add_stream("libx265", rate=Fraction(10), options=options)
        assert isinstance(stream, VideoStream)
        stream.cctx.width, stream.cctx.height, stream.cctx.pix_fmt = 640, 360, "yuv420p"
        for number, picture in enumerate(pictures_of(street, 200, 60)):
            small = picture.reformat(640, 360, "yuv420p")
            small.pts, small.time_base = number, Fraction(1, 10)
            out.mux(stream.encode(small))
        out.mux(stream.encode(None))
    return file


async def _recorded(url: str, key_frames: int) -> MemoryPieceSink:
    sink = MemoryPieceSink()
    ingest = ConnectionManager(
        sink=sink, clock=SystemClock(), random=Random(1), dialler=TcpDialler(), epoch=1
    )
    ingest.apply([CameraSpec(tenant=KEY.tenant, camera=KEY.camera, url=url)])
    running = asyncio.create_task(ingest.run())
    async with asyncio.timeout(60):
        while sum(bool(piece.key_us) for piece in sink.pieces) < key_frames:
            await asyncio.sleep(0.05)
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)
    assert ingest.crashes == 0
    return sink


def _windows(session: CameraSession, pieces: list[Piece]) -> list[GopRef]:
    """The first offer of each window; some are offered again with their onset."""
    tracker, windows = GopTracker(), dict[int, GopRef]()
    for piece in pieces:
        if ref := tracker.feed(session, piece, len(piece.payload)):
            windows.setdefault(ref.start_us, ref)
    return [*windows.values()]


@pytest.mark.asyncio
async def test_h265_camera_is_recorded_and_analysed(film: Path, detector: SsdliteDetector) -> None:
    async with Simulator(SimulatedFleet(groups=[CameraGroup(source=film, count=1)])) as simulator:
        url = simulator.url(0)
        sample, sink = await asyncio.gather(play_camera(url, 3, None), _recorded(url, 5))
    (track,) = sample.report.tracks
    assert (track.codec, track.width, track.height) == ("h265", 640, 360)
    assert (round(track.fps), track.key_frame_s) == (10, 1.0)
    (session,) = sink.sessions
    windows = _windows(session, sink.pieces)
    keys = {piece.key_us for piece in sink.pieces if piece.key_us}
    assert len(windows) >= 3
    assert {ref.codec for ref in windows} == {"h265"}
    assert {ref.start_us for ref in windows} <= keys
    assert windows[0].complexity == 0.0  # of the window before it
    assert all(ref.complexity > 0 for ref in windows[1:])
    looker, memory = WindowAnalyser(detector, PictureReader()), DetectionState()
    for ref in windows[:3]:
        outcome = looker.analyse(_task(ref, session, sink.pieces, memory))
        memory = outcome.state
        assert sum(found.label == "person" for found in outcome.findings.objects) >= 2


def _task(
    ref: GopRef, session: CameraSession, pieces: list[Piece], memory: DetectionState
) -> AnalysisTask:
    return AnalysisTask(
        key=KEY,
        window=Window(
            tenant=ref.tenant,
            camera=ref.camera,
            start_us=ref.start_us,
            end_us=ref.start_us + 1_000_000,
        ),
        previous=None,
        is_complete=False,
        footage=tuple((session, piece) for piece in pieces if piece.wall_us >= ref.gop_us),
        state=memory,
    )

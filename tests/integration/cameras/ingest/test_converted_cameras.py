"""Cameras whose packets GStreamer has to unpack or convert."""

import asyncio
import subprocess
from collections.abc import Callable
from itertools import pairwise
from pathlib import Path

import pytest
from bench import camera_matrix
from testlib.ports import free_port
from tests.integration.cameras.ingest.test_encrypted_cameras import certificate  # noqa: F401
from tests.integration.cameras.ingest.test_gstreamer_source import program, recorded, sent

from kilocam.media.rtsp import AccessUnit, AccessUnitReader, UnitKind

SERVER = Path(camera_matrix.__file__).with_name("gst_server.py")
pytestmark = [pytest.mark.asyncio, pytest.mark.needs("gstreamer")]


async def record_until(url: str, is_enough: Callable[[list[AccessUnit]], bool]) -> list[AccessUnit]:
    """The access units of the newest session; the server may not listen at the first attempts."""
    async with recorded(url) as (_, sink), asyncio.timeout(90):
        while True:
            await asyncio.sleep(0.2)
            for session in sink.sessions[-1:]:
                reader = AccessUnitReader(session.tracks)
                pieces = (each for each in sink.pieces if each.session == session.session)
                units = [unit for piece in pieces for unit in reader.feed(piece.payload)]
                if is_enough(units):
                    return units


async def test_quirk_24_mpeg_ts_in_rtp_is_unpacked() -> None:
    port = free_port()
    pipeline = (
        "( videotestsrc is-live=true ! video/x-raw,width=160,height=96,framerate=15/1 ! x264enc "
        "tune=zerolatency key-int-max=5 ! mpegtsmux ! rtpmp2tpay name=pay0 )"
    )
    with program("/usr/bin/python3", str(SERVER), str(port), "", pipeline):
        units = await record_until(f"rtsp://127.0.0.1:{port}/0", lambda units: len(units) > 5)
    assert {unit.kind for unit in units} == {UnitKind.H264}


async def test_unknown_codec_of_an_encrypted_camera_is_converted(certificate: Path) -> None:  # noqa: F811
    port = free_port()
    pipeline = (
        "( videotestsrc is-live=true ! video/x-raw,width=160,height=96,framerate=15/1 "
        "! vp8enc deadline=1 keyframe-max-dist=5 ! rtpvp8pay name=pay0 )"
    )
    with program("/usr/bin/python3", str(SERVER), str(port), str(certificate), pipeline):
        units = await record_until(f"rtsps://127.0.0.1:{port}/0", lambda units: len(units) > 5)
    assert {unit.kind for unit in units} == {UnitKind.H264}


async def test_opus_frames_follow_each_other_in_mpeg_ts_over_http(tmp_path: Path) -> None:
    film, url = tmp_path / "film.mkv", f"http://127.0.0.1:{free_port()}"
    make = "ffmpeg -v error -f lavfi -i testsrc2=64x64:5 -f lavfi -i sine -t 20 -g 5 -c:a libopus"
    subprocess.run([*make.split(), "-c:v", "libx264", str(film)], check=True, timeout=60)
    with sent(film, "-f", "mpegts", "-listen", "1", url):
        units = await record_until(url, lambda units: len(units) > 60)
    times = [unit.ts for unit in units if unit.kind is UnitKind.OPUS]
    assert len(times) > 20
    assert all(abs(later - earlier - 960) <= 1 for earlier, later in pairwise(times))

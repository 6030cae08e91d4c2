"""`tools/kcw2mp4.py` converts a file of the log without importing Kilocam."""

import base64
import json
import os
import shutil
import struct
import subprocess
import sys
from pathlib import Path

import pytest
from tests.fakes.pieces import GATE, START_US
from tests.fakes.result_cache import film_cache
from tests.integration.recording.log.conftest import OpenLog

from kilocam.core import CameraSession, Piece, PieceFlag, Track
from kilocam.media.codecs import PatternSpec, pattern_media
from kilocam.media.rtsp import frame
from kilocam.media.rtsp.packetize import packetize_aac, packetize_h264
from kilocam.recording.log import log_files

SCRIPT = Path(__file__).parents[4] / "tools" / "kcw2mp4.py"
MEDIA = pattern_media(PatternSpec(seconds=4, sound=True), cache=film_cache())


@pytest.fixture
def file(tmp_path: Path, open_log: OpenLog) -> Path:
    """A sealed file of a camera with video and audio."""
    assert MEDIA.video is not None
    assert MEDIA.audio is not None
    sets = ",".join(base64.b64encode(x).decode() for x in MEDIA.video.parameter_sets)
    tracks = (
        Track(
            index=0,
            media="video",
            codec="h264",
            payload_type=96,
            clock_rate=90000,
            channels=0,
            rtp_channel=0,
            rtcp_channel=1,
            fmtp=f"packetization-mode=1;sprop-parameter-sets={sets}",
        ),
        Track(
            index=1,
            media="audio",
            codec="mpeg4-generic",
            payload_type=97,
            clock_rate=MEDIA.audio.clock_rate,
            channels=MEDIA.audio.channels,
            rtp_channel=2,
            rtcp_channel=3,
            fmtp=f"mode=AAC-hbr;config={MEDIA.audio.config.hex()}",
        ),
    )
    writer = open_log()
    writer.open_session(
        CameraSession(
            tenant=GATE.tenant,
            camera=GATE.camera,
            session=1,
            epoch=writer.epoch,
            started_us=START_US,
            source="rtsp://x",
            sdp=b"",
            tracks=tracks,
        )
    )
    for at, payload in payloads():
        writer.append(
            Piece(
                tenant=GATE.tenant,
                camera=GATE.camera,
                session=1,
                wall_us=START_US + at,
                duration_us=500_000,
                media_ts=0,
                key_offset=-1,
                key_us=0,
                flags=PieceFlag.NONE,
                packets=1,
                frames=1,
                complexity=0.0,
                sampled=0,
                payload=payload,
            )
        )
    writer.close()
    return log_files([tmp_path / "log"])[0]


def payloads() -> list[tuple[int, bytes]]:
    """Both tracks in pieces of half a second, as a camera sends them."""
    found: dict[int, bytes] = {}
    sequence = 0
    for channel, track in ((0, MEDIA.video), (2, MEDIA.audio)):
        assert track is not None
        for sample in track.samples:
            pack = packetize_h264(sample.units) if channel == 0 else packetize_aac(sample.units[0])
            half = sample.pts * 2 // track.clock_rate
            for number, body in enumerate(pack):
                marker = 0x80 if number == len(pack) - 1 else 0
                sequence = (sequence + 1) & 0xFFFF
                head = struct.pack(
                    ">BBHII", 0x80, 96 + channel // 2 | marker, sequence, sample.pts, 7
                )
                found[half] = found.get(half, b"") + frame(channel, head + body)
    return [(half * 500_000, found[half]) for half in sorted(found)]


def run(*arguments: str | Path, path: str = os.environ["PATH"]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [sys.executable, "-I", SCRIPT, *arguments],
        capture_output=True,
        text=True,
        check=False,
        env={"PATH": path},
    )


def probed(file: Path, stream: str) -> tuple[str, int]:
    found = subprocess.run(
        f"ffprobe -v error -count_frames -select_streams {stream} -of json "
        f"-show_entries stream=codec_name,nb_read_frames {file}".split(),
        capture_output=True,
        check=True,
    )
    [entry] = json.loads(found.stdout)["streams"]
    assert not found.stderr
    return entry["codec_name"], int(entry["nb_read_frames"])


@pytest.mark.needs("ffmpeg")
def test_mp4_has_all_video_and_audio_frames(file: Path, tmp_path: Path) -> None:
    assert MEDIA.video is not None
    assert MEDIA.audio is not None
    out = tmp_path / "gate.mp4"
    done = run(file, "-o", out)
    assert (done.returncode, done.stderr) == (0, "")
    assert str(out) in done.stdout
    assert probed(out, "v:0") == ("h264", len(MEDIA.video.samples))
    codec, frames = probed(out, "a:0")
    assert codec == "aac"
    assert abs(frames - len(MEDIA.audio.samples)) <= 1  # a decoder's first frame is its delay


def test_output_without_ffmpeg_is_playable(file: Path, tmp_path: Path) -> None:
    assert MEDIA.video is not None
    done = run(file, "--camera", "default/gate", "-o", tmp_path / "gate.mp4", path="/nonexistent")
    assert done.returncode == 0
    assert probed(tmp_path / "gate.h264", "v:0") == ("h264", len(MEDIA.video.samples))
    assert probed(tmp_path / "gate.aac", "a:0")[0] == "aac"


def test_incomplete_file_is_converted_up_to_its_end(file: Path, tmp_path: Path) -> None:
    torn = tmp_path / "torn.kcw"
    shutil.copy(file, torn)
    os.truncate(torn, torn.stat().st_size // 2)
    assert run(torn, "-o", tmp_path / "torn.mp4").returncode == 0
    assert probed(tmp_path / "torn.mp4", "v:0")[1] > 5


def test_unknown_camera_is_reported_in_one_line(file: Path) -> None:
    done = run(file, "--camera", "default/roof")
    assert (done.returncode, done.stdout) == (1, "")
    [line] = done.stderr.splitlines()
    assert "default/roof" in line
    assert "default/gate" in line

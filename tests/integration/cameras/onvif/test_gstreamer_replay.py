"""A gap is filled from a replay server that shares no code with Kilocam: gst-rtsp-server's."""

import subprocess
from pathlib import Path

import pytest
from testlib.card_camera import GATE, card_camera

from kilocam.cameras.types.card_fills import FillState
from kilocam.media.rtsp import AccessUnitReader
from kilocam.recording.playback import FootageCache, FootageRange, export

pytestmark = pytest.mark.anyio


def frames(camera, track: int) -> list[bytes]:
    """Without parameter sets, and whatever the packets were: GStreamer makes other ones."""
    found, readers = [], {}
    for session, piece in camera.archive.pieces(GATE, camera.at(0), camera.at(40)):
        reader = readers.setdefault(session.session, AccessUnitReader(session.tracks))
        found += [unit.units[-1] for unit in reader.feed(piece.payload) if unit.track == track]
    return found


@pytest.mark.needs("gstreamer")
async def test_gap_is_filled_frame_for_frame_from_gstreamer(tmp_path):
    file = tmp_path / "card.mp4"
    async with card_camera(tmp_path / "whole") as whole:
        whole.record(0, 34)
        wanted = FootageRange(key=GATE, from_us=whole.at(0.01), to_us=whole.at(40))
        export(FootageCache(whole.archive), wanted, file)
    async with card_camera(tmp_path / "log", clock_offset_s=200) as camera:
        camera.record(0, 11.3)
        camera.record(24, 34)
        script = Path(__file__).with_name("gst_replay_server.py")
        argv = ["/usr/bin/python3", script, file, str(camera.card.origin_us)]
        with subprocess.Popen(argv, stdout=subprocess.PIPE) as server:
            try:
                camera.card.port = int(server.stdout.readline())
                [fill] = await camera.fill()
            finally:
                server.kill()
        assert (fill.state, fill.is_by_clock, fill.problem) == (FillState.FILLED, False, "")
        assert camera.card.played == []
        for track in (0, 1):
            assert frames(camera, track) == frames(whole, track)

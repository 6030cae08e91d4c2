"""A camera's rotation in playback, and its masks on footage from before and after a change."""

from dataclasses import replace

import av
import numpy as np
import pytest
from testlib.footage import GATE, T0, open_log
from testlib.video_files import samples_in

from kilocam.cameras.importing.file_pieces import FilePieces
from kilocam.core.types.rotation import RotatedMask, RotationHistory, rotate_points
from kilocam.media.codecs import UNALTERED_VIEW
from kilocam.media.codecs.clip_picture import take_clip_picture
from kilocam.recording.log import Archive
from kilocam.recording.playback import FootageCache, FootageRange, masked_view
from kilocam.recording.playback.clip import clip
from kilocam.recording.playback.clip_file import write_clip
from kilocam.recording.playback.live_muxer import LiveFormats, LiveMuxer
from kilocam.recording.playback.segment_muxer import init_name, make_init
from kilocam.recording.playback.snapshot import snapshot

pytestmark = pytest.mark.needs("ffmpeg")
LEFT_HALF = ((0.0, 0.0), (0.5, 0.0), (0.5, 1.0), (0.0, 1.0))


class Recorded:
    """A short session of a camera with a rotation."""

    def __init__(self, folder, film, rotation):
        self.file = folder / "out.mp4"
        pieces = list(FilePieces(film, film.name, GATE, T0))
        self.session = replace(pieces[0][0], source="rtsp://gate/", rotation=rotation)
        self.pieces = [piece for _, piece in pieces]
        writer = open_log(folder / "log")
        try:
            writer.open_session(self.session)
            for piece in self.pieces:
                writer.append(piece)
            assert writer.flush(60)
        finally:
            writer.close()
        self.library = FootageCache(Archive([folder / "log"]))

    def pictures(self, view):
        """The first picture of a snapshot, of playback and of a clip."""
        library, end_us = self.library, T0 + 1_000_000
        yield snapshot(library, GATE, T0, view).picture.luma()
        segment = library.segmenter.plan(GATE, T0, end_us, T0 + 900_000_000, view).segments[0]
        played = library.segments.make(GATE, segment.name, view)
        yield self._first(make_init(init_name(segment)) + played)
        wanted = FootageRange(key=GATE, from_us=T0, to_us=end_us, view=view)
        *_, made = write_clip(clip(library, wanted))
        yield self._first(take_clip_picture(made.read(0, made.size), 0, 1000))

    def _first(self, data):
        self.file.write_bytes(data)
        with av.open(str(self.file), format="mjpeg" if data[:2] == b"\xff\xd8" else None) as file:
            return next(file.decode(video=0)).to_ndarray(format="gray")


@pytest.fixture(scope="module")
def film(tmp_path_factory):
    return samples_in(tmp_path_factory.getbasetemp())("plain.mp4")


@pytest.mark.parametrize("rotation", [90, 180, 270])
def test_footage_is_turned_clockwise(film, tmp_path, rotation):
    with av.open(str(film)) as file:
        arrived = next(file.decode(video=0)).to_ndarray(format="gray")
    upright, recorded = np.rot90(arrived, -rotation // 90), Recorded(tmp_path, film, rotation)
    for picture in recorded.pictures(UNALTERED_VIEW):
        assert picture.shape == upright.shape
        assert np.corrcoef(picture.ravel(), upright.ravel())[0, 1] > 0.95
    live = LiveMuxer(recorded.library.sync, recorded.library.transcoders)
    sent = [each for piece in recorded.pieces for each in live.feed(recorded.session, piece)]
    video = next(each.video for each in sent if isinstance(each, LiveFormats))
    assert (video.height, video.width, video.rotation) == (*upright.shape, 0)


@pytest.mark.parametrize(("then", "now"), [(0, 90), (90, 0), (90, 90), (270, 180)])
def test_mask_covers_the_same_part_of_the_scene(film, tmp_path, then, now):
    mask = RotatedMask.create(rotate_points(LEFT_HALF, now), RotationHistory(now, (then,), T0))
    for picture in Recorded(tmp_path, film, then).pictures(masked_view((mask,))):
        arrived = np.rot90(picture, then // 90)
        assert arrived[:, :56].std() < 2 < arrived[:, 72:].std()

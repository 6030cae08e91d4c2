"""Views with a low bit rate."""

from pathlib import Path

import av
import pytest
from testlib.footage import GATE, FootageSpec
from tests.fakes.playable_log import PlayableLog, at, store_playable_log
from tests.integration.recording.playback.test_mp4_files import numbers_in

from kilocam.media.codecs import UNALTERED_VIEW, ViewOptions
from kilocam.recording.playback import Busy, FootageRange, clip
from kilocam.recording.playback.browser_transcoding import TranscoderPool
from kilocam.recording.playback.segment_muxer import SegmentMuxer, init_name, make_init

LOW = ViewOptions(low=True)
LATER = at(10_000)


@pytest.fixture(scope="module")
def large(tmp_path_factory: pytest.TempPathFactory) -> PlayableLog:
    spec = FootageSpec(
        seconds=12, width=960, height=540, loop_s=4, b_frames=2, sound=True, piece_s=0.72
    )
    return store_playable_log(tmp_path_factory.mktemp("large"), spec)


def pictures(file: Path) -> tuple[tuple[int, int], list[tuple[float, int | None]], list[int]]:
    """Size of the pictures, their times and numbers, and which are key frames."""
    with av.open(str(file)) as container:
        size = container.streams.video[0].cctx.width, container.streams.video[0].cctx.height
        keys = [n for n, frame in enumerate(container.decode(video=0)) if frame.key_frame]
    shown = numbers_in(file)
    return size, [(round(time - shown[0][0], 3), number) for time, number in shown], keys


def test_low_clip_shows_the_same_pictures_smaller(large: PlayableLog, tmp_path: Path) -> None:
    files = []
    for view in (UNALTERED_VIEW, LOW):
        wanted = FootageRange(key=GATE, from_us=at(2), to_us=at(9), view=view)
        files.append(tmp_path / f"clip{view}.mp4")
        files[-1].write_bytes(b"".join(clip(large.library, wanted).chunks))
    whole, low = (pictures(file) for file in files)
    assert (whole[0], low[0]) == ((960, 540), (640, 360))
    assert len(low[1]) == 90
    # The unaltered clip also holds the pictures after its end that its last B-frames need.
    assert (whole[1][:90], whole[2]) == low[1:]


def test_low_segments_have_own_names_and_wait_for_a_transcoder(
    large: PlayableLog, tmp_path: Path
) -> None:
    library, room = large.library, TranscoderPool(0.01)
    maker = SegmentMuxer(large.archive, library.sync, room)
    whole, low = (
        library.segmenter.plan(GATE, at(0), at(12), LATER, view).segments
        for view in (UNALTERED_VIEW, LOW)
    )
    assert [f"{s.name}".replace(".m4s", "-_low.m4s") for s in whole] == [f"{s.name}" for s in low]
    taken = room.reserve(whole[0].video)
    with pytest.raises(Busy, match="transcoders"):
        maker.make(GATE, low[0].name, LOW)
    room.release(taken)
    made = [maker.make(GATE, segment.name, LOW) for segment in low]
    assert maker.make(GATE, low[0].name, LOW) is made[0]
    file = tmp_path / "low.mp4"
    file.write_bytes(make_init(init_name(low[0])) + b"".join(made))
    size, shown, _ = pictures(file)
    assert size == (640, 360)
    sent = sorted(large.truth.shots, key=lambda shot: shot.wall_us)
    assert [number for _, number in shown] == [shot.number for shot in sent]

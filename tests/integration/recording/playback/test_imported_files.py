"""Video files in a real log: exports, clips, segments, snapshots and pictures for analysis."""

import subprocess
import sys
from copy import copy
from dataclasses import replace
from itertools import count

import av
import numpy as np
import pytest
from blake3 import blake3
from testlib import video_files
from testlib.footage import GATE, T0, open_log
from testlib.video_files import (
    CONVERTED,
    FPS,
    SECONDS,
    UNCHANGED,
    differences,
    ffmpeg,
    samples_in,
)
from tools import kcw2mp4

from kilocam.analysis import RedactionDetector, cache_directory, models_directory
from kilocam.analysis.picture_reader import PictureReader
from kilocam.cameras.importing import file_packets
from kilocam.cameras.importing.file_pieces import FilePieces
from kilocam.cameras.simulate.demo_cameras import DemoFootage
from kilocam.media.codecs import UNALTERED_VIEW, ViewOptions, decode_image
from kilocam.media.codecs.clip_picture import take_clip_picture
from kilocam.media.codecs.video_redaction import FINDER_INPUT_SIDE
from kilocam.recording.log import Archive
from kilocam.recording.playback import FootageCache, FootageRange, export
from kilocam.recording.playback.browser_transcoding import TranscoderPool
from kilocam.recording.playback.clip import clip
from kilocam.recording.playback.clip_file import write_clip
from kilocam.recording.playback.segment_muxer import init_name, make_init
from kilocam.recording.playback.snapshot import snapshot
from kilocam.recording.playback.timelapse import timelapse

pytestmark = pytest.mark.needs("ffmpeg")
S = 1_000_000
WITH_H265 = ViewOptions(codecs=frozenset({"h265"}))
REORDERED = ("h264.mp4", "h265.mp4", "open-gop.mp4", "uneven.mp4", "slow.mp4")
_DECODED = {}


@pytest.fixture(scope="module")
def sample(tmp_path_factory):
    return samples_in(tmp_path_factory.getbasetemp())


class Imported:
    """Files in a log, one after the other."""

    def __init__(self, folder, *paths, find=None):
        self.file, end_us = folder / "out.mp4", T0
        writer = open_log(folder / "log")
        try:
            for path in paths:
                self.pieces = list(FilePieces(path, path.name, GATE, end_us))
                writer.open_session(self.pieces[0][0])
                for _, piece in self.pieces:
                    writer.append(piece)
                    end_us = piece.wall_us + piece.duration_us
            assert writer.flush(60)
        finally:
            writer.close()
        self.library = FootageCache(Archive([folder / "log"]), TranscoderPool(find=find))
        self.range = FootageRange(key=GATE, from_us=T0, to_us=end_us, view=WITH_H265)

    def export(self, **changes):
        return export(self.library, replace(self.range, **changes), self.file).file

    def clip(self, **changes):
        *_, made = write_clip(clip(self.library, replace(self.range, **changes)))
        return self.write([made.read(0, made.size)])

    def play(self, view=UNALTERED_VIEW):
        plan = self.library.segmenter.plan(GATE, T0, self.range.to_us, T0 + 900 * S, view)
        segments = [self.library.segments.make(GATE, each.name, view) for each in plan.segments]
        return self.write([make_init(init_name(plan.segments[0])), *segments])

    def write(self, parts):
        self.file.write_bytes(b"".join(parts))
        return self.file


def decode_video(path):
    """Many tests read the same sample, and many samples give the same export."""
    key = path.name, blake3(path.read_bytes()).digest()
    if key not in _DECODED:
        _DECODED[key] = video_files.decode_video(path)
    return _DECODED[key]


def greys(path):
    """The pictures as they are coded, without their rotation."""
    with av.open(str(path)) as file:
        scale = av.video.reformatter.VideoReformatter().reformat
        return [scale(each, format="gray", threads=1).to_ndarray() for each in file.decode(video=0)]


def looks_like(one, other):
    return one.shape == other.shape and np.abs(one.astype(int) - other).mean() < 6


@pytest.mark.parametrize("name", UNCHANGED)
def test_export_and_clip_equal_the_source(sample, tmp_path, name):
    source, imported = decode_video(sample(name)), Imported(tmp_path, sample(name))
    assert len(source.beeps_s) == (0 if name.startswith(("raw", "one-gop")) else 3)
    assert not differences(source, decode_video(imported.export()))
    assert not differences(source, decode_video(imported.clip()))
    streamed = imported.write(clip(imported.library, imported.range).chunks)
    assert not differences(source, decode_video(streamed))


@pytest.mark.parametrize("name", CONVERTED)
def test_other_codecs_are_converted_the_same_each_time(sample, tmp_path, name):
    imported = Imported(tmp_path, source := sample(name))
    assert differences(decode_video(source), decode_video(imported.export())) == ["pictures"]
    assert all(map(looks_like, greys(source), greys(imported.file), strict=False))
    assert imported.pieces == list(FilePieces(source, name, GATE, T0))


def test_joined_streams_keep_pictures_and_sound_across_jump_and_new_size(sample, tmp_path):
    parts = [sample("h264.ts"), sample("larger.ts"), sample("wrap.ts")]
    (joined := tmp_path / "joined.ts").write_bytes(b"".join(part.read_bytes() for part in parts))
    sources, made = list(map(decode_video, parts)), Imported(tmp_path, joined).export()
    found = decode_video(made)
    assert found.hashes == [each for source in sources for each in source.hashes]
    assert found.times_s == pytest.approx(np.arange(3 * SECONDS * FPS) / FPS, abs=0.001)
    beeps = [n * SECONDS + at for n, source in enumerate(sources) for at in source.beeps_s]
    assert found.beeps_s == pytest.approx(beeps, abs=0.01)
    (again := tmp_path / "again").mkdir()  # the export has several sample entries
    assert not differences(found, decode_video(Imported(again, made).export()))


def test_edit_list_keeps_the_pictures_that_shown_ones_need(sample, tmp_path):
    cut = ffmpeg(f"-ss 1.4 -i {sample('h264.mp4')} -c copy", tmp_path / "cut.mp4")
    shown = Imported(tmp_path, cut).clip(from_us=T0 + 400_000)
    assert not differences(decode_video(cut), decode_video(shown))


@pytest.mark.parametrize("name", REORDERED)
def test_part_has_all_pictures_of_its_range(sample, tmp_path, name):
    source, imported = decode_video(sample(name)), Imported(tmp_path, sample(name))
    for to_s in (1.9, 2.1, 2.86):
        shown = zip(source.hashes, source.times_s, strict=True)
        wanted = {each: at for each, at in shown if 1 <= at < to_s}
        for make in (imported.export, imported.clip):
            part = decode_video(make(from_us=T0 + S, to_us=T0 + round(to_s * S)))
            found = dict(zip(part.hashes, part.times_s, strict=True))
            assert set(wanted) <= set(found) <= set(source.hashes)
            assert np.ptp([at - found[each] for each, at in wanted.items()]) < 0.001


@pytest.mark.parametrize("name", REORDERED)
def test_segments_have_each_picture_once(sample, tmp_path, name):
    source, imported = decode_video(sample(name)), Imported(tmp_path, sample(name))
    assert decode_video(imported.play(WITH_H265)).hashes == source.hashes
    assert differences(source, decode_video(imported.play(ViewOptions(low=True)))) == ["pictures"]


@pytest.mark.parametrize("name", REORDERED)
def test_snapshots_and_analysis_get_the_picture_of_each_moment(sample, tmp_path, name):
    imported = Imported(tmp_path, sample(name))
    pictures = list(PictureReader()(imported.pieces, T0))
    times_s = [(each.at_us - T0) / S for each in pictures]
    assert times_s == pytest.approx(decode_video(sample(name)).times_s, abs=0.001)
    for picture in (*pictures[:40], pictures[-1]):
        taken = snapshot(imported.library, GATE, picture.at_us + 10)
        assert np.array_equal(taken.picture.luma(), picture.luma()), picture.at_us - T0


@pytest.mark.parametrize("name", ["90.mp4", "180.mp4", "270.mp4"])
def test_rotated_file_is_upright_everywhere(sample, tmp_path, name):
    imported = Imported(tmp_path, sample(name))
    (upright,) = greys(ffmpeg(f"-i {sample(name)} -frames:v 1", tmp_path / "first.y4m"))
    size = upright.shape[::-1]
    taken = snapshot(imported.library, GATE, T0).picture
    clipped = take_clip_picture(imported.clip().read_bytes(), 0, 1000)
    for picture in (taken, *(decode_image(each, max_pixels=S) for each in (taken.jpeg(), clipped))):
        assert picture.display_size == size
        assert looks_like(picture.grey(*size), upright)
    assert looks_like(greys(imported.play(WITH_H265))[0], upright)
    fast = timelapse(imported.library, imported.range, 1)
    assert looks_like(greys(imported.write(fast.chunks))[0], upright)
    first, *_, last = PictureReader()(imported.pieces, T0)
    assert (first.width, first.height) == (last.width, last.height) == size
    assert looks_like(first.grey(*size), upright)


def test_mask_covers_the_upright_picture(sample, tmp_path):
    imported = Imported(tmp_path, sample("90.mp4"))
    view = ViewOptions(hidden=(((0, 0), (1, 0), (1, 0.5), (0, 0.5)),), masks="top")
    assert decode_video(imported.export(view=view)).rotation == 0
    taken = snapshot(imported.library, GATE, T0, view).picture.luma()
    for picture in (taken, greys(imported.file)[0], greys(imported.play(view))[0]):
        assert picture.shape == (128, 72)
        assert picture[:56].std() < 2 < picture[72:].std()


@pytest.fixture(scope="module")
def find():
    """The real detector, which runs once for the same arguments."""
    detector, found = RedactionDetector(models_directory()), {}

    def find_once(pixels, *arguments):
        key = pixels.shape, pixels.tobytes(), repr(arguments)
        if key not in found:
            found[key] = detector.find(pixels, *arguments)
        return copy(found[key])

    return find_once


@pytest.mark.needs("models", "campus-film")
@pytest.mark.parametrize(("rotation", "turn"), [(90, "cclock"), (270, "clock")])
def test_people_of_a_rotated_film_are_found_blurred_and_cropped(tmp_path, find, rotation, turn):
    campus = DemoFootage.find(cache_directory()).outdoor[0]
    film = ffmpeg(f"-i {campus} -an -frames:v 2 -vf transpose={turn}", tmp_path / "a.mp4")
    kcw2mp4.rotate(film, rotation)
    upright = greys(turned := ffmpeg(f"-i {film} -qp 0", tmp_path / "upright.mp4"))[0]
    height, width = upright.shape
    imported, view = Imported(tmp_path, film, find=find), ViewOptions(hidden=("people",), masks="p")
    plain = snapshot(imported.library, GATE, T0).picture
    people = find(plain.rgb(FINDER_INPUT_SIDE, FINDER_INPUT_SIDE), width / height, view.hidden, 0)
    assert len(people) >= 2
    blurred = snapshot(imported.library, GATE, T0, view).picture.luma()
    places = [
        np.s_[int(y * height) : int((y + down) * height), int(x * width) : int((x + wide) * width)]
        for x, y, wide, down in people
    ]
    assert all(edges(blurred[place]) < edges(upright[place]) / 2 for place in places)
    assert edges(blurred) > edges(upright) / 2
    (folder := tmp_path / "upright").mkdir()
    same = Imported(folder, turned, find=find)
    for make in (Imported.export, Imported.play):
        found, wanted = (greys(make(each, view=view))[0] for each in (imported, same))
        assert all(looks_like(found[place], wanted[place]) for place in places)
        assert not any(looks_like(found[place], upright[place]) for place in places)
    crop = decode_image(plain.jpeg(part=(0.5, 0, 0.5, 0.5)), max_pixels=S)
    assert looks_like(crop.grey(*crop.display_size), upright[: height // 2, width // 2 :])


def edges(pixels):
    return (abs(np.diff(pixels.astype(int))) > 3).mean()


def test_picture_of_almost_8_mb_is_exported_unchanged(tmp_path):
    noise = np.random.default_rng(1).bytes(2560 * 1280 * 3 // 2)
    (raw := tmp_path / "noise.yuv").write_bytes(noise)
    film = ffmpeg(f"-s 2560x1280 -i {raw} -preset ultrafast -qp 8", tmp_path / "a.mp4")
    assert 6e6 < film.stat().st_size < 8e6
    assert not differences(decode_video(film), decode_video(Imported(tmp_path, film).export()))


def test_export_of_several_rotations_is_upright(sample, tmp_path):
    made = Imported(tmp_path, sample("270.mp4"), sample("h265.mp4")).export()
    assert decode_video(made).rotation == 0
    assert [each.shape for each in greys(made)[:: SECONDS * FPS]] == [(128, 72), (72, 128)]


def test_kcw2mp4_keeps_the_rotation(sample, tmp_path):
    made = Imported(tmp_path, sample("180.mp4")).file
    (log,) = tmp_path.rglob("*.kcw")
    subprocess.run([sys.executable, kcw2mp4.__file__, log, "-o", made], check=True)
    found = decode_video(made)
    assert (found.rotation, found.hashes) == (180, decode_video(sample("180.mp4")).hashes)


def test_h265_with_decoding_order_numbers_plays(sample, tmp_path, monkeypatch):
    def packetize(nals, *_, **__):
        return [nal[:2] + next(numbers).to_bytes(2) + nal[2:] for nal in nals][::-1]

    numbers, source = count(), sample("h265.mp4")
    codec = lambda sets: f"{file_packets.h265_fmtp(sets)};sprop-max-don-diff=8", packetize
    (tmp_path / "plain").mkdir()
    plain = Imported(tmp_path / "plain", source)
    activity = [each.complexity for _, each in plain.pieces]
    monkeypatch.setitem(file_packets._VIDEO_CODECS, "h265", codec)
    imported = Imported(tmp_path, source)
    assert [each.complexity for _, each in imported.pieces] == pytest.approx(activity, rel=0.1)
    assert imported.play(WITH_H265).read_bytes() == plain.play(WITH_H265).read_bytes()
    assert not differences(decode_video(source), decode_video(imported.clip()))

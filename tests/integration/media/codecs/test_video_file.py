"""Descriptions and pieces of video files, and files that cannot be imported."""

import io
import select
import socket
import struct
from itertools import pairwise
from zoneinfo import ZoneInfo

import pytest
from testlib.footage import GATE, T0
from testlib.video_files import CONVERTED, FPS, SECONDS, UNCHANGED, ffmpeg, samples_in

from kilocam.cameras.importing.file_pieces import FilePieces
from kilocam.cameras.importing.start_times import find_start
from kilocam.core import PieceFlag, parse_time
from kilocam.media.codecs import VideoFileError, describe_video_file, open_video_file
from kilocam.media.codecs.video_file import mp4_index
from kilocam.media.codecs.video_file.nameless_file import NamelessFile

pytestmark = pytest.mark.needs("ffmpeg")
S = 1_000_000


@pytest.fixture
def sample(tmp_path_factory):
    return samples_in(tmp_path_factory.getbasetemp())


def read(source):
    file = FilePieces(source, "film", GATE, T0)
    return file, [piece for _, piece in file]


def assert_refused(source, keyword):
    for use in (read, lambda each: describe_video_file(each, "film")):
        with pytest.raises(VideoFileError, match=f"^file 'film' .*{keyword}.*$"):
            use(source)


@pytest.mark.parametrize("name", UNCHANGED + CONVERTED)
def test_pieces_cover_the_described_length(sample, name):
    info, (file, pieces) = describe_video_file(sample(name), name), read(sample(name))
    assert info.duration_us == pytest.approx(SECONDS * S, abs=100_000)
    assert info.is_converted == (name in CONVERTED)
    assert (info.width < info.height) == (name in ("90.mp4", "270.mp4"))
    assert len(file.notes) == name.startswith("raw"), file.notes
    assert pieces[0].key_us == T0
    assert all(a.wall_us < a.wall_us + a.duration_us == b.wall_us for a, b in pairwise(pieces))
    assert sum(piece.duration_us for piece in pieces) == pytest.approx(SECONDS * S, abs=1000)
    assert any(piece.complexity > 0 < piece.sampled for piece in pieces)


@pytest.mark.parametrize("name", [name for name in UNCHANGED if name.endswith((".mp4", ".mov"))])
def test_index_of_a_long_file_gives_the_same_as_ffmpeg(sample, monkeypatch, name):
    by_ffmpeg = describe_video_file(sample(name), name), read(sample(name))[1]
    monkeypatch.setattr(mp4_index, "MIN_INDEX_BYTES", 0)
    index = NamelessFile(io.BytesIO(sample(name).read_bytes())).index
    assert index is not None
    assert (describe_video_file(sample(name), name), read(sample(name))[1]) == by_ffmpeg


@pytest.mark.parametrize("codec", ["copy", "mpeg4"])
def test_long_file_with_a_cut_gives_the_same_as_ffmpeg(sample, tmp_path, monkeypatch, codec):
    whole = ffmpeg(f"-i {sample('h264.mp4')} -an -c:v {codec}", tmp_path / "whole.mp4")
    cut = ffmpeg(f"-ss 1.4 -i {whole} -c copy", tmp_path / "cut.mp4")
    assert describe_video_file(cut, "a").hidden_us == (400_000 if codec == "copy" else 0)
    test_index_of_a_long_file_gives_the_same_as_ffmpeg(lambda _: cut, monkeypatch, "a")


@pytest.mark.parametrize(
    "flags",
    ["faststart", "frag_keyframe", "frag_every_frame+delay_moov", "dash+global_sidx+frag_keyframe",
     "negative_cts_offsets", "frag_keyframe+empty_moov+separate_moof"],
)  # fmt: skip
def test_long_file_keeps_its_length_and_frames(sample, tmp_path, monkeypatch, flags):
    made = ffmpeg(f"-i {sample('h264.mp4')} -c copy -movflags {flags}", tmp_path / "a.mp4")
    test_index_of_a_long_file_gives_the_same_as_ffmpeg(lambda _: made, monkeypatch, "a")
    with open_video_file(made, "a") as own:
        assert own.stated_s == pytest.approx(SECONDS, abs=0.1)


@pytest.mark.parametrize("min_bytes", [0, mp4_index.MIN_INDEX_BYTES])
def test_fragments_with_negative_delays_keep_sound_in_step(
    sample, tmp_path, monkeypatch, min_bytes
):
    source, flags = sample("h264.mp4"), "cmaf+frag_keyframe+delay_moov -use_editlist 1"
    made, wanted = (
        ffmpeg(f"-i {source} -c copy -movflags {flags}", tmp_path / "a.mp4"),
        read(source),
    )
    monkeypatch.setattr(mp4_index, "MIN_INDEX_BYTES", min_bytes)
    assert read(made)[1] == wanted[1]


@pytest.mark.parametrize(
    ("name", "tags"),
    [
        ("a.avi", ["date=2024-05-21 13:05:09"]),
        ("a.mkv", ["creation_time=2024-05-21T11:05:09Z"]),
        ("a.mov", ["com.apple.quicktime.creationdate=2024-05-21T07:05:09-0400",
                   "creation_time=2024-06-01T00:00:00Z"]),
        ("a.mp4", ["com.android.version=14", "creation_time=2024-05-21T11:05:14Z"]),
        ("idit.avi", ["comment=TUE MAY 21 13:05:09 2024"]),
    ],
)  # fmt: skip
def test_tags_of_devices_give_the_start(sample, tmp_path, name, tags):
    options = " ".join(f"-metadata '{tag}'" for tag in tags) + " -movflags use_metadata_tags"
    data = ffmpeg(f"-i {sample('plain.mp4')} -an -c copy {options}", tmp_path / name).read_bytes()
    if name == "idit.avi":  # cameras have their date in this chunk of the header
        data = data.replace(b"INFOICMT", b"hdrlIDIT")
    info, zone = describe_video_file(io.BytesIO(data), name), ZoneInfo("Europe/Berlin")
    start_us = parse_time("2024-05-21T11:05:09Z")
    found = find_start(name, info.metadata, zone, 2 * start_us, duration_us=info.duration_us)
    assert found.start_us == start_us, info.metadata


def test_file_cannot_refer_to_an_address():
    with socket.create_server(("127.0.0.1", 0)) as server:
        url = f"http://127.0.0.1:{server.getsockname()[1]}/a.ts"
        for text in (
            f"#EXTM3U\n#EXT-X-TARGETDURATION:5\n#EXTINF:5,\n{url}\n#EXT-X-ENDLIST\n",
            f"ffconcat version 1.0\nfile {url}\n",
        ):
            assert_refused(io.BytesIO(text.encode()), "is no video")
        assert not select.select([server], [], [], 0)[0]


@pytest.mark.parametrize("name", ["plain.mp4", "fragments.mp4"])
def test_truncated_long_file_gives_what_it_has(sample, monkeypatch, name):
    monkeypatch.setattr(mp4_index, "MIN_INDEX_BYTES", 0)
    test_truncated_file_gives_what_it_has(sample, name)


def test_description_has_only_the_tags_with_times(sample, tmp_path):
    tags = "-metadata creation_time=2024-05-21T11:05:09Z -metadata title=secret"
    tagged = ffmpeg(f"-i {sample('plain.mp4')} -c copy {tags}", tmp_path / "a.mov")
    found = describe_video_file(tagged, "a").metadata
    assert found == {"creation_time": "2024-05-21T11:05:09.000000Z"}
    for name in ("h264.dav", "xiongmai.264"):
        assert describe_video_file(sample(name), "a").metadata == {"date": "2024-05-21 13:05:09"}


@pytest.mark.parametrize(
    ("tags", "is_asked"),
    [
        ("-metadata:s:v 'handler_name=GoPro AVC'", True),
        ("-metadata make=Canon", True),
        ("-fflags bitexact", True),  # dashcams name no writer
        ("-metadata make=Apple -metadata model=iPhone", False),
        ("", False),
    ],
)
def test_time_of_a_camera_may_be_local(sample, tmp_path, tags, is_asked):
    options = f"-an -c copy -map_metadata -1 -metadata creation_time=2024-05-21T11:05:09Z {tags}"
    info = describe_video_file(ffmpeg(f"-i {sample('h264.ts')} {options}", tmp_path / "a.mov"), "a")
    utc_us = parse_time("2024-05-21T11:05:09Z")
    found = find_start("a.mov", info.metadata, ZoneInfo("Europe/Berlin"), 2 * utc_us)
    wanted = [utc_us - 7200 * S, utc_us] if is_asked else [utc_us]
    assert [each.start_us for each in found.candidates] == wanted
    assert (found.start_us is None) == is_asked


def test_hxvs_is_truncated_only_without_its_end(sample):
    data = sample("hxvs.264").read_bytes()
    frames = data[: data.index(b"HXFI")]
    assert not read(io.BytesIO(data[:-1000]))[0].is_truncated
    for damaged in (frames[:-30], frames + b"other bytes" * 9):
        assert read(io.BytesIO(damaged))[0].is_truncated


@pytest.mark.parametrize("name", ["a.mkv", "a.mov"])
def test_tags_in_another_encoding_are_read(sample, tmp_path, name):
    tags = "-metadata date=2024-QQQQ -metadata timeQQQQ=1 -metadata:s:v handler_name=QQQQ"
    made = ffmpeg(f"-i {sample('plain.mp4')} -c copy {tags}", tmp_path / name).read_bytes()
    found = describe_video_file(io.BytesIO(made.replace(b"QQQQ", b"M\xe4rz")), name).metadata
    assert "2024-M\ufffdrz" in found.values()
    assert "".join(found).isprintable()


def test_raw_stream_takes_a_frame_rate(sample):
    assert describe_video_file(sample("raw.h265"), "a", fps=5).duration_us == 25 * S
    with pytest.raises(VideoFileError, match="0 fps"):
        describe_video_file(sample("raw.h265"), "a", fps=0)


@pytest.mark.parametrize(
    "name",
    [
        *("plain.mp4", "fragments.mp4", "opus.mkv", "h264.avi", "h264.ts", "h264.dav", "jpeg.avi"),
        *("xiongmai.264", "h264.flv"),
    ],
)
def test_truncated_file_gives_what_it_has(sample, name):
    data = sample(name).read_bytes()
    for share in (0.5, 0.61, 0.72):
        file, pieces = read(io.BytesIO(data[: int(len(data) * share) | 1]))
        assert sum(p.frames for p in pieces) / (SECONDS * FPS) == pytest.approx(share, abs=0.12)
        assert file.is_truncated
        assert "truncated" in file.notes[0]


def test_unusable_files_get_one_line(sample, tmp_path):
    source = sample("h264.mp4")
    assert_refused(io.BytesIO(source.read_bytes()[:20_000]), "without its index")
    assert_refused(io.BytesIO(b""), "is no video")
    assert_refused(io.BytesIO(b"some text\n" * 500), "is no video")
    assert_refused(tmp_path / "missing", "cannot be opened")
    assert_refused(tmp_path, "no regular file")
    cover = "-c:a copy -c:v mjpeg -frames:v 1 -disposition:v attached_pic"
    assert_refused(ffmpeg(f"-i {source} {cover}", tmp_path / "song.mp4"), "has no video")
    stretch = "-an -c copy -bsf:v setts=ts=TS*1e6"
    assert_refused(ffmpeg(f"-i {sample('plain.mp4')} {stretch}", tmp_path / "a.mkv"), "31 days")
    sizes = (b"\x08" + struct.pack(">HH", *size) for size in ((72, 128), (16_000, 16_000)))
    huge = sample("jpeg.avi").read_bytes().replace(*sizes)
    assert_refused(io.BytesIO(huge), "8K")


def test_file_cannot_refer_to_another_file(sample, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "other.ts").write_bytes(sample("h264.ts").read_bytes())
    playlist = "#EXTM3U\n#EXT-X-TARGETDURATION:5\n#EXTINF:5,\nother.ts\n#EXT-X-ENDLIST\n"
    for name, text in (("a.m3u8", playlist), ("a.mp4", "ffconcat version 1.0\nfile other.ts\n")):
        (tmp_path / name).write_text(text)
        assert_refused(tmp_path / name, "is no video")
    (tmp_path / "other.mp4").write_bytes(data := sample("one-gop.mp4").read_bytes())
    (tmp_path / "a.mov").write_bytes(with_reference(data, b"x:other.mp4\0"))
    ffmpeg(f"-enable_drefs 1 -i {tmp_path}/a.mov -c copy -abort_on empty_output", tmp_path / "b.ts")
    assert_refused(tmp_path / "a.mov", "no readable picture")


def with_reference(data, path):
    """An MP4 with one track and its index at the end, whose media is in a QuickTime alias."""
    alias = bytes(134) + struct.pack(">HH16xHH", 1, 1, 2, len(path)) + path + b"\xff\xff\0\0"
    at = data.rindex(b"url ")
    made = bytearray(data[:at] + b"alis" + alias + data[at + 8 :])
    for kind in (b"moov", b"trak", b"mdia", b"minf", b"dinf", b"dref", b"alis"):
        at = made.rindex(kind) - 4
        struct.pack_into(">I", made, at, struct.unpack_from(">I", made, at)[0] + len(alias) - 4)
    return made


def test_long_pause_stays_a_hole(sample, tmp_path):
    later = ffmpeg(f"-i {sample('h264.mp4')} -c copy -output_ts_offset 100", tmp_path / "a.ts")
    _, pieces = read(io.BytesIO(sample("h264.ts").read_bytes() + later.read_bytes()))
    (after,) = (piece for piece in pieces if piece.flags & PieceFlag.DISCONTINUITY)
    assert after.key_us - T0 == pytest.approx(100 * S, abs=100_000)
    assert sum(piece.duration_us for piece in pieces) == 2 * SECONDS * S

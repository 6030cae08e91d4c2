"""A damaged video file gives pieces or one line, never another error."""

import io
import random
from contextlib import suppress

import pytest
from testlib.footage import GATE, T0
from testlib.video_files import samples_in

from kilocam.cameras.importing.file_pieces import FilePieces
from kilocam.media.codecs import VideoFileError, describe_video_file
from kilocam.media.codecs.video_file import mp4_index

NAMES = ("180.mp4", "opus.mkv", "h264.avi", "h265.ts", "h264.dav", "raw.h265", "mpeg4.avi")
NAMES += ("hxvs.264", "xiongmai.264", "h264.flv", "h264.asf")


@pytest.mark.needs("ffmpeg")
@pytest.mark.parametrize("rounds", [10, pytest.param(500, marks=pytest.mark.full)])
@pytest.mark.parametrize("name", NAMES)
def test_damaged_file_is_read_or_refused(tmp_path_factory, monkeypatch, name, rounds):
    whole = samples_in(tmp_path_factory.getbasetemp())(name).read_bytes()
    chance = random.Random(name)
    for _ in range(rounds):
        monkeypatch.setattr(mp4_index, "MIN_INDEX_BYTES", chance.choice((0, len(whole))))
        data = bytearray(whole[: chance.randrange(1, 40_000)])
        for _ in range(chance.choice((3, 30, 100))):
            data[int(len(data) * chance.random() ** 3)] = chance.choice(
                (0, 255, *chance.randbytes(2))
            )
        with suppress(VideoFileError):
            assert describe_video_file(io.BytesIO(data), name).duration_us > 0
            pieces = [piece for _, piece in FilePieces(io.BytesIO(data), name, GATE, T0)]
            assert pieces[0].key_us == T0
            assert pieces == sorted(pieces, key=lambda piece: piece.wall_us)

"""Damaged sample tables and fragments of an MP4 give pieces or one line, and reading ends."""

import io
import random
import re
from contextlib import suppress

import pytest
from testlib.footage import GATE, T0
from testlib.video_files import samples_in

from kilocam.cameras.importing.file_pieces import FilePieces
from kilocam.media.codecs import VideoFileError, describe_video_file
from kilocam.media.codecs.video_file import mp4_index

BOXES = re.compile(rb"st(ts|s[scdz]|co|bl)|ctts|elst|(mv|md|tk|tf)hd|tr(ak|af|ex|un)|tfdt|moof")
VALUES = (0, 1, 2, 8, 1 << 24, (1 << 31) - 1, 1 << 31, (1 << 32) - 1)


@pytest.mark.needs("ffmpeg")
@pytest.mark.parametrize("rounds", [25, pytest.param(600, marks=pytest.mark.full)])
@pytest.mark.parametrize("name", ["h264.mp4", "fragments.mp4", "g711.mov"])
def test_damaged_tables_are_read_or_refused(tmp_path_factory, monkeypatch, name, rounds):
    monkeypatch.setattr(mp4_index, "MIN_INDEX_BYTES", 0)
    whole = samples_in(tmp_path_factory.getbasetemp())(name).read_bytes()
    chance, boxes = random.Random(name), [found.start() for found in BOXES.finditer(whole)]
    for _ in range(rounds):
        data = bytearray(whole)
        for box in chance.sample(boxes, chance.choice((1, 2, 5))):
            at = box + 4 * chance.randrange(-1, 7)
            data[at : at + 4] = chance.choice((*VALUES, chance.randrange(5000))).to_bytes(4)
        with suppress(VideoFileError):
            assert describe_video_file(io.BytesIO(data), name).duration_us > 0
            pieces = FilePieces(io.BytesIO(data), name, GATE, T0)
            assert sum(len(piece.payload) for _, piece in pieces) < 10 * len(whole)

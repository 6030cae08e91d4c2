"""An erasure in an imported file leaves no packet of its time, and both sides play."""

import struct
from contextlib import closing
from dataclasses import replace
from itertools import groupby

import pytest
from testlib.footage import GATE, T0, open_log
from testlib.marked_footage import read_files
from testlib.video_files import samples_in
from tests.fakes.disk_erasures import erase, erasure
from tests.integration.recording.playback.test_imported_files import (
    REORDERED,
    WITH_H265,
    Imported,
    S,
    decode_video,
)

from kilocam.cameras.importing.file_pieces import FilePieces
from kilocam.core import PieceFlag
from kilocam.recording.log import Archive, list_names, prepare_paths
from kilocam.recording.log.late_writer import CARD_FILES, IMPORT_FILES, LateFootageWriter
from kilocam.recording.playback.segment_muxer import init_name, make_init

pytestmark = pytest.mark.needs("ffmpeg")


@pytest.fixture(scope="module")
def sample(tmp_path_factory):
    return samples_in(tmp_path_factory.getbasetemp())


def packets(pieces):
    """The kind, the second and the bytes of each."""
    for session, piece in pieces:
        at = 0
        while at < len(piece.payload):
            channel, size, ticks = struct.unpack_from(">xBH4xi", piece.payload, at)
            track = session.tracks[channel // 2]
            yield track.media, ticks / track.clock_rate, piece.payload[at : at + 4 + size]
            at += 4 + size


def survivors(log, pieces, start_s, end_s):
    stored = b"".join(read_files(log))
    return [(k, at) for k, at, data in packets(pieces) if start_s <= at < end_s and data in stored]


def play(imported):
    """The pictures of all segments, each after its own header."""
    library, hashes = imported.library, []
    plan = library.segmenter.plan(GATE, T0, T0 + 9 * S, T0 + 900 * S, WITH_H265)
    for init, group in groupby(plan.segments, init_name):
        segments = [library.segments.make(GATE, each.name, WITH_H265) for each in group]
        hashes += decode_video(imported.write([make_init(init), *segments])).hashes
    return hashes


def check_played(name, played, wanted):
    """For browsers, footage that begins without an IDR picture is transcoded."""
    assert len(played) == len(wanted)
    assert played == wanted or name == "open-gop.mp4"


@pytest.mark.parametrize(("start_s", "end_s"), [(1.3, 1.92), (2.3, 2.6), (0, 1), (3.5, 9)])
@pytest.mark.parametrize("name", [*REORDERED, "one-gop.mp4"])
def test_time_goes_and_the_rest_plays(sample, tmp_path, name, start_s, end_s):
    source, imported = decode_video(sample(name)), Imported(tmp_path, sample(name))
    erase(log := tmp_path / "log", erasure(start_s, end_s, T0))

    assert not survivors(log, imported.pieces, start_s, end_s)
    keys_s = ((piece.key_us - T0) / S for _, piece in imported.pieces)
    key_s = next((at for at in keys_s if at >= end_s), 99)
    decoded = [at for kind, at, _ in packets(imported.pieces) if kind == "video"]
    first = next(n for n, at in enumerate(decoded) if at >= start_s)
    hashes = dict(zip(sorted(set(decoded)), source.hashes, strict=True))
    before = [hashes[at] for at in sorted(set(decoded[:first]))]
    after = [each for at, each in hashes.items() if at >= key_s]
    parts = [(0, start_s, before), (key_s, 9, after)]
    if name != "open-gop.mp4":  # a decoder needs an IDR picture to go on after a gap
        parts.append((0, 9, before + after))
    for from_s, to_s, wanted in (each for each in parts if each[2]):
        times = {"from_us": T0 + round(from_s * S), "to_us": T0 + round(to_s * S)}
        assert decode_video(imported.export(**times)).hashes == wanted
        check_played(name, decode_video(imported.clip(**times)).hashes, wanted)
    if before or after:
        check_played(name, play(imported), before + after)


@pytest.mark.parametrize("kind", [CARD_FILES, IMPORT_FILES])
def test_late_file_keeps_its_epoch_and_age(sample, tmp_path, kind):
    pieces = list(FilePieces(sample("h265.mp4"), "", GATE, T0))
    prepare_paths([tmp_path])
    with closing(LateFootageWriter([tmp_path], keep_us=86_400 * S, kind=kind)) as writer:
        writer.append([(replace(session, epoch=kind.epoch), piece) for session, piece in pieces])
    [before] = list_names(tmp_path)
    erase(tmp_path, erasure(1.3, 2.2, T0))

    assert not survivors(tmp_path, pieces, 1.3, 2.2)
    assert {mark.epoch for mark in Archive([tmp_path]).marks(GATE, 0, 1 << 60)} == {kind.epoch}
    assert list_names(tmp_path) == [replace(before, created_us=before.created_us + 1)]


def test_import_after_the_erasure_keeps_no_leading_picture(sample, tmp_path):
    pieces = list(FilePieces(sample("open-gop.mp4"), "", GATE, T0))
    session, key = [each for each in pieces if each[1].key_us][1]
    with closing(open_log(tmp_path)) as writer:
        writer.open_session(session)
        writer.append(key._replace(flags=key.flags | PieceFlag.DISCONTINUITY))
    end_s = (key.key_us - T0) / S
    assert survivors(tmp_path, pieces, 0, end_s)
    erase(tmp_path, erasure(0, end_s, T0))

    assert not survivors(tmp_path, pieces, 0, end_s)

from itertools import islice
from pathlib import Path

import av
import numpy as np
import pytest
from av.packet import Packet
from av.video.codeccontext import VideoCodecContext
from tests.fakes.encoded_footage import T0, Recording, encode, pictures_of, record

from kilocam.analysis.errors import FootageError
from kilocam.analysis.picture_reader import PictureReader

S = 1_000_000


def test_key_frame_is_decoded_from_its_piece(busy: Recording) -> None:
    at = T0 + 4 * S
    [picture] = islice(PictureReader()(busy.between(at, at + 600_000), at), 1)

    assert picture.at_us == at
    assert (picture.width, picture.height) == (640, 360)
    assert picture.rgb(300, 300).shape == (300, 300, 3)
    assert picture.grey(96, 54).shape == (54, 96)


def test_key_frame_inside_a_piece_is_found_after_timestamps_wrapped(street: Path) -> None:
    camera = record("long", encode(list(pictures_of(street, 0, 40)), gop=18))
    at = camera.keys_us[1]
    footage = []
    for session, piece in camera.between(at, at + 600_000):
        offset = _offset_of(piece.payload, (at - T0) * 9 // 100) if piece.key_us == at else -1
        media_ts = piece.media_ts + (1 << 32)
        footage.append((session, piece._replace(key_offset=offset, media_ts=media_ts)))
    assert footage[0][1].key_offset > 0

    [picture] = islice(PictureReader()(footage, at), 1)

    assert picture.at_us == at


def _offset_of(payload: bytes, ts: int) -> int:
    """Offset of the first packet with a timestamp."""
    at = 0
    while int.from_bytes(payload[at + 8 : at + 12], "big") != ts:
        at += 4 + int.from_bytes(payload[at + 2 : at + 4], "big")
    return at


def test_pictures_are_in_order_with_their_times(busy: Recording) -> None:
    pictures = list(PictureReader()(busy.between(T0, T0 + 4 * S), T0))
    assert [p.at_us - T0 for p in pictures] == [n * 100_000 for n in range(40)]


def test_pictures_can_start_inside_a_gop(busy: Recording) -> None:
    at = T0 + 2 * S + 500_000
    pictures = PictureReader()(busy.between(at, T0 + 4 * S), at)
    assert [p.at_us - T0 for p in islice(pictures, 3)] == [2_500_000, 2_600_000, 2_700_000]


def test_b_frames_are_returned_in_presentation_order(street: Path) -> None:
    camera = record("b", encode(list(pictures_of(street, 0, 40)), b_frames=3))
    pictures = list(PictureReader()(camera.between(T0, T0 + 4 * S), T0))
    assert [p.at_us - T0 for p in pictures] == [n * 100_000 for n in range(40)]


def test_key_frame_is_equal_when_decoded_alone_or_with_its_gop(busy: Recording) -> None:
    at = T0 + 4 * S
    [alone] = islice(PictureReader()(busy.between(at, at + S), at), 1)
    run = PictureReader()(busy.between(T0 + 2 * S, at + S), T0 + 2 * S + 1)
    inside = next(picture for picture in run if picture.at_us >= at)
    assert np.array_equal(alone.rgb(96, 54), inside.rgb(96, 54))


def test_footage_without_a_key_frame_gives_no_picture(busy: Recording) -> None:
    rest = [(s, p) for s, p in busy.between(T0, T0 + 2 * S) if not p.key_us]
    assert list(PictureReader()(rest, T0)) == []
    assert list(PictureReader()((), T0)) == []


def test_unknown_codec_gives_no_picture(street: Path) -> None:
    units = encode(list(pictures_of(street, 0, 5)))
    camera = record("other", units, codec="h266")
    assert list(PictureReader()(camera.between(T0, T0 + S), T0)) == []


@pytest.fixture(scope="module")
def h265_units(street: Path) -> list[bytes]:
    return encode(list(pictures_of(street, 0, 60)), b_frames=2, codec="h265")


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("codec", ["h264", "h265"])
def test_damaged_footage_only_loses_pictures(
    h265_units: list[bytes], busy: Recording, codec: str, seed: int
) -> None:
    if codec == "h265":
        busy = record("new", h265_units, codec=codec)
    random = np.random.default_rng(seed)
    footage = []
    for session, piece in busy.between(T0, T0 + 6 * S):
        payload = bytearray(piece.payload)
        for at in random.integers(0, len(payload), 20):
            payload[at] = random.integers(0, 256)
        footage.append((session, piece._replace(payload=bytes(payload))))
    try:
        count = len(list(PictureReader()(footage, T0)))
    except FootageError:
        count = 0
    assert count <= 60


def test_h265_pictures_match_ffmpeg(h265_units: list[bytes]) -> None:
    camera = record("new", h265_units, codec="h265")
    assert len(camera.keys_us) == 3
    source = PictureReader()
    for at in camera.keys_us:
        [key] = islice(source(camera.between(at, at + 600_000), at), 1)
        assert (key.at_us, key.width, key.height) == (at, 640, 360)
    pictures = list(source(camera.between(T0, T0 + 6 * S), T0))
    assert [p.at_us - T0 for p in pictures] == [n * 100_000 for n in range(60)]
    for picture, sent in zip(pictures, _decoded(h265_units), strict=True):
        assert np.array_equal(picture.rgb(640, 360), sent)


def _decoded(units: list[bytes]) -> list[np.ndarray[tuple[int, ...], np.dtype[np.uint8]]]:
    """The pictures that FFmpeg decodes from the encoder's stream."""
    decoder = av.CodecContext.create("hevc", "r")
    assert isinstance(decoder, VideoCodecContext)
    frames = [frame for unit in units for frame in decoder.decode(Packet(unit[8:]))]
    frames += decoder.decode(None)
    shown = (frame.reformat(640, 360, "rgb24", interpolation="AREA") for frame in frames)
    return [np.asarray(frame.to_ndarray(), dtype=np.uint8) for frame in shown]

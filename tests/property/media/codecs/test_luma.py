"""The compiled luma decoder gives FFmpeg's pixels, or nothing."""

import random

import numpy as np
import pytest
from tests.fakes.key_frames import as_sample, encode_key_frame, needs_compiled_luma, random_picture

from kilocam.media.bitstream import BitReader, unescape
from kilocam.media.bitstream.bit_reader import BitWriter
from kilocam.media.bitstream.h264_nal import escape
from kilocam.media.codecs import H265Format, KeyFrameDecoder, decode_luma

pytestmark = needs_compiled_luma
PICTURE = random_picture(0, 96, 64)


def assert_equal_to_ffmpeg(sets: list[bytes], units: list[bytes]) -> None:
    frame = as_sample(sets, units)
    expected = KeyFrameDecoder(deblocking=False).decode(*frame).luma()
    np.testing.assert_array_equal(decode_luma(*frame), expected, strict=True)


def random_key_frame(seed: int) -> tuple[list[bytes], list[bytes]]:
    choose = random.Random(seed)
    weights = [",".join(str(choose.randint(8, 60)) for _ in range(count)) for count in (16, 64)]
    choices = [
        [f"qp={choose.randint(10, 51)}", f"crf={choose.randint(14, 45)}:aq-mode=1:aq-strength=2"],
        ["8x8dct=0", "8x8dct=1", "8x8dct=1"],
        ["cqm=flat", "cqm=flat", "cqm=jvt", f"cqm4iy={weights[0]}:cqm8i={weights[1]}"],
        ["slices=1", "slices=3", f"slice-max-mbs={choose.randint(1, 25)}"],
        ["bframes=0", "bframes=2"],
        ["no-deblock=1", "deblock=-2,3"],
        ["aud=0", "aud=1"],
    ]
    params = ":".join(["cabac=1", *map(choose.choice, choices)])
    picture = random_picture(seed, 2 * choose.randint(8, 80), 2 * choose.randint(8, 56))
    preset = choose.choice(["ultrafast", "veryfast", "medium", "veryslow"])
    return encode_key_frame(picture, params, preset=preset)


@pytest.mark.parametrize("seed", range(40))
def test_luma_equals_that_of_ffmpeg(seed: int) -> None:
    assert_equal_to_ffmpeg(*random_key_frame(seed))


def test_large_levels_equal_those_of_ffmpeg() -> None:
    squares = np.kron(np.indices((6, 6)).sum(axis=0) % 2 * 255, np.ones((11, 11))).astype(np.uint8)
    assert_equal_to_ffmpeg(*encode_key_frame(np.dstack([squares] * 3), "qp=1"))


def with_lists(nal: bytes, flag_at: int, choose: random.Random) -> bytes:
    """A parameter set with random scaling lists; `flag_at` is the bit that announces them."""
    old, new = BitReader(unescape(nal)), BitWriter()
    new.u(flag_at, old.u(flag_at))
    assert not old.flag()
    new.u(1, 1)
    for size in [16] * 6 + [64] * 2:
        count, last = choose.choice([None, 0, 5, size]), 8
        new.u(1, count is not None)
        if count is not None:
            for value in [*(choose.randint(4, 24) for _ in range(count)), 0][:size]:
                new.se(value - last)
                last = value
    new.u(old.left, old.u(old.left))
    return escape(new.to_bytes().rstrip(b"\0"))


@pytest.mark.parametrize("seed", range(3))
def test_scaling_lists_fall_back_as_in_ffmpeg(seed: int) -> None:
    (sps, pps), units = encode_key_frame(PICTURE // 2, "qp=26:psy=0")
    choose = random.Random(seed)
    stop_bit = 8 * len(pps) - (pps[-1] & -pps[-1]).bit_length()
    for _ in range(6):
        # After the flag, the PPS has only a chroma offset of 0, which takes one bit.
        new_sps, new_pps = with_lists(sps, 39, choose), with_lists(pps, stop_bit - 2, choose)
        for sets in ([new_sps, pps], [sps, new_pps], [new_sps, new_pps]):
            assert_equal_to_ffmpeg(sets, units)


def test_parameter_sets_in_the_sample_must_be_those_of_the_format() -> None:
    sets, units = encode_key_frame(PICTURE)
    assert_equal_to_ffmpeg(sets, [*sets, *units])
    other_sets, _ = encode_key_frame(PICTURE, "cqm=jvt")
    assert decode_luma(*as_sample(sets, [*other_sets, *units])) is None


@pytest.mark.parametrize(
    ("params", "pixels"),
    [
        ("cabac=0", "yuv420p"),
        ("interlaced=1", "yuv420p"),
        ("qp=0", "yuv420p"),
        ("crop-rect=0,2,0,0", "yuv420p"),
        ("", "yuv422p"),
        ("", "yuv420p10le"),
        ("", "gray"),
    ],
)
def test_other_kinds_of_h264_are_left_to_ffmpeg(params: str, pixels: str) -> None:
    assert decode_luma(*as_sample(*encode_key_frame(PICTURE, params, pixels=pixels))) is None


def test_uncompressed_macroblocks_are_left_to_ffmpeg() -> None:
    noise = np.random.default_rng(0).integers(0, 256, (32, 32, 3), np.uint8)
    assert decode_luma(*as_sample(*encode_key_frame(noise, "qp=1:psy=0"))) is None


def test_other_codecs_are_left_to_ffmpeg() -> None:
    sample, picture_format = as_sample(*encode_key_frame(PICTURE))
    assert decode_luma(sample, H265Format(config=picture_format.config)) is None


def test_incomplete_pictures_are_left_to_ffmpeg() -> None:
    sets, (*_, a, b, c) = encode_key_frame(PICTURE, "slices=3")
    assert_equal_to_ffmpeg(sets, [a, b, c])
    for units in ([], [a, b], [a, c], [b, c], [a, c, b], [a, b, c, c], [a, b, c[:-3]]):
        assert decode_luma(*as_sample(sets, units)) is None

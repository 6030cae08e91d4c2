"""Decoding image files that users send, and refusing others."""

import io
from contextlib import suppress

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from PIL import Image
from pillow_heif import from_pillow
from tests.fakes.image_files import (
    TEXT,
    animated_image,
    encode_picture,
    exif_rotated,
    oversized_png,
    three_colour_picture,
)

from kilocam.media.codecs import DecodeError, decode_image

MOST = 1_000_000


def _off(data: bytes) -> float:
    """Mean difference between the decoded and the original picture, of 255."""
    seen = decode_image(data, max_pixels=MOST).rgb().astype(int)
    assert seen.shape == three_colour_picture().shape
    return float(np.abs(seen - three_colour_picture()).mean())


@pytest.mark.parametrize("form", ["jpeg", "png", "webp"])
def test_picture_is_decoded_correctly(form: str) -> None:
    assert _off(encode_picture(three_colour_picture(), form)) < 6


def test_a_grey_picture_of_16_bits_keeps_its_shades() -> None:
    shades = np.arange(256, dtype=np.uint16).reshape(16, 16)
    file = io.BytesIO()
    Image.fromarray(shades * 257).save(file, "PNG")
    seen = decode_image(file.getvalue(), max_pixels=MOST).rgb()
    assert (seen == shades[..., None]).all()


def test_exif_rotation_is_applied() -> None:
    assert _off(exif_rotated(three_colour_picture())) < 6


@pytest.mark.parametrize("form", ["png", "webp"])
def test_first_picture_of_an_animation_is_decoded(form: str) -> None:
    assert _off(animated_image(form)) < 6


@pytest.fixture(scope="module")
def heic() -> bytes:
    """As a phone saves it: in tiles, and lying on its side."""
    file, exif = io.BytesIO(), Image.Exif()
    exif[0x0112] = 6
    large = np.rot90(three_colour_picture()).repeat(4, 0).repeat(4, 1)
    from_pillow(Image.fromarray(large)).save(file, exif=exif.tobytes(), tile_size=64)
    assert b"grid" in file.getvalue()
    return file.getvalue()


def test_tiled_heic_is_decoded_upright(heic: bytes) -> None:
    seen = decode_image(heic, max_pixels=MOST).rgb()[::4, ::4].astype(int)
    assert np.abs(seen - three_colour_picture()).mean() < 6
    with pytest.raises(DecodeError, match="pixels"):
        decode_image(heic, max_pixels=100)
    with pytest.raises(DecodeError):
        decode_image(heic[: len(heic) // 2], max_pixels=MOST)


@given(at=st.integers(0), put=st.binary(min_size=1, max_size=9))
def test_damaged_heic_gives_a_picture_or_a_decode_error(heic: bytes, at: int, put: bytes) -> None:
    at %= len(heic)
    with suppress(DecodeError):
        assert decode_image(heic[:at] + put + heic[at + len(put) :], max_pixels=MOST).rgb().size


def test_damaged_exif_data_gives_the_picture_without_a_warning(heic: bytes) -> None:
    at = heic.index(b"MM\x00*") + 4  # where the tags begin
    damaged = heic[:at] + b"\x01" + heic[at + 1 :]
    assert decode_image(damaged, max_pixels=MOST).rgb().size == 16 * three_colour_picture().size


@pytest.mark.parametrize("side", [1001, 12_000, 30_000])
def test_oversized_picture_is_refused_before_decoding(side: int) -> None:
    with pytest.raises(DecodeError, match="pixels"):
        decode_image(oversized_png(side)[:100], max_pixels=MOST)


@pytest.mark.parametrize("data", [b"", TEXT, animated_image("gif"), b"\xff\xd8\xff"])
def test_other_file_formats_are_refused(data: bytes) -> None:
    with pytest.raises(DecodeError, match="WebP"):
        decode_image(data, max_pixels=MOST)


@pytest.mark.parametrize("form", ["jpeg", "png", "webp"])
def test_truncated_picture_is_refused(form: str) -> None:
    whole = encode_picture(np.tile(three_colour_picture(), (5, 5, 1)), form)
    with pytest.raises(DecodeError):
        decode_image(whole[: len(whole) // 2], max_pixels=MOST)


@given(st.sampled_from(["jpeg", "png", "webp"]), st.integers(0), st.binary(min_size=1, max_size=9))
def test_damaged_file_gives_a_picture_or_a_decode_error(form: str, at: int, put: bytes) -> None:
    whole = encode_picture(three_colour_picture(), form)
    at %= len(whole)
    with suppress(DecodeError):
        decode_image(whole[:at] + put + whole[at + len(put) :], max_pixels=MOST)

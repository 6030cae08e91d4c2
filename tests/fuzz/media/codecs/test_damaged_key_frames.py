"""Damaged key frames and parameter sets give the compiled luma decoder a picture or nothing.

To find memory errors too, build with `CFLAGS=-fsanitize=address,undefined`, preload `libasan.so`,
and set `PYTHONMALLOC=malloc`.
"""

import random
from dataclasses import replace

import numpy as np
import pytest
from tests.fakes.key_frames import as_sample, encode_key_frame, needs_compiled_luma, random_picture

from kilocam.media.codecs import decode_luma

pytestmark = needs_compiled_luma


def damage(data: bytes, choose: random.Random) -> bytes:
    damaged = bytearray(data)
    at = choose.randrange(choose.choice([min(8, len(data)), len(data)]))
    patch = choose.choice([choose.randbytes(1), choose.randbytes(40), bytes(40), b"\xff" * 40, b""])
    damaged[at : at + choose.choice([1, 40, len(data)])] = patch
    return bytes(damaged)


@pytest.mark.parametrize("params", ["qp=8", "crf=30:cqm=jvt", "qp=45:slice-max-mbs=5"])
def test_damaged_frame_gives_the_same_answer_each_time(params: str) -> None:
    sets, units = encode_key_frame(random_picture(1, 64, 48), params)
    choose = random.Random(params)
    for _ in range(700):
        damaged = [damage(nal, choose) if choose.random() < 0.5 else nal for nal in units]
        sample, picture_format = as_sample(sets, damaged)
        if choose.random() < 0.2:
            picture_format = replace(picture_format, config=damage(picture_format.config, choose))
        first, second = decode_luma(sample, picture_format), decode_luma(sample, picture_format)
        assert np.array_equal(first, second)  # no pixel comes from memory that was never written


@pytest.mark.parametrize(
    "wrong",
    [
        {"data": bytes(7)},
        {"plane": np.zeros((17, 16), np.uint8)},
        {"width_mbs": 0},
        {"width_mbs": 513, "plane": np.zeros((18, 513 * 16), np.uint8)},
        {"height_mbs": 2},
        {"first_mb": -1},
        {"first_mb": 1},
        {"qp": -1},
        {"qp": 52},
        {"weights": bytes(79)},
    ],
)
def test_module_refuses_arguments_out_of_range(wrong: dict[str, object]) -> None:
    from kilocam.media.codecs.luma._luma import decode_slice
    from kilocam.media.codecs.luma.headers import read_luma_format, read_slice_start

    sets, (*_, nal) = encode_key_frame(np.zeros((16, 16, 3), np.uint8))
    start = read_slice_start(nal, read_luma_format(as_sample(sets, [])[1].config))
    valid = {
        "data": nal[start.header_bytes :] + bytes(8),
        "plane": np.zeros((18, 16), np.uint8),
        "width_mbs": 1,
        "height_mbs": 1,
        "first_mb": 0,
        "qp": start.qp,
        "allows_8x8": True,
        "weights": start.coding.weights,
    }
    assert decode_slice(*valid.values()) == 1
    assert decode_slice(*(valid | wrong).values()) == -1

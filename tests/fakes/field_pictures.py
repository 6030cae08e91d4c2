"""H.264 whose two fields are coded as pictures of their own, as by camcorders. x264 cannot do that.

All macroblocks are uncompressed (I_PCM; H.264 section 7.3).
"""

import re
from collections.abc import Iterable, Iterator

import numpy as np
from av.video.frame import VideoFrame


def encode_fields(frames: Iterable[VideoFrame], gop: int) -> Iterator[tuple[bytes, bytes]]:
    """Both fields of each picture with start codes. Its sides must be multiples of 32."""
    for number, frame in enumerate(frames):
        width, height, at = frame.width, frame.height, number % gop
        pixels = frame.reformat(format="yuv420p").to_ndarray()
        planes = pixels[:height], *pixels[height:].reshape(2, height // 2, width // 2)
        sps = _nal(
            0x67,
            _bits(
                (8, 77),
                (8, 0),
                (8, 30),
                0,
                0,
                2,
                2,
                (1, 0),
                width // 16 - 1,
                height // 32 - 1,
                (5, 0b00100),
                (1, 1),
            ),
        )
        pps = _nal(0x68, _bits(0, 0, (2, 0), 0, 0, 0, (3, 0), 0, 0, 0, (3, 0), (1, 1)))
        top = _field([each[::2] for each in planes], at, is_bottom=False)
        yield (
            (b"" if at else sps + pps) + top,
            _field([e[1::2] for e in planes], at, is_bottom=True),
        )


def _field(planes: list[np.ndarray], frame_number: int, *, is_bottom: bool) -> bytes:
    is_idr = not (frame_number or is_bottom)
    marking = (0, (2, 0)) if is_idr else ((1, 0),)
    header = 0, 7, 0, (4, frame_number), (1, 1), (1, is_bottom), *marking, 0
    data = b""
    for row, column in np.ndindex(planes[0].shape[0] // 16, planes[0].shape[1] // 16):
        data += _bits(*(() if data else header), 25)
        for plane, side in zip(planes, (16, 8, 8), strict=True):
            data += plane[row * side :, column * side :][:side, :side].tobytes()
    return _nal(0x65 if is_idr else 0x61, data + b"\x80")


def _bits(*values: int | tuple[int, int]) -> bytes:
    """Exp-Golomb codes, and pairs of length and value; filled up with zeros."""
    codes = (v if isinstance(v, tuple) else (2 * (v + 1).bit_length() - 1, v + 1) for v in values)
    text = "".join(f"{value:0{length}b}" for length, value in codes)
    text += "0" * (-len(text) % 8)
    return int(text, 2).to_bytes(len(text) // 8)


def _nal(header: int, payload: bytes) -> bytes:
    return bytes((0, 0, 0, 1, header)) + re.sub(b"\0\0(?=[\0-\3])", b"\0\0\3", payload)

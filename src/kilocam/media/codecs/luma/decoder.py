"""Hands the slices of an IDR picture to the compiled decoder."""

from collections.abc import Callable
from functools import cache

import numpy as np
from numpy.typing import NDArray

from kilocam.core.compiled import load_compiled
from kilocam.media.bitstream import BitstreamError, H264NalKind, h264_nal_kind, split_avcc, unescape
from kilocam.media.codecs.luma.headers import LumaFormat, read_luma_format, read_slice_start
from kilocam.media.codecs.rotation import rotate_plane
from kilocam.media.codecs.samples import H264Format, PictureFormat, Sample

type _SliceDecoder = Callable[..., int]
"""See `_luma.pyi`."""
_MARGIN_ROWS = 2
_PADDING = bytes(8)
_WITHOUT_EFFECT = frozenset(
    {
        H264NalKind.SEI,
        H264NalKind.DELIMITER,
        H264NalKind.END_OF_SEQUENCE,
        H264NalKind.END_OF_STREAM,
        H264NalKind.FILLER,
    }
)


def decode_luma(sample: Sample, picture_format: PictureFormat) -> NDArray[np.uint8] | None:
    """The brightness of each pixel of a key frame, as FFmpeg gives it without deblocking.

    Returns:
        Height x width values, or None if FFmpeg must decode the frame. Only intact, progressive
        H.264 IDR pictures with CABAC, 8 bits and 4:2:0 are decoded, and only by compiled code.
    """
    if not isinstance(picture_format, H264Format) or (decode_slice := _slice_decoder()) is None:
        return None
    if (luma_format := read_luma_format(picture_format.config)) is None:
        return None
    try:
        plane = _decode_picture(sample.data, luma_format, decode_slice)
    except BitstreamError:
        return None
    return None if plane is None else rotate_plane(plane, picture_format.rotation)


@cache
def _slice_decoder() -> _SliceDecoder | None:
    module = load_compiled("kilocam.media.codecs.luma._luma").module
    return module.decode_slice if module else None


def _decode_picture(
    data: bytes, luma_format: LumaFormat, decode_slice: _SliceDecoder
) -> NDArray[np.uint8] | None:
    sps = luma_format.sps
    width_mbs, height_mbs = sps.width_mbs, sps.height_map_units
    plane = np.empty((_MARGIN_ROWS + 16 * height_mbs, 16 * width_mbs), np.uint8)
    next_mb = 0
    for nal in split_avcc(data, luma_format.length_size):
        kind = h264_nal_kind(nal)
        if kind in _WITHOUT_EFFECT or nal in luma_format.parameter_sets:
            continue
        if kind != H264NalKind.IDR:
            return None
        payload = unescape(nal) + _PADDING
        start = read_slice_start(payload, luma_format)
        if start is None or start.first_mb != next_mb:
            return None
        next_mb = decode_slice(
            memoryview(payload)[start.header_bytes :],
            plane,
            width_mbs,
            height_mbs,
            next_mb,
            start.qp,
            start.coding.allows_8x8,
            start.coding.weights,
        )
    if next_mb != width_mbs * height_mbs:
        return None
    return plane[_MARGIN_ROWS : _MARGIN_ROWS + sps.height, : sps.width]

"""Convert HDR pictures (HLG and PQ of ITU-R BT.2100) to the usual range of light and colours.

Colours are converted at the resolution of the colour planes, which is a quarter of the work. The
details of brightness are added afterwards.
"""

from functools import cache

import numpy as np
from av.video.frame import VideoFrame
from av.video.reformatter import ColorRange, Colorspace
from numpy.typing import NDArray

from kilocam.media.codecs.rotation import plane_bytes, plane_pixels

type _Values = NDArray[np.float32]
_PQ, _HLG = 16, 18
"""Transfer characteristics (ITU-T H.273 table 3)."""
_BT709 = 1
"""The same for matrix and primaries (tables 2 and 4). HDR nearly always has those of BT.2020."""
_WHITE_NITS, _HLG_PEAK_NITS = 203, 1000
"""A white sheet of paper, and the display for which HLG is made (ITU-R BT.2408)."""
_KNEE = 0.6
"""Light up to this share of white stays as it is. All above it shares the rest of the range."""
_STEPS = 4095
_LUMA_2020, _LUMA_709 = (0.2627, 0.678, 0.0593), (0.2126, 0.7152, 0.0722)
_LUMA_601 = (0.299, 0.587, 0.114)
_TO_709 = np.array(
    [[1.6605, -0.5876, -0.0728], [-0.1246, 1.1329, -0.0083], [-0.0182, -0.1006, 1.1187]], np.float32
)
"""Linear light, from the primaries of BT.2020 (ITU-R BT.2407)."""
_ZERO = np.array([[16], [128], [128]], np.float32)


def is_hdr(frame: VideoFrame) -> bool:
    """Whether `tone_map` changes the picture."""
    return frame.color_trc in (_PQ, _HLG)


def tone_map(frame: VideoFrame, size: tuple[int, int] | None = None) -> VideoFrame:
    """An HDR picture as 4:2:0 of BT.601; others are returned unchanged.

    `size` is the width and height at which it will be used; a smaller picture takes less time.
    """
    if not is_hdr(frame):
        return frame
    whole = frame.width, frame.height
    width, height = (max(2, side // 2 * 2) for side in map(min, size or whole, whole, strict=False))
    deep = frame.reformat(
        width,
        height,
        "yuv420p10le",
        interpolation="AREA",
        threads=1,
        src_color_range=ColorRange(frame.color_range or ColorRange.MPEG),
        dst_color_range=ColorRange.MPEG,
    )
    luma, blue, red = (plane_bytes(each).view("<u2")[:, : each.width] for each in deep.planes)
    rows = luma[::2] + luma[1::2]
    mean = (rows[:, ::2] + rows[:, 1::2] + 2) >> 2
    coarse = np.stack([mean, blue, red], dtype=np.float32).reshape(3, -1)
    colours = _convert(coarse, frame.color_trc, frame.colorspace, frame.color_primaries)
    colours = colours.reshape(3, *mean.shape) + 0.5
    greys = _greys(frame.color_trc)
    offset = (colours[0] - greys.take(mean, mode="clip")).repeat(2, axis=1).repeat(2, axis=0)
    made = VideoFrame(width, height, "yuv420p")
    planes = greys.take(luma, mode="clip") + offset, *colours[1:]
    for plane, values in zip(made.planes, planes, strict=True):
        plane_pixels(plane)[:] = values.clip(16, 240)
    made.pts, made.colorspace, made.color_range = frame.pts, Colorspace.ITU601, ColorRange.MPEG
    return made


def _convert(yuv: _Values, transfer: int, matrix: int = 0, primaries: int = 0) -> _Values:
    """From 3 x N values of HDR with 10 bits to those of BT.601 with 8 bits."""
    to_rgb = np.linalg.inv(_to_yuv(_LUMA_709 if matrix == _BT709 else _LUMA_2020))
    steps = (to_rgb * np.float32(_STEPS / 4)) @ (yuv - 4 * _ZERO) + 0.5
    light = _light(transfer).take(steps.astype(np.intp), mode="clip")
    if transfer == _HLG:  # its values are light of the scene; the display has a gamma of 1.2
        light *= (np.array(_LUMA_2020, np.float32) @ light) ** 0.2 * (_HLG_PEAK_NITS / _WHITE_NITS)
    if primaries != _BT709:
        light = _TO_709 @ light
    # All three colours are dimmed alike, which keeps the hue.
    peak = light.max(axis=0).clip(_KNEE)
    excess = peak - _KNEE
    light *= (_KNEE + excess / (1 + excess / (1 - _KNEE))) / peak
    shown = light.clip(1e-9) ** (1 / 2.4)  # ITU-R BT.1886
    return np.asarray(_to_yuv(_LUMA_601) @ shown + _ZERO, np.float32)


def _to_yuv(weights: tuple[float, float, float]) -> _Values:
    """The matrix from red, green and blue up to 1 to values of 8 bits, without their zero."""
    luma, (red, _, blue) = np.array(weights), np.eye(3)
    rows = 219 * luma, 112 * (blue - luma) / (1 - luma[2]), 112 * (red - luma) / (1 - luma[0])
    return np.array(rows, np.float32)


@cache
def _light(transfer: int) -> _Values:
    """For each step of the signal (BT.2100 tables 4 and 5); of PQ as a share of white."""
    signal = np.linspace(0, 1, _STEPS + 1)
    if transfer == _HLG:
        upper = (np.exp((signal - 0.55991073) / 0.17883277) + 0.28466892) / 12
        return np.where(signal <= 0.5, signal**2 / 3, upper).astype(np.float32)
    root = signal ** (1 / 78.84375)
    share = ((root - 0.8359375).clip(0) / (18.8515625 - 18.6875 * root)) ** (1 / 0.1593017578125)
    return np.asarray(share * 10_000 / _WHITE_NITS, np.float32)


@cache
def _greys(transfer: int) -> _Values:
    """The converted brightness of each grey."""
    yuv = np.full((3, 1024), 512, np.float32)
    yuv[0] = np.arange(1024)
    return np.asarray(_convert(yuv, transfer)[0])

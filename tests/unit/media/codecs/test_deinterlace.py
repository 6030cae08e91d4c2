"""Deinterlacing a bar that moves between the two fields."""

from fractions import Fraction

import av
import numpy as np
from av.video.codeccontext import VideoCodecContext
from av.video.frame import VideoFrame
from numpy.typing import NDArray

from kilocam.media.codecs.deinterlace import deinterlace

WIDTH, HEIGHT = 320, 288


def _moment(at: int) -> NDArray[np.uint8]:
    """A vertical white bar."""
    picture = np.zeros((HEIGHT, WIDTH, 3), np.uint8)
    picture[:, at : at + 40] = 255
    return picture


def _decoded(*, interlaced: bool) -> VideoFrame:
    woven = _moment(100)
    woven[1::2] = _moment(120)[1::2]
    encoder = av.CodecContext.create("libx264", "w")
    assert isinstance(encoder, VideoCodecContext)
    encoder.width, encoder.height, encoder.pix_fmt = WIDTH, HEIGHT, "yuv420p"
    encoder.time_base, encoder.options = Fraction(1, 25), {"crf": "10", "tune": "zerolatency"}
    if interlaced:
        encoder.options = {**encoder.options, "x264-params": "tff=1"}
    frame = VideoFrame.from_ndarray(woven, format="rgb24").reformat(format="yuv420p")
    frame.pts = 7
    packets = [*encoder.encode(frame), *encoder.encode(None)]
    decoder = av.CodecContext.create("h264", "r")
    assert isinstance(decoder, VideoCodecContext)
    [decoded] = [f for packet in [*packets, None] for f in decoder.decode(packet)]
    return decoded


def _comb(frame: VideoFrame) -> float:
    """Mean difference between neighbouring lines."""
    lines = frame.to_ndarray()[:HEIGHT].astype(int)
    return float(np.abs(np.diff(lines, axis=0)).mean())


def test_interlaced_picture_shows_one_field() -> None:
    frame = _decoded(interlaced=True)
    made = deinterlace(frame)
    assert (made.width, made.height, made.pts) == (WIDTH, HEIGHT, frame.pts)
    assert _comb(made) < _comb(frame) / 20
    wanted = _moment(100)[:, :, 0]
    assert np.abs(made.to_ndarray(format="gray").astype(int) - wanted).mean() < 4


def test_progressive_picture_is_unchanged() -> None:
    frame = _decoded(interlaced=False)
    assert deinterlace(frame) is frame

"""Deinterlace pictures, which recorders of analogue cameras send.

An interlaced picture holds two moments in alternate lines (fields), so moving edges look like
combs. Only one field is shown, stretched to the full height.
"""

import numpy as np
from av.video.frame import VideoFrame

YUV420_FORMATS = frozenset({"yuv420p", "yuvj420p"})


def deinterlace(frame: VideoFrame) -> VideoFrame:
    """Deinterlace a picture; others are returned unchanged."""
    if not frame.interlaced_frame or frame.format.name not in YUV420_FORMATS or frame.height % 4:
        return frame
    # The lines of the colour planes alternate between the fields, too.
    planes = frame.to_ndarray().reshape(-1)
    size = frame.width * frame.height
    bright = planes[:size].reshape(frame.height, -1)[::2]
    colours = planes[size:].reshape(frame.height, -1)[::2]
    halves = np.concatenate([bright.reshape(-1), colours.reshape(-1)])
    half = VideoFrame.from_ndarray(halves.reshape(-1, frame.width), format=frame.format.name)
    made = half.reformat(frame.width, frame.height, interpolation="BILINEAR")
    made.pts, made.time_base = frame.pts, frame.time_base
    made.colorspace, made.color_range = frame.colorspace, frame.color_range
    return made

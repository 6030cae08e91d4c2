"""Turns pictures upright. A rotation is 0, 90, 180 or 270 degrees, clockwise."""

import numpy as np
from av.video.frame import VideoFrame
from av.video.plane import VideoPlane
from numpy.typing import NDArray

YUV420_FORMATS = frozenset({"yuv420p", "yuvj420p"})


def rotation_of(frame: VideoFrame) -> int:
    """The rotation that the display matrix of a picture from a file asks for."""
    try:
        return round(-frame.rotation / 90) % 4 * 90
    except ValueError:  # a damaged matrix has no angle
        return 0


def upright_size(size: tuple[int, int], rotation: int) -> tuple[int, int]:
    """Width and height after a rotation."""
    return (size[1], size[0]) if rotation % 180 else size


def rotate(frame: VideoFrame, rotation: int) -> VideoFrame:
    """Turn a picture."""
    if not rotation:
        return frame
    if frame.format.name not in YUV420_FORMATS:
        frame = frame.reformat(format="yuv420p")
    made = VideoFrame(*upright_size((frame.width, frame.height), rotation), frame.format.name)
    for source, target in zip(frame.planes, made.planes, strict=True):
        plane_pixels(target)[:] = np.rot90(plane_pixels(source), -rotation // 90)
    return copy_properties(frame, made)


def copy_properties(source: VideoFrame, made: VideoFrame) -> VideoFrame:
    """Give a new picture the time and the description of colours of the one it is made of."""
    made.pts, made.colorspace, made.color_range = source.pts, source.colorspace, source.color_range
    made.color_trc, made.color_primaries = source.color_trc, source.color_primaries
    return made


def plane_pixels(plane: VideoPlane) -> NDArray[np.uint8]:
    """Height x width values of a plane with 8 bits, without a copy."""
    return plane_bytes(plane)[:, : plane.width]


def plane_bytes(plane: VideoPlane) -> NDArray[np.uint8]:
    """The rows of any plane with their padding, without a copy."""
    rows = np.frombuffer(memoryview(plane), np.uint8, plane.line_size * plane.height)
    return rows.reshape(plane.height, -1)

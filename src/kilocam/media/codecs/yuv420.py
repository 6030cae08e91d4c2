"""Convert pictures to 4:2:0 arrays, for painting on them, and back."""

import numpy as np
from av.video.frame import VideoFrame
from numpy.typing import NDArray

type Plane = NDArray[np.uint8]


def frame_to_array(frame: VideoFrame) -> Plane:
    """Copy a picture, scaled to even sides: first the brightness plane, then both colour planes."""
    width, height = frame.width // 2 * 2, frame.height // 2 * 2
    return np.asarray(frame.reformat(width, height, "yuv420p").to_ndarray(), dtype=np.uint8)


def planes(array: Plane) -> tuple[Plane, Plane, Plane]:
    """Views of the brightness plane and both colour planes; painting on them changes the array."""
    height = len(array) * 2 // 3
    blue, red = array[height:].reshape(2, height // 2, array.shape[1] // 2)
    return array[:height], blue, red


def array_to_frame(array: Plane, like: VideoFrame) -> VideoFrame:
    """The picture of an array, with the time and colour space of `like`."""
    frame = VideoFrame.from_ndarray(array, format="yuv420p")
    frame.pts = like.pts
    frame.color_range, frame.colorspace = like.color_range, like.colorspace
    return frame

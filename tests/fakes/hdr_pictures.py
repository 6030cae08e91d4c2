"""Pictures in HLG or PQ, by the formulas of ITU-R BT.2100, with white at 203 cd/m² (BT.2408)."""

import numpy as np
from av.video.frame import VideoFrame

PQ, HLG = 16, 18
_TO_2020 = np.array([[0.6274, 0.3293, 0.0433], [0.0691, 0.9195, 0.0114], [0.0164, 0.088, 0.8956]])
_LUMA = np.array([0.2627, 0.678, 0.0593])


def hdr_frame(rgb: np.ndarray, transfer: int, white_nits: float = 203) -> VideoFrame:
    """A picture of BT.709 with 8 bits as one of BT.2020 with 10 bits."""
    nits = (rgb / 255) ** 2.4 @ _TO_2020.T * white_nits
    if transfer == PQ:
        power = (nits / 10_000) ** (2610 / 16384)
        signal = ((3424 + 2413 * 32 * power) / (4096 + 2392 * 32 * power)) ** (2523 / 32)
    else:
        scene = nits / 1000 * ((nits @ _LUMA / 1000).clip(1e-9) ** (-1 / 6))[..., None]
        upper = 0.17883277 * np.log((12 * scene - 0.28466892).clip(1e-9)) + 0.55991073
        signal = np.where(scene <= 1 / 12, np.sqrt(3 * scene), upper)
    luma = signal @ _LUMA
    blue, red = (signal[..., 2] - luma) / 1.8814, (signal[..., 0] - luma) / 1.4746
    planes = 64 + 876 * luma, 512 + 896 * blue[::2, ::2], 512 + 896 * red[::2, ::2]
    frame = VideoFrame(rgb.shape[1], rgb.shape[0], "yuv420p10le")
    for plane, values in zip(frame.planes, planes, strict=True):
        rows = np.frombuffer(memoryview(plane), "<u2").reshape(plane.height, -1)
        rows[:, : plane.width] = values.round()
    frame.color_trc, frame.color_primaries, frame.colorspace, frame.color_range = transfer, 9, 9, 1
    return frame

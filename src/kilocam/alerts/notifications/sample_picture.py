"""The picture of a test message."""

from io import BytesIO

_SIZE = (1280, 720)
_BARS = ("white", "yellow", "cyan", "lime", "magenta", "red", "blue")
_NOISE_SIGMA, _NOISE_SHARE = 40, 0.2
"""Strength of the noise that makes the file as large as a camera's picture, so that a test also
meets a service's size limit."""


def draw_sample_picture() -> bytes:
    """Draw colour bars as a JPEG for a test message; blocks."""
    from PIL import Image, ImageColor  # the control process imports this package, and never draws

    bars = Image.new("RGB", (len(_BARS), 1))
    bars.putdata([ImageColor.getrgb(each) for each in _BARS])
    noise = Image.effect_noise(_SIZE, _NOISE_SIGMA).convert("RGB")
    picture = Image.blend(bars.resize(_SIZE, Image.Resampling.NEAREST), noise, _NOISE_SHARE)
    picture.save(file := BytesIO(), "JPEG")
    return file.getvalue()

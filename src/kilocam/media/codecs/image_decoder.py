"""Decode JPEG, HEIC, PNG and WebP files that users send."""

import io
import struct
import warnings
from typing import TYPE_CHECKING

import numpy as np
from av.video.frame import VideoFrame

from kilocam.media.codecs.errors import DecodeError
from kilocam.media.codecs.video_decoder import DecodedPicture

if TYPE_CHECKING:
    from PIL import Image

_FORMATS = ("JPEG", "PNG", "WEBP", "HEIF")


class ImageTooLarge(DecodeError):
    """An image has more pixels than the caller allows."""


def _grey(image: Image.Image) -> Image.Image:
    """Convert 16-bit grey to 8 bits; Pillow would turn all values over 255 into white."""
    from PIL import Image

    if not image.mode.startswith("I"):
        return image
    return Image.fromarray((np.asarray(image).astype(np.uint32) >> 8).astype(np.uint8))


def decode_image(data: bytes, *, max_pixels: int) -> DecodedPicture:
    """Decode an image file, turned upright by its EXIF data. Of an animation, the first picture.

    Raises:
        DecodeError: the file has another format or is damaged.
        ImageTooLarge: it has more than `max_pixels` pixels, which is checked before decoding.
    """
    # Imported here, because decoding video does not need it.
    from PIL import Image, ImageOps, UnidentifiedImageError
    from pillow_heif import register_heif_opener

    register_heif_opener(thumbnails=False, depth_images=False, aux_images=False, decode_threads=1)
    too_large = ImageTooLarge(
        f"the picture has over {max_pixels // 1_000_000} million pixels; send a smaller one"
    )
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("error", Image.DecompressionBombWarning)
            # Pillow skips damaged EXIF tags, and the picture is still good.
            warnings.filterwarnings("ignore", module="PIL.TiffImagePlugin")
            opened = Image.open(io.BytesIO(data), formats=_FORMATS)
            if opened.width * opened.height > max_pixels:
                raise too_large
            ImageOps.exif_transpose(opened, in_place=True)
        with opened:
            # Avoid a copy, which takes 100 MB for a large picture.
            pixels = np.asarray(opened if opened.mode == "RGB" else _grey(opened).convert("RGB"))
    except Image.DecompressionBombWarning, Image.DecompressionBombError:
        raise too_large from None
    except UnidentifiedImageError:
        raise DecodeError(
            "this is no picture of JPEG, PNG or WebP, nor HEIC; send one of these"
        ) from None
    except (OSError, SyntaxError, ValueError, EOFError, RuntimeError, struct.error) as error:
        raise DecodeError(f"the picture is broken ({error}); save it again") from None
    return DecodedPicture(VideoFrame.from_ndarray(pixels, format="rgb24"), (1, 1))

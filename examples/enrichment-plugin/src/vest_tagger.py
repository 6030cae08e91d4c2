"""Gives people in a yellow or orange high-visibility vest the tag `vest`."""

import numpy as np
from numpy.typing import NDArray

from kilocam.enrichments.plugin import Tagger

MIN_SHARE = 0.2
"""Of the pixels of the chest."""


def find_vest(pixels: NDArray[np.uint8], _label: str) -> list[str]:
    """Fluorescent cloth is bright in red and green, and dark in blue."""
    height, width, _ = pixels.shape
    chest = pixels[height // 5 : height * 3 // 5 + 1, width // 5 : width * 4 // 5 + 1].astype(int)
    red, green, blue = chest[..., 0], chest[..., 1], chest[..., 2]
    is_vest = (np.maximum(red, green) > 190) & (np.minimum(red, green) > blue + 70)
    return ["vest"] if is_vest.mean() >= MIN_SHARE else []


TAGGER = Tagger(classes=["person"], load=lambda _model: find_vest, core_share=0.05)
